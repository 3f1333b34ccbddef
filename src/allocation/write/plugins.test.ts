import { expect, test } from "vitest";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import {
  blind,
  change,
  failing,
  nameOf,
  openAllocationWorld,
  requestOf,
} from "#tests/controller-harness/allocation.ts";
import type { EngineResult } from "#tests/controller-harness/calls.ts";
import { sessionServer, takeSession, WASM } from "#tests/controller-harness/session-plugin.ts";
import { MERGE_ANNOTATION } from "../select/allocation-cache.ts";
import type { CallPlugin } from "./run-plugin.ts";

const SHARED = { gameServerState: "Allocated", lists: { free: { maxAvailable: 2n } } };
const sessionRequest = (spec: GameServerAllocationSpec = {}) =>
  requestOf({ selectors: [SHARED, { gameServerState: "Ready" }], wasm: WASM, ...spec });

const sessionOf = (result: EngineResult): string =>
  result.state === "Allocated" ? `${nameOf(result)}/${result.gameServer.metadata.annotations?.session}` : result.state;

/** `hold` delays the plugin's next run, until the returned function is called. */
async function open(...names: readonly string[]) {
  const world = await openAllocationWorld();
  await world.make(...names.map((name) => sessionServer(name, { [MERGE_ANNOTATION]: "true" })));
  const plugin = { runs: 0, holds: [] as Promise<void>[] };
  const callPlugin: CallPlugin = async (...call) => {
    plugin.runs++;
    await plugin.holds.shift();
    return takeSession(...call);
  };
  const hold = (): PromiseWithResolvers<void> => {
    const held = Promise.withResolvers<void>();
    plugin.holds.push(held.promise);
    return held;
  };
  const replica = async (wrap?: (client: Client) => Client, watching?: (client: Client) => Client) => {
    const { allocate } = await world.engine(wrap, watching, { callPlugin, maxWrites: 1 });
    return {
      allocate,
      session: (spec?: GameServerAllocationSpec) => allocate("default", sessionRequest(spec)).then(sessionOf),
    };
  };
  return { world, plugin, hold, replica };
}

test("a burst fills each server before the next, with one run for each request", async () => {
  const { world, plugin, replica } = await open("a", "b", "c");
  const { session } = await replica();
  const results = await world.until(Promise.all(Array.from({ length: 5 }, () => session())));
  expect(results).toEqual(["a/1", "a/2", "a/3", "b/1", "b/2"]);
  expect(plugin.runs).toBe(5);
});

test("replicas with stale caches run the plugin again after a conflict, and give each session once", async () => {
  const { world, replica } = await open("a", "b");
  const replicas = [await replica(undefined, blind), await replica(undefined, blind)];
  const results = await world.until(Promise.all(replicas.flatMap(({ session }) => [1, 2, 3, 4].map(() => session()))));
  expect(results.sort()).toEqual(["UnAllocated", "UnAllocated", "a/1", "a/2", "a/3", "b/1", "b/2", "b/3"]);
});

test("after a lost response, the caller gets its own session although another was taken since", async () => {
  const { world, replica } = await open("a");
  const read = Promise.withResolvers<void>();
  const slowRead = (client: Client): Client =>
    withFaults(client, ({ verb }) => (verb === "get" ? { type: "delay", until: read.promise } : undefined));
  const first = (await replica((client) => slowRead(failing({ type: "lose-response" })(client)), blind)).session();
  await world.settle();
  expect(await world.until((await replica()).session())).toBe("a/2");
  read.resolve();
  expect(await world.until(first)).toBe("a/1");
});

