/** The guide to daily operation on real Pods, as a user who has only the guide's role. */
import { readFileSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll } from "vitest";
import { parse, stringify } from "yaml";
import { operateGames, TEEWORLDS } from "#tests/game-table/daily-operation.ts";
import { FREECIV } from "#tests/game-table/debian-games.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { loadScriptGames, scriptGames } from "../pod-cluster/script-games.ts";

const GUIDE = new URL("../../../docs/guides/daily-operation.md", import.meta.url);
const DATA = ["freeciv/**", "teeworlds/data/{maps/dm1.map,mapres/bg_cloud1.png}"];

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
  wrapper: ["/usr/local/bin/node", "/app/wrap.mjs"],
  kubectl: (...words) => cluster.kubectl(`--kubeconfig=${kubeconfig}`, ...words),
});
