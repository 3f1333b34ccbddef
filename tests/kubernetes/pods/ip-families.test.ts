/** Matches in each of the cluster's IP families. A smoke run has this file only on a cluster with IPv6. */
import { readFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { INSTALL_COMMAND, PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { EXAMPLE_FLEET, fleet, mtlsAllocator, send, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const { addresses } = cluster.sandbox;
const FLEET = "simple-game-server";
const stadion = async (command: string): Promise<string> =>
  (await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${command}`).ended).out;

/** Resolves with what Helm prints on standard error, where the API server's warnings go too. */
const helmWarnings = (): Promise<string> =>
  cluster.run(["sh", "-c", '"$@" 2>&1 >/dev/null', "sh", ...INSTALL_COMMAND, "--set=agones.ping.install=false"]);

let installWarnings: string;

beforeAll(async () => {
  await cluster.reset();
  installWarnings = await helmWarnings();
  await cluster.untilServing();
});
afterAll(() => cluster.reset());

test("the example game is allocated, replies in each family, and ends its match", async () => {
  await cluster.kubectl("apply", "--filename", EXAMPLE_FLEET);
  await untilReady(cluster, FLEET, 2);
  const match = await (await mtlsAllocator(cluster))(FLEET, { matchId: "first" });
  expect(match.address).toBe(addresses[0]);
  for (const address of addresses) expect(await send({ ...match, address }, "hello")).toBe("ACK: hello");
  await send(match, "EXIT");
  await retry(async () => expect(await stadion("match get first")).toContain("Completed"));
});

test("a game in a family that its Pod lacks is Ready, with a warning", { tags: "full" }, async () => {
  const own = isIPv4(addresses[0] ?? "") ? "udp4" : "udp6";
  const other = own === "udp4" ? "udp6" : "udp4";
  const bind = (type: string) => `dgram.createSocket({ type: "${type}", ipv6Only: ${type === "udp6"} }).bind(7654)`;
  const [image] = /localhost\/\S+/.exec(readFileSync(EXAMPLE_FLEET, "utf8")) ?? [];
  const game = (name: string, launch: JsonObject | undefined, ...command: readonly string[]) =>
    fleet(name, 1, {
      launch,
      ports: [{ name: "default", containerPort: 7654 }],
      template: { spec: { containers: [{ name: "game", image, command }] } },
    });
  const onPort = { readyOnPort: "default" };
  const wrong = ["node", "--eval", bind(other)];
  await cluster.apply(
    game("wrong", onPort, ...wrong),
    game("launched", { ...onPort, when: "Allocated" }, ...wrong),
    game("wrapped", undefined, "node", "/app/wrap.mjs", "--ready-on-port", "7654", "--", ...wrong),
    game("both", onPort, "node", "--eval", `${bind(other)}; setTimeout(() => ${bind(own)}, 200)`),
  );
  const names = ["wrong", "launched", "wrapped", "both"];
  for (const name of names) await untilReady(cluster, name, 1);
  const warning = `listens only on ${other === "udp4" ? "IPv4" : "IPv6"}`;
  const unlessDualStack = (...fleets: string[]) => (addresses.length === 1 ? fleets : []);
  await retry(async () => {
    const lines = (await stadion("status")).split("\n").filter((line) => line.includes(warning));
    const warned = names.filter((name) => lines.some((line) => line.includes(name)));
    // A launched game has run only on its test server so far.
    expect(warned).toEqual(unlessDualStack("wrong", "wrapped"));
  }, 30_000);
  const explained = [];
  for (const name of names) if ((await stadion(`why ${name}`)).includes(warning)) explained.push(name);
  expect(explained).toEqual(unlessDualStack("wrong", "launched", "wrapped"));
});

test("an install and an upgrade print no warning, and no request has used a deprecated API", async () => {
  expect([installWarnings, await helmWarnings()]).toEqual(["", ""]);
  const metrics = await cluster.kubectl("get", "--raw=/metrics");
  // Kubernetes itself uses Endpoints, which the chart's roles do not grant.
  expect(metrics.match(/^apiserver_requested_deprecated_apis\{(?!.*resource="endpoints").*/gm) ?? []).toEqual([]);
});
