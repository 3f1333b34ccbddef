/** The second step of a check: matches on a fleet, which must replace or reuse each server. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { isRejected } from "#api/meta/status.ts";
import { startProblemWith } from "#rules/fleet/diagnose.ts";
import { startingServers } from "#rules/fleet/start-problems.ts";
import { Deadline } from "#runtime/deadline.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { apiAllocator, serviceAllocator } from "./allocators.ts";
import { type Context, waitUntil } from "./context.ts";
import type { Placement } from "./decide-placement.ts";
import { whyNotStarted } from "./diagnose.ts";
import { gameSpec } from "./manifests.ts";
import type { Matches, MatchRequest } from "./matches.ts";
import { SHORT_MATCH_MS } from "./player.ts";
import type { Problem } from "./reasons.ts";

/** The fleet's size in a check without a duration. */
const FEW_SERVERS = 3;
/** Outlasts a failed health check or a lost lease, but holds up a drain only briefly. */
const LONG_MATCH_MS = 60_000;
const PROGRESS_MS = 10_000;
/** For the first request to the allocator service, whose failure usually means a wrong option. */
const FIRST_PATIENCE_MS = 1000;

export async function checkFleet(context: Context, matches: Matches, placement: Placement): Promise<void> {
  const { results, objects, servers, durationMs, reuse, progress } = context;
  const replicas = durationMs === undefined ? Math.min(servers, FEW_SERVERS) : servers;
  progress(`Starting the fleet ${objects.name}`);
  if (!(await createFleet(context, placement, replicas)) || !(await awaitServer(context, matches))) return;
  // Twice its size, so that the fleet has to replace or reuse servers.
  const count = durationMs === undefined ? 2 * replicas : Number.POSITIVE_INFINITY;
  const request = await chooseRequest(context, matches);
  progress(durationMs === undefined ? `Playing ${count} matches` : `Playing matches for ${formatDuration(durationMs)}`);
  await playMatches(context, matches, request, count);
  if (reuse && !results.hasEvidence("reuse"))
    results.cannotCheck("reuse", { reason: "NotReused", cause: "no server has hosted a second match" });
  progress("Waiting for the fleet to refill");
  await checkLeaks(context, replicas);
}

/** Resolves with whether the fleet exists as it was sent. */
async function createFleet(context: Context, placement: Placement, replicas: number): Promise<boolean> {
  const { results, objects, annotations, timeoutMs, clock, signal } = context;
  const template = {
    metadata: { labels: objects.labels, annotations },
    spec: gameSpec(context, placement, objects.labels),
  };
  const create = (scheduling: "Distributed" | "Packed"): Promise<Fleet> => {
    const manifest: Fleet = {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name: objects.name },
      spec: { replicas, scheduling, template },
    };
    return objects.create(FLEETS, manifest, Deadline.after(clock, timeoutMs), signal);
  };
  try {
    // Distributed reaches more nodes, but GKE Autopilot forbids it.
    const { spec } = await create("Distributed").catch((error: unknown) => {
      if (isRejected(error)) return create("Packed");
      throw error;
    });
    const dropped = (["reuse", "launch"] as const).filter((field) => context[field] && !spec.template.spec[field]);
    for (const field of dropped)
      results.cannotCheck(field, { reason: "NotSupported", cause: `the cluster does not know spec.${field}` });
    return dropped.length === 0;
  } catch (error) {
    signal.throwIfAborted();
    results.fail("start", { reason: "CreationRefused", cause: messageOf(error) });
    return false;
  }
}

/** If the allocator service does not work, the other checks go on without it. */
async function chooseRequest(context: Context, matches: Matches): Promise<MatchRequest> {
  const { client, namespace, service, objects, launch, timeoutMs } = context;
  const common = { labels: { [FLEET_LABEL]: objects.name }, launch, patienceMs: timeoutMs };
  if (service) {
    const request = { ...common, allocate: serviceAllocator(service, namespace), check: "allocator-service" } as const;
    await matches.pace();
    if (await matches.play({ ...request, patienceMs: FIRST_PATIENCE_MS })) return request;
  }
  return { ...common, allocate: apiAllocator(client, namespace), check: "allocation" };
}

