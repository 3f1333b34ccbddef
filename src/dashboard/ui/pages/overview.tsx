import type { VNode } from "preact";
import { type OverviewView, total } from "../../protocol.ts";
import { OverviewAnswer } from "../components/answer.tsx";
import { Badge, Card, PageHeader, type PageProps } from "../components/basics.tsx";
import { Charts } from "../components/charts.tsx";
import { Clusters } from "../components/clusters.tsx";
import { LeavingNodes } from "../components/departures.tsx";
import { FailedMatches } from "../components/endings.tsx";
import { Problems, Tiles, Unchecked } from "../components/status.tsx";
import { plural } from "../format.ts";
import { FleetTable } from "./fleets.tsx";

export function OverviewPage({ view, frame }: PageProps<OverviewView>): VNode {
  const { answer, counts, fleets, failedMatches, problems, leavingNodes, clusters, history } = view;
  const { namespace, forbidden } = frame;
  const scope = namespace ? `namespace ${namespace}` : "all namespaces";
  const isComplete = !frame.disconnected && forbidden.length === 0 && !view.unchecked;
  // Without new reports, the counts would fall to zero as if all were well.
  const hasAnswer = !frame.disconnected && fleets.total + answer.fleets.total + answer.causes.total + total(counts) > 0;
  return (
    <>
      <PageHeader
        title="Overview"
        subtitle={`${plural(fleets.total, "fleet")} and ${plural(total(counts), "server")} in ${scope}`}
      >
        {answer.causes.total + problems.total + failedMatches.total + leavingNodes.total === 0 && isComplete && (
          <Badge tone="success">No problems</Badge>
        )}
      </PageHeader>
      {hasAnswer && <OverviewAnswer answer={answer} frame={frame} />}
      <FailedMatches servers={failedMatches} namespace={namespace} />
      <Problems problems={problems} />
      <Unchecked text={view.unchecked} />
      <LeavingNodes nodes={leavingNodes} namespace={namespace} />
      <Clusters clusters={clusters} frame={frame} />
      <Tiles counts={counts} namespace={namespace} />
      {fleets.total + total(counts) > 0 && <Charts history={history} />}
      <Card title="Fleets">
        <FleetTable fleets={fleets} frame={frame} />
      </Card>
    </>
  );
}
