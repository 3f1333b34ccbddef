/**
 * GameServers on a node whose addresses disappear, return or change.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { NodeAddress } from "#api/core/node.ts";
import { NODES } from "#api/core/resources.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import type { Client } from "#kube/client.ts";
import { GameServerRig, type RigOptions } from "#tests/controller-harness/gameserver-rig.ts";

const internal = (address: string): NodeAddress => ({ type: "InternalIP", address });
const external = (address: string): NodeAddress => ({ type: "ExternalIP", address });
const named = (address: string): NodeAddress => ({ type: "ExternalDNS", address });
const PRIVATE = internal("10.0.0.1");
const PUBLIC = external("203.0.113.7");
const OTHER = external("203.0.113.8");
const PUBLIC_V6 = external("2001:db8::7");

/** Has a server for each state, named after it in lower case. */
async function open(addresses: readonly NodeAddress[], states: readonly GameServerState[], options: RigOptions = {}) {
  const rig = await GameServerRig.open({ ...options, running: false });
  const process = rig.start();
  const report = async (...listed: readonly NodeAddress[]) => {
    const node = await rig.api.client.get(NODES, "", "node-1");
    await rig.api.client.updateStatus(NODES, { ...node, status: { addresses: listed } });
    await rig.settle();
  };
  await report(...addresses);
  const names = states.map((state) => state.toLowerCase());
  for (const state of states) {
    const name = state.toLowerCase();
    await rig.create({}, { name });
    await rig.bind(name);
    await rig.run("docker://1", name);
    if (state !== "Scheduled") await rig.setState("RequestReady", name);
    if (state === "Allocated" || state === "Reserved") await rig.setState(state, name);
  }
  const servers = () => Promise.all(names.map((name) => rig.get(name)));
  const statesNow = async () => (await servers()).map(({ status }) => status?.state);
  const addressesNow = async () => (await servers()).map(({ status }) => status?.address);
  return { rig, process, report, servers, statesNow, addressesNow };
}

const STARTED = ["Ready", "Reserved", "Allocated"] as const;