async function playMatches(context: Context, matches: Matches, request: MatchRequest, count: number): Promise<void> {
  const { results, durationMs, servers, clock, progress } = context;
  const end = Deadline.after(clock, durationMs);
  const playing = new Set<Promise<unknown>>();
  let needsLongMatch = durationMs !== undefined && servers > 1;
  const showProgress = (): void => {
    const left = durationMs === undefined ? "" : `, ${formatDuration(Math.ceil(end.remainingMs / 1000) * 1000)} left`;
    progress(`  matches: ${results.matches.finished}, failures: ${results.failures}${left}`);
    cancel = clock.after(PROGRESS_MS, showProgress);
  };
  let cancel = clock.after(PROGRESS_MS, showProgress);
  try {
    for (let started = 0; started < count && !end.hasPassed; started++) {
      const since = clock.monotonic();
      const hasServer = await awaitServer(context, matches);
      results.longestPauseMs = Math.max(results.longestPauseMs, clock.monotonic() - since);
      if (!hasServer && durationMs === undefined) break;
      if (!hasServer) continue;
      await matches.pace();
      const isLong = needsLongMatch && end.remainingMs > SHORT_MATCH_MS;
      needsLongMatch = false;
      const lengthMs = isLong ? Math.min(LONG_MATCH_MS, end.remainingMs) : SHORT_MATCH_MS;
      const match = matches.play({ ...request, lengthMs }).then(() => {
        needsLongMatch ||= isLong;
        matches.reportUnreachable();
        playing.delete(match);
      });
      // A match that rejects stays in the set, and is awaited below.
      match.catch(() => {});
      playing.add(match);
    }
    await Promise.all(playing);
  } finally {
    cancel();
  }
}

const ofFleet = (servers: readonly GameServer[]): GameServer[] =>
  servers.filter(({ metadata }) => metadata.labels?.[FLEET_LABEL] && !metadata.deletionTimestamp);

/** A match waits for a Ready server, so that a small fleet causes no refusals, which alerts would count. */
async function awaitServer(context: Context, matches: Matches): Promise<boolean> {
  const servers = (): GameServer[] => ofFleet(context.objects.watch.servers.lister.list());
  const hasServer = (): boolean => servers().filter(({ status }) => status?.state === "Ready").length > matches.claimed;
  if (await waitUntil(context, hasServer)) return true;
  context.results.fail("start", await whyShort(context, servers()));
  return false;
}

async function whyShort(context: Context, servers: readonly GameServer[]): Promise<Problem> {
  const { client, namespace, objects, timeoutMs } = context;
  // Servers that fail or are refused do not stay, so only their set knows of them.
  const labelSelector = `${FLEET_LABEL}=${objects.name}`;
  const sets = await client.list(GAMESERVERSETS, { namespace, labelSelector }).catch(() => undefined);
  for (const set of sets?.items ?? []) {
    const { reason, detail } = startProblemWith(set, "CreationRefused", "StartsFail", "FailsAfterReady") ?? {};
    if (detail) return { reason: reason === "CreationRefused" ? reason : "GameFailed", cause: detail };
  }
  const [starting] = startingServers(servers);
  if (starting) return whyNotStarted(starting, objects.watch.pod(starting.metadata.name ?? ""));
  return { reason: "NotReady", cause: `the fleet got no new server within ${formatDuration(timeoutMs)}` };
}

async function checkLeaks(context: Context, replicas: number): Promise<void> {
  const { results, objects } = context;
  let servers: GameServer[] = [];
  let failure: unknown;
  const inState = (state: string): GameServer[] => servers.filter(({ status }) => status?.state === state);
  const isShort = (): boolean => inState("Ready").length + inState("Allocated").length < replicas;
  const hasSettled = async (): Promise<boolean> => {
    try {
      servers = ofFleet(await objects.listServers());
      failure = undefined;
    } catch (error) {
      failure = error;
      return false;
    }
    return inState("Allocated").length === 0 && !isShort();
  };
  if (await waitUntil(context, hasSettled, 500)) return results.pass("leaks");
  if (failure) return results.cannotCheck("leaks", { reason: "ApiFailed", cause: messageOf(failure) });
  for (const { metadata } of inState("Allocated")) {
    const { name: server = "" } = metadata;
    const node = objects.watch.server(server)?.status?.nodeName;
    results.fail("leaks", { reason: "ServerLeaked", cause: "the server is Allocated, but has no match", server, node });
  }
  if (isShort()) results.fail("leaks", await whyShort(context, servers));
}
