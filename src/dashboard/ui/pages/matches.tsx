import type { VNode } from "preact";
import { MATCH_FILTERS, type MatchesView, type MatchRow } from "../../match-protocol.ts";
import { EndMatch } from "../components/actions.tsx";
import {
  Age,
  type Column,
  Empty,
  PageHeader,
  type PageProps,
  Pager,
  showsNamespaces,
  Table,
} from "../components/basics.tsx";
import { EndTime } from "../components/endings.tsx";
import { StateBadge, Unchecked } from "../components/status.tsx";
import { formatDuration, formatNumber, plural } from "../format.ts";
import { fleetHref, href, hrefWith, serverHref } from "../route.ts";

function Name({ match: { matchId, world, otherIds, server, uid } }: { match: MatchRow }): VNode {
  const name = world ? `World ${world}` : matchId;
  return (
    <>
      <div class="match-name" title={name}>
        <a href={href({ view: "match", ...server, uid })}>{name || "No ID"}</a>
      </div>
      {!world && otherIds > 0 && <div class="names muted">and {plural(otherIds, "other ID")}</div>}
    </>
  );
}

const COLUMNS: readonly Column<MatchRow>[] = [
  { title: "Match", cell: (match) => <Name match={match} /> },
  {
    title: "Status",
    class: "wide",
    cell: (match) => (
      <>
        <StateBadge server={match} />
        {match.detail && (
          <div class="names muted" title={match.detail}>
            {match.detail}
          </div>
        )}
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
    cell: ({ server, endedAt }) => (endedAt ? server.name : <a href={serverHref(server, server.uid)}>{server.name}</a>),
  },
  { title: "Run", class: "number", cell: ({ run }) => run ?? "–" },
  {
    title: "Duration",
    class: "number",
    cell: ({ startedAt, endedAt, endedAtExact }) => {
      if (startedAt && endedAt === undefined) return <Age time={startedAt} />;
      return startedAt && endedAt && endedAtExact ? formatDuration(Math.max(0, endedAt - startedAt)) : "–";
    },
  },
  {
    title: "Ended",
    class: "number",
    cell: ({ endedAt, endedAtExact }) => (endedAt ? <EndTime time={endedAt} isExact={endedAtExact} /> : "–"),
  },
];

export function MatchesPage({ view: { matches, running, unchecked }, frame, route }: PageProps<MatchesView>): VNode {
  // The view counts only the matches of the selected tab.
  const counts = [
    (!route.state || route.state === "Running") && `${formatNumber(running)} running`,
    route.state !== "Running" &&
      `${formatNumber(matches.total - running)} ${route.state === "Failed" ? "failed" : "ended"} recently`,
  ];
  return (
    <>
      <PageHeader title="Matches" subtitle={counts.filter(Boolean).join(" · ")} />
      <div class="card">
        <nav class="tabs" aria-label="State">
          {[undefined, ...MATCH_FILTERS].map((state) => (
            <a key={state} href={hrefWith({ state })} aria-current={route.state === state}>
              {state ?? "All"}
            </a>
          ))}
        </nav>
        {matches.total > 0 ? (
          <Table<MatchRow>
            label="matches"
            rows={matches.items}
            columns={[
              ...COLUMNS,
              showsNamespaces(frame) && { title: "Namespace", cell: ({ server }) => server.namespace },
              !frame.readOnly &&
                running > 0 && {
                  title: "Action",
                  class: "wide",
                  cell: (match) => (match.canEnd ? <EndMatch small match={match} /> : "–"),
                },
            ]}
          />
        ) : (
          <Empty icon="matches" title={route.q || route.state ? "No matches found" : "No matches yet"}>
            Matches that ended before the dashboard started may be missing.
          </Empty>
        )}
        <Pager page={matches} />
      </div>
      <Unchecked text={unchecked} />
      <p class="muted">
        For the output of one match, run <code>{frame.commandPrefix} logs --match-id ID</code>
      </p>
    </>
  );
}
