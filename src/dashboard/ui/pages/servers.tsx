import type { VNode } from "preact";
import {
  AVOIDED_FILTER,
  DRAINING_FILTER,
  FAILED_MATCH_FILTER,
  PHASES,
  type ServerRow,
  type ServersView,
} from "../../protocol.ts";
import {
  Age,
  Badge,
  type Column,
  Empty,
  Notice,
  PageHeader,
  type PageProps,
  Pager,
  showsNamespaces,
  Table,
} from "../components/basics.tsx";
import { NodeBadge, RestrictionBadge } from "../components/departures.tsx";
import { describeExit, describeMatch, EndTime, LastLine, ServerBadges, Similar } from "../components/endings.tsx";
import { Filter } from "../components/filter.tsx";
import { Icon } from "../components/icon.tsx";
import { resourceColumns, SORTS } from "../components/resources.tsx";
import { FallbackNotice } from "../components/rollout.tsx";
import { Version } from "../components/status.tsx";
import { formatNumber, plural } from "../format.ts";
import { fleetHref, hrefWith, serverHref } from "../route.ts";

const runningColumns = ({ servers, hasResources }: ServersView, sort?: string): (Column<ServerRow> | false)[] => [
  { title: "Version", class: "wrap", cell: (server) => <Version {...server} /> },
  servers.items.some(({ usage }) => usage) && {
    title: "Usage",
    class: "number",
    cell: ({ usage }) =>
      usage ? (
        <>
          {formatNumber(BigInt(usage.count))} / {formatNumber(BigInt(usage.capacity))}{" "}
          <div class="names muted">{usage.name}</div>
        </>
      ) : (
        "–"
      ),
  },
  ...(hasResources ? resourceColumns(sort) : []),
  { title: "Match", class: "number", cell: ({ matchStart }) => (matchStart ? <Age time={matchStart} /> : "–") },
  { title: "Address", minor: true, cell: ({ addresses }) => <code>{addresses[0]?.address ?? "–"}</code> },
  {
    title: "Node",
    minor: true,
    cell: ({ node, nodeNotice }) => (
      <div class="row tight" title={nodeNotice?.cause}>
        {node || "–"}
        {nodeNotice && <NodeBadge notice={nodeNotice} />}
      </div>
    ),
  },
  { title: "Age", class: "number", minor: true, cell: ({ created }) => created && <Age time={created} /> },
];

const ENDED_COLUMNS: readonly Column<ServerRow>[] = [
  {
    title: "Cause",
    class: "prose",
    cell: ({ ending }) =>
      ending && (
        <div>
          {ending.summary}
          <LastLine ending={ending} />
        </div>
      ),
  },
  { title: "Version", cell: (server) => (server.image || server.revision ? <Version {...server} /> : "–") },
  { title: "Match", class: "number", minor: true, cell: ({ ending }) => (ending && describeMatch(ending)) ?? "–" },
  { title: "Exit code", class: "number", minor: true, cell: ({ ending }) => (ending && describeExit(ending)) ?? "–" },
  {
    title: "Ended",
    class: "number",
    cell: ({ ending }) => ending && <EndTime time={ending.time} isExact={ending.isExact} />,
  },
];

/** Titles by the value of the `state` parameter. */
const RUNNING_TABS = [...PHASES, DRAINING_FILTER, AVOIDED_FILTER].map((state) => [state, state]);
const ENDED_TABS = [
  [FAILED_MATCH_FILTER, "Failed matches"],
  ["Failed", "All failures"],
];

const State = ({ server }: { server: ServerRow }): VNode => (
  <div class="row tight badges" title={server.drain?.reason ?? server.restriction?.reason}>
    <ServerBadges server={server} />
    {server.drain && <Badge tone="warning">{server.drain.kind}</Badge>}
    {!server.drain && server.restriction && server.phase !== "Unavailable" && (
      <RestrictionBadge restriction={server.restriction} />
    )}
  </div>
);

/** A row that stands for several servers has no names of its own. */
function Names({ server: { world, matchId, similar } }: { server: ServerRow }): VNode | null {
  const names = [world && `World ${world}`, matchId && `Match ${matchId}`].filter(Boolean).join(" · ");
  return names && !similar ? (
    <div class="names muted" title={names}>
      {names}
    </div>
  ) : null;
}

