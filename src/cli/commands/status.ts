import type { Command } from "commander";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { parseQuantity } from "#api/meta/quantity.ts";
import { timeText } from "#api/meta/time.ts";
import { counted } from "#api/meta/wording.ts";
import { isDown } from "#diagnosis/allocations/decide-request-cause.ts";
import { listObjects } from "#diagnosis/allocations/snapshot.ts";
import { runChecks } from "#diagnosis/checks.ts";
import { diagnoseCheckingUndos } from "#diagnosis/diagnose.ts";
import { decideNodeNotices } from "#diagnosis/problems/decide-node-notices.ts";
import { describeUnchecked } from "#diagnosis/problems/problem.ts";
import { NOT_INSTALLED, sourceOf } from "#diagnosis/source.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { type AgentContainer, type AgentIdentity, type AgentPort, isSilent } from "#local/agent.ts";
import { orphanedGames } from "#local/orphaned-games.ts";
import { describeAllocator, readEndpoints, type ServiceEndpoints } from "#local/service-endpoints.ts";
import { StadionError } from "#operations/errors.ts";
import type { AllocationStatus } from "#rules/allocation/allocation-status.ts";
import { MAINTENANCE_TAINT } from "#rules/gameserver/leaving-node.ts";
import { readMatch } from "#rules/match/read.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { formatted, type OutputFormat, textTable } from "../output.ts";
import type { Session } from "../session.ts";
import { type AvoidedServers, countAvoided, describeAvoided } from "../status/avoided-servers.ts";
import { describeControlPlaneDown } from "../status/control-plane-down.ts";
import { describeUpgrade, type UpgradeStatus, upgradeStatus } from "../status/pending-upgrade.ts";
import { describeAllocations, problemLine, progressOf, warningOf } from "../status/print-allocations.ts";

/** `status`: prints a cluster summary. Fails if a component is down. */
export function addStatus(program: Command, session: Session): void {
  program
    .command("status")
    .description("show whether players are getting matches and why not, with fleets, nodes and components")
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText(
      "after",
      "\nExit code 1 means that a component is down. Examples:\n  npx stadion status\n  npx stadion status -o json",
    )
    .action(({ output }: { output: OutputFormat }) => status(session, output));
}

async function status(session: Session, output: OutputFormat): Promise<void> {
  try {
    await statusOfCluster(session, output);
  } catch (error) {
    const isUnreachable =
      error instanceof TransportError || (error instanceof StadionError && error.code === "NotRunning");
    if (!isUnreachable || session.kubernetes) throw error;
    const down = await describeControlPlaneDown(session.dataDir);
    if (down) throw new StadionError("NotRunning", down, { cause: error });
    await reportRemainingServers(session);
    throw error;
  }
}

/** Reports game servers that outlived the cluster, after `--keep-servers` or a crash. */
async function reportRemainingServers({ agent, terminal, dataDir, commandPrefix }: Session): Promise<void> {
  const { agent: running, hangs, containers } = await asked(agent);
  // An agent that started while the control plane was down has not loaded its games yet.
  const known = containers.flatMap(({ pid }) => pid ?? []);
  const pids = known.length > 0 ? known : await orphanedGames(dataDir);
  if (hangs) terminal.err(`The node agent is not responding; it manages ${games(pids)}.`);
  else if (running) terminal.err(`The node agent is still running (process ${running.pid}) with ${games(pids)}.`);
  else if (pids.length > 0) terminal.err(`The node agent is not running, leaving ${games(pids)} unmanaged.`);
  else return;
  // The agent does not report whether it is already stopping them.
  const unless = running ? "Unless they are already shutting down, the" : "The";
  const how =
    known.length > 0 || pids.length === 0
      ? `run "${commandPrefix} stop --end-servers"`
      : "start the cluster without --keep-servers and press Ctrl-C";
  terminal.err(`${unless} next start adopts them. To stop them, ${how}.`);
}

/** Queries the node agent, which may be absent or unresponsive. */
async function asked(agent: AgentPort): Promise<{
  readonly agent: AgentIdentity | undefined;
  readonly hangs: boolean;
  readonly containers: readonly AgentContainer[];
}> {
  try {
    const identity = await agent.identity();
    return { agent: identity, hangs: false, containers: identity ? await agent.containers().catch(() => []) : [] };
  } catch (error) {
    if (!isSilent(error)) throw error;
    return { agent: undefined, hangs: true, containers: [] };
  }
}

function games(pids: readonly number[]): string {
  const processes = pids.length === 0 ? "" : ` (${pids.length === 1 ? "process" : "processes"} ${pids.join(", ")})`;
  return counted(pids.length, "game server") + processes;
}