test("a repeat in another replica gets the first session and runs nothing, also if the result was never stored", async () => {
  const { world, plugin, replica } = await open("a");
  const never = new Promise(() => {});
  const dying = await replica((client) =>
    withFaults(client, ({ verb, resource }) =>
      verb === "update" && resource === ALLOCATIONKEYS.plural ? { type: "delay", until: never } : undefined,
    ),
  );
  void dying.session({ idempotencyKey: "k" });
  await world.settle();
  expect(await world.until((await replica()).session())).toBe("a/2");
  for (const { session } of [await replica(), await replica()])
    expect(await world.until(session({ idempotencyKey: "k" }))).toBe("a/1");
  expect(plugin.runs).toBe(2);

  const { session } = await replica();
  for (const wasm of [undefined, { ...WASM, config: { other: "x" } }])
    await expect(world.until(session({ idempotencyKey: "k", wasm }))).rejects.toMatchObject({ code: "AlreadyExists" });
});

test("a slow plugin delays no other request, and others prefer another Ready server", async () => {
  const { world, plugin, hold, replica } = await open("a", "b");
  const { session, allocate } = await replica();
  const held = hold();
  const slow = session();
  await world.settle();
  expect(nameOf(await allocate("default", requestOf()))).toBe("b");
  // Another plugin takes the last Ready server, so the first has to run again.
  const other = { selectors: [{ gameServerState: "Ready" }], wasm: { ...WASM, function: "other" } };
  expect(await session(other)).toBe("a/1");
  expect(nameOf(await allocate("default", requestOf({ selectors: [SHARED] })))).toBe("a");
  expect(plugin.runs).toBe(2);
  held.resolve();
  expect(await world.until(slow)).toBe("a/2");
});

test("a result is dropped if the game changes the server meanwhile", async () => {
  const { world, hold, replica } = await open("a");
  const held = hold();
  const result = (await replica()).session();
  await world.settle();
  await change(world, "a", { lists: { free: { capacity: 3n, values: ["3"] } } });
  await world.settle();
  held.resolve();
  expect(await world.until(result)).toBe("a/3");
});

test.for([0, 10])("a failed plugin leaves its server to the next request (waitSeconds %i)", async (waitSeconds) => {
  const { world, hold, replica } = await open("a");
  const { session } = await replica();
  const spec = { selectors: [{ gameServerState: "Ready" }], waitSeconds };
  const held = hold();
  const [first, second] = [session(spec), session(spec)];
  await world.settle();
  held.reject(new Error("no luck"));
  await expect(first).rejects.toMatchObject({
    message: "could not apply the Wasm plugin to the selected GameServer: no luck",
    reported: { reason: "PLUGIN_FAILED" },
  });
  expect(await second).toBe("a/1");
});

test("a caller that leaves or runs out of time during its plugin takes no server, and frees its turn", async () => {
  const { world, hold, replica } = await open("a");
  const { session, allocate } = await replica();
  const [caller, held] = [new AbortController(), [hold(), hold()]];
  const left = allocate("default", sessionRequest(), { signal: caller.signal }).catch((error) => error);
  const late = allocate("default", sessionRequest(), { timeoutMs: 900 }).catch((error) => error);
  await world.settle();
  caller.abort();
  expect(await left).toMatchObject({ outcomeUnknown: false });
  expect(await world.until(late)).toMatchObject({ code: "DeadlineExceeded", reported: { reason: "UNAVAILABLE" } });
  for (const { resolve } of held) resolve();
  expect(await world.until(session())).toBe("a/1");
});

test("the requests for a world get different sessions of its one server", async () => {
  const { world, replica } = await open("a", "b", "c");
  const { session } = await replica();
  const spec = { exclusiveKey: "w", selectors: [{ gameServerState: "Ready" }] };
  const results = await world.until(Promise.all([1, 2, 3].map(() => session(spec))));
  expect(results.sort()).toEqual(["a/1", "a/2", "a/3"]);
});

test("a dry run runs no plugin", async () => {
  const { plugin, replica } = await open("a");
  expect(nameOf(await (await replica()).allocate("default", sessionRequest(), { dryRun: true }))).toBe("a");
  expect(plugin.runs).toBe(0);
});
