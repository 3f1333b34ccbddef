/**
 * A burst on the aggregated API, in virtual time. The API server does one thing at a time, in arrival order: it forwards a request,
 * returns a response, or updates a server. `?timeout=1s` reaches the engine unchanged, however late.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";

const CALLERS = 600;
const DEADLINE_MS = 1000;
const COST_MS = { response: 0.5, update: 5, cancellation: 0.1 };
const WARM_UP = 30;

async function runBurst(forwardMs: number) {
  const world = await openAllocationWorld();
  const { clock } = world;
  await world.make(...names(120).map((name) => serverOf(name)));
  let freeAt = 0;
  const work = (ms: number): Promise<void> => {
    const now = clock.monotonic();
    freeAt = Math.max(freeAt, now) + ms;
    return clock.sleep(Math.ceil((freeAt - now) / 10) * 10);
  };
  const engine = await world.engine((client) =>
    withFaults(client, ({ verb, resource }) =>
      verb === "update" && resource === "gameservers" ? { type: "delay", until: work(COST_MS.update) } : undefined,
    ),
  );
  await world.until(Promise.all(names(WARM_UP).map(() => engine.allocate("default", requestOf()))));
  await clock.advance(6000);

  const started = clock.monotonic();
  let served = 0;
  const call = async (): Promise<void> => {
    const caller = new AbortController();
    const cancel = clock.after(DEADLINE_MS, () => void work(COST_MS.cancellation).then(() => caller.abort()));
    await work(forwardMs);
    const options = { signal: caller.signal, timeoutMs: DEADLINE_MS, viaApiServer: true };
    const result = await engine.allocate("default", requestOf(), options).catch(() => undefined);
    if (!caller.signal.aborted) await work(COST_MS.response);
    cancel();
    if (result?.state === "Allocated" && clock.monotonic() - started <= DEADLINE_MS) served++;
  };
  await world.until(Promise.all(names(CALLERS).map(call)));

  const { items } = await world.api.client.list(GAMESERVERS);
  const leaked = items.filter(({ status }) => status?.state === "Allocated").length - WARM_UP - served;
  return { served, leaked };
}

test.each([0.3, 0.6, 1, 1.4, 2])(
  "a burst leaks at most 30 servers if forwarding a request takes %f ms",
  async (forwardMs) => {
    expect((await runBurst(forwardMs)).leaked).toBeLessThanOrEqual(30);
  },
);

test.each([0.1, 0.3, 0.4])("the time after a burst is used if forwarding a request takes %f ms", async (forwardMs) => {
  const possible = (DEADLINE_MS - CALLERS * (forwardMs + COST_MS.response)) / COST_MS.update;
  expect((await runBurst(forwardMs)).served).toBeGreaterThan(possible / 3);
});
