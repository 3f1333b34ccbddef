/** A list of matches. */
import type { VNode } from "preact";
import { elapsedText, waitText } from "#api/endings/match-timeline.ts";
import type { MatchRow } from "../../match-protocol.ts";
import type { Frame } from "../../protocol.ts";
import { formatDuration, plural } from "../format.ts";
import { fleetHref, href, hrefWith, serverHref } from "../route.ts";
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

/** The times of a match's start, by the value of the `sort` parameter. */
const START_TIMES = [
  { sort: "wait", title: "Wait", text: ({ times }: MatchRow) => waitText(times, "≥ ") },
  {
    sort: "load",
    title: "Load",
    text: ({ times }: MatchRow) => (times?.loadMs === undefined ? undefined : elapsedText(times.loadMs)),
  },
] as const;

export const MATCH_SORTS: readonly (readonly [string, string])[] = START_TIMES.map(({ sort }) => [
  sort,
  `Longest ${sort} first`,
]);

interface MatchTableProps {
  readonly matches: readonly MatchRow[];
  readonly frame: Frame;
  /** The list's `sort` parameter. Without it, the headings are no links. */
  readonly order?: string;
}

const startColumns = ({ matches, order }: MatchTableProps): Column<MatchRow>[] =>
  START_TIMES.filter(({ text }) => matches.some(text)).map(({ sort, title, text }) => ({
    title,
    class: "number",
    minor: sort !== order,
    ...(order !== undefined && {
      sort: { href: hrefWith({ sort: sort === order ? undefined : sort }), isActive: sort === order },
    }),
    cell: (match) => text(match) ?? "–",
  }));

const columnsOf = ({ matches, frame, order }: MatchTableProps): (Column<MatchRow> | false)[] => [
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
  ...startColumns({ matches, frame, order }),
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

export const MatchTable = (props: MatchTableProps): VNode => (
  <Table label="matches" rows={props.matches} columns={columnsOf(props)} />
);
