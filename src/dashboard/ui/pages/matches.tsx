import type { VNode } from "preact";
import { MATCH_FILTERS, type MatchesView, STOP_FAILED } from "../../match-protocol.ts";
import { Badge, Empty, PageHeader, type PageProps, Pager, showsNamespaces, When } from "../components/basics.tsx";
import { Filter } from "../components/filter.tsx";
import { MATCH_SORTS, MatchTable } from "../components/match-table.tsx";
import { describeHour, HistoryNotice, OUTCOMES, OutcomeChart, OutcomeTotals } from "../components/outcomes.tsx";
import { Refusals } from "../components/refusals.tsx";
import { Unchecked } from "../components/status.tsx";
import { formatNumber, plural } from "../format.ts";
import { hrefWith, type Route } from "../route.ts";

/** Titles by the value of the `hours` parameter. */
const PERIODS = [
  ["1", "Last hour"],
  ["12", "Last 12 hours"],
  ["24", "Last 24 hours"],
  ["168", "Last 7 days"],
] as const;
const ONE_HOUR = "hour";

function Filters({ fleets, route }: { fleets: readonly string[]; route: Route }): VNode {
  const hour = route.hour ? [[ONE_HOUR, describeHour(Number(route.hour))] as const] : [];
  return (
    <div class="row filters">
      <Filter
        label="Ended"
        all="Any time"
        value={route.hour ? ONE_HOUR : route.hours}
        choices={[...PERIODS, ...hour]}
        changes={(hours) => ({ hours, hour: undefined })}
      />
      <Filter
        label="Fleet"
        all="All fleets"
        value={route.fleet}
        choices={fleets.map((name) => [name, name])}
        changes={(fleet) => ({ fleet })}
      />
      <Filter
        label="Outcome"
        all="Any outcome"
        value={route.outcome}
        choices={OUTCOMES.map((name) => [name, name])}
        changes={(outcome) => ({ outcome, state: undefined })}
      />
      <Filter
        label="Stop"
        all="Any stop"
        value={route.stop}
        choices={[["Failed", STOP_FAILED]]}
        changes={(stop) => ({ stop, state: undefined })}
      />
      <Filter
        label="Order"
        all="Newest first"
        value={route.sort}
        choices={MATCH_SORTS}
        changes={(sort) => ({ sort })}
      />
    </div>
  );
}

function describeTotal({ matches, atLeast }: MatchesView["totals"], state: string): string {
  if (!atLeast) return `${formatNumber(matches)} ${state}`;
  return matches > 0 ? `At least ${formatNumber(matches)} ${state}` : `None known to have ${state}`;
}

export function MatchesPage({ view, frame, route }: PageProps<MatchesView>): VNode {
  const { matches, running, totals, history } = view;
  const listsEnded = route.state !== "Running";
  // The view counts only the matches that pass the filters.
  const listsRunning = (!route.state || !listsEnded) && !route.outcome && !route.stop && !route.hour;
  const subtitle = (
    <>
      {listsRunning && <a href={hrefWith({ state: "Running" })}>{formatNumber(running)} running</a>}
      {listsRunning && listsEnded && " · "}
      {listsEnded && (
        <a href={hrefWith({ state: route.state ?? "Ended" })}>
          {describeTotal(totals, route.state === "Failed" ? "failed" : "ended")}
        </a>
      )}
    </>
  );
  const refusals = view.refused && <Refusals found={view.refused} frame={frame} />;
  const hasOnlyRefusals = matches.total === 0 && !!view.refused?.refusals.total;
  const isFiltered = route.q || route.state || route.fleet || route.outcome || route.stop || route.hours || route.hour;
  return (
    <>
      <PageHeader title="Matches" subtitle={subtitle} />
      {hasOnlyRefusals && refusals}
      <OutcomeChart hours={view.hours} selected={route.hour} />
      {listsEnded && <HistoryNotice history={history} withNamespaces={showsNamespaces(frame)} />}
      <div class="card">
        <nav class="tabs" aria-label="State">
          {[undefined, ...MATCH_FILTERS].map((state) => (
            <a
              key={state}
              href={hrefWith({
                state,
                outcome: undefined,
                stop: undefined,
                ...(state === "Running" && { hour: undefined }),
              })}
              aria-current={route.state === state}
            >
              {state ?? "All"}
            </a>
          ))}
        </nav>
        <div class="panel-tools row spread">
          <Filters fleets={view.fleets} route={route} />
          <section class="row totals" aria-label="Totals">
            <OutcomeTotals counts={totals.outcomes} />
            {totals.failedStops > 0 && (
              <a href={hrefWith({ stop: "Failed" })}>
                <Badge tone="warning">{plural(totals.failedStops, "failed stop")}</Badge>
              </a>
            )}
          </section>
        </div>
        {matches.total > 0 ? (
          <MatchTable matches={matches.items} frame={frame} order={route.sort ?? ""} />
        ) : (
          <Empty icon="matches" title={isFiltered ? "No matches found" : "No matches yet"}>
            {isFiltered ? "Change the search or the filters." : "This list updates automatically."}
          </Empty>
        )}
        {route.q && listsEnded && (
          <p class="panel-tools muted">
            Labels and worlds find only running and recent matches, because the history does not store them.
          </p>
        )}
        <Pager page={matches} />
      </div>
      {!hasOnlyRefusals && refusals}
      <Unchecked text={view.unchecked} />
      <p class="muted">
        {history.until !== undefined && (
          <>
            The history was last written <When time={history.until} />.{" "}
          </>
        )}
        {!frame.forSupport && (
          <>
            For the output of one match, run <code>{frame.commandPrefix} logs --match-id ID</code>
          </>
        )}
      </p>
    </>
  );
}
