/** Gathers what the cluster knows about a match. The result is the JSON output of `stadion why --match-id`. */
import type { Event } from "#api/core/event.ts";
import { verdictOfMatch } from "#api/endings/empty-match.ts";
import type { Reader } from "#kube/client.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import type { Refusal } from "../allocations/decide-refusals.ts";
import { describeReplaced } from "../allocations/decide-replaced.ts";
import { isLatestMatch } from "../ends/decide-host.ts";
import { causeOfMatch, describeMatchEnd } from "../ends/describe-end.ts";
import { type FoundMatch, serverOf } from "../ends/find-match.ts";
import { findRefusal } from "../ends/find-refusal.ts";
import type { Source } from "../source.ts";
import { adviceFor } from "./advice.ts";
import { describeDrain, type Explanation } from "./explain.ts";
import { explainHiddenEnd } from "./hidden-end.ts";
import { keptFilesOfMatch } from "./kept-files.ts";
import { logLinkOfMatch } from "./log-link.ts";
import { explainedBy } from "./players.ts";
import { serverRemedy } from "./remedy.ts";
import { type TimelineEntry, timelineOfMatch } from "./timeline.ts";
import { serverEvents, warningsOfMatch } from "./warnings.ts";

export interface MatchExplanation extends Explanation, FoundMatch {
  readonly kind: "Match";
  readonly nodeName?: string | undefined;
  readonly timeline: readonly TimelineEntry[];
  /** The latest refused call with its ID, from before or after the match began. */
  readonly refusal?: Refusal | undefined;
  /** Whether `stadion logs --match-id` can print its log, and otherwise why not. */
  readonly hasLog: boolean;
  readonly logProblem?: string;
}

export type MatchOutput = Pick<MatchExplanation, "hasLog" | "output" | "logProblem">;

export async function explainMatch(source: Source, match: FoundMatch, log: MatchOutput): Promise<MatchExplanation> {
  const { namespace, matchId, state, ending, startedAt = "" } = match;
  const server = await serverOf(source.client, match);
  const host = server && isLatestMatch(server, match.matchUid) ? server : undefined;
  const cause = state === "Ended" ? causeOfMatch(match, ending) : undefined;
  const remedy = ending && (await serverRemedy(source.client, namespace, ending));
  const events = await eventsOfCompleted(source.client, match);
  const wrapperVerdict = match.wrapperVerdict ?? verdictOfMatch(events, startedAt);
  const found: MatchExplanation = {
    kind: "Match",
    name: matchId || (match.world ?? ""),
    summary:
      state === "Ended"
        ? describeMatchEnd(match, ending)
        : `It is ${state.toLowerCase()}${host ? describeDrain(host) : ""}`,
    ...match,
    run: match.run ?? (host?.spec.reuse && runOf(host)),
    nodeName: server?.status?.nodeName ?? ending?.nodeName,
    timeline: timelineOfMatch(match),
    refusal: matchId ? (await findRefusal(source, match)).refusal : undefined,
    wrapperVerdict,
    ...remedy,
    replaced: host && describeReplaced([host]),
    advice: remedy && (remedy.badNodes || ending?.reason === cause?.reason) ? remedy.advice : cause && adviceFor(cause),
    ...(await warningsOfMatch(source.client, match)),
    ...log,
    logLink: await logLinkOfMatch(source, match),
    files: await keptFilesOfMatch(source, match),
  };
  return explainedBy(found, explainHiddenEnd(cause, match, events));
}

/** Empty unless the match was completed without a record, which would say more. */
async function eventsOfCompleted(client: Reader, match: FoundMatch): Promise<readonly Event[]> {
  const { namespace, gameServerName, endReason, ending } = match;
  if (endReason !== "Completed" || ending) return [];
  return serverEvents(client, namespace, `involvedObject.name=${gameServerName}`);
}