/** The list of running servers, or of ended ones. */
/** What else the search finds. */
const alsoFound = ({ matchCount, refusalCount }: ServersView): string[] => [
  ...(matchCount > 0 ? [plural(matchCount, "match", "matches")] : []),
  ...(refusalCount > 0 ? [plural(refusalCount, "refused request")] : []),
];

export function ServersPage({ view, frame, route }: PageProps<ServersView>): VNode {
  const { type, servers, fleets, recordsUnavailable } = view;
  const ended = type === "ended";
  const count = plural(view.serverCount, "server");
  const isFiltered = route.q || route.state || route.fleet || route.node;
  return (
    <>
      <PageHeader
        title={ended ? "Ended servers" : "Servers"}
        subtitle={ended ? `${count} · Failed matches first, then other failures` : count}
      >
        {["fleet", "node"].map(
          (filter) =>
            route[filter] && (
              <a key={filter} class="button" title="Remove this filter" href={hrefWith({ [filter]: undefined })}>
                {filter}: {route[filter]}
                <Icon name="close" />
              </a>
            ),
        )}
        {ended && route.uid && (
          <a class="button" title="Remove this filter" href={hrefWith({ uid: undefined })}>
            Ended in the same way
            <Icon name="close" />
          </a>
        )}
      </PageHeader>
      <FallbackNotice fallbacks={view.fallbacks} />
      {recordsUnavailable && (
        <Notice tone="info">
          {recordsUnavailable}, so this list has only servers that ended while the dashboard ran.
        </Notice>
      )}
      {fleets.length > 0 && (
        <div class="row">
          <span class="muted">Matching fleets</span>
          {fleets.map((fleet) => (
            <a key={fleet.uid} class="button small" title={`In ${fleet.namespace}`} href={fleetHref(fleet)}>
              {fleet.name}
            </a>
          ))}
        </div>
      )}
      {alsoFound(view).map((found) => (
        <p key={found}>
          <a href={hrefWith({ view: "matches", state: undefined, node: undefined, uid: undefined, sort: undefined })}>
            The search also finds {found}
          </a>
        </p>
      ))}
      <div class="card">
        <nav class="tabs" aria-label="State">
          {[[undefined, "All"], ...(ended ? ENDED_TABS : RUNNING_TABS)].map(([state, title]) => (
            <a key={state} href={hrefWith({ state })} aria-current={route.state === state}>
              {title}
            </a>
          ))}
        </nav>
        {view.hasResources && (
          <div class="panel-tools phone-only">
            <Filter label="Order" all="By name" value={route.sort} choices={SORTS} changes={(sort) => ({ sort })} />
          </div>
        )}
        {servers.total > 0 ? (
          <Table
            label="servers"
            rows={servers.items}
            columns={[
              {
                title: "Name",
                cell: (server) => (
                  <>
                    <a href={serverHref(server, server.ending && server.uid)}>{server.name}</a>
                    <Similar server={server} />
                    <Names server={server} />
                  </>
                ),
              },
              { title: ended ? "Reason" : "State", class: "wide", cell: (server) => <State server={server} /> },
              showsNamespaces(frame) && { title: "Namespace", cell: ({ namespace }) => namespace },
              {
                title: "Fleet",
                cell: ({ namespace, fleet }) =>
                  fleet ? <a href={fleetHref({ namespace, name: fleet })}>{fleet}</a> : "–",
              },
              ...(ended ? ENDED_COLUMNS : runningColumns(view, route.sort)),
            ]}
          />
        ) : isFiltered ? (
          <Empty icon="search" title="No servers match">
            Change the search or the filters.{" "}
            {!ended && <a href={hrefWith({ view: "ended", state: undefined })}>Look among ended servers</a>}
          </Empty>
        ) : (
          <Empty icon="servers" title={ended ? "No servers have ended yet" : "No servers yet"}>
            This list updates automatically.
          </Empty>
        )}
        <Pager page={servers} />
      </div>
    </>
  );
}
