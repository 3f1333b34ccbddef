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
import { componentReference, programSection } from "./program-flags.ts";
import { COMPONENTS } from "./programs.ts";
import { lifetimeBlocks, requestKeyBlocks } from "./server-keys.ts";
import { ROOT, type Source } from "./sources.ts";

export const pagePath = (name: string): string =>
  join(ROOT, name.startsWith("internal-") ? "maintainers" : "docs/reference", `${name}.md`);
export const readPage = (name: string): string => readFileSync(pagePath(name), "utf8");

const readChart = (pattern: string): string =>
  globSync(join(ROOT, "deploy/helm/stadion", pattern))
    .map((file) => readFileSync(file, "utf8"))
    .join("\n");

export const programOf = ({ path }: Source): string => path.replace(/^.*\/|\.ts$/g, "");

/** Pages by name. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  const settings = new Map([
    ["stadion", commandReference(await stadionProgram())],
    ["sdk-server", programSection(SDK_SERVER)],
    ["components", componentReference(COMPONENTS, (name) => readChart(`templates/{${name}.yaml,*.tpl}`))],
  ]);
  const metrics = new Map([
    ["metrics", metricReference()],
    ["alerts", alertReference(readChart("monitoring/alerts.yaml"))],
  ]);
  const blocks = new Map([
    ["settings", settings],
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