describe("an address that is missing", () => {
  test.each([
    ["beside a private one", [PRIVATE, PUBLIC], [PRIVATE]],
    ["beside another public one", [PRIVATE, PUBLIC, OTHER], [PRIVATE, OTHER]],
    ["while one of another IP family appears", [PRIVATE, PUBLIC], [PRIVATE, PUBLIC_V6]],
    ["while the private one changes", [PRIVATE, PUBLIC], [internal("10.0.0.2")]],
    ["and is a name", [PRIVATE, PUBLIC, named("a.example.com")], [PRIVATE, PUBLIC]],
    ["and is private", [PRIVATE, internal("fd00::1")], [internal("fd00::1")]],
  ])("%s changes no server in ten gaps of 45 s", async (_, usual, gap) => {
    const { rig, report, servers } = await open(usual, ["Scheduled", ...STARTED]);
    const before = await servers();
    for (let gaps = 0; gaps < 10; gaps++) {
      await report(...gap);
      await rig.clock.advance(45_000);
      await report(...usual);
      await rig.clock.advance(1000);
    }
    await rig.clock.advance(600_000);
    expect(await servers()).toEqual(before);
  });

  test("is not replaced by an address that the node gained earlier", { tags: "main" }, async () => {
    const { rig, report, statesNow } = await open([PRIVATE, PUBLIC], STARTED);
    await report(PRIVATE, PUBLIC, OTHER);
    await report(PRIVATE, OTHER);
    await rig.clock.advance(45_000);
    expect(await statesNow()).toEqual(STARTED);
  });

  test("ends an idle server after one minute, and one in use after five", { tags: "main" }, async () => {
    const { rig, report, statesNow, addressesNow, servers } = await open([PRIVATE, PUBLIC], ["Scheduled", ...STARTED]);
    await report(PRIVATE);
    await rig.clock.advance(59_000);
    expect(await statesNow()).toEqual(["Scheduled", ...STARTED]);
    await rig.clock.advance(2000);
    expect(await statesNow()).toEqual(["Scheduled", "Unhealthy", "Reserved", "Allocated"]);
    expect((await addressesNow())[0]).toBe(PUBLIC.address);
    // A cloud controller's next pass comes just after five minutes.
    await rig.clock.advance(241_000);
    expect(await statesNow()).toEqual(["Scheduled", "Unhealthy", "Reserved", "Allocated"]);
    await rig.clock.advance(8000);
    expect((await servers()).map(storedEndReason)).toEqual([undefined, "NodeLost", "NodeLost", "NodeLost"]);
    expect((await addressesNow())[0]).toBe(PRIVATE.address);
  });

  test("gives a match that begins meanwhile the longer time", { tags: "main" }, async () => {
    const { rig, report, statesNow } = await open([PRIVATE, PUBLIC], ["Ready"]);
    await report(PRIVATE);
    await rig.clock.advance(50_000);
    await rig.setState("Allocated", "ready");
    await rig.clock.advance(240_000);
    expect(await statesNow()).toEqual(["Allocated"]);
  });

  test("stays with a server that returns to Ready meanwhile", { tags: "main" }, async () => {
    const { rig, report, servers } = await open([PRIVATE, PUBLIC], ["Allocated"]);
    const patch = { metadata: { annotations: { [LAST_ALLOCATED_ANNOTATION]: "2030-01-01T00:00:00Z" } } };
    await rig.api.client.patch(GAMESERVERS, "default", "allocated", { type: "merge", patch });
    await report(PRIVATE);
    await rig.setState("RequestReady", "allocated");
    expect(await servers()).toMatchObject([{ status: { state: "Ready", address: PUBLIC.address } }]);
  });

  test("ends nothing while the node has no address at all, and that time does not count", async () => {
    const { rig, report, statesNow } = await open([PRIVATE, PUBLIC], STARTED);
    await report(PRIVATE);
    await report();
    await rig.clock.advance(3_600_000);
    await report(PRIVATE);
    await rig.clock.advance(45_000);
    expect(await statesNow()).toEqual(STARTED);
  });

  test("is timed again by a new controller", async () => {
    const { rig, process, report, statesNow } = await open([PRIVATE, PUBLIC], ["Allocated"]);
    await process.stop();
    await report(PRIVATE);
    rig.start();
    await rig.clock.advance(290_000);
    expect(await statesNow()).toEqual(["Allocated"]);
    await rig.clock.advance(20_000);
    expect(await statesNow()).toEqual(["Unhealthy"]);
  });

  test("beside one that the node gained earlier ends no match while the controller restarts", async () => {
    const { rig, process, report, statesNow } = await open([PRIVATE, PUBLIC], ["Allocated"]);
    await report(PRIVATE, PUBLIC, OTHER);
    await process.stop();
    await report(PRIVATE, OTHER);
    rig.start();
    await rig.clock.advance(290_000);
    await report(PRIVATE, PUBLIC, OTHER);
    await rig.clock.advance(600_000);
    expect(await statesNow()).toEqual(["Allocated"]);
  });

  test("only in an outdated cache ends nothing", async () => {
    let stall: Promise<void> | undefined;
    const wrapClient = (client: Client): Client => ({
      ...client,
      watch: async (type, options) => {
        const batches = await client.watch(type, options);
        return (async function* () {
          for await (const batch of batches) {
            if (type.plural === NODES.plural) await stall;
            yield batch;
          }
        })();
      },
    });
    const { rig, report, statesNow } = await open([PRIVATE, PUBLIC], STARTED, { wrapClient });
    await report(PRIVATE);
    const { promise, resolve } = Promise.withResolvers<void>();
    stall = promise;
    await report(PRIVATE, PUBLIC);
    await rig.clock.advance(400_000);
    resolve();
    expect(await statesNow()).toEqual(STARTED);
  });
});

describe("a server that starts while its node omits an address", () => {
  async function start(usual: readonly NodeAddress[], gap: readonly NodeAddress[]) {
    const opened = await open(usual, []);
    const { rig, report } = opened;
    await report(...gap);
    await rig.clock.advance(100_000);
    await rig.ready();
    const now = () => rig.get().then(({ status }) => [status?.state, status?.address]);
    return { ...opened, now };
  }

  test.each([
    ["the only public one", [PRIVATE, PUBLIC], [PRIVATE]],
    ["the IPv4 one of two", [PRIVATE, PUBLIC, PUBLIC_V6], [PRIVATE, PUBLIC_V6]],
    ["all of them", [PRIVATE, PUBLIC], []],
  ])("becomes Ready as soon as %s returns", async (_, usual, gap) => {
    const { rig, report, now } = await start(usual, gap);
    await rig.clock.advance(200_000);
    expect(await now()).toEqual(["RequestReady", PUBLIC.address]);
    await report(...usual);
    expect(await now()).toEqual(["Ready", PUBLIC.address]);
  });

  test("gets the private one five minutes after the address went missing, and later servers do not wait", async () => {
    const { rig, report, now } = await start([PRIVATE, PUBLIC], [PRIVATE]);
    await report(PRIVATE, internal("fd00::1"));
    await rig.clock.advance(206_000);
    expect(await now()).toEqual(["Ready", PRIVATE.address]);
    await report(PRIVATE);
    expect((await rig.ready({}, { name: "later" })).status).toMatchObject({ state: "Ready", address: PRIVATE.address });
  });

  test("goes on waiting with a new controller", async () => {
    const { rig, process, report, now } = await start([PRIVATE, PUBLIC], [PRIVATE]);
    await process.stop();
    rig.start();
    await rig.clock.advance(100_000);
    expect(await now()).toEqual(["RequestReady", PUBLIC.address]);
    await report(PRIVATE, OTHER);
    await rig.clock.advance(1000);
    expect(await now()).toEqual(["Ready", OTHER.address]);
  });

  test.each([
    ["had no public one", [internal("10.0.0.2"), PRIVATE], [PRIVATE], PRIVATE],
    ["has another of that family", [PRIVATE, PUBLIC, OTHER], [PRIVATE, OTHER], OTHER],
    ["omits only one that players do not get", [PRIVATE, PUBLIC, PUBLIC_V6], [PRIVATE, PUBLIC], PUBLIC],
  ])("does not wait if the node %s", async (_, usual, gap, { address }) => {
    expect(await (await start(usual, gap)).now()).toEqual(["Ready", address]);
  });

  test("moves from IPv6 to an IPv4 address that returns late", async () => {
    const { rig, report, now } = await start([PUBLIC, PUBLIC_V6], [PUBLIC_V6]);
    await rig.clock.advance(600_000);
    expect(await now()).toEqual(["Ready", PUBLIC_V6.address]);
    await report(PUBLIC, PUBLIC_V6);
    expect(await now()).toEqual(["Ready", PUBLIC.address]);
  });
});

