/** The first step of a check: one server and one match on each game node. */
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { isForbidden } from "#api/meta/status.ts";
import { listAll } from "#kube/list-all.ts";
import { Deadline } from "#runtime/deadline.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { apiAllocator } from "./allocators.ts";
import { type Context, waitUntil } from "./context.ts";
import {
  decideFleetPlacement,
  decideGameNodes,
  decidePlacements,
  type GameNode,
  type Placement,
  withNode,
} from "./decide-nodes.ts";
import { whyNotStarted } from "./diagnose.ts";
import { gameSpec } from "./manifests.ts";
import type { Matches } from "./matches.ts";
import type { Problem } from "./reasons.ts";

/** Lets a request select the server of one node. */
const SERVER_LABEL = "stadion.dev/check-server";
/** How long a failed pull or a full node may last. The kubelet repeats a pull after 10 s. */
const OBSTACLE_MS = 15_000;
/** If this many servers fail before any match has finished, the other nodes are not tried. */
const MAX_FIRST_FAILURES = 10;

interface GameNodes {
  /** Undefined if the user may not list nodes. */
  readonly nodes?: readonly GameNode[];
  /** For a server that is not pinned to a node. */
  readonly anywhere: Placement;
}

export async function findGameNodes(context: Context): Promise<GameNodes> {
  const { client, namespace, isLocal, progress } = context;
  const ignoreForbidden = (error: unknown): undefined => {
    if (!isForbidden(error)) throw error;
  };
  const nodes = await listAll(client, NODES).catch(ignoreForbidden);
  const fleets =
    (await listAll(client, FLEETS).catch(ignoreForbidden)) ?? (await listAll(client, FLEETS, { namespace }));
  const placements = decidePlacements(fleets.items, isLocal);
  const [anywhere = {}] = placements;
  if (!nodes) return { anywhere };
  const gameNodes = decideGameNodes(nodes.items, placements, isLocal);
  progress(`Playing a match on each game node (${gameNodes.length} of the cluster's ${nodes.items.length})`);
  return { nodes: gameNodes, anywhere };
}

/** Resolves with where a fleet can play, unless no node works. */
export async function checkNodes(
  context: Context,
  matches: Matches,
  { nodes, anywhere }: GameNodes,
): Promise<Placement | undefined> {
  const { results, objects, servers, signal } = context;
  if (!nodes) results.cannotCheck("start", { reason: "NodesUnreadable", cause: "you may not list the nodes" });
  for (const { name: node, obstacle: cause } of nodes ?? [])
    if (cause) results.cannotCheck("start", { reason: "NodeSkipped", cause, node });

  const working: Placement[] = [];
  const failed: string[] = [];
  const full: Problem[] = [];
  let tried = 0;
  let hasStarted = false;
  const tryNode = async (placement: Placement, node?: string): Promise<void> => {
    const name = `${objects.name}-${++tried}`;
    const problem = await startServer(context, name, placement, node);
    hasStarted ||= !problem;
    if (problem?.reason === "Unschedulable") full.push({ ...problem, node, at: context.clock.now() });
    else if (!problem && (await playOn(context, matches, name))) working.push(placement);
    else {
      if (problem) results.fail("start", { ...problem, node: node ?? problem.node });
      if (node) failed.push(node);
    }
    // The final cleanup tries again, and reports a failure.
    await objects.remove(name).catch(() => {});
    // The next server may need this Pod's share of the quota.
    await waitUntil({ ...context, timeoutMs: OBSTACLE_MS }, () => !objects.watch.pod(name));
  };

  const queue = (nodes ?? []).filter(({ obstacle }) => !obstacle).values();
  let hasGivenUp = false;
  const work = async (): Promise<void> => {
    for (const { placement, name } of queue) {
      hasGivenUp ||= results.nodes.size === 0 && results.failures >= MAX_FIRST_FAILURES;
      if (hasGivenUp) return;
      await tryNode(placement, name);
    }
  };
  // A worker that is still creating its server must finish before the cleanup starts.
  const workers = Array.from({ length: servers }, work);
  await Promise.allSettled(workers);
  matches.reportUnreachable();
  await Promise.all(workers);
  if (full.length === tried) {
    context.progress("Playing a match on any node, which an autoscaler may have to add");
    await tryNode(anywhere);
    matches.reportUnreachable();
  }
  signal.throwIfAborted();
  // A busy cluster has full nodes, which is no fault while others have room.
  for (const problem of full) results[hasStarted ? "cannotCheck" : "fail"]("start", problem);
  if (hasStarted && !hasGivenUp) results.pass("start");
  return decideFleetPlacement(working, failed);
}

/** Resolves with undefined once the server is Ready. */
async function startServer(
  context: Context,
  name: string,
  placement: Placement,
  node: string | undefined,
): Promise<Problem | undefined> {
  const { objects, image, key, isLocal, annotations, clock, signal } = context;
  const manifest = {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name, labels: { [SERVER_LABEL]: name }, annotations },
    spec: gameSpec({ image, key, isLocal }, node ? withNode(placement, "In", node) : placement, objects.labels),
  } as const;
  try {
    await objects.create(GAMESERVERS, manifest, Deadline.after(clock, OBSTACLE_MS), signal);
  } catch (error) {
    signal.throwIfAborted();
    return { reason: "CreationRefused", cause: messageOf(error), server: name };
  }
  let problem: Problem | undefined;
  let unblockedAt = clock.monotonic();
  const isDecided = (): boolean => {
    const server = objects.watch.server(name) ?? manifest;
    const isReady = objects.watch.server(name)?.status?.state === "Ready";
    problem = isReady ? undefined : whyNotStarted(server, objects.watch.pod(name));
    const awaitsNode = !node && !isLocal && problem?.reason === "Unschedulable";
    if (awaitsNode || problem?.reason === "NotReady") unblockedAt = clock.monotonic();
    const isFinal = problem?.reason === "GameFailed" || problem?.reason === "CreationRefused";
    return isReady || isFinal || clock.monotonic() - unblockedAt >= OBSTACLE_MS;
  };
  await waitUntil(context, isDecided);
  return problem;
}

/** Resolves with whether the match has finished. */
async function playOn(context: Context, matches: Matches, name: string): Promise<boolean> {
  const { client, namespace, timeoutMs, objects, results, progress } = context;
  await matches.pace();
  const allocate = apiAllocator(client, namespace);
  await matches.play({ allocate, check: "allocation", labels: { [SERVER_LABEL]: name }, patienceMs: timeoutMs });
  const { nodeName = "", address } = objects.watch.server(name)?.status ?? {};
  if (results.nodes.has(nodeName)) progress(`  ${nodeName} (${address}): ok`);
  return results.nodes.has(nodeName);
}
