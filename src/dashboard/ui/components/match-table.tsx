/** A list of matches. */
import type { VNode } from "preact";
import type { MatchRow } from "../../match-protocol.ts";
import type { Frame } from "../../protocol.ts";
import { formatDuration, plural } from "../format.ts";
import { fleetHref, href, serverHref } from "../route.ts";
import { EndMatch } from "./actions.tsx";
import { Age, type Column, showsNamespaces, Table } from "./basics.tsx";
import { EndTime, FailedStop } from "./endings.tsx";
import { StateBadge } from "./status.tsx";

export const WHY_SHARED =
  "Its server may host other matches too, so it cannot be ended alone. Let the game end it, or delete the server.";

export const matchHref = ({ server, uid }: MatchRow): string => href({ view: "match", ...server, uid });

export const isShared = ({ canEnd, endedAt }: MatchRow): boolean => !canEnd && endedAt === undefined;

export const MatchBadges = ({ match }: { match: MatchRow }): VNode => (
  <span class="row tight">
    <StateBadge server={match} />
    {match.stopResult === "Failed" && <FailedStop />}
  </span>
);

function Name({ match }: { match: MatchRow }): VNode {
  const { matchId, world, otherIds } = match;
  const name = world ? `World ${world}` : matchId;
  return (
    <>
      <a title={name} href={matchHref(match)}>
        {name || "No ID"}
      </a>
      {!world && otherIds > 0 && <div class="names muted">and {plural(otherIds, "other ID")}</div>}
    </>
  );
}

export function durationOf({ startedAt, endedAt, endedAtExact }: MatchRow): VNode | string | undefined {
  if (startedAt && endedAt === undefined) return <Age time={startedAt} />;
  return startedAt && endedAt && endedAtExact ? formatDuration(endedAt - startedAt) : undefined;
}

const columnsOf = (matches: readonly MatchRow[], frame: Frame): (Column<MatchRow> | false)[] => [
  { title: "Match", cell: (match) => <Name match={match} /> },
  {
    title: "Status",
    class: "prose",
    cell: (match) => (
      <>
        <MatchBadges match={match} />
        {match.detail && <div class="names muted">{match.detail}</div>}
      </>
    ),
  },
  {
    title: "Fleet",
    minor: true,
    cell: ({ server, fleet }) => (fleet ? <a href={fleetHref({ ...server, name: fleet })}>{fleet}</a> : "–"),
  },
  {
    title: "Server",
    class: "wide",
    // A server's page shows its latest match, which may be another one.
    cell: ({ server, endedAt }) =>
      endedAt === undefined ? <a href={serverHref(server, server.uid)}>{server.name}</a> : server.name,
  },
  matches.some(({ run }) => run) && { title: "Run", class: "number", cell: ({ run }) => run ?? "–" },
  { title: "Duration", class: "number", cell: (match) => durationOf(match) ?? "–" },
  {
    title: "Ended",
    class: "number",
    cell: ({ endedAt, endedAtExact }) => (endedAt ? <EndTime time={endedAt} isExact={endedAtExact} /> : "–"),
  },
  showsNamespaces(frame) && { title: "Namespace", cell: ({ server }) => server.namespace },
  !frame.readOnly &&
    matches.some(({ endedAt }) => endedAt === undefined) && {
      title: "Action",
      class: "wide",
      cell: (match) => {
        if (match.canEnd) return <EndMatch small match={match} />;
        return isShared(match) ? (
          <a href={matchHref(match)} title={WHY_SHARED}>
            Shared server
          </a>
        ) : (
          "–"
        );
      },
    },
];

export const MatchTable = ({ matches, frame }: { matches: readonly MatchRow[]; frame: Frame }): VNode => (
  <Table label="matches" rows={matches} columns={columnsOf(matches, frame)} />
);
