import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { notFound } from "#api/meta/status.ts";
import { gameServerPortEnvironment } from "./port-environment.ts";

const server: GameServer = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: "a", namespace: "default", uid: "1" },
  spec: {
    container: "game",
    ports: [
      { name: "game-udp", containerPort: 1, hostPort: 7001 },
      { name: "admin", container: "side", containerPort: 2, hostPort: 7002 },
      { name: "inside", containerPort: 3 },
    ],
    template: { spec: { containers: [{ name: "game", image: "i" }] } },
  },
};
const podOf = (uid: string): Pod =>
  ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: "a",
      namespace: "default",
      labels: { "agones.dev/role": "gameserver" },
      ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServer", name: "a", uid, controller: true }],
    },
    spec: { containers: [] },
  }) as Pod;
const game = { name: "game", image: "i" };
const API_UNAVAILABLE = new Error("the API is away");

/** Takes the cached server and the API's response. */
const environmentWith = (cached: GameServer | undefined, stored: GameServer | Error = API_UNAVAILABLE) =>
  gameServerPortEnvironment(
    { get: (key) => (key === "default/a" ? cached : undefined) },
    { get: () => (stored instanceof Error ? Promise.reject(stored) : Promise.resolve(stored as never)) },
  );
const withPorts = (...ports: NonNullable<GameServer["spec"]["ports"]>): GameServer => ({
  ...server,
  spec: { ...server.spec, ports },
});

test("each container gets its own ports by name, except those without a host port", async () => {
  const environment = environmentWith(server);
  expect(await environment(podOf("1"), game)).toEqual({ STADION_PORT_GAME_UDP: "7001" });
  expect(await environment(podOf("1"), { name: "side", image: "i" })).toEqual({ STADION_PORT_ADMIN: "7002" });
  expect(await environment(podOf("1"), { name: "else", image: "i" })).toEqual({});
});

test("a Pod that the server does not own gets no port variables", async () => {
  expect(await environmentWith(server, server)(podOf("2"), game)).toEqual({});
  expect(await environmentWith(undefined, notFound("agones.dev", "gameservers", "a"))(podOf("1"), game)).toEqual({});
  const plain = { ...podOf("1"), metadata: { name: "b", namespace: "default" } };
  expect(await environmentWith(server)(plain, game)).toEqual({});
});

test.each<[string, GameServer | undefined]>([
  ["nothing yet", undefined],
  ["the server before it had ports", { ...withPorts({ name: "game-udp" }), status: { state: "PortAllocation" } }],
  ["an earlier server of that name", { ...withPorts(), metadata: { ...server.metadata, uid: "0" } }],
])("when the cache has %s, reads the ports from the API, and rejects if that fails", async (_what, cached) => {
  expect(await environmentWith(cached, server)(podOf("1"), game)).toEqual({ STADION_PORT_GAME_UDP: "7001" });
  await expect(environmentWith(cached)(podOf("1"), game)).rejects.toBe(API_UNAVAILABLE);
});

test("a Static TCPUDP port gives a TCP and a UDP variable, even before it is split into two ports", async () => {
  const early = withPorts({ name: "game", portPolicy: "Static", protocol: "TCPUDP", hostPort: 7001 });
  expect(await environmentWith(early)(podOf("1"), game)).toEqual({
    STADION_PORT_GAME_TCP: "7001",
    STADION_PORT_GAME_UDP: "7001",
  });
});
