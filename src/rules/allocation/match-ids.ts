/** The callers' match IDs on a server. docs/adr/0020-matches-are-found-on-their-servers.md has the reasons. */
import { hash } from "node:crypto";
import { FLEET_LABEL, LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { isLabelValue } from "#api/meta/names.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { wasAllocatedAgain, wasReused } from "../gameserver/state-times.ts";
import { currentAllocation, SDK_ALLOCATION_ANNOTATION } from "../gameserver/write-ids.ts";
import { ATTEMPTS_ANNOTATION, keyTag } from "./decide-key.ts";
import { fleetsNamedBy } from "./match.ts";
import { stayOf } from "./match-marks.ts";

/** The label has the ID, or its digest if it is no label value. The annotation of the same name has the whole ID. */
export const MATCH_LABEL = "match";
/** `STAY,LAST_ALLOCATED,LABEL,…`: the IDs of a server that was joined or reused, oldest first. */
const HOSTED_ANNOTATION = "stadion.dev/hosted-matches";
/** Stands for any number of matches without an ID. */
const UNNAMED = "*";
/** Every write of the server carries the annotation. This is room for about 200 UUIDs. */
export const MAX_HOSTED_LENGTH = 8192;

const digest = (text: string): string => hash("sha256", text).slice(0, 32);

export const matchLabelOf = (matchId: string): string =>
  isLabelValue(matchId).length === 0 ? matchId : digest(matchId);

/** The idempotency key that the clients derive too. */
export const matchKeyOf = (namespace: string, fleet: string, matchId: string): string =>
  digest(`${namespace}\n${fleet}\n${matchId}`);

/** Adds the ID to a request's labels and annotations. */
export function matchMetadata<Value>(
  labels: Readonly<Record<string, Value>> | undefined,
  annotations: Readonly<Record<string, Value>> | undefined,
  matchId: string,
): Record<"labels" | "annotations", Record<string, Value | string>> {
  return {
    labels: { ...labels, [MATCH_LABEL]: matchLabelOf(matchId) },
    annotations: { ...annotations, [MATCH_LABEL]: matchId },
  };
}

/** Replaces `matchId` with the label, the annotation and the key that the clients send. The request must use `selectors`. */
export function withMatchId(request: GameServerAllocation, isDryRun: boolean): GameServerAllocation {
  if (!request.spec?.matchId) return request;
  const { matchId, ...spec } = request.spec;
  const [fleet = "", other] = fleetsNamedBy(spec.selectors ?? []) ?? [];
  const key = matchKeyOf(request.metadata.namespace ?? "", other ? "" : fleet, matchId);
  const metadata = matchMetadata(spec.metadata?.labels, spec.metadata?.annotations, matchId);
  // Players may come back to a world, and a replay would not admit them again.
  const needsKey = !spec.idempotencyKey && !spec.exclusiveKey && !isDryRun;
  return { ...request, spec: { ...spec, ...(needsKey && { idempotencyKey: key }), metadata } };
}

/** The ID in the metadata of a request or a server. A label or an annotation alone is ordinary metadata. */
export function matchIdIn(metadata: Pick<ObjectMeta, "labels" | "annotations"> | undefined): string | undefined {
  const matchId = metadata?.annotations?.[MATCH_LABEL];
  return matchId && metadata.labels?.[MATCH_LABEL] === matchLabelOf(matchId) ? matchId : undefined;
}

/** The latest ID of the server's current match. */
export function matchIdOf(server: GameServer): string | undefined {
  const stay = stayOf(server);
  const matchId = stay && matchIdIn(server.metadata);
  return matchId && (!wasReused(server) || isGivenInStay(server, stay, matchId)) ? matchId : undefined;
}

/** An older allocator leaves the last match's ID in place and records none, so only its request's key shows that an ID is new. */
function isGivenInStay({ metadata }: GameServer, stay: string, matchId: string): boolean {
  const { namespace = "", labels, annotations } = metadata;
  if (annotations?.[HOSTED_ANNOTATION]?.startsWith(`${stay},`)) return true;
  const attempts = annotations?.[ATTEMPTS_ANNOTATION]?.split(",") ?? [];
  return [labels?.[FLEET_LABEL] ?? "", ""].some((fleet) => {
    const tag = keyTag(namespace, matchKeyOf(namespace, fleet, matchId));
    return attempts.some((id) => id.endsWith(`.${tag}`));
  });
}

function hosted(server: GameServer): { readonly labels: readonly string[]; readonly isComplete: boolean } {
  const { labels = {}, annotations = {} } = server.metadata;
  const [stay, stamp, ...recorded] = annotations[HOSTED_ANNOTATION]?.split(",") ?? [];
  const isCurrent = stay !== undefined && stay === stayOf(server);
  const latest = matchIdOf(server) ? [labels[MATCH_LABEL] as string] : [];
  const all = isCurrent ? [...new Set([...recorded, ...latest])] : latest;
  // Requests without an ID are recorded only beside one that has an ID. Older allocators record nothing.
  const isRecorded = isCurrent && stamp === annotations[LAST_ALLOCATED_ANNOTATION];
  const isGamesOwn = all.length > 0 && currentAllocation(server) === annotations[SDK_ALLOCATION_ANNOTATION];
  return { labels: all, isComplete: isRecorded || isGamesOwn || !wasAllocatedAgain(server) };
}

/** The label value of every ID that the server's current match answers to. */
export const matchLabelsOf = (server: GameServer): string[] => hosted(server).labels.filter((each) => each !== UNNAMED);

/** True if ending the server might end another caller's match. */
export function hostsSeveral(server: GameServer): boolean {
  const { labels, isComplete } = hosted(server);
  return labels.length > 1 || !isComplete;
}

/** For the write that starts a server's next match. Returns the same object if it has no ID. */
export function withoutMatchIds(server: GameServer): GameServer {
  const { metadata } = server;
  const hasId = matchIdIn(metadata) !== undefined;
  if (!hasId && metadata.annotations?.[HOSTED_ANNOTATION] === undefined) return server;
  const [labels, annotations] = [{ ...metadata.labels }, { ...metadata.annotations }];
  delete annotations[HOSTED_ANNOTATION];
  if (hasId) for (const entries of [labels, annotations]) delete entries[MATCH_LABEL];
  return { ...server, metadata: { ...metadata, ...(metadata.labels && { labels }), annotations } };
}

/** An older SDK server leaves the last match's ID in place when its game calls `Allocate()`. */
export const hasStaleMatchId = (server: GameServer): boolean =>
  server.status?.state !== "Allocated" ||
  (!stayOf(server) && server.metadata.annotations?.[SDK_ALLOCATION_ANNOTATION] !== undefined);

/** Records the IDs of a server that the request joins or reuses. `allocated` has its match marks and its time. */
export function withHostedMatches(base: GameServer, allocated: GameServer, spec: GameServerAllocationSpec): GameServer {
  const matchId = matchIdIn(spec.metadata);
  const own = matchId ? [matchLabelOf(matchId)] : [];
  const labels = base.status?.state === "Allocated" ? afterJoin(base, own, spec) : wasReused(base) ? own : [];
  if (labels.length === 0) return allocated;
  const { metadata } = allocated;
  const value = [stayOf(allocated), metadata.annotations?.[LAST_ALLOCATED_ANNOTATION], ...labels].join();
  return {
    ...allocated,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [HOSTED_ANNOTATION]: value } },
  };
}

function afterJoin(base: GameServer, own: readonly string[], spec: GameServerAllocationSpec): string[] {
  const { labels: earlier, isComplete } = hosted(base);
  if (earlier.length + own.length === 0) return [];
  const hasUnnamed = earlier.length === 0 || !isComplete || (own.length === 0 && takesRoom(spec));
  const labels = [...new Set([...earlier, ...(hasUnnamed ? [UNNAMED] : []), ...own])];
  // The first ID names a lobby for as long as it runs.
  while (labels.join().length > MAX_HOSTED_LENGTH) labels.splice(1, 1);
  return labels;
}

/** Seats add players to the running match, but a counter may stand for rooms, unless the request names the match. */
const takesRoom = ({ counters, selectors = [] }: GameServerAllocationSpec): boolean =>
  Object.values(counters ?? {}).some(({ action }) => action === "Increment") &&
  selectors.some((each) => each.gameServerState === "Allocated" && each.matchLabels?.[MATCH_LABEL] === undefined);