const agentState = (agent: AgentIdentity | undefined, hangs: boolean): { state: string; pid?: number } =>
  agent ? { state: "running", pid: agent.pid } : { state: hangs ? "not answering" : "not running" };

async function statusOfCluster(session: Session, output: OutputFormat): Promise<void> {
  await using connection = session.connect();
  const { client, dataDir } = connection;
  const { kubernetes, terminal } = session;
  const source = sourceOf(session, connection);
  const [{ agent, hangs }, objects] = await Promise.all([
    kubernetes ? { agent: undefined, hangs: false } : asked(session.agent),
    listObjects(client, { namespaces: [undefined, kubernetes?.namespace] }),
  ]);
  const { nodes, fleets, servers } = objects;
  const checks = await runChecks(source, objects);
  const diagnosis = await diagnoseCheckingUndos(source, objects, checks, { now: clock.now() });
  const { snapshot, allocations, problems, unchecked } = diagnosis;
  const missing = [FLEETS, GAMESERVERS]
    .filter(({ plural }) => unchecked.some(({ what, why }) => what === plural && why === NOT_INSTALLED))
    .map(({ plural, group }) => `${plural}.${group}`);
  const avoided = countAvoided(servers, snapshot.eligibilityOf);
  const down = snapshot.regions
    .filter(isDown)
    .map(({ namespace, cluster, region, state, lastError = "" }) => ({ namespace, cluster, region, state, lastError }));
  const abandoned = servers
    .filter((server) => readMatch(server).isAbandoned)
    .map(({ metadata: { namespace = "", name = "" } }) => ({ namespace, name }));
  const leaving = [...decideNodeNotices(nodes, servers)]
    .filter(([, { kind }]) => kind !== "Not ready")
    .map(([name, { cause, terminating, deadline }]) => ({
      ...{ name, cause, terminating },
      ...(deadline && { deadline: timeText(deadline) }),
    }));
  const pendingUpgrade = agent && (await upgradeStatus(connection, agent, servers));
  const report = {
    ...(kubernetes ? { server: kubernetes.server } : { dataDir }),
    controlPlane: "running",
    ...(await readEndpoints(dataDir)),
    ...(!kubernetes && {
      nodeAgent: agentState(agent, hangs),
    }),
    ...(pendingUpgrade && { pendingUpgrade }),
    nodes: nodes.map(({ metadata, status }) => ({
      name: metadata.name ?? "",
      ready: status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") ?? false,
      addresses: status?.addresses?.map(({ address }) => address) ?? [],
      cpu: status?.allocatable?.cpu ?? "",
      memory: status?.allocatable?.memory ?? "",
    })),
    fleets: fleets.map((fleet) => ({
      namespace: fleet.metadata.namespace ?? "",
      name: fleet.metadata.name ?? "",
      desired: fleet.spec.replicas ?? 0,
      ready: fleet.status?.readyReplicas ?? 0,
      allocated: fleet.status?.allocatedReplicas ?? 0,
      progress: progressOf(fleet),
    })),
    allocations,
    ...(down.length > 0 && { downClusters: down }),
    gameServers: countByState(servers),
    ...(leaving.length > 0 && { leavingNodes: leaving }),
    ...(avoided.length > 0 && { avoidedGameServers: avoided }),
    ...(abandoned.length > 0 && { abandonedGameServers: abandoned }),
    warnings: problems.map(warningOf),
    unchecked,
  };
  if (output === "json" || output === "yaml")
    session.terminal.out(await formatted(report as unknown as JsonValue, output));
  else {
    if (missing.length === 0)
      terminal.out(`${describeAllocations(allocations, fleets, problems, session.commandPrefix).join("\n\n")}\n`);
    const ready = servers.filter(({ status }) => status?.state === "Ready");
    printReport(session, report, ready.filter((server) => snapshot.eligibilityOf(server).rank === "Never").length);
    const notes = [...problems.filter(({ isSymptom }) => !isSymptom).map(problemLine), describeUnchecked(unchecked)];
    if (notes.some(Boolean)) terminal.out(`\n${notes.join("\n").trimEnd()}`);
  }
  if (kubernetes && missing.length > 0)
    throw new StadionError(
      "Refused",
      `Stadion is not installed on ${kubernetes.server}: missing ${missing.sort().join(", ")}`,
    );
  if (missing.length > 0)
    throw new StadionError(
      "Refused",
      `the cluster is missing the definitions of ${missing.sort().join(", ")}: restart it to recreate them`,
    );
  if (hangs)
    throw new StadionError(
      "Refused",
      "the node agent is not responding: game servers are not being started or monitored",
    );
  if (!agent && !kubernetes) {
    const left = await orphanedGames(dataDir);
    const others =
      left.length === 0 ? "" : `, including ${games(left)} that ${left.length === 1 ? "runs" : "run"} unmanaged`;
    throw new StadionError(
      "Refused",
      `the node agent is not running: game servers are not being started or monitored${others}`,
    );
  }
  const silent = report.nodes.filter(({ ready }) => !ready).map(({ name }) => name);
  if (silent.length > 0) throw new StadionError("Refused", `not ready: node ${silent.join(", ")}`);
}

