/** The message printed once the cluster is running. */

import type { DataFolder } from "#local/data-folder.ts";
import { describeAllocator, type ServiceEndpoints } from "#local/service-endpoints.ts";
import { shellWord, stadionAt } from "#operations/hints.ts";
import type { ExampleFleet } from "./quick-start.ts";

/** Suggests next commands. A fleet with zero replicas must be scaled before it can be allocated from. */
export function nextCommands(stadion: string, fleet: ExampleFleet | undefined): readonly string[] {
  if (!fleet) return [`${stadion} run --replicas 3 -- ./MyServer --port '$(PORT)'`, `${stadion} apply -f FILE`];
  const next = fleet.replicas > 0 ? `allocate ${fleet.name}` : `scale fleet ${fleet.name} --replicas 3`;
  return [`${stadion} get gameservers`, `${stadion} ${next}`];
}

/** Where the cluster is, and what to do next. */
export function welcome(
  { path, kubeconfig }: Pick<DataFolder, "path" | "kubeconfig">,
  address: string,
  fleet: ExampleFleet | undefined,
  endpoints?: ServiceEndpoints,
): string {
  const services = endpoints
    ? `\n  Allocator   ${describeAllocator(endpoints)}\n  Metrics     ${endpoints.metricsUrl}`
    : "";
  // Another shell may not have this variable.
  const stadion = stadionAt(path, { ...process.env, STADION_DATA_DIR: undefined });
  return `
Stadion is running.
  API         ${address}
  kubeconfig  ${kubeconfig}${services}

Next, in another shell:
  ${nextCommands(stadion, fleet).join("\n  ")}
  ${stadion} dashboard
  kubectl --kubeconfig ${shellWord(kubeconfig)} get fleets,gameservers

Ctrl-C stops it.`;
}
