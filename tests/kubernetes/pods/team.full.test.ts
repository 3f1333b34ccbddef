/** The roles, `notify` and the CLI in a Pod, as in docs/guides/team.md. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { PODS } from "#api/core/resources.ts";
import { VIEWS } from "#dashboard/view-query.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { ROOT } from "#tests/conformance/workspace.ts";
import { askDashboard, readFrame, runDashboard } from "#tests/process-harness/dashboard.ts";
import { MatchTools, TALKING_GAME } from "#tests/process-harness/match-logs.ts";
import { tellsOfFailedMatch } from "#tests/process-harness/notify.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { DEFAULT_TAG, imageName } from "../../../tools/images/images.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { bufferAutoscaler, untilReady } from "../pod-cluster/games.ts";
import { nativeFleet } from "../pod-cluster/native-game.ts";

const cluster = await PodCluster.connect();
const folder = mkdtempSync(cluster.sandbox.path("team-"));
const GUIDE = readFileSync(join(ROOT, "docs/guides/team.md"), "utf8");
const SMALL = "agones.ping.install=false,agones.allocator.install=false,gameservers.namespaces={default,red}";
const ADMIN = cluster.sandbox.path("kubeconfig");

const game = {
  image: imageName("localhost", "simple-game-server", DEFAULT_TAG),
  command: ["node", "--input-type=module", "--eval", readFileSync(TALKING_GAME, "utf8")],
};
const fleet = (name: string, replicas: number, build = "1") =>
  nativeFleet(name, replicas, {
    game: { ...game, env: [{ name: "BUILD", value: build }] },
    spec: { health: { disabled: true } },
  });

const kubeconfigOf = (user: string): string => (user === "admin" ? ADMIN : join(folder, user));
const startAs = (user: string) => (words: string[]) => startCommand(["--kubeconfig", kubeconfigOf(user), ...words]);
const run = (user: string, command: string) => startAs(user)(command.split(" ")).ended;

/** A service account with the role in the namespace `default`, and its kubeconfig. */
async function addUser(name: string, role: string): Promise<void> {
  await cluster.kubectl("create", "serviceaccount", name);
  await cluster.kubectl("create", "rolebinding", name, `--clusterrole=${role}`, `--serviceaccount=default:${name}`);
  const config = JSON.parse(readFileSync(ADMIN, "utf8"));
  config.users[0].user = { token: (await cluster.kubectl("create", "token", name)).trim() };
  writeFileSync(kubeconfigOf(name), JSON.stringify(config), { mode: 0o600 });
}

async function expectAllowed(user: string, ...commands: readonly string[]): Promise<void> {
  for (const command of commands) {
    const { code, err } = await run(user, command);
    expect.soft([code, err], `${user}: ${command}`).toEqual([0, expect.not.stringMatching(/forbidden|cannot read/i)]);
  }
}

async function expectRefused(user: string, ...commands: readonly string[]): Promise<void> {
  for (const command of commands)
    expect.soft(await run(user, command), `${user}: ${command}`).toMatchObject({
      code: 1,
      err: expect.stringMatching(/forbidden|permission/i),
    });
}

function manifest(name: string, object: object): string {
  writeFileSync(join(folder, name), JSON.stringify(object));
  return join(folder, name);
}

const USERS = {
  viewer: "stadion-viewer",
  releaser: "stadion-releaser",
  operator: "stadion-operator",
  everywhere: "stadion-viewer",
  plain: "view",
};
let server: string;

beforeAll(async () => {
  await cluster.reset();
  await cluster.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: "red" } });
  await cluster.install(SMALL);
  for (const [name, role] of Object.entries(USERS)) await addUser(name, role);
  const account = "--serviceaccount=default:everywhere";
  await cluster.kubectl("create", "clusterrolebinding", "everywhere", "--clusterrole=stadion-cluster-viewer", account);
  await cluster.apply(fleet("arena", 1), bufferAutoscaler("absent", 1));
  const tools = new MatchTools(startAs("admin"), "arena");
  await (await tools.play("failed"))("crash");
  await tools.expectWhy("failed", { endReason: "Crashed" });
  await (await tools.play("running"))("hello");
  server = tools.server;
});
afterAll(async () => {
  await cluster.reset();
  await cluster.kubectl("delete", "--ignore-not-found", "namespace/red", "clusterrolebinding/everywhere");
  await cluster.kubectl("delete", "--ignore-not-found", "serviceaccount,rolebinding", ...Object.keys(USERS));
});

