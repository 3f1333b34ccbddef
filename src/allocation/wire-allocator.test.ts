import { expect, onTestFinished, test } from "vitest";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import type { Client } from "#kube/client.ts";
import { silentLogger } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { openAllocationWorld } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { WEIGHTS_WAIT_MS, wireAllocator } from "./wire-allocator.ts";

/** Starts a replica whose list of GameServerSets takes `listMs`. Resolves to how long it took to become ready. */
async function startMs(listMs: number): Promise<number> {
  const world = await openAllocationWorld();
  const { clock, random, api } = world;
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const client: Client = {
    ...api.client,
    list: async (type, options) => {
      if (type.kind === GAMESERVERSETS.kind) await clock.sleep(listMs, stop.signal);
      return api.client.list(type, options);
    },
  };
  const { runnables } = wireAllocator({ client, gates, clock, random, log: silentLogger });
  const start = clock.monotonic();
  const ready = Promise.withResolvers<number>();
  const server = { name: "server", run: async () => ready.resolve(clock.monotonic() - start) };
  void runGroups([runnables, [server]], stop.signal, silentLogger).catch(() => {});
  return world.until(ready.promise);
}

test("a new replica serves only once it knows which versions are rejected", async () => {
  expect(await startMs(1000)).toBe(1000);
});

test("a new replica that cannot list the sets serves after a short wait", async () => {
  expect(await startMs(3_600_000)).toBe(WEIGHTS_WAIT_MS);
});
