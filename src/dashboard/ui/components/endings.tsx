/** How servers ended. */

import type { VNode } from "preact";
import { STOP_FAILED } from "../../match-protocol.ts";
import { type Ending, FAILED_MATCH_FILTER, type Page, type ServerRow } from "../../protocol.ts";
import { formatDuration, formatNumber } from "../format.ts";
import { href, serverHref } from "../route.ts";
import { Badge, Card, When } from "./basics.tsx";
import { Icon } from "./icon.tsx";
import { StateBadge } from "./status.tsx";

export function describeExit({ exitCode, signal }: Ending): string | undefined {
  if (exitCode === undefined) return undefined;
  return signal ? `${exitCode} (${signal})` : String(exitCode);
}

/** How long its last match had run. Undefined if it ended outside a match. */
export function describeMatch({ inMatch, matchStart, time, isExact }: Ending): string | undefined {
  if (!inMatch) return undefined;
  return matchStart === undefined || !isExact ? "Unknown length" : formatDuration(time - matchStart);
}

export const EndTime = ({ time, isExact }: { time: number; isExact: boolean | undefined }): VNode => (
  <>
    {!isExact && <span class="muted">noticed </span>}
    <When time={time} />
  </>
);

export const FailedStop = (): VNode => <Badge tone="warning">{STOP_FAILED}</Badge>;

export const ServerBadges = ({ server }: { server: ServerRow }): VNode => (
  <>
    <StateBadge server={server} />
    {server.isReplaced && <Badge tone="warning">Replaced</Badge>}
    {server.ending?.hasFailedStop && <FailedStop />}
  </>
);

export const LastLine = ({ ending: { lastLine } }: { ending: Ending }): VNode | null =>
  lastLine ? <code class="last-line muted">{lastLine}</code> : null;

/** Links to all the servers that ended in the same way. */
export const Similar = ({ server: { namespace, uid, similar } }: { server: ServerRow }): VNode | null =>
  similar ? (
    <a class="similar" href={href({ view: "ended", namespace, uid })}>
      and {formatNumber(similar)} more
    </a>
  ) : null;

interface FailedMatchesProps {
  readonly servers: Page<ServerRow>;
  readonly namespace: string;
  readonly fleet?: string;
}

export function FailedMatches({ servers: { items, total }, namespace, fleet }: FailedMatchesProps): VNode | null {
  if (total === 0) return null;
  const all = href({ view: "ended", namespace, fleet, state: FAILED_MATCH_FILTER });
  return (
    <Card title="Failed matches" aside={<a href={all}>{formatNumber(total)} kept from the last 24 hours</a>}>
      <ul class="problems">
        {items.map(
          ({ ending, ...server }) =>
            ending && (
              <li key={server.uid} class="error">
                <Icon name="error" />
                <div>
                  <div class="row">
                    <strong>{ending.summary}</strong>
                    <a href={serverHref(server, server.uid)}>{server.name}</a>
                    <Similar server={server} />
                    <span class="muted">
                      <EndTime time={ending.time} isExact={ending.isExact} />
                      {ending.isExact &&
                        ending.matchStart !== undefined &&
                        ` · ${describeMatch(ending)} into the match`}
                    </span>
                  </div>
                  <LastLine ending={ending} />
                </div>
              </li>
            ),
        )}
      </ul>
    </Card>
  );
}
