/** When the chart has the hook for a switch from Agones, and what its Pod looks like. No Pods run. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { CHART } from "../../tools/chart/files.ts";
import { tool } from "../../tools/kubernetes-tools.ts";
import { writeStandInChart } from "./pod-cluster/agones-stand-in.ts";
import { run } from "./pod-cluster/commands.ts";
import { startControlPlane } from "./rig/control-plane.ts";

const SINGLE = { extensions: { replicas: 1 } };
const folder = realpathSync(mkdtempSync(join(tmpdir(), "stadion-switch-")));
let controlPlane: Awaited<ReturnType<typeof startControlPlane>>;

const call = (program: "helm" | "helm3" | "kubectl", words: string, input?: object) =>
  run(
    [tool(program), `--kubeconfig=${controlPlane.kubeconfig}`, "--namespace=agones-system", ...words.split(" ")],
    JSON.stringify(input),
  );
const upgrade = (flags: string, agones = {}) =>
  call("helm", `upgrade agones ${CHART} --install --values=- ${flags}`, { agones });

const leftovers = () =>
  call(
    "kubectl",
    "get clusterrolebinding/agones-controller:system:auth-delegator pdb/agones-extensions-pdb --ignore-not-found --output=json",
  );

async function plan(agones = {}) {
  const { hooks, info } = JSON.parse(await upgrade("--dry-run=server --output=json", agones));
  const early = (hooks as { events: string[]; manifest: string }[]).filter(({ events }) =>
    /pre-(upgrade|install)/.test(events.join()),
  );
  return { hooks: early.map(({ manifest }) => parse(manifest)), notes: info.notes };
}

beforeAll(async () => {
  controlPlane = await startControlPlane(folder);
});

afterAll(async () => {
  await controlPlane.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("an installation has no hook", async () => {
  expect((await plan()).hooks).toEqual([]);
});

test("a switch has one, but not in helm template", async () => {
  await call("helm3", `install agones ${await writeStandInChart(join(folder, "agones-"))} --create-namespace`);
  expect((await plan()).hooks).toHaveLength(1);
  expect(await call("helm", `template agones ${CHART} --is-upgrade`)).not.toContain("pre-upgrade");
});

test("it is skipped, with a warning, while its pull secret does not exist", async () => {
  expect(await plan({ image: { controller: { pullSecret: "later" } } })).toEqual({
    hooks: [],
    notes: expect.stringMatching(/WARNING.*later/),
  });
});

test("it has the controller's image, placement and pull secret, and passes the same policies", async () => {
  await call("kubectl", "create secret generic registry");
  await call("kubectl", "label namespace agones-system pod-security.kubernetes.io/enforce=restricted");
  const spec = { limits: [{ type: "Container", min: { cpu: "50m", memory: "128Mi" } }] };
  await call("kubectl", "create --filename=-", {
    apiVersion: "v1",
    kind: "LimitRange",
    metadata: { name: "min" },
    spec,
  });
  const placement = { nodeSelector: { pool: "system" }, tolerations: [{ key: "system", operator: "Exists" }] };
  const { hooks } = await plan({
    requireDedicatedNodes: true,
    image: { registry: "registry.example.com", controller: { tag: "own", pullSecret: "registry" } },
    controller: { ...placement, resources: { limits: { memory: "1Gi" } } },
  });
  expect(hooks[0].spec).toMatchObject({
    ...placement,
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: {} } },
    imagePullSecrets: [{ name: "registry" }],
    serviceAccountName: "agones-controller",
    containers: [{ image: "registry.example.com/stadion-controller:own", resources: { limits: { memory: "1Gi" } } }],
  });
  expect(await call("kubectl", "create --dry-run=server --filename=-", hooks[0])).toContain("created");
});

test("a full quota fails the switch at once, and Helm 3 can roll that back", async () => {
  await call("kubectl", "create quota full --hard=pods=0");
  await call(
    "kubectl",
    'patch quota full --subresource=status --patch={"status":{"hard":{"pods":0},"used":{"pods":0}}}',
  );
  await expect(upgrade("--timeout=5m", SINGLE)).rejects.toThrow(/pre-upgrade hooks failed.*exceeded quota/s);
  expect(await call("helm3", "rollback agones 1")).toContain("success");
});

test("--no-hooks then makes the switch, which disables what only Agones needs", async () => {
  expect(await upgrade("--no-hooks", SINGLE)).toContain("STATUS: deployed");
  const [binding, budget] = JSON.parse(await leftovers()).items;
  expect([binding.subjects, budget.spec]).toEqual([undefined, { minAvailable: 0 }]);
});

test("Stadion's own upgrade has no hook, and deletes those objects", async () => {
  expect(await upgrade("--timeout=5m", SINGLE)).toContain("STATUS: deployed");
  expect(await leftovers()).toBe("");
});
