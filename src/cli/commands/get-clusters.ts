/** `get clusters`: each multi-cluster policy, with the health that the allocating processes report. */
import { formatDuration } from "#api/meta/duration.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS } from "#api/multicluster/health-report.ts";
import { type ClusterSummary, summarizeClusters } from "#operations/clusters.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { columnWriter, isTable, oneLine, textTable } from "../output.ts";
import { printerFor, type ShowOptions, writeResult } from "../printers.ts";
import type { Session } from "../session.ts";

export async function getClusters(session: Session, names: readonly string[], options: ShowOptions): Promise<void> {
  const { terminal } = session;
  await using connection = session.connect();
  const { client } = connection;
  const namespace = options.allNamespaces ? undefined : options.namespace;
  const policies = await client.list(GAMESERVERALLOCATIONPOLICIES, { namespace, labelSelector: options.selector });
  const reports = await client.list(CLUSTERHEALTHREPORTS, { namespace }).catch((error: unknown) => {
    if (!isForbidden(error) && !isNotFound(error)) throw error;
    terminal.err(`The health of the clusters is unknown, because their reports cannot be read: ${error.message}`);
    return { items: [] };
  });
  const now = clock.now();
  const items = summarizeClusters(policies.items, reports.items, now).filter(
    ({ name }) => names.length === 0 || names.includes(name),
  );
  const where = namespace ? ` in namespace ${namespace}` : "";
  if (options.output === "name")
    for (const { name } of items) terminal.out(`${GAMESERVERALLOCATIONPOLICIES.plural}/${name}`);
  else if (!isTable(options.output))
    writeResult(
      terminal,
      options.output,
      (await printerFor(options, undefined)({ items } as unknown as JsonValue)) ?? "",
    );
  else if (items.length > 0) terminal.out(tableOf(items, options, now));
  else if (names.length === 0) terminal.err(`No GameServerAllocationPolicies found${where}.`);
  const missing = names.filter((name) => !items.some((each) => each.name === name));
  if (missing.length > 0)
    throw new StadionError("Refused", `no GameServerAllocationPolicy named ${missing.join(" or ")}${where}`);
}

function tableOf(
  clusters: readonly ClusterSummary[],
  { allNamespaces, output, headers }: ShowOptions,
  now: number,
): string {
  const columns: Record<string, (cluster: ClusterSummary) => string | undefined> = {
    ...(allNamespaces && { NAMESPACE: ({ namespace }: ClusterSummary) => namespace }),
    NAME: ({ name }) => name,
    REGION: ({ region }) => region,
    PRIORITY: ({ priority }) => String(priority),
    ...(output === "wide" && {
      WEIGHT: ({ weight }: ClusterSummary) => String(weight),
      CLUSTER: ({ cluster }: ClusterSummary) => cluster,
      ENDPOINTS: ({ endpoints }: ClusterSummary) => endpoints.join(",") || "local",
    }),
    STATE: ({ state, replicas }) => {
      const count = replicas.filter((each) => each.state === state).length;
      return count < replicas.length ? `${state} (${count}/${replicas.length})` : state;
    },
    RTT: ({ roundTripMs }) => (roundTripMs === undefined ? "" : `${roundTripMs}ms`),
    "LAST ERROR": ({ lastError, lastErrorTime = "" }) => {
      const seconds = Math.max(0, Math.floor((now - Date.parse(lastErrorTime)) / 1000));
      return lastError && `${formatDuration(seconds * 1000)} ago: ${lastError}`;
    },
  };
  const rows = clusters.map((cluster) => Object.values(columns).map((cell) => oneLine(cell(cluster) || "<none>")));
  return headers === false ? columnWriter()(rows) : textTable(Object.keys(columns), rows);
}
