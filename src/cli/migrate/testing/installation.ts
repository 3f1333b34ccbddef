/** An installation of Agones as a set of objects, and the report on it. */
import { gzipSync } from "node:zlib";
import type { JsonObject } from "#api/meta/json.ts";
import { notFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { buildReport, reportText } from "../report.ts";
import { readSnapshot } from "../snapshot.ts";

const NOW = Date.parse("2026-06-01");
export const SYSTEM = "agones-system";
export const image = { registry: "registry.example.com/stadion" };

export type Stored = { metadata: { name: string; namespace?: string; labels?: object } };
/** Objects by resource name, or the error that reading them gives. */
export type Cluster = Record<string, Stored[] | Error>;

export const named = (name: string, namespace = "default", more = {}) => ({ name, namespace, ...more });

export const deployment = (component: string, container = {}, metadata = {}, replicas = 2) => ({
  metadata: named(`agones-${component}`, SYSTEM, {
    annotations: { "meta.helm.sh/release-name": "games" },
    ...metadata,
  }),
  spec: {
    replicas,
    template: { spec: { containers: [{ image: "mirror.example.com/agones-controller:1.57.0", ...container }] } },
  },
});

export function release(
  config: object,
  { version = "1", status = "deployed", chart = "agones", chartVersion = "1.57.0" } = {},
) {
  const packed = gzipSync(JSON.stringify({ config, chart: { metadata: { name: chart, version: chartVersion } } }));
  return {
    metadata: named(`sh.helm.release.v1.games.v${version}`, SYSTEM, { labels: { name: "games", version, status } }),
    data: { release: btoa(packed.toString("base64")) },
  };
}

const isRelease = ({ name }: Stored["metadata"]): boolean => typeof name === "string" && name.startsWith("sh.helm");

export async function check(objects: Cluster = {}, values?: JsonObject, gitVersion?: string) {
  const cluster: Cluster = {
    deployments: [deployment("controller")],
    secrets: [release({ agones: { image } })],
    namespaces: [{ metadata: { name: "eu" } }],
    ...objects,
  };
  const all = (plural: string): Stored[] => {
    const found = cluster[plural] ?? [];
    if (found instanceof Error) throw found;
    return found;
  };
  const reader = {
    raw: async () => (gitVersion ? { gitVersion } : Promise.reject(notFound("", "version", ""))),
    get: async ({ plural }: { plural: string }, _: string, name: string) =>
      all(plural).find(({ metadata }) => metadata.name === name) ?? Promise.reject(notFound("", plural, name)),
    list: async (
      { plural }: { plural: string },
      { limit, continue: from = "0" }: { limit: number; continue?: string },
    ) => {
      const items = all(plural).filter(({ metadata }) => plural !== "secrets" || isRelease(metadata));
      const end = Number(from) + limit;
      return {
        metadata: { continue: end < items.length ? String(end) : undefined },
        items: items.slice(Number(from), end),
      };
    },
  };
  const report = buildReport(await readSnapshot(reader as unknown as Client, { values }), NOW);
  const found = report.checks.flatMap(({ name, findings }) =>
    findings.map(({ severity, code, subject }) => `${name} ${severity} ${code} ${subject}`),
  );
  const notChecked = Object.fromEntries(
    report.checks.flatMap(({ name, notChecked }) => (notChecked.length > 0 ? [[name, notChecked.join()]] : [])),
  );
  return { ...report, found, notChecked, text: reportText(report, "https://cluster") };
}
