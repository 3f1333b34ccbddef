import type { VNode } from "preact";
import type { MatchRow } from "../../match-protocol.ts";
import type { ServerView, Transition } from "../../protocol.ts";
import { DeleteServer, EndMatch } from "../components/actions.tsx";
import {
  Age,
  Card,
  CopyButton,
  Empty,
  Facts,
  Notice,
  PageHeader,
  type PageProps,
  Scroller,
  Table,
  When,
} from "../components/basics.tsx";
import { DrainNotice, NodeStatus, RestrictionBadge } from "../components/departures.tsx";
import { describeExit, describeMatch, LastLine, ServerBadges } from "../components/endings.tsx";
import { Logs } from "../components/logs.tsx";
import { durationOf, isShared, matchHref, WHY_SHARED } from "../components/match-table.tsx";
import { ResourcesCard } from "../components/resources.tsx";
import { Addresses, Events, Mark, Problems, UsageCard } from "../components/status.tsx";
import { formatDateTime, formatDuration, formatTime } from "../format.ts";
import { fleetHref, href, hrefWith } from "../route.ts";

const TABS = ["Logs", "Events", "Metadata", "YAML"] as const;

export function ServerPage({ view, frame, route }: PageProps<ServerView>): VNode {
  const { server } = view;
  const { namespace, drain, ending } = server;
  const tabs = TABS.filter((each) => each !== "YAML" || view.yaml !== undefined);
  const tab = tabs.find((each) => each.toLowerCase() === route.tab) ?? "Logs";
  return (
    <>
      <PageHeader title={server.name} badge={<ServerBadges server={server} />} subtitle={`Game server in ${namespace}`}>
        {!frame.readOnly && view.match?.canEnd && <EndMatch match={view.match} />}
        {!frame.readOnly && !ending && <DeleteServer server={server} />}
      </PageHeader>
      {ending && (
        <Notice tone={server.phase === "Failed" ? "error" : ending.failed ? "warning" : "info"}>
          <strong class="diagnosis">{ending.summary}</strong>
          {ending.detail && <p>{ending.detail}</p>}
          <LastLine ending={ending} />
        </Notice>
      )}
      {view.replaced && <Notice tone="warning">{view.replaced}</Notice>}
      {!frame.readOnly && view.match && isShared(view.match) && <Notice tone="info">{WHY_SHARED}</Notice>}
      {drain && <DrainNotice drain={drain} />}
      <Problems problems={view.problems} />
      <div class="columns">
        <Details view={view} />
        <Timeline view={view} />
        {view.parameters.length > 0 && <Parameters view={view} canReveal={!frame.forSupport} />}
        <ResourcesCard resources={server.resources} />
        <UsageCard usage={view.usage} seats={view.seats} />
      </div>
      <div class="card">
        <nav class="tabs" aria-label="Server">
          {tabs.map((each) => (
            <a key={each} href={hrefWith({ tab: each.toLowerCase() })} aria-current={each === tab}>
              {each}
            </a>
          ))}
        </nav>
        <div hidden={tab !== "Logs"}>
          <Logs server={server} ended={ending !== undefined} source={view} commandPrefix={frame.commandPrefix} />
        </div>
        {tab === "Events" &&
          (frame.forbidden.includes("events") ? (
            <Empty icon="lock" title="You may not list events" />
          ) : (
            <Events events={view.events} />
          ))}
        {tab === "Metadata" && <Metadata view={view} />}
        {tab === "YAML" && view.yaml !== undefined && (
          <>
            <div class="panel-tools row end">
              <CopyButton text={view.yaml} label="Copy YAML" />
            </div>
            <Scroller label="YAML" kind="code">
              <pre>{view.yaml}</pre>
            </Scroller>
          </>
        )}
      </div>
    </>
  );
}

