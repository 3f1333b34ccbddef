import type { VNode } from "preact";
import { FAILED_MATCH_FILTER, type FleetRow, type FleetsView, type Frame, type Page } from "../../protocol.ts";
import {
  type Column,
  Empty,
  PageHeader,
  type PageProps,
  Pager,
  showsNamespaces,
  Table,
} from "../components/basics.tsx";
import { CountsBar, FleetBadge, MAIN_PHASES, Version } from "../components/status.tsx";
import { formatNumber, plural } from "../format.ts";
import { fleetHref, href } from "../route.ts";

const DETAILS: readonly Column<FleetRow>[] = [
  {
    title: "Version",
    class: "wrap",
    cell: (fleet) => (
      <>
        <Version {...fleet} />
        {fleet.waitingImage !== undefined && <div class="names muted">A change waits</div>}
      </>
    ),
  },
  { title: "Autoscaler", minor: true, cell: ({ autoscaler }) => autoscaler ?? "–" },
  {
    title: "Failed matches",
    class: "number",
    cell: ({ failedMatches, namespace, name }) =>
      failedMatches > 0 ? (
        <a
          title="In the last 24 hours"
          href={href({ view: "ended", namespace, fleet: name, state: FAILED_MATCH_FILTER })}
        >
          {formatNumber(failedMatches)}
        </a>
      ) : (
        "0"
      ),
  },
];

const BAR: Column<FleetRow> = {
  title: "Servers",
  minor: true,
  class: "fill",
  cell: (fleet) => <CountsBar counts={fleet.counts} scale={fleet.desired} />,
};

export function FleetsPage({ view: { fleets }, frame, route }: PageProps<FleetsView>): VNode {
  return (
    <>
      <PageHeader title="Fleets" subtitle={plural(fleets.total, "fleet")} />
      <div class="card">
        {fleets.total === 0 && route.q ? (
          <Empty icon="search" title="No fleets match">
            <a href={href({ view: "servers", namespace: route.namespace, q: route.q })}>Look among servers</a>
          </Empty>
        ) : (
          <FleetTable fleets={fleets} frame={frame} detailed />
        )}
      </div>
    </>
  );
}

export function FleetTable({
  fleets,
  frame,
  detailed,
}: {
  fleets: Page<FleetRow>;
  frame: Frame;
  detailed?: boolean;
}): VNode {
  const { namespace, forbidden, commandPrefix } = frame;
  if (forbidden.includes("fleets") && fleets.total === 0) return <Empty icon="lock" title="You may not list fleets" />;
  if (fleets.total === 0)
    return (
      <Empty icon="fleets" title="No fleets yet">
        Create one with{" "}
        <code>
          {commandPrefix} apply -f fleet.yaml{namespace && ` -n ${namespace}`}
        </code>
      </Empty>
    );
  return (
    <>
      <Table
        label="fleets"
        rows={fleets.items}
        columns={[
          { title: "Name", cell: (fleet) => <a href={fleetHref(fleet)}>{fleet.name}</a> },
          showsNamespaces(frame) && { title: "Namespace", cell: (fleet) => fleet.namespace },
          { title: "Status", class: "wide", cell: (fleet) => <FleetBadge fleet={fleet} frame={frame} /> },
          ...MAIN_PHASES.map(
            (phase): Column<FleetRow> => ({
              title: phase,
              class: "number",
              minor: phase === "Reserved" || phase === "Starting",
              cell: (fleet) => formatNumber(fleet.counts[phase]),
            }),
          ),
          { title: "Desired", class: "number", cell: (fleet) => formatNumber(fleet.desired) },
          ...(detailed ? DETAILS : [BAR]),
        ]}
      />
      <Pager page={fleets} />
    </>
  );
}
