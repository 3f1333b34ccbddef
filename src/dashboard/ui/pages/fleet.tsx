import type { VNode } from "preact";
import { type AutoscalerSummary, type FleetView, type NodeGroup, PHASES, total } from "../../protocol.ts";
import { DeleteFleet, ScaleFleet } from "../components/actions.tsx";
import { FleetAnswer } from "../components/answer.tsx";
import { Age, Card, Empty, Facts, PageHeader, type PageProps, Pager } from "../components/basics.tsx";
import { Charts } from "../components/charts.tsx";
import { NodeStatus, RANK_TITLES } from "../components/departures.tsx";
import { FailedMatches } from "../components/endings.tsx";
import { Revisions } from "../components/revisions.tsx";
import { CanaryCard, FallBack, Rollout, RolloutNotice } from "../components/rollout.tsx";
import {
  CountsBar,
  describeCounts,
  Events,
  FleetBadge,
  Mark,
  Problems,
  Tiles,
  Unchecked,
  UsageCard,
} from "../components/status.tsx";
import { formatNumber, plural } from "../format.ts";
import { href, serverHref } from "../route.ts";

export function FleetPage({ view, frame }: PageProps<FleetView>): VNode {
  const { readOnly, forbidden } = frame;
  const { fleet } = view;
  const { namespace, name } = fleet;
  const hasFallenBack = view.rollout?.fallback !== undefined;
  return (
    <>
      <PageHeader
        title={name}
        badge={<FleetBadge fleet={fleet} frame={frame} />}
        subtitle={`Fleet in ${namespace} · ${formatNumber(fleet.desired)} desired · ${view.scheduling} scheduling`}
      >
        {!readOnly && (
          <>
            {hasFallenBack && <FallBack view={view} label={(revision) => `Roll back to revision ${revision}`} />}
            <a
              class={hasFallenBack ? "button" : "button primary"}
              href={href({ view: "allocate", namespace, fleet: name })}
            >
              Allocate
            </a>
            <ScaleFleet view={view} />
            <DeleteFleet view={view} />
          </>
        )}
      </PageHeader>
      <FleetAnswer answer={view.answer} frame={frame} />
      {view.rollout && fleet.cause !== "BrokenBuild" && <RolloutNotice rollout={view.rollout} />}
      <FailedMatches servers={view.failedMatches} namespace={namespace} fleet={name} />
      <Problems problems={view.problems} />
      <Unchecked text={view.unchecked} />
      <Tiles counts={fleet.counts} namespace={namespace} fleet={name} />
      <Charts history={view.history} />
      <div class="columns">
        {(view.rollout || !forbidden.includes("gameserversets")) && <Rollout view={view} readOnly={readOnly} />}
        {view.rollout?.canary && <CanaryCard rollout={view.rollout} canary={view.rollout.canary} />}
        {!forbidden.includes("fleetautoscalers") && (
          <Card title="Autoscaler" aside={view.autoscaler?.name}>
            {view.autoscaler ? (
              <Autoscaler {...view.autoscaler} />
            ) : (
              <p class="body muted">This fleet has no autoscaler. Its size changes only when you scale it.</p>
            )}
          </Card>
        )}
        <UsageCard usage={view.usage} />
      </div>
      <div class="columns top">
        <NodeGrid view={view} />
        {view.rollout && <Revisions view={view} frame={frame} />}
      </div>
      {!forbidden.includes("events") && (
        <Card title="Events">
          <Events events={view.events} />
        </Card>
      )}
    </>
  );
}

const Autoscaler = ({ policy, desired, reasons, lastScaled, lastChange }: AutoscalerSummary): VNode => (
  <Facts
    entries={{
      Policy: policy,
      Decision: <strong>{desired === undefined ? "None" : plural(desired, "server")}</strong>,
      Reason: reasons.length > 0 ? reasons.map((reason) => <p key={reason}>{reason}</p>) : undefined,
      "Last scaled": lastScaled ? (
        <>
          <Age time={lastScaled} /> ago<p class="muted">{lastChange}</p>
        </>
      ) : (
        "Never"
      ),
    }}
  />
);

type Cell = NonNullable<NodeGroup["servers"]>[number];

const isMarked = ({ drain, restriction }: Cell): boolean => !!(drain ?? restriction);

const describeCell = ({ name, phase, drain, restriction }: Cell): string =>
  `${name}: ${[phase, drain, restriction && `${RANK_TITLES[restriction.rank]} (${restriction.reason})`].filter(Boolean).join(", ")}`;

/** The cells are not tab stops, since there can be hundreds. Each node links to the list of its servers. */
function NodeGrid({ view: { nodes, fleet } }: { view: FleetView }): VNode {
  const { namespace } = fleet;
  const hasDraining = nodes.items.some(({ servers }) => servers?.some(isMarked));
  const fullest = Math.max(...nodes.items.map(({ counts }) => total(counts)));
  return (
    <Card
      title="Servers by node"
      aside={
        <>
          {PHASES.map((phase) => fleet.counts[phase] > 0 && <Mark key={phase} phase={phase} />)}
          {hasDraining && <span class="mark draining-key">Draining, replacing or avoided</span>}
        </>
      }
    >
      {nodes.total === 0 && <Empty icon="servers" title="No servers" />}
      <ul class="body nodes">
        {nodes.items.map(({ name: node, counts, notice, servers }) => (
          <li key={node} class="measure">
            <div class="row spread">
              <a href={href({ view: "servers", namespace, fleet: fleet.name, node })}>{node || "No node yet"}</a>
              <span class="muted">{describeCounts(counts)}</span>
            </div>
            {notice && <NodeStatus notice={notice} />}
            {servers ? (
              <div class="cells">
                {servers.map((cell) => (
                  <a
                    key={cell.name}
                    class={`mark ${cell.phase}${isMarked(cell) ? " draining" : ""}`}
                    tabIndex={-1}
                    title={describeCell(cell)}
                    href={serverHref({ namespace, name: cell.name })}
                  >
                    {describeCell(cell)}
                  </a>
                ))}
              </div>
            ) : (
              <CountsBar counts={counts} scale={fullest} />
            )}
          </li>
        ))}
      </ul>
      <Pager page={nodes} />
    </Card>
  );
}
