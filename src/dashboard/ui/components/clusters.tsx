/** The clusters that requests may go to, with their health. */
import type { VNode } from "preact";
import type { ClusterRow, Frame, Page } from "../../protocol.ts";
import { formatNumber, plural } from "../format.ts";
import { Badge, Card, Table, type Tone, When } from "./basics.tsx";

const TONES: Record<ClusterRow["state"], Tone> = {
  Healthy: "success",
  Unknown: "info",
  Recovering: "warning",
  Down: "error",
  Misconfigured: "error",
};

export function Clusters({ clusters, frame }: { clusters: Page<ClusterRow>; frame: Frame }): VNode | null {
  const { items, total } = clusters;
  // Without new reports, every cluster would turn Unknown.
  if (total === 0 || frame.disconnected) return null;
  const hasNamespaces = new Set(items.map(({ namespace }) => namespace)).size > 1;
  return (
    <Card
      title="Clusters"
      aside={total > items.length ? `First ${items.length} of ${total}` : plural(total, "cluster")}
    >
      <Table
        label="clusters"
        rows={items}
        columns={[
          {
            title: "Name",
            cell: ({ namespace, name, cluster, isOwn }) => (
              <span title={`Policy ${name}`}>
                {hasNamespaces && <span class="muted">{namespace}/</span>}
                <strong>{cluster || name}</strong>
                {isOwn && <span class="muted"> (this cluster)</span>}
              </span>
            ),
          },
          { title: "State", class: "wide", cell: ({ state }) => <Badge tone={TONES[state] ?? "info"}>{state}</Badge> },
          { title: "Region", cell: ({ region }) => region || "–" },
          { title: "Priority", class: "number", cell: ({ priority }) => formatNumber(priority) },
          {
            title: "Round trip",
            class: "number",
            cell: ({ roundTripMs }) => (roundTripMs === undefined ? "–" : `${formatNumber(roundTripMs)}ms`),
          },
          {
            title: "Last error",
            class: "fill",
            cell: ({ lastError, lastErrorTime }) =>
              lastError ? (
                <>
                  {lastErrorTime !== undefined && (
                    <span class="muted">
                      <When time={lastErrorTime} />:{" "}
                    </span>
                  )}
                  {lastError}
                </>
              ) : (
                "–"
              ),
          },
        ]}
      />
    </Card>
  );
}