function Details({ view }: { view: ServerView }): VNode {
  const { server, lastMatch } = view;
  const { namespace, fleet, node, nodeNotice, addresses, image, revision, created, ending } = server;
  const match = view.match ?? lastMatch;
  return (
    <Card title="Details">
      <Facts
        entries={{
          Address: addresses.length > 0 ? <Addresses addresses={addresses} /> : undefined,
          World: server.world && <code>{server.world}</code>,
          "Match ID": server.matchId ? <code>{server.matchId}</code> : undefined,
          Run: view.run && (
            <>
              {view.run} · <a href={href({ view: "matches", namespace, q: server.name })}>All its matches</a>
            </>
          ),
          Fleet: fleet && <a href={fleetHref({ namespace, name: fleet })}>{fleet}</a>,
          Node: node ? (
            <>
              <a href={href({ view: "servers", namespace, node })}>{node}</a>
              {nodeNotice && <NodeStatus notice={nodeNotice} />}
            </>
          ) : (
            "None"
          ),
          Allocation: server.restriction && (
            <div class="row">
              <RestrictionBadge restriction={server.restriction} />
              <span class="muted">{server.restriction.reason}</span>
            </div>
          ),
          Image: image && <code>{image}</code>,
          Revision: revision && [revision, server.role].filter(Boolean).join(", "),
          Created: created && <When time={created} />,
          Match: match ? <MatchLink match={match} /> : ending && describeMatch(ending),
          Outcome: lastMatch?.outcome,
          Stop: lastMatch?.stop,
          Ended: ending && `${ending.isExact ? "" : "Noticed at "}${formatDateTime(ending.time)}`,
          "Exit code": ending && (describeExit(ending) ?? "Not reported"),
        }}
      />
    </Card>
  );
}

function MatchLink({ match }: { match: MatchRow }): VNode {
  const duration = durationOf(match);
  return (
    <>
      {duration && <>{duration} · </>}
      <a href={matchHref(match)}>Open the match</a>
    </>
  );
}

function Parameters({ view, canReveal }: { view: ServerView; canReveal: boolean }): VNode {
  const { parameters, match, server } = view;
  const isRevealed = parameters.some(({ value }) => value !== undefined);
  const toggle = (): void => location.replace(hrefWith({ reveal: isRevealed ? undefined : (match ?? server).uid }));
  const entries = parameters.map(({ name, value = "••••••" }) => [name, <code key={name}>{value}</code>]);
  return (
    <Card
      title="Parameters"
      aside={
        canReveal && (
          <button type="button" class="small" onClick={toggle}>
            {isRevealed ? "Hide values" : "Show values"}
          </button>
        )
      }
    >
      <Facts entries={Object.fromEntries(entries)} />
    </Card>
  );
}

function Timeline({
  view: {
    timeline,
    server: { ending },
  },
}: {
  view: ServerView;
}): VNode {
  const hasFinalStep = timeline.some(({ phase }) => phase === "Failed" || phase === "Stopping");
  const steps: readonly Transition[] = ending
    ? [...timeline, ...(hasFinalStep ? [] : [{ state: "Ended", phase: "Stopping", time: ending.time } as const])]
    : timeline;
  const duration = (from: number, to: number | undefined): VNode | string => {
    if (to === undefined) return ending ? "" : <Age time={from} />;
    return to - from < 1000 ? `${Math.max(0, to - from)}ms` : formatDuration(to - from);
  };
  return (
    <Card title="Timeline">
      <ol class="body timeline">
        {steps.map(({ state, phase, matchId, time }, index) => (
          <li key={state + time}>
            <Mark phase={phase}>{state}</Mark>
            <span class="muted">{time === undefined ? "before the dashboard started" : formatTime(time)}</span>
            {time !== undefined && <span class="number">{duration(time, steps[index + 1]?.time)}</span>}
            {matchId && <span class="names muted">{matchId}</span>}
          </li>
        ))}
      </ol>
    </Card>
  );
}

function Metadata({ view: { labels, annotations = {} } }: { view: ServerView }): VNode {
  const rows = Object.entries({ Label: labels, Annotation: annotations }).flatMap(([kind, entries]) =>
    Object.entries(entries).map(([key, value]) => ({ uid: kind + key, kind, key, value })),
  );
  return (
    <Table
      label="labels and annotations"
      rows={rows}
      columns={[
        { title: "Type", cell: ({ kind }) => kind },
        { title: "Key", cell: ({ key }) => <code>{key}</code> },
        { title: "Value", class: "fill", cell: ({ value }) => <code>{value}</code> },
      ]}
    />
  );
}