describe.for(["viewer", "releaser", "operator"])("the %s in one namespace", (user) => {
  test("can use every command that reads", async () => {
    const kinds = ["fleets", "gameserversets", "gameservers", "fleetautoscalers", "gameserverrecords", "pods"];
    await expectAllowed(
      user,
      ...kinds.flatMap((kind) => [`get ${kind}`, `describe ${kind}`]),
      ...["get events", "get clusters", "describe fleetautoscaler absent", "status", "rollout history arena"],
      ...["why arena", `why ${server}`, "why --match-id failed", "why --match-id running"],
      ...[`logs ${server}`, "logs fleet/arena", "logs --match-id running"],
      ...["match get running", "match list", "match list --ended"],
    );
    // The API server checks the permission before it finds that nobody serves the metrics.
    expect((await run(user, "top")).err).toContain("metrics-server");
  });

  test("cannot delete, enter a container, or read a Secret or another namespace", async () => {
    await expectRefused(
      user,
      ...[`delete gameserver ${server} --yes`, "delete fleet arena --yes", `exec ${server} -- node --version`],
      ...["get secrets", "get gameservers -n red", "get nodes"],
    );
  });
});

test("status says what it could not check, which is only other namespaces with the cluster's role", async () => {
  const report = async (user: string) => JSON.parse((await run(user, "status -o json")).out);
  const [limited, whole, admin] = [await report("viewer"), await report("everywhere"), await report("admin")];
  expect(limited.unchecked.map(({ what }: { what: string }) => what)).toEqual(
    expect.arrayContaining(["nodes", "CA bundles"]),
  );
  expect((await run("viewer", "status")).out).toContain("Not checked");
  expect(whole.unchecked).toEqual([{ what: "other namespaces", why: "permission denied" }]);
  for (const { fleets, warnings } of [limited, whole])
    expect([fleets.length, warnings.length]).toEqual([admin.fleets.length, admin.warnings.length]);
});

test("a viewer's dashboard shows every page and a log", async () => {
  await using dashboard = await runDashboard("--kubeconfig", kubeconfigOf("everywhere"), "--read-only");
  for (const view of VIEWS) {
    const name = view === "fleet" ? "arena" : server;
    await retry(async () => {
      const { forbidden, view: page } = await readFrame(dashboard, `view=${view}&namespace=default&name=${name}`);
      expect(forbidden, view).toEqual([]);
      expect(JSON.stringify(page), view).not.toMatch(/"type":"loading"|forbidden|permission/i);
    }, 60_000);
  }
  const log = await askDashboard(dashboard, `/api/logs?namespace=default&name=${server}`);
  expect(log.status).toBe(200);
  await log.body?.cancel();
});

test("a viewer can run notify", async () => {
  await cluster.apply(fleet("duel", 1));
  await untilReady(cluster, "duel", 1);
  await tellsOfFailedMatch(
    (words) => (words[0] === "notify" ? startAs("viewer")([...words, "-n", "default"]) : startAs("admin")(words)),
    "duel",
  );
});

test("only a releaser can apply, scale and roll out", async () => {
  const [first, second] = ["1", "2"].map((build) => manifest(build, fleet("castle", 1, build)));
  const autoscaler = (size: number) => manifest("autoscaler", bufferAutoscaler("castle", size));
  await expectAllowed(
    "releaser",
    ...[`apply -f ${first}`, "rollout status castle", `apply -f ${second}`, "rollout status castle"],
    ...["pause", "resume", "undo", "status", "restart", "abort", "promote"].map((verb) => `rollout ${verb} castle`),
    "scale fleet castle --replicas 0",
    `apply -f ${autoscaler(1)}`,
  );
  await expectAllowed("releaser", `apply -f ${autoscaler(2)}`, "scale fleetautoscaler castle --buffer-size 1");
  for (const user of ["viewer", "operator"])
    await expectRefused(user, `apply -f ${second}`, "scale fleet arena --replicas 2", "rollout restart arena");
  await cluster.kubectl("delete", "fleetautoscaler/castle", "fleet/castle");
});

