/**
 * The warnings that tell a game to finish. Each source has at most one warning on a server. The most urgent is published in
 * the reason and deadline annotations, and the others are kept beside it, so that withdrawing one never loses another.
 */

import { DRAIN_DEADLINE_ANNOTATION, DRAIN_REASON_ANNOTATION, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { attempt } from "#api/meta/attempt.ts";
import { asObject } from "#api/meta/json.ts";
import { canonicalTime, timeText } from "#api/meta/time.ts";

/** The less urgent warnings, as a JSON object of deadlines by reason. Present only while there are several. */
const OTHER_WARNINGS_ANNOTATION = "stadion.dev/drain-other-warnings";

const REASONS = {
  node: ["NodeLeaving", "NodeTerminating"],
  lifetime: ["MaxAllocatedSeconds"],
  deletion: ["Deleting"],
} as const;

export type DrainSource = keyof typeof REASONS;

export interface DrainWarning<Reason extends string = string> {
  readonly reason: Reason;
  /** Milliseconds since the epoch. Stored in whole seconds, rounded down. */
  readonly deadline?: number | undefined;
}

/** The warning of `source`, whether it is published or not. Without a source, the published warning. */
export function drainWarning(server: GameServer, source?: DrainSource): DrainWarning | undefined {
  return warningsOf(server).find((warning) => !source || isFrom(source, warning));
}

/**
 * Sets the warning of `source`, or withdraws it if `warning` is undefined. A source cannot postpone its deadline without
 * withdrawing it first. Returns `server` itself if nothing changes. Write the result conditionally on its resource version.
 */
export function withDrainWarning<Source extends DrainSource>(
  server: GameServer,
  source: Source,
  warning: DrainWarning<(typeof REASONS)[Source][number]> | undefined,
): GameServer {
  const warnings = warningsOf(server);
  const current = warnings.find((each) => isFrom(source, each));
  if (current && warning ? !supersedes(warning, current) : current === warning) return server;
  const [first, ...others] = [...warnings.filter((each) => each !== current), ...(warning ? [warning] : [])].sort(
    (a, b) => dueSecond(a) - dueSecond(b),
  );
  const annotations = { ...server.metadata.annotations };
  for (const key of [DRAIN_REASON_ANNOTATION, DRAIN_DEADLINE_ANNOTATION, OTHER_WARNINGS_ANNOTATION])
    delete annotations[key];
  if (first) annotations[DRAIN_REASON_ANNOTATION] = first.reason;
  if (first?.deadline !== undefined) annotations[DRAIN_DEADLINE_ANNOTATION] = timeText(first.deadline);
  if (others.length > 0) {
    const entries = others.map(({ reason, deadline }) => [reason, deadline === undefined ? "" : timeText(deadline)]);
    annotations[OTHER_WARNINGS_ANNOTATION] = JSON.stringify(Object.fromEntries(entries));
  }
  return { ...server, metadata: { ...server.metadata, annotations } };
}

/** The replace mark of a retired server. It becomes the end reason when a set removes the server. */
const RETIRED = "Deleted";

/**
 * Marks a server that is to be deleted after its match. It is never allocated again, and its game is warned. Its set removes it
 * as soon as it is idle, even if the deletion is abandoned.
 */
export function retired(server: GameServer): GameServer {
  const { metadata } = withDrainWarning(server, "deletion", { reason: "Deleting" });
  return {
    ...server,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [REPLACE_ANNOTATION]: RETIRED } },
  };
}

export const isRetired = ({ metadata }: GameServer): boolean => metadata.annotations?.[REPLACE_ANNOTATION] === RETIRED;

const isFrom = (source: DrainSource, { reason }: DrainWarning): boolean =>
  REASONS[source].some((each) => each === reason);

const dueSecond = ({ deadline }: DrainWarning): number =>
  deadline === undefined ? Number.MAX_VALUE : Math.floor(deadline / 1000);

const supersedes = (next: DrainWarning, current: DrainWarning): boolean =>
  current.deadline === undefined && next.deadline === undefined
    ? next.reason !== current.reason
    : dueSecond(next) < dueSecond(current);

/** The published warning first. A reason that Stadion does not know was set by a user, and is preserved. */
function warningsOf({ metadata: { annotations } }: GameServer): DrainWarning[] {
  const published = annotations?.[DRAIN_REASON_ANNOTATION];
  if (!published) return [];
  const entries: [string, unknown][] = [
    [published, annotations[DRAIN_DEADLINE_ANNOTATION]],
    ...entriesOf(annotations[OTHER_WARNINGS_ANNOTATION]),
  ];
  return entries.map(([reason, text]) => {
    const time = typeof text === "string" && canonicalTime(text);
    return time ? { reason, deadline: Date.parse(time) } : { reason };
  });
}

function entriesOf(json: string | undefined): [string, unknown][] {
  return Object.entries(asObject(json && attempt(() => JSON.parse(json))));
}