function countByState(servers: readonly GameServer[]): Readonly<Record<string, number>> {
  const counts = new Map<string, number>();
  for (const { status } of servers) counts.set(status?.state ?? "new", (counts.get(status?.state ?? "new") ?? 0) + 1);
  return Object.fromEntries(counts);
}

function printReport({ terminal, kubernetes, commandPrefix }: Session, report: Report, unavailable: number): void {
  const { nodeAgent, nodes, gameServers } = report;
  const states = Object.entries(gameServers).map(([state, count]) =>
    state === "Ready" && unavailable > 0 ? `${count} Ready (${unavailable} unavailable)` : `${count} ${state}`,
  );
  terminal.out(`Control plane  ${report.controlPlane}${report.server ? ` at ${report.server}` : ""}`);
  if (nodeAgent) terminal.out(`Node agent     ${nodeAgent.state}${nodeAgent.pid ? ` (process ${nodeAgent.pid})` : ""}`);
  terminal.out(`Game servers   ${states.join(", ") || "none"}`);
  if (report.allocatorUrl) terminal.out(`Allocator      ${describeAllocator(report)}`);
  if (report.metricsUrl) terminal.out(`Metrics        ${report.metricsUrl}`);
  terminal.out("");
  terminal.out(
    textTable(
      ["NODE", "READY", "ADDRESSES", "CPU", "MEMORY"],
      nodes.map(({ name, ready, addresses, cpu, memory }) => [
        ...[name, String(ready), addresses.join(",")],
        ...[cpu, gibibytes(memory)],
      ]),
    ),
  );
  for (const { name, cause, terminating, deadline } of report.leavingNodes ?? []) {
    const isDrained = cause.endsWith(MAINTENANCE_TAINT);
    const state = isDrained ? "is draining" : `is ${terminating ? "terminating" : "leaving"} (${cause})`;
    const canUndo = isDrained || cause === "cordoned";
    const undo = `${commandPrefix} drain${kubernetes ? ` ${name}` : ""} --undo`;
    terminal.out(
      `Node ${name} ${state}${isDrained ? " and refuses allocations" : ""}${deadline ? `, deadline ${deadline}` : ""}${canUndo ? `. To undo: ${undo}` : ""}`,
    );
  }
  if (report.pendingUpgrade && nodeAgent?.pid)
    terminal.out(`\n${describeUpgrade(report.pendingUpgrade, nodeAgent.pid, commandPrefix)}`);
  const drained = new Set(
    report.allocations.causes.flatMap(({ reason, fleets }) => (reason === "Drain" ? fleets : [])),
  );
  const avoided = report.avoidedGameServers?.filter(({ namespace, fleet }) => !drained.has(`${namespace}/${fleet}`));
  if (avoided?.length) terminal.out(`\n${avoided.map(describeAvoided).join("\n")}`);
}

/** Formats a memory quantity for display. */
function gibibytes(memory: string): string {
  const bytes = memory === "" ? 0 : Number(parseQuantity(memory).nano / 1_000_000_000n);
  return bytes < 2 ** 30 ? memory : `${(bytes / 2 ** 30).toFixed(1)}Gi`;
}

interface Report extends Partial<ServiceEndpoints> {
  readonly controlPlane: string;
  readonly server?: string;
  readonly nodeAgent?: { readonly state: string; readonly pid?: number };
  readonly pendingUpgrade?: UpgradeStatus;
  readonly nodes: readonly {
    readonly name: string;
    readonly ready: boolean;
    readonly addresses: readonly string[];
    readonly cpu: string;
    readonly memory: string;
  }[];
  readonly allocations: AllocationStatus;
  readonly gameServers: Readonly<Record<string, number>>;
  readonly leavingNodes?: readonly {
    readonly name: string;
    readonly cause: string;
    readonly terminating: boolean;
    readonly deadline?: string;
  }[];
  readonly avoidedGameServers?: readonly AvoidedServers[];
}
