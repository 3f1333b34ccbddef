/** The link to the log store, for `why` and `logs`. */
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { type LogSubject, logLinkOf, logUrlIn } from "#api/endings/log-link.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { METADATA_ONLY } from "#kube/list-all.ts";
import { pathOf } from "#kube/resource.ts";
import { systemClock } from "#runtime/clock.ts";
import type { FoundMatch } from "../ends/find-match.ts";
import type { Source } from "../source.ts";
import { type TimelineEntry, timelineOfMatch } from "./timeline.ts";

interface Subject extends Omit<LogSubject, "times"> {
  readonly timeline: readonly TimelineEntry[];
  readonly hasEnded: boolean;
}

/** The link to a log. Undefined if the operator has set no template, or it cannot be read. Most clusters have none, so that is no warning. */
export async function findLogLink({ transport, signal }: Source, subject: Subject): Promise<string | undefined> {
  const { namespace, timeline, hasEnded } = subject;
  const list = await transport
    .exchange({ method: "GET", path: pathOf(MATCHHISTORIES, namespace), accept: METADATA_ONLY, signal })
    .catch(() => undefined);
  const pages = (list as { readonly items?: readonly KubeObject[] } | undefined)?.items ?? [];
  const times = [...timeline.map(({ time }) => Date.parse(time)), ...(hasEnded ? [] : [systemClock.now()])];
  return logLinkOf(logUrlIn(pages), { ...subject, times });
}

export const logLinkOfMatch = (source: Source, match: FoundMatch): Promise<string | undefined> =>
  findLogLink(source, {
    namespace: match.namespace,
    server: match.gameServerName,
    matchId: match.matchId,
    timeline: timelineOfMatch(match),
    hasEnded: match.state === "Ended" && match.endedAt !== undefined,
  });

/** The line that shows a link, if there is one. */
export const logLinkLines = (link: string | undefined): string[] => (link ? [`Log store: ${link}`] : []);
