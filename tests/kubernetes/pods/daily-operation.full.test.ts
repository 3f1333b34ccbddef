/** The guide to daily operation on real Pods, as a user who has only the guide's role. */
import { readFileSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { operateGames, TEEWORLDS } from "#tests/game-table/daily-operation.ts";
import { FREECIV } from "#tests/game-table/debian-games.ts";
import { allocate, applyFleet, stadionOn } from "#tests/game-table/in-cluster.ts";
import { writeFiles } from "#tests/game-table/run-table.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { loadScriptGames, scriptGames } from "../pod-cluster/script-games.ts";

const GUIDE = new URL("../../../docs/guides/daily-operation.md", import.meta.url);
const DATA = ["freeciv/**", "teeworlds/data/{maps/dm1.map,mapres/bg_cloud1.png}"];
const WRAPPER = ["/usr/local/bin/node", "/app/wrap.mjs"];

const cluster = await PodCluster.connect();
const kubeconfig = cluster.sandbox.path("operator-kubeconfig");

async function createOperator(): Promise<void> {
  const [, role = ""] = /```yaml\n(apiVersion: rbac.*?)```/s.exec(readFileSync(GUIDE, "utf8")) ?? [];
  await cluster.apply(parse(role));
  await cluster.kubectl("create", "serviceaccount", "operator");
  await cluster.kubectl(
    "create",
    "rolebinding",
    "operator",
    "--role=game-operator",
    "--serviceaccount=default:operator",
  );
  const config = parse(readFileSync(cluster.sandbox.path("kubeconfig"), "utf8"));
  for (const each of config.users) each.user = { token: (await cluster.kubectl("create", "token", "operator")).trim() };
  writeFileSync(kubeconfig, stringify(config));
}

beforeAll(async () => {
  await cluster.reset();
  await cluster.install();
  await loadScriptGames(
    cluster.sandbox,
    [FREECIV, TEEWORLDS, "/bin/tar", "/bin/socat", "/bin/printenv"],
    [...DATA.map((each) => `/usr/share/games/${each}`), "/usr/lib/*/gconv/{gconv-modules,UTF-32.so}"],
  );
  await createOperator();
});
afterAll(async () => {
  await cluster.kubectl("delete", "--ignore-not-found", "rolebinding/operator", "role/game-operator", "sa/operator");
  await cluster.reset();
});

operateGames({
  ...scriptGames(cluster.sandbox),
  operatorFlags: `--kubeconfig ${kubeconfig}`,
  wrapper: WRAPPER,
  kubectl: (...words) => cluster.kubectl(`--kubeconfig=${kubeconfig}`, ...words),
});

test.concurrent.for([
  { name: "as the first process", launcher: [] },
  { name: "below tini", launcher: ["/bin/tini", "--"] },
  { name: "below the runner", launcher: [], launch: { when: "Created" } },
])("with an open input, the wrapper answers a script's prompt $name", async ({ launcher, launch }) => {
  await using cleanup = new AsyncDisposableStack();
  const games = scriptGames(cluster.sandbox);
  const options = { ...games, env: { ...games.env, PORT: "7654" } };
  const script = "./game\nread -r _\necho answered >answer";
  const folder = writeFiles({ script }, cleanup);
  const command = [...launcher, ...WRAPPER, "--ready-on-port", "--", `${folder}/start`];
  const game = { name: "", script, folder, command, graceSeconds: 5, container: { stdin: true } };
  const spec = { reuse: undefined, launch, ports: [{ name: "game", containerPort: 7654 }] };
  const fleet = await applyFleet(options, { ...game, spec }, cleanup);
  await askUdp((await allocate(options, fleet, fleet)).address, "finish");
  expect(await stadionOn(options, `match wait ${fleet} --fleet ${fleet}`)).toContain("Completed");
  expect(readFileSync(`${folder}/answer`, "utf8")).toBe("answered\n");
});
