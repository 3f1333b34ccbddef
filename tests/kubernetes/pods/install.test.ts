/** The path of the install guide: from an empty cluster to a game's reply. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { joinHostPort } from "#api/agones/gameserver/address.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { PodCluster, RELEASE } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, EXAMPLE_FLEET, mtlsAllocator, send, untilReady } from "../pod-cluster/games.ts";
import { loadNativeGame, nativeFleet } from "../pod-cluster/native-game.ts";

const cluster = await PodCluster.connect();
const FLEET = "simple-game-server";

beforeAll(async () => {
  await cluster.reset();
  await cluster.install();
  await cluster.kubectl("apply", "--filename", EXAMPLE_FLEET);
  await untilReady(cluster, FLEET, 2);
});
afterAll(() => cluster.reset());

test("a server allocated with kubectl replies over UDP", async () => {
  const output = await cluster.kubectl(
    "create",
    "--filename=examples/simple-game-server/gameserverallocation.yaml",
    "--output=json",
  );
  const { status } = JSON.parse(output);
  expect(status.state).toBe("Allocated");
  expect(await send(status, "hello")).toBe("ACK: hello");
});

test("the fleet's servers and Pods have no field tracking", async () => {
  const listed = await cluster.kubectl("get", "gameservers,pods", "--show-managed-fields", "--output=json");
  const items: { metadata: { managedFields?: unknown } }[] = JSON.parse(listed).items;
  expect(items.map(({ metadata }) => metadata.managedFields)).toEqual(Array(4).fill(undefined));
});

test("the allocator requires the generated client certificate", async () => {
  const anonymous = await mtlsAllocator(cluster, { cert: undefined, key: undefined });
  await expect(anonymous(FLEET)).rejects.toThrow(/certificate required|socket hang up|ECONNRESET/);
  const match = await (await mtlsAllocator(cluster))(FLEET);
  expect(await send(match, "GAMESERVER")).toBe(`NAME: ${match.gameServerName}`);
});

test.for([
  ["reused", {}],
  ["launched", { launch: { when: "Allocated", parameters: [{ name: "MAP", default: "harbor" }] } }],
] as const)("a %s server plays two matches, each in a new process", async ([name, spec]) => {
  await loadNativeGame(cluster.sandbox);
  await cluster.apply(nativeFleet(name, 1, { maxMatches: 5, spec }));
  const play = async () => {
    const fields = "launch" in spec ? { parameters: { MAP: "dunes" }, loadSeconds: 30 } : undefined;
    const match = await retry(() => apiAllocator(cluster)(name, fields));
    const process = await send(match, "WHO");
    await send(match, "SHUTDOWN");
    return { server: match.gameServerName, process };
  };
  const [first, second] = [await play(), await play()];
  expect(second.server).toBe(first.server);
  expect(second.process).not.toBe(first.process);
});

test("ping replies over HTTP and UDP through its Services", async () => {
  const host = await cluster.serviceAddress("agones-ping-http-service");
  expect(await (await retry(() => fetch(`http://${joinHostPort(host, 80)}`))).text()).toBe("ok");
  const address = await cluster.serviceAddress("agones-ping-udp-service");
  expect(await askUdp({ address, port: 50000 }, "ping")).toBe("ping");
});

test("helm test passes", async () => {
  expect(await cluster.helm("test", RELEASE, "--logs")).toContain("Get a UDP reply: ok");
});

test("after an upgrade that turns on tokens, one allocates until it is revoked, and certificates still work", {
  tags: "full",
}, async () => {
  await cluster.install("stadion.allocator.tokens.enabled=true");
  const stadion = (command: string) =>
    startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${command}`).ended;
  await cluster.kubectl("scale", "fleet", FLEET, "--replicas=3");
  const token = (await stadion("token create lobby --namespace default")).out.trim();
  const anonymous = { cert: undefined, key: undefined };
  const withToken = await mtlsAllocator(cluster, { ...anonymous, headers: { authorization: `Bearer ${token}` } });
  // The replicas from before the upgrade may still get connections.
  const match = await retry(() => withToken(FLEET, { idempotencyKey: "match", waitSeconds: 10 }));
  expect(await send(match, "hello")).toBe("ACK: hello");
  const refuses = (call: () => Promise<unknown>, text: string) => retry(() => expect(call()).rejects.toThrow(text));
  await refuses(() => withToken(FLEET, { namespace: "other" }), "may not allocate in namespace other");
  const withCertificate = await mtlsAllocator(cluster);
  await refuses(() => withCertificate("none"), "no available GameServer");

  expect((await stadion("token revoke lobby")).code).toBe(0);
  await refuses(() => withToken("none"), "unknown or revoked");
});
