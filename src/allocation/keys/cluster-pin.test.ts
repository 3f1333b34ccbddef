import { expect, test } from "vitest";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import type { Client } from "#kube/client.ts";
import { atCall, names, openAllocationWorld, requestOf } from "#tests/controller-harness/allocation.ts";
import { callFor } from "#tests/controller-harness/calls.ts";
import { Admission, requesterOf } from "../admit/admission.ts";
import { ClusterPin } from "./cluster-pin.ts";
import { keyContext } from "./key-record.ts";

const LOST = { type: "lose-response" } as const;

async function open() {
  const world = await openAllocationWorld();
  const { clock, api } = world;
  const request = { ...requestOf({ idempotencyKey: "k" }), metadata: { namespace: "default" } };
  /** A request with the key. It accepts only the cluster that it prefers, or any if it prefers none. */
  const sender = (wrap = (client: Client) => client) => {
    const context = keyContext(wrap(api.client), clock, new Admission(1, clock));
    const pin = new ClusterPin(context, requesterOf(request, callFor(request, clock)));
    const acquire = (preferred?: string, signal = new AbortController().signal) =>
      world.until(pin.acquire(preferred, (cluster) => cluster === (preferred ?? cluster), signal));
    return { pin, acquire };
  };
  const stored = async () => (await api.client.list(ALLOCATIONKEYS)).items.map(({ spec }) => spec);
  return { world, sender, stored };
}

test.each([0, 2, 3, 4])("a key does not move while another request uses it (lost response: %i)", async (call) => {
  const { sender, stored } = await open();
  const first = sender(atCall(call, LOST));
  await first.acquire("near");
  await sender().acquire("near");
  first.pin.leave();
  expect(await first.acquire("far")).toBeUndefined();
  expect(await stored()).toMatchObject([{ cluster: "near" }]);
});

test("a request that returns to a cluster keeps the key there after the others have left", async () => {
  const { sender, stored } = await open();
  const [first, second] = [sender(), sender()];
  for (const each of [second, first]) await each.acquire("near");
  first.pin.leave();
  await first.acquire("near");
  second.pin.leave();
  for (const { pin } of [first, second]) await pin.flush();
  expect(await stored()).toMatchObject([{ cluster: "near" }]);
});

test("a request that has no cluster left to try leaves no pin", async () => {
  const { sender, stored } = await open();
  const { pin, acquire } = sender();
  await acquire("near");
  pin.leave();
  expect([await acquire(), await stored()]).toEqual([undefined, []]);
});

test.each([0, 1])("a caller that leaves during its registration leaves no pin (lost response: %i)", async (call) => {
  const { world, sender, stored } = await open();
  const caller = new AbortController();
  const acquired = sender(atCall(call, LOST)).acquire("near", caller.signal);
  caller.abort();
  await expect(acquired).rejects.toThrow();
  await world.settle();
  expect(await stored()).toEqual([]);
});

test("the record stops growing with the repeats, and the key then stays although the earlier ones leave", async () => {
  const { sender, stored } = await open();
  const senders = names(20).map(() => sender());
  for (const { acquire } of senders) await acquire("near");
  const before = await stored();
  await sender().acquire("near");
  expect(await stored()).toEqual(before);
  for (const { pin } of senders) {
    pin.leave();
    await pin.flush();
  }
  expect(await stored()).toMatchObject([{ cluster: "near" }]);
});