test("only an operator can allocate and end matches", async () => {
  await untilReady(cluster, "duel", 1);
  for (const user of ["viewer", "releaser"])
    await expectRefused(user, "allocate duel", "allocate duel --dry-run", "match end running");
  await expectAllowed("operator", "allocate duel --match-id mine", "match end mine", "match end running");
});

test("a container from the guide uses its Pod's account", async () => {
  const container = parse(blocksOf(GUIDE, "yaml").find((block) => block.includes("--in-cluster")) ?? "");
  const image = imageName("localhost", "controller", DEFAULT_TAG);
  const spec = { serviceAccountName: "releaser", restartPolicy: "Never", containers: [{ ...container, image }] };
  await cluster.apply({ apiVersion: "v1", kind: "Pod", metadata: { name: "release" }, spec });
  await cluster.kubectl("wait", "pod/release", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=2m");
  expect(await cluster.kubectl("logs", "release")).toContain("Complete");
});

test("view includes the viewer only on request, and never the Secret", async () => {
  await expectRefused("plain", "get fleets");
  await cluster.install(SMALL, "stadion.roles.aggregateToView=true");
  await retry(async () => expect((await run("plain", "match list")).code).toBe(0));
  expect(await cluster.kubectl("get", "clusterrole/view", "--output=json")).not.toContain("secrets");
});

test("the chart's notify reports each game namespace once, also after an upgrade and without one of them", async () => {
  const messages: string[] = [];
  const webhook = createServer(async (request, response) => {
    messages.push(JSON.parse(await text(request)).text);
    response.end();
  }).listen(0, cluster.sandbox.address);
  onTestFinished(() => void webhook.close().closeAllConnections());
  await once(webhook, "listening");
  const url = `http://${cluster.sandbox.address}:${(webhook.address() as AddressInfo).port}/hook`;
  writeFileSync(join(folder, "webhook.txt"), `${url}\n`);
  const follow = (words: string) =>
    cluster.run(["sh", "-ec", `cd ${folder}; ${blocksOf(GUIDE, "sh").find((block) => block.includes(words))}`]);
  const untilWatching = () =>
    retry(async () => {
      const log = await cluster.kubectl("logs", `--namespace=${SYSTEM}`, "deployment/stadion-notify");
      expect(log).toContain("Not checked: nodes (permission denied).");
      return log;
    });
  const fail = async (id: string, namespace: string): Promise<void> => {
    const tools = new MatchTools((words) => startAs("admin")([...words, "-n", namespace]), "duel");
    await (await tools.play(id))("crash");
    await retry(() => expect(messages.join()).toContain(`failed: ${id}.`));
  };

  await follow("create secret");
  await cluster.install(SMALL, "stadion.notify.urlSecret=stadion-webhook");
  await cluster.apply({ ...fleet("duel", 1), metadata: { name: "duel", namespace: "red" } });
  await untilWatching();
  await follow("--test");
  await Promise.all([fail("in-default", "default"), fail("in-red", "red")]);

  let most = 0;
  const counting = setInterval(async () => {
    const { items } = await cluster.client.list(PODS, { namespace: SYSTEM, labelSelector: "agones.dev/role=notify" });
    most = Math.max(most, items.filter(({ status }) => status?.phase !== "Succeeded").length);
  }, 100);
  await cluster
    .install(SMALL, "stadion.notify.urlSecret=stadion-webhook,stadion.notify.clusterName=$(HOME) eu")
    .finally(() => clearInterval(counting));
  expect(most).toBe(1);

  await cluster.kubectl("delete", "rolebinding/stadion-notify", "--namespace=red");
  for (const verb of ["restart", "status"])
    await cluster.kubectl("rollout", verb, `--namespace=${SYSTEM}`, "deployment/stadion-notify");
  expect(await untilWatching()).toContain("cannot watch namespace red");
  await fail("later", "default");
  expect(messages.at(-1)).toContain("Stadion on $(HOME) eu\n");
  expect(messages.join("\n").match(/failed: [\w-]+/g)).toHaveLength(3);
});
