/** The chart against an API server that holds Deployments and their HorizontalPodAutoscalers. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { run } from "../pod-cluster/commands.ts";
import { type EmbeddedServer, startEmbedded } from "../rig/embedded.ts";
import { render, template } from "./render.ts";

const LIVE = { controller: 4, extensions: 0, allocator: 7, processor: 1, ping: 5 };
const AUTOSCALED = ["extensions", "allocator", "processor", "ping"];
const OF_RELEASE = {
  labels: { "app.kubernetes.io/managed-by": "Helm" },
  annotations: { "meta.helm.sh/release-name": "games", "meta.helm.sh/release-namespace": "system" },
};
const SETTINGS = [
  // Helm 4 refuses the kinds that the embedded API server lacks.
  "agones.registerApiService=false,agones.registerWebhooks=false,stadion.flowControl.enabled=false",
  "agones.featureGates=ProcessorAllocator=true",
  ...["controller", "extensions", "allocator", "allocator.processor"].map((path) => `agones.${path}.replicas=null`),
];

const folder = mkdtempSync(join(tmpdir(), "stadion-autoscaled-"));
let server: EmbeddedServer;

beforeAll(async () => {
  server = await startEmbedded(folder, "0.0.0");
  const items = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "system" } },
    ...Object.entries(LIVE).map(([component, replicas]) => ({
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: `agones-${component}`, namespace: "system", ...OF_RELEASE },
      spec: { replicas, selector: {}, template: {} },
    })),
    ...AUTOSCALED.map((name) => ({
      apiVersion: "autoscaling/v2",
      kind: "HorizontalPodAutoscaler",
      metadata: { name, namespace: "system" },
      spec: { maxReplicas: 9, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: `agones-${name}` } },
    })),
  ];
  const kubectl = [tool("kubectl"), `--kubeconfig=${server.kubeconfig}`, `--cache-dir=${folder}`];
  await run([...kubectl, "create", "--validate=false", "-f-"], items.map((item) => JSON.stringify(item)).join("\n"));
});
afterAll(async () => {
  await server?.stop();
  rmSync(folder, { recursive: true });
});

describe.each(["helm3", "helm"])("%s", (helm) => {
  const flags = () => ["--dry-run=server", `--kubeconfig=${server.kubeconfig}`];

  test("null replicas keep the size of an autoscaled Deployment, and are otherwise the default", async () => {
    const objects = await render(SETTINGS, helm, flags());
    const sizes = { controller: 2, extensions: 2, allocator: 7, processor: 1, ping: 2 };
    for (const [component, replicas] of Object.entries(sizes))
      expect(objects[`Deployment/agones-${component}`], component).toHaveProperty("spec.replicas", replicas);
    expect((await template(SETTINGS, helm, flags())).match(/(?<=^# WARNING: )\S+replicas/gm)).toEqual([
      "agones.controller.replicas",
      "agones.extensions.replicas",
    ]);
  });
});
