import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { onPath } from "#tests/process-harness/on-path.ts";

const ref = { name: "live" };
const container = {
  name: "game",
  env: [
    { name: "A", valueFrom: { configMapKeyRef: ref } },
    { name: "B", valueFrom: { secretKeyRef: ref } },
  ],
  envFrom: [{ configMapRef: ref }, { secretRef: ref }],
};
const pod = {
  containers: [container],
  initContainers: [container],
  imagePullSecrets: [ref],
  serviceAccountName: "live",
  priorityClassName: "live",
  volumes: [
    { configMap: ref },
    { secret: { secretName: "live" } },
    { projected: { sources: [{ configMap: ref }, { secret: ref }] } },
    { persistentVolumeClaim: { claimName: "live" } },
  ],
};
const service = { ...ref, namespace: "games" };
const direct = { webhook: { service }, wasm: { from: { url: { service } } } };
const scheduled = { ...direct, schedule: { policy: direct } };
const OBJECTS = [
  ...["ConfigMap", "Secret", "PersistentVolumeClaim", "ServiceAccount", "Service"].map((kind) => ["v1", kind, {}]),
  ["scheduling.k8s.io/v1", "PriorityClass", {}],
  ["agones.dev/v1", "GameServer", { template: { spec: pod } }],
  ["agones.dev/v1", "Fleet", { template: { spec: { template: { spec: pod } } } }],
  ["autoscaling.agones.dev/v1", "FleetAutoscaler", { fleetName: "live", policy: { ...scheduled, chain: [scheduled] } }],
  ["multicluster.agones.dev/v1", "GameServerAllocationPolicy", { connectionInfo: { secretName: "live" } }],
].map(([apiVersion, kind, spec]) =>
  JSON.stringify({ apiVersion, kind, metadata: kind === "PriorityClass" ? ref : service, spec }),
);

test.runIf(onPath("kubectl")).each([
  [{ nameSuffix: "-2" }, '"live"', '"live-2"'],
  [{ namespace: "staging" }, '"games"', '"staging"'],
])("the overlay %j reaches every reference", (overlay, before, after) => {
  const folder = mkdtempSync(join(tmpdir(), "kustomize-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  copyFileSync(join(import.meta.dirname, "../../deploy/kustomize/kustomizeconfig.yaml"), join(folder, "names.yaml"));
  writeFileSync(join(folder, "all.yaml"), OBJECTS.join("\n---\n"));
  const kustomization = { resources: ["all.yaml"], configurations: ["names.yaml"], ...overlay };
  writeFileSync(join(folder, "kustomization.yaml"), JSON.stringify(kustomization));
  const built = parseAllDocuments(execFileSync("kubectl", ["kustomize", folder], { encoding: "utf8" }));
  const expected = OBJECTS.map((object) => JSON.parse(object.replaceAll(before, after)));
  expect(built.map((document) => document.toJS())).toEqual(expect.arrayContaining(expected));
});
