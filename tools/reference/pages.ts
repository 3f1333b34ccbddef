/** Generates the current content of the reference pages. */

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { SDK_SERVER } from "../../src/bin/wiring/settings-sdk-server.ts";
import { alertReference } from "./alerts.ts";
import { resultBlocks } from "./allocation-results.ts";
import { commandReference, stadionProgram } from "./commands.ts";
import { limitBlocks } from "./limits/blocks.ts";
import { localClusterBlocks } from "./local-cluster.ts";
import { withBlocks } from "./markdown.ts";
import { metricReference } from "./metrics.ts";
import { componentReference, flagsOf, programSection } from "./program-flags.ts";
import { COMPONENTS } from "./programs.ts";
import { lifetimeBlocks, requestKeyBlocks } from "./server-keys.ts";
import { ROOT, type Source } from "./sources.ts";

export const pagePath = (name: string): string =>
  join(ROOT, name.startsWith("internal-") || name === "components" ? "maintainers" : "docs/reference", `${name}.md`);
export const readPage = (name: string): string => readFileSync(pagePath(name), "utf8");

const readChart = (pattern: string): string =>
  globSync(join(ROOT, "deploy/helm/stadion", pattern))
    .map((file) => readFileSync(file, "utf8"))
    .join("\n");

export const programOf = ({ path }: Source): string => path.replace(/^.*\/|\.ts$/g, "");

/** The SDK server's flags that only a sidecar needs. The controller sets them. */
const SIDECAR_FLAGS = new Set([
  "gameserver-name",
  "pod-namespace",
  "kubeconfig",
  "graceful-termination",
  "request-rate-limit",
  "requests-rate-limit",
  "health-port",
  "state-file",
  "max-list-items",
]);

/** Pages by name. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  const { sidecar, standalone } = Object.groupBy(flagsOf(SDK_SERVER), ({ name }) =>
    SIDECAR_FLAGS.has(name) ? "sidecar" : "standalone",
  );
  const { manual, internal } = metricReference();
  const settings = new Map([
    ["stadion", commandReference(await stadionProgram())],
    ["sdk-server", programSection(SDK_SERVER, standalone)],
  ]);
  const components = new Map([
    ["sidecar", programSection(SDK_SERVER, sidecar)],
    ["metrics", internal],
    ["components", componentReference(COMPONENTS, (name) => readChart(`templates/{${name}.yaml,*.tpl}`))],
  ]);
  const metrics = new Map([
    ["metrics", manual],
    ["alerts", alertReference(readChart("monitoring/alerts.yaml"))],
  ]);
  const blocks = new Map([
    ["settings", settings],
    ["components", components],
    ["internal-local-fields", localClusterBlocks()],
    ["metrics", metrics],
    ["limits", limitBlocks({ internal: false })],
    ["internal-limits", limitBlocks({ internal: true })],
    ["labels-and-annotations", requestKeyBlocks()],
    ["internal-keys", lifetimeBlocks()],
    ["errors", resultBlocks()],
  ]);
  return new Map([...blocks].map(([name, each]) => [name, withBlocks(readPage(name), each)]));
}
