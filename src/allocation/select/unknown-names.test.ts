import { expect, test } from "vitest";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { sender } from "#tests/controller-harness/calls.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { wireAllocator } from "../wire-allocator.ts";
import { MAX_READS_PER_PERIOD, PATIENCE_MS, PERIOD_MS } from "./existence.ts";

const never = new Promise<never>(() => {});
const selecting = (...fleets: string[]) => ({
  selectors: fleets.map((name) => ({ matchLabels: { [FLEET_LABEL]: name } })),
});

/** The fleet "arena" has a server in use but no Fleet object, and "resting" has no servers. Watches of names deliver nothing. */
async function open(listFault?: Fault) {
  const world = await openAllocationWorld();
  const { api, clock, random } = world;
  await api.client.create(FLEETS, fleetOf("resting", 0));
  await world.make(serverOf("a", { state: "Allocated" }));
  const lists: string[] = [];
  const isName = (resource: string): boolean => resource === "fleets" || resource === "namespaces";
  const faulty = withFaults(api.client, ({ verb, resource }) => {
    if (verb !== "list" || !isName(resource)) return undefined;
    lists.push(resource);
    return listFault;
  });
  const client: Client = {
    ...faulty,
    watch: (type, options) =>
      faulty.watch(type, isName(type.plural) ? { ...options, fieldSelector: "metadata.name=none" } : options),
  };
  const { allocate, runnables } = wireAllocator({ client, gates, clock, random, log });
  runDuringTest(...runnables);
  const ask = async (spec: GameServerAllocationSpec, namespace = "default") => {
    const sent = sender(allocate, clock)({ ...requestOf(spec), metadata: { namespace } });
    return (await world.until(sent)).status?.errorInfo as ErrorInfo;
  };
  return { world, lists, ask };
}

test("a refusal names a namespace or fleet that does not exist", async () => {
  const { ask } = await open();
  const inList = {
    selectors: [{ matchExpressions: [{ key: FLEET_LABEL, operator: "In" as const, values: ["gone"] }] }],
  };
  const cases: [GameServerAllocationSpec, string, string, string?][] = [
    [{}, "", "UNKNOWN_NAMESPACE", "the request has no namespace"],
    [{}, "Default", "UNKNOWN_NAMESPACE", 'namespace "Default" not found'],
    [selecting("arena"), "defualt", "UNKNOWN_NAMESPACE", 'namespace "defualt" not found'],
    [
      selecting("restin"),
      "default",
      "UNKNOWN_FLEET",
      'fleet "restin" not found in namespace "default"; did you mean "resting"?',
    ],
    [
      { ...inList, idempotencyKey: "k", waitSeconds: 1 },
      "default",
      "UNKNOWN_FLEET",
      'fleet "gone" not found in namespace "default"',
    ],
    [selecting("resting"), "default", "NO_SERVER"],
    [selecting("gone", "resting"), "default", "NO_SERVER"],
    [{ selectors: [...selecting("gone").selectors, {}] }, "default", "NO_SERVER"],
  ];
  for (const [spec, namespace, ...expected] of cases) {
    const { reason, metadata } = await ask(spec, namespace);
    expect([reason, ...(metadata ? [metadata.message] : [])]).toEqual(expected);
  }
});

test("a refusal says if no server of the fleet is large enough for the seats", async () => {
  const { world, ask } = await open();
  const withSeats = (name: string, capacity: bigint) =>
    world.make(serverOf(name, { state: "Allocated", lists: { players: { capacity, values: ["x"] } } }));
  const why = async (addValues: string[], action = {}, list = "players", spec = selecting("arena")) => {
    const { reason, metadata } = await ask({ ...spec, lists: { [list]: { addValues, holdSeconds: 30, ...action } } });
    expect(reason).toBe("NO_SERVER");
    return metadata?.message;
  };
  await withSeats("small", 2n);
  await withSeats("large", 4n);
  expect(await why(names(5))).toBe(
    'the request needs 5 seats in the list "players", but the largest server of fleet "arena" holds 4',
  );
  expect(await why(names(1), {}, "player")).toBe('no server of fleet "arena" has the list "player"');
  expect(await why(names(1), { capacity: 5n }, "player")).toBe('no server of fleet "arena" has the list "player"');
  expect(await why([...names(4), ...names(1)])).toBeUndefined();
  expect(await why(names(5), { capacity: 5n })).toBeUndefined();
  expect(await why(names(5), { holdSeconds: undefined })).toBeUndefined();
  // A fleet without servers may start larger ones.
  expect(await why(names(5), {}, "players", selecting("arena", "resting"))).toBeUndefined();
  await withSeats("larger", 5n);
  expect(await why(names(5))).toBeUndefined();
});

test("a full fleet costs no request, and unknown ones a bounded number", async () => {
  const { ask, lists } = await open();
  expect([(await ask(selecting("arena"))).reason, lists]).toEqual(["NO_SERVER", []]);
  for (const _ of names(20)) expect((await ask(selecting("gone"))).reason).toBe("UNKNOWN_FLEET");
  // The read, and the list that starts the watch.
  expect(lists).toHaveLength(2);
  await Promise.all(names(60).map((name) => ask(selecting(name))));
  expect(lists.length).toBeLessThanOrEqual(2 * MAX_READS_PER_PERIOD + 1);
});

test("a new fleet is not called unknown while the watch lags", async () => {
  const { ask, world } = await open();
  expect((await ask(selecting("gone"))).reason).toBe("UNKNOWN_FLEET");
  for (const name of ["new", "gone"]) await world.api.client.create(FLEETS, fleetOf(name, 0));
  expect((await ask(selecting("new"))).reason).toBe("NO_SERVER");
  await world.clock.advance(PERIOD_MS);
  expect((await ask(selecting("gone"))).reason).toBe("NO_SERVER");
});

test("an account that may not list fleets still gets its refusals, and is not asked again", async () => {
  const { ask, lists } = await open({ type: "refuse", error: statusError("Forbidden", "cannot list") });
  for (const name of names(3)) expect((await ask(selecting(name))).reason).toBe("NO_SERVER");
  expect(lists).toEqual(["fleets"]);
});

test("a silent API server delays only the first refusal, briefly", async () => {
  const { ask, world } = await open({ type: "delay", until: never });
  const started = world.clock.monotonic();
  for (const _ of names(3)) expect((await ask(selecting("gone"))).reason).toBe("NO_SERVER");
  expect(world.clock.monotonic() - started).toBeLessThan(3 * PATIENCE_MS);
});
