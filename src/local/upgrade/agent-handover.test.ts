import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SIDECAR_NAME } from "#api/agones/constants.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import { openStateFolder } from "#local-kube/node/state/state-folder.ts";
import { withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { AgentHandover } from "./agent-handover.ts";

/** Two Ready servers, whose SDK servers have saved `state` and share one port. */
async function open(state: JsonObject, beforePatch: (() => Promise<unknown>)[] = []) {
  const world = await withFleet(fleetOf("arena", 2));
  const dataDir = mkdtempSync(join(tmpdir(), "stadion-handover-"));
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  onTestFinished(() => {
    listener.close();
    rmSync(dataDir, { recursive: true });
  });
  const grpcPort = (listener.address() as AddressInfo).port;
  const folder = await openStateFolder(join(dataDir, "node"));
  for (const { name = "" } of (await world.servers()).map(({ metadata }) => metadata)) {
    await folder.save({ uid: name, namespace: "default", name, containers: {} });
    await folder.saveHandlerState(name, SIDECAR_NAME, { grpcPort, ...state });
  }
  await folder.close();
  const { client: api } = world.api;
  let hooks: Promise<unknown> | undefined;
  const patch: Client["patch"] = async (...request) => {
    hooks ??= Promise.all(beforePatch.map((hook) => hook()));
    await hooks;
    return api.patch(...request);
  };
  const client = { list: api.list.bind(api), get: api.get.bind(api), patch } as Client;
  return {
    world,
    handover: new AgentHandover({ dataDir, node: () => ({}), connect: () => ({ client, close: async () => {} }) }),
    connectGame: async () => {
      const socket = connect(grpcPort, "127.0.0.1");
      onTestFinished(() => void socket.destroy());
      await once(socket, "connect");
      return socket;
    },
  };
}

test("once the agent may be replaced, no server with a stream is allocated", async () => {
  const { world, handover, connectGame } = await open({ streams: ["watch"] });
  await connectGame();
  expect(await handover.tryClose()).toBe(true);
  expect((await world.allocate("arena")).state).toBe("UnAllocated");
});

test("an allocation that overtakes the handover keeps the agent, and the other servers return to service", async () => {
  const hooks: (() => Promise<unknown>)[] = [];
  const { world, handover, connectGame } = await open({ streams: ["watch"] }, hooks);
  hooks.push(() => world.allocate("arena"));
  await connectGame();
  expect(await handover.tryClose()).toBe(false);
  await world.pass(100);
  expect((await world.allocate("arena")).state).toBe("Allocated");
});

test.each([
  ["Reserved", { streams: ["health"] }, false],
  ["Shutdown", { streams: ["health"] }, false],
  ["Allocated", { streams: ["watch"] }, false],
  ["Allocated", { streams: [] }, true],
] as const)("a connected game that is %s, with the journal %j, lets the agent go: %s", async (state, saved, mayGo) => {
  const { world, handover, connectGame } = await open(saved);
  await connectGame();
  await world.stopControllers();
  await world.nodes.setState((await world.servers())[0]!, state);
  expect(await handover.tryClose()).toBe(mayGo);
});

test("idle servers keep the agent if their fleet has opted out of moves", async () => {
  const { world, handover, connectGame } = await open({ streams: ["health"] });
  await connectGame();
  const patch = { metadata: { annotations: { "stadion.dev/move-idle-servers": "false" } } };
  await world.api.client.patch(FLEETS, "default", "arena", { type: "merge", patch });
  expect(await handover.tryClose()).toBe(false);
});