describe("a new address in the place of the old one", () => {
  test.each([
    ["public", [PRIVATE, PUBLIC], [PRIVATE, OTHER]],
    ["private", [PRIVATE], [internal("10.0.0.2")]],
    ["IPv6", [PRIVATE, PUBLIC_V6], [PRIVATE, external("2001:db8::8")]],
    ["a name", [PRIVATE, named("a.example.com")], [PRIVATE, named("b.example.com")]],
  ])("that is %s ends servers at once", async (_, before, after) => {
    const { report, statesNow } = await open(before, STARTED);
    await report(...after);
    expect(await statesNow()).toEqual(["Unhealthy", "Unhealthy", "Unhealthy"]);
  });

  test("ends servers as soon as it follows a gap", async () => {
    const { rig, report, statesNow } = await open([PRIVATE, PUBLIC], STARTED);
    await report(PRIVATE);
    await rig.clock.advance(5000);
    await report(PRIVATE, OTHER);
    expect(await statesNow()).toEqual(["Unhealthy", "Unhealthy", "Unhealthy"]);
  });
});

describe("a first external address", () => {
  test("reaches idle servers in place, and leaves those in use alone", async () => {
    const { rig, report, statesNow, addressesNow } = await open([PRIVATE], ["Scheduled", ...STARTED]);
    await report(PRIVATE, PUBLIC);
    await rig.clock.advance(600_000);
    expect(await statesNow()).toEqual(["Scheduled", ...STARTED]);
    expect(await addressesNow()).toEqual([PUBLIC.address, PUBLIC.address, PRIVATE.address, PRIVATE.address]);
  });

  test("reaches a server before it is Ready again, so that no allocation gets the private one", async () => {
    const ready: unknown[] = [];
    const wrapClient = (client: Client): Client => ({
      ...client,
      update: (type, object) => {
        const { status } = object as { status?: { state?: string; address?: string } };
        if (status?.state === "Ready") ready.push(status.address);
        return client.update(type, object);
      },
    });
    const { rig, report, statesNow } = await open([PRIVATE], ["Allocated"], { wrapClient });
    await report(PRIVATE, PUBLIC);
    ready.length = 0;
    await rig.setState("RequestReady", "allocated");
    await rig.clock.advance(1000);
    expect([await statesNow(), new Set(ready)]).toEqual([["Ready"], new Set([PUBLIC.address])]);
  });

  test("that appeared while no controller ran reaches them too", async () => {
    const { rig, process, report, addressesNow } = await open([PRIVATE], ["Ready"]);
    await process.stop();
    await report(PRIVATE, PUBLIC);
    rig.start();
    await rig.settle();
    expect(await addressesNow()).toEqual([PUBLIC.address]);
  });

  test("is not forced on a server that another program gave the private one", async () => {
    const { rig, servers } = await open([PRIVATE, PUBLIC], ["Ready"]);
    const patch = { status: { address: PRIVATE.address } };
    await rig.api.client.patch(GAMESERVERS, "default", "ready", { type: "merge", patch });
    await rig.setState("RequestReady", "ready");
    await rig.clock.advance(600_000);
    expect(await servers()).toMatchObject([{ status: { state: "Ready", address: PRIVATE.address } }]);
  });
});

test.each([
  ["private", [PRIVATE], [{ type: "InternalDNS" as const, address: "n1.internal" }, internal("10.0.0.9"), PRIVATE]],
  ["public", [PRIVATE, PUBLIC], [named("a.example.com"), OTHER, PUBLIC, PRIVATE]],
])("further %s addresses change no server", async (_, before, after) => {
  const { rig, report, servers } = await open(before, STARTED);
  const unchanged = await servers();
  await report(...after);
  await rig.clock.advance(600_000);
  expect(await servers()).toEqual(unchanged);
});
