/** The refused requests that a search has found. */
import type { VNode } from "preact";
import { waitText } from "#api/endings/match-timeline.ts";
import type { RefusalRow, RefusalsFound } from "../../match-protocol.ts";
import type { Frame } from "../../protocol.ts";
import { formatDateTime, formatNumber } from "../format.ts";
import { fleetHref } from "../route.ts";
import { Card, type Column, showsNamespaces, Table } from "./basics.tsx";

const columnsOf = (rows: readonly RefusalRow[], frame: Frame): (Column<RefusalRow> | false)[] => [
  { title: "Match", class: "wrap", cell: ({ matchId }) => matchId },
  {
    title: "Cause",
    cell: ({ cause, passedOn }) => (
      <>
        <code>{cause}</code>
        {passedOn && <div class="muted">Went on to another cluster</div>}
      </>
    ),
  },
  {
    title: "Fleet",
    minor: true,
    cell: ({ namespace, fleet }) => (fleet ? <a href={fleetHref({ namespace, name: fleet })}>{fleet}</a> : "–"),
  },
  { title: "Wait", class: "number", cell: (row) => waitText(row) ?? "–" },
  { title: "Refused", class: "number", cell: ({ time }) => formatDateTime(time) },
  rows.some(({ traceId }) => traceId) && {
    title: "Trace",
    class: "wrap",
    cell: ({ traceId }) => (traceId ? <code>{traceId}</code> : "–"),
  },
  showsNamespaces(frame) && { title: "Namespace", cell: ({ namespace }) => namespace },
];

export function Refusals({ found: { refusals, since }, frame }: { found: RefusalsFound; frame: Frame }): VNode {
  const { items, total } = refusals;
  const reach = `since ${formatDateTime(since)}`;
  if (total === 0) return <p class="muted">The search finds no refused request {reach}.</p>;
  const count = items.length < total ? `${items.length} of ${formatNumber(total)}` : total;
  return (
    <Card title="Refused requests" aside={`${count} ${reach}`}>
      <Table label="refused requests" rows={items} columns={columnsOf(items, frame)} />
    </Card>
  );
}
