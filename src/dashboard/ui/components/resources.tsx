/** The memory and CPU of servers. */
import type { VNode } from "preact";
import type { Resources, ServerRow } from "../../protocol.ts";
import { formatNumber } from "../format.ts";
import { hrefWith } from "../route.ts";
import { Card, type Column } from "./basics.tsx";
import { Meter } from "./status.tsx";

/** In the units of `stadion top`. */
const MEASURES = [
  {
    sort: "memory",
    title: "Memory",
    format: (bytes: number) => `${formatNumber(Math.ceil(bytes / 2 ** 20))}Mi`,
    read: ({ memoryBytes, memoryLimitBytes }: Resources) => ({ used: memoryBytes, limit: memoryLimitBytes }),
  },
  {
    sort: "cpu",
    title: "CPU",
    format: (cores: number) => `${formatNumber(Math.round(cores * 1000))}m`,
    read: ({ cpuCores, cpuLimitCores }: Resources) => ({ used: cpuCores, limit: cpuLimitCores }),
  },
] as const;

export const SORTS: readonly (readonly [string, string])[] = MEASURES.map(({ sort, title }) => [
  sort,
  `Most ${sort === "cpu" ? title : sort} first`,
]);

export const resourceColumns = (selected: string | undefined): Column<ServerRow>[] =>
  MEASURES.map(({ sort, title, format, read }) => ({
    title,
    class: "number",
    sort: { href: hrefWith({ sort: sort === selected ? undefined : sort }), isActive: sort === selected },
    cell: ({ resources = {} }) => {
      const { used } = read(resources);
      return used === undefined ? "–" : format(used);
    },
  }));

export function ResourcesCard({ resources = {} }: { resources: Resources | undefined }): VNode | null {
  const known = MEASURES.flatMap(({ read, ...measure }) => {
    const { used, limit } = read(resources);
    return used === undefined ? [] : { ...measure, used, limit };
  });
  if (known.length === 0) return null;
  return (
    <Card title="Memory and CPU" aside="1,000m is one core">
      <ul class="body stack">
        {known.map(({ title, format, used, limit }) => (
          <li key={title} class="measure">
            <div class="row spread">
              <strong>{title}</strong>
              <span>
                {format(used)}
                {limit ? ` of ${format(limit)} (${Math.round((100 * used) / limit)}%)` : ", no limit"}
              </span>
            </div>
            {limit && <Meter value={used} max={limit} />}
          </li>
        ))}
      </ul>
    </Card>
  );
}
