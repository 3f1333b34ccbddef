import type { Command } from "commander";
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { CLIENT_PERMISSIONS_HELP, parseClientPermissions } from "#api/allocation/permissions.ts";
import { DEFAULT_HISTORY_LIMIT, MAX_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import { SDK_PORTS } from "#api/stadion/port-range.ts";
import { type Cluster, openCluster } from "#local/cluster.ts";
import type { DataFolder } from "#local/data-folder.ts";
import type { Installation } from "#local/installation.ts";
import { DEFAULT_ALLOCATOR_PORT, DEFAULT_METRICS_PORT, readEndpoints } from "#local/service-endpoints.ts";
import { listenForStop, type StopListener } from "#local/stop-requests.ts";
import { ALLOCATOR_HOSTS_HELP, ALLOWED_HOSTS_HELP, parseAllowedHosts } from "#net/http/allowed-hosts.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { aborted } from "#runtime/runnable.ts";
import { amount, hostAddress, port, portRange, readableBy, wholeNumber, within } from "../arguments.ts";
import type { Session } from "../session.ts";
import { countMatches, stoppingLine } from "../start/count-matches.ts";
import { describeEvent } from "../start/describe-event.ts";
import { followStop } from "../start/follow-stop.ts";
import { type ExampleFleet, exampleOf, quickStart } from "../start/quick-start.ts";
import { welcome } from "../start/welcome.ts";

interface StartOptions {
  readonly apiPort: number;
  readonly allocatorPort?: number;
  readonly allocatorAddress?: string;
  readonly allocatorMtls?: boolean;
  readonly allocatorTokens?: boolean;
  readonly allocatorAllowedHosts?: string;
  readonly allocatorClientPermissions?: string;
  readonly metricsPort?: number;
  readonly matchHistoryLimit?: number;
  readonly tracing?: boolean;
  readonly nodeAddress?: string;
  readonly nodeCpu?: string;
  readonly nodeMemory?: string;
  readonly gamePorts: string;
  readonly sdkPorts?: string;
  readonly sdkAllowedHosts?: string;
  readonly featureGates?: string;
  readonly keepServers?: boolean;
  readonly quickStart: boolean;
}

const DEFAULT_API_PORT = 8643;
const DEFAULT_GAME_PORTS = "7000-8000";

/** `start`: the whole cluster on this machine, in the foreground. */
export function addStart(program: Command, session: Session, installation: Installation): void {
  program
    .command("start")
    .description('run the cluster on this machine until Ctrl-C or "stop"')
    .option(
      "--api-port <port>",
      "port of the Kubernetes API; 0 reuses the previous port if it is free, or picks another",
      port,
      DEFAULT_API_PORT,
    )
    .option(
      "--allocator-port <port>",
      `port of the allocator service (gRPC and REST); 0 chooses one; ${DEFAULT_ALLOCATOR_PORT} by default, if it is free`,
      port,
    )
    .option(
      "--allocator-address <ip>",
      "address of the allocator service; 127.0.0.1 by default; any but loopback turns on mTLS",
    )
    .option("--allocator-mtls", "require generated client certificates on loopback too")
    .option("--allocator-tokens", 'require a bearer token from "token create", or with mTLS a client certificate')
    .option("--allocator-allowed-hosts <names>", ALLOCATOR_HOSTS_HELP, readableBy(parseAllowedHosts))
    .option("--allocator-client-permissions <grants>", CLIENT_PERMISSIONS_HELP, readableBy(parseClientPermissions))
    .option(
      "--metrics-port <port>",
      `port of the Prometheus metrics on loopback; 0 chooses one; ${DEFAULT_METRICS_PORT} by default, if it is free`,
      port,
    )
    .option(
      "--node-address <address>",
      "a LAN or public address of this machine, or its host name, for game traffic; by default only local players can connect",
      readableBy(hostAddress),
    )
    .option(
      "--node-cpu <quantity>",
      "total CPU that game servers can request, such as 3500m; all of the machine's by default",
      readableBy(amount),
    )
    .option(
      "--node-memory <quantity>",
      "total memory that game servers can request, such as 8Gi; all of the machine's by default",
      readableBy(amount),
    )
    .option("--game-ports <first-last>", "host port range for game servers", readableBy(portRange), DEFAULT_GAME_PORTS)
    .option(
      "--sdk-ports <first-last>",
      `loopback port range for SDK servers, two per game server; ${SDK_PORTS.first}-${SDK_PORTS.last} by default, shifted if it overlaps the game ports`,
      readableBy(portRange),
    )
    .option("--sdk-allowed-hosts <names>", ALLOWED_HOSTS_HELP, readableBy(parseAllowedHosts))
    .option(
      "--match-history-limit <count>",
      `how many ended matches to keep; ${DEFAULT_HISTORY_LIMIT} by default; 0 turns the history off, and deletes it`,
      within(wholeNumber, "0", `${MAX_HISTORY_LIMIT}`),
    )
    .option("--tracing", "export OpenTelemetry spans to the endpoint in OTEL_EXPORTER_OTLP_ENDPOINT")
    .option(
      "--feature-gates <query>",
      "feature gates, such as 'PlayerTracking=true&CountsAndLists=false'",
      readableBy(parseFeatureGates),
    )
    .option("--keep-servers", "leave game servers running on exit; the next start adopts them")
    .option("--no-quick-start", "do not create the quick-start fleet in a new data folder")
    .addHelpText(
      "after",
      `
Examples:
  npx stadion start
  npx stadion start --node-address 192.168.1.20 --game-ports 7000-7200
  npx stadion --data-dir ~/clusters/test start --api-port 0 --no-quick-start`,
    )
    .action((options: StartOptions) => start(session, options, installation));
}

async function start(session: Session, options: StartOptions, installation: Installation): Promise<void> {
  const { terminal } = session;
  const cluster = await openCluster({
    ...options,
    installation,
    dataDir: session.dataDir,
    agent: session.agent,
    gamePorts: portRange(options.gamePorts),
    sdkPorts: options.sdkPorts ? portRange(options.sdkPorts) : undefined,
    env: { ...process.env, PATH: session.path },
    onEvent: (event) => terminal.err(describeEvent(event)),
  });
  const requests = await listenForStop(cluster.folder.path, options.keepServers === true, clock).catch(
    (error: unknown) => {
      cluster.folder.release();
      throw error;
    },
  );
  let hasStopped = false;
  try {
    await runUntilStopped(session, cluster, requests, options.quickStart ? installation.quickStart : undefined);
    hasStopped = true;
  } finally {
    requests.finish(hasStopped);
  }
}

/** `manifest` is that of the quick-start fleet, if it is wanted. */
async function runUntilStopped(
  session: Session,
  cluster: Cluster,
  requests: StopListener,
  manifest: string | undefined,
): Promise<void> {
  const { terminal } = session;
  const { folder } = cluster;
  const signal = AbortSignal.any([session.interrupted, requests.requested]);
  // The fleet is created only once, so that a user's later changes or deletion stay.
  const wantsFleet = manifest !== undefined && (folder.isNew || folder.lacksFleet);
  folder.noteFleet(wantsFleet);
  const url = await cluster.start(signal);
  let keepServers = requests.keepServers();
  try {
    if (url !== undefined) {
      await cluster.ready(url, signal);
      if (wantsFleet && !signal.aborted) await createFleet(session, folder, manifest, signal);
      const example = await findExample(session, signal).catch(() => undefined);
      if (!signal.aborted)
        await serve(session, folder, welcome(folder, url, example, await readEndpoints(folder.path)), signal);
    }
    keepServers = requests.keepServers();
    requests.close();
    terminal.err(
      keepServers ? "Stopping; the game servers keep running …" : stoppingLine(await countMatches(session, clock)),
    );
  } catch (error) {
    // A failed start must not end matches from an earlier run.
    keepServers ||= !folder.isNew;
    if (keepServers) terminal.err("The start failed; the game servers keep running, and the next start adopts them.");
    throw error;
  } finally {
    requests.close();
    await stopCluster(session, cluster, keepServers);
  }
  // After a second signal, the exit code is that of an interrupted command.
  session.hurried.throwIfAborted();
  terminal.err(
    keepServers
      ? `Stopped. The next start adopts the running game servers. To stop them, run "${session.commandPrefix} stop --end-servers".`
      : "Stopped.",
  );
}

/** Only Ctrl-C kills the games. A repeated SIGTERM or a closed terminal must not cost a save, so the agent then finishes alone. */
async function stopCluster(session: Session, cluster: Cluster, keepServers: boolean): Promise<void> {
  const { terminal, hurried, interrupted } = session;
  const kill = new AbortController();
  void aborted(hurried).then(() => {
    if (keepServers) terminal.err("Not waiting.");
    else if (hurried.reason === "SIGINT") kill.abort();
    else terminal.err("Not waiting: the game servers stop within their grace periods.");
  });
  const stopping = cluster.stop({ keepServers, hurried });
  const shortcut = () => `press Ctrl-C ${interrupted.aborted ? "again" : "twice"}`;
  await (keepServers ? stopping : followStop(session, stopping, { shortcut, kill: kill.signal, clock }));
}

async function createFleet(session: Session, folder: DataFolder, manifest: string, signal: AbortSignal): Promise<void> {
  const { terminal } = session;
  await using connection = session.connect();
  const made = (): void => folder.noteFleet(false);
  await quickStart({ ...connection, manifest, made, terminal, clock, signal }).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

async function findExample(session: Session, signal: AbortSignal): Promise<ExampleFleet | undefined> {
  await using connection = session.connect();
  const { items } = await connection.client.list(FLEETS, { namespace: "default", signal });
  return exampleOf(items);
}

/** Serves until the signal aborts. */
async function serve(
  { terminal, unread }: Session,
  folder: DataFolder,
  firstWords: string,
  signal: AbortSignal,
): Promise<void> {
  terminal.out(firstWords);
  void aborted(unread).then(() => {
    if (!signal.aborted)
      terminal.err(
        `Standard output was closed; Stadion is still running with the kubeconfig ${folder.kubeconfig}. Ctrl-C stops it.`,
      );
  });
  await aborted(signal);
}
