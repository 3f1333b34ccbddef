/** Processors with their election, on one API server and in virtual time. */
import { createClient } from "@connectrpc/connect";
import { expect, onTestFinished, test } from "vitest";
import { HEALTH_SERVICE } from "#allocation/processor/protocol.ts";
import { LEASES } from "#api/core/resources.ts";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { Health, HealthCheckResponse_ServingStatus as Status } from "#proto/gen/grpc/health/v1/health_pb.ts";
import { readConfig } from "#runtime/config.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { openAllocationWorld, serverOf } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { Link, pass, startClient } from "#tests/controller-harness/processors.ts";
import { wireProcessor } from "./processor.ts";
import { PROCESSOR } from "./settings-allocation.ts";

const ELECTED = ["--leader-election"];
const refuse: FaultPlan = () => ({ type: "refuse" });

async function open() {
  const world = await openAllocationWorld();
  const { clock } = world;
  await world.make(serverOf("a"));
  const start = async (flags = ELECTED, plan?: FaultPlan) => {
    const config = readConfig(PROCESSOR.options, { argv: ["--pod-namespace=default", ...flags], env: {} });
    const [link, faults, stopping] = [new Link(clock), { plan }, new AbortController()];
    const client = withFaults(world.api.client, (call) => faults.plan?.(call));
    const surface = { client, leases: client, metrics: undefined };
    const { groups } = await wireProcessor(config, { surface, gates, clock, log }, link.listen);
    const running = runGroups(groups, stopping.signal, log);
    onTestFinished(() => stopping.abort());
    await pass(clock, 500);
    const health = createClient(Health, link.connect().transport);
    const leads = async () => (await health.check({ service: HEALTH_SERVICE })).status === Status.SERVING;
    return { link, faults, running, leads, stop: () => stopping.abort() };
  };
  const wait = (ms: number) => pass(clock, ms);
  /** The server that a new client of this processor gets within a second. */
  const allocateAt = async ({ link }: { link: Link }) => {
    const { send, stop } = startClient({ link }, clock);
    const sent = await send({}, { dryRun: true });
    await wait(1000);
    stop();
    return sent.result;
  };
  const holder = async () =>
    (await world.api.client.get(LEASES, "default", "agones-processor-lock")).spec?.holderIdentity;
  return { start, wait, allocateAt, holder };
}

test("without an election, a processor leads at once", async () => {
  const { start, allocateAt } = await open();
  const only = await start([]);
  expect([await only.leads(), await allocateAt(only)]).toEqual([true, "a"]);
});

test("one of two processors leads, and the standby allocates only while it reaches the API server", async () => {
  const { start, allocateAt, wait } = await open();
  const [first, second] = [await start(), await start()];
  await wait(20_000);
  expect([await first.leads(), await second.leads(), await allocateAt(second)]).toEqual([true, false, "a"]);
  second.faults.plan = refuse;
  await wait(1000);
  expect(await allocateAt(second)).toBeUndefined();
});

test("a processor accepts no client before its cache is filled", async () => {
  const { start, allocateAt, wait } = await open();
  const listed = Promise.withResolvers<void>();
  const slow = await start(ELECTED, ({ resource }) =>
    resource === "gameservers" ? { type: "delay", until: listed.promise } : undefined,
  );
  expect([await slow.leads(), await allocateAt(slow)]).toEqual([false, undefined]);
  listed.resolve();
  await wait(500);
  expect([await slow.leads(), await allocateAt(slow)]).toEqual([true, "a"]);
});

test("a leader that stops keeps its lease until its requests have finished, and then releases it", async () => {
  const { start, wait } = await open();
  const [first, second] = [await start(), await start()];
  const finished = Promise.withResolvers<void>();
  first.link.closed = finished.promise;
  first.stop();
  await wait(4500);
  expect([await first.leads(), await second.leads()]).toEqual([false, false]);
  finished.resolve();
  await first.running;
  await wait(4500);
  expect(await second.leads()).toBe(true);
});

test("a leader that cannot renew its lease steps down before another takes over, and competes again", async () => {
  const { start, wait } = await open();
  const [first, second] = [await start(), await start()];
  first.faults.plan = refuse;
  await wait(10_500);
  expect([await first.leads(), await second.leads()]).toEqual([false, false]);
  await wait(15_000);
  first.faults.plan = undefined;
  await wait(5000);
  expect([await first.leads(), await second.leads()]).toEqual([false, true]);
  second.stop();
  await wait(4500);
  expect(await first.leads()).toBe(true);
});

test("after each outage, a leader takes its own lease back without waiting for it to expire", async () => {
  const { start, wait, holder } = await open();
  const only = await start();
  const identity = await holder();
  for (const _ of [1, 2]) {
    only.faults.plan = refuse;
    await wait(11_000);
    expect(await only.leads()).toBe(false);
    only.faults.plan = undefined;
    await wait(4500);
    expect([await only.leads(), await holder()]).toEqual([true, identity]);
  }
});

test("an attempt that gets the lease after its term has passed does not make a processor the leader", async () => {
  const { start, wait } = await open();
  const arrived = Promise.withResolvers<void>();
  const late = await start(ELECTED, ({ verb, resource }) => {
    if (resource !== LEASES.plural) return undefined;
    if (verb === "create") return { type: "delay", until: arrived.promise };
    return verb === "update" ? { type: "refuse" } : undefined;
  });
  await wait(11_000);
  const seen: Status[] = [];
  const health = createClient(Health, late.link.connect().transport);
  void (async () => {
    for await (const { status } of health.watch({ service: HEALTH_SERVICE })) seen.push(status);
  })().catch(() => {});
  await wait(0);
  arrived.resolve();
  await wait(100);
  expect(seen).toEqual([Status.NOT_SERVING]);
});

test("election times that conflict are refused at the start", async () => {
  const { start } = await open();
  await expect(start([...ELECTED, "--renew-deadline=20s"])).rejects.toThrow(
    "--renew-deadline and --retry-period conflict",
  );
});
