import { parseAllDocuments } from "yaml";
import type { JsonObject } from "#api/meta/json.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { run } from "../pod-cluster/commands.ts";

/** Tells Helm about a cluster that is not GKE, as Argo CD does. */
export const KNOWN_CLUSTER = "--api-versions=flowcontrol.apiserver.k8s.io/v1/FlowSchema";

/** Renders the chart without a cluster. `flags` are more arguments for Helm. */
export function template(settings: readonly string[], helm = "helm", flags: readonly string[] = []): Promise<string> {
  // CRDs and RSA keys take most of the time, so tests opt in to them.
  const values = ["agones.crds.install=false", "stadion.certificates.provider=job", ...settings].map(
    (setting) => `--set=${setting}`,
  );
  return run([tool(helm), "template", "games", CHART, "--namespace=system", ...values, ...flags]);
}

/** Takes the arguments of `template`. Returns objects by `Kind/name`, or by `Kind/namespace/name` outside the release namespace. */
export async function render(...args: Parameters<typeof template>): Promise<Record<string, JsonObject>> {
  const output = await template(...args);
  const entries = parseAllDocuments(output).flatMap((document) => {
    if (document.errors[0]) throw document.errors[0];
    const object = document.toJS();
    // The warnings are a document of comments.
    if (!object) return [];
    const { namespace = "system", name } = object.metadata;
    return [[`${object.kind}/${namespace === "system" ? "" : `${namespace}/`}${name}`, object]];
  });
  return Object.fromEntries(entries);
}
