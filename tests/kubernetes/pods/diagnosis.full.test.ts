/** The table of ends and problems on real Pods, then with read-only permissions, and then without the match service. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import type { MatchesView } from "#dashboard/match-protocol.ts";
import type { FleetView } from "#dashboard/protocol.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import {
  allocate,
  applyFleet,
  checkEnd,
  checkProblem,
  ENDS,
  jsonOf,
  PROBLEMS,
  play,
  type Rig,
  viewOf,
} from "#tests/diagnosis-table/table.ts";
import { runDashboard } from "#tests/process-harness/dashboard.ts";
import { bundle } from "../../../tools/build/bundle.ts";
import { isBundled, root } from "../../../tools/bundled.mjs";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { fleet } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const image = /"image":"([^"]+)"/.exec(JSON.stringify(fleet("example", 1)))?.[1];
const ADMIN = cluster.sandbox.path("kubeconfig");
const MAIN_ROWS = ["finished", "ended", "signalled", "killed", "crashed", "broken"];
const isMain = ({ name }: { name: string }): boolean => MAIN_ROWS.includes(name);
let rig: Rig;

const rigOf = async (kubeconfig: string): Promise<Rig> => ({
  stadion: (command) => startCommand(`--kubeconfig ${kubeconfig} ${command}`).ended,
  apply: (manifest) => cluster.apply(manifest),
  dashboard: await runDashboard("--kubeconfig", kubeconfig),
  container: { image, command: ["node"] },
  // Process 1 ignores a signal for which it has no handler.
  pod: { shareProcessNamespace: true },
});

beforeAll(async () => {
  // The dashboard serves a built page.
  if (!isBundled()) await bundle(root, join(root, "dist"));
  await cluster.reset();
  await cluster.install("agones.ping.install=false,agones.allocator.install=false,agones.controller.replicas=1");
  rig = await rigOf(ADMIN);
});
afterAll(async () => {
  await rig.dashboard[Symbol.asyncDispose]();
  await cluster.reset();
});

test("the API, status, why and the dashboard agree on each end", async () => {
  const ends = ENDS.filter(isMain);
  await applyFleet(rig, "running");
  await retry(() => allocate(rig, "running", " --match-id running"));
  await Promise.all(ends.map((end) => play(rig, end)));
  for (const end of ends) await checkEnd(rig, end);
  expect(await jsonOf(rig, "status")).toMatchObject({ unchecked: [] });
});

test.each(PROBLEMS.filter(isMain))("they agree on the problem $name", async (problem) => {
  await problem.arrange(rig);
  await checkProblem(rig, problem);
  await cluster.kubectl("delete", "fleet", problem.name);
});

async function expectFallback(asking: Rig): Promise<void> {
  expect(await jsonOf(asking, "why --match-id crashed")).toMatchObject({ outcome: "Failed", endCause: "Crashed" });
  expect(await jsonOf(asking, "why --match-id killed")).toMatchObject({ outcome: "Completed", stopResult: "Failed" });
  expect(await jsonOf(asking, "why --match-id running")).toMatchObject({ state: "Running" });
  await retry(async () => {
    const { matches } = await viewOf<MatchesView>(asking, "view=matches&state=Failed");
    expect(matches.items).toMatchObject([{ matchId: "crashed", state: "Failed" }]);
  });
}

test("a user who may only read gets the recorded outcomes, and is told what was not checked", async () => {
  const resources = [
    "pods",
    "pods/log",
    "events",
    "nodes",
    "*.agones.dev",
    "*.autoscaling.agones.dev",
    "*.multicluster.agones.dev",
    "*.stadion.dev",
  ];
  const rules = resources.map((each) => {
    const [, resource = each, group = ""] = /^(\*)\.(.+)$/.exec(each) ?? [];
    return { apiGroups: [group], resources: [resource], verbs: ["get", "list", "watch"] };
  });
  const [apiVersion, metadata] = ["rbac.authorization.k8s.io/v1", { name: "diagnosis-viewer" }];
  await cluster.apply({ apiVersion: "v1", kind: "ServiceAccount", metadata });
  await cluster.apply({ apiVersion, kind: "ClusterRole", metadata, rules });
  const subjects = [{ kind: "ServiceAccount", namespace: "default", ...metadata }];
  await cluster.apply({
    apiVersion,
    kind: "ClusterRoleBinding",
    metadata,
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", ...metadata },
    subjects,
  });
  const config = parse(readFileSync(ADMIN, "utf8"));
  config.users[0].user = { token: (await cluster.kubectl("create", "token", metadata.name)).trim() };
  writeFileSync(`${ADMIN}-viewer`, JSON.stringify(config), { mode: 0o600 });
  const viewer = await rigOf(`${ADMIN}-viewer`);
  await using _ = viewer.dashboard;

  await expectFallback(viewer);
  const unchecked = /Not checked: .*CA bundles.*permission denied/;
  for (const command of ["status", "why fleet/running"])
    expect(await viewer.stadion(command)).toMatchObject({ code: 0, out: expect.stringMatching(unchecked) });
  await retry(async () =>
    expect(await viewOf<FleetView>(viewer, "view=fleet&namespace=default&name=running")).toMatchObject({
      fleet: { status: "Partly checked" },
      unchecked: expect.stringMatching(unchecked),
    }),
  );
});

test("the dashboard reports a missing CA bundle, as status does", async () => {
  const patch = JSON.stringify([{ op: "remove", path: "/webhooks/0/clientConfig/caBundle" }]);
  await cluster.kubectl(
    "patch",
    "validatingwebhookconfiguration/agones-validation-webhook",
    "--type=json",
    "-p",
    patch,
  );
  await checkProblem(rig, { name: "running", text: /has no CA bundle/ });
});

test("with the match service down, the records give the outcomes", async () => {
  await cluster.kubectl("-n", "agones-system", "scale", "deployment/agones-extensions", "--replicas=0");
  await retry(async () => expect((await rig.stadion("match get running")).code).not.toBe(0));
  const restarted = await rigOf(ADMIN);
  await using _ = restarted.dashboard;
  await expectFallback(restarted);
});
