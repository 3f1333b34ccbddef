/** Counter and list calls, which do harm if they are lost, repeated or reordered. */
import { describe, expect, test } from "vitest";
import { invalidObject, statusError } from "#api/meta/status.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { decideAddition, decideRemoval } from "../counts/decide-list.ts";
import { type Fault, NAME } from "../testing/fake-gameserver-api.ts";
import { RestartableSdkServer } from "../testing/restart-fixture.ts";

const signal = new AbortController().signal;
const forbidden = statusError("Forbidden", "no");
const rejection = (field: string) =>
  invalidObject("agones.dev", "GameServer", NAME, [{ field, reason: "FieldValueInvalid", body: "invalid" } as never]);

function open(diskMs = 0) {
  const sdk = new RestartableSdkServer({
    diskMs,
    status: {
      state: "Ready",
      counters: { kills: { count: 0n, capacity: 10_000n } },
      lists: { players: { capacity: 9n, values: [] } },
    },
  });
  /** Makes a call, and lets enough time pass for its response. */
  const make = async (call: Promise<unknown>) => void (await Promise.all([call, sdk.clock.advance(50 + 2 * diskMs)]));
  return {
    sdk,
    api: sdk.api,
    clock: sdk.clock,
    make,
    add: (diff: bigint) => make(sdk.session.count(signal, () => ({ change: { type: "counter", key: "kills", diff } }))),
    join: (value: string) => make(sdk.session.count(signal, (seen) => decideAddition(seen, "players", value))),
    leave: (value: string) => make(sdk.session.count(signal, (seen) => decideRemoval(seen, "players", value))),
    kills: () => sdk.api.stored?.status?.counters?.kills?.count,
    players: () => sdk.api.stored?.status?.lists?.players?.values,
  };
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "a lost response": "lost-response",
  "a lost request": "unreachable",
  "a slow request": "held",
  "a conflict": "overtaken",
  "a refusal": forbidden,
};

describe.each(["no restart", "a restart", "two restarts"])("with a lagging watch and %s", (restarts) => {
  test.each(Object.entries(FAULTS))("every call applies once after %s and any second fault", async (_, first) => {
    for (const [name, second] of Object.entries(FAULTS)) {
      const { sdk, api, clock, add, join, leave, kills, players } = open();
      api.live = false;
      api.faults.push(first, second, "unreachable");
      await add(1n);
      await join("ana");
      await add(10n);
      if (restarts === "two restarts") sdk.restart();
      await clock.advance(500);
      await leave("ana");
      await add(100n);
      if (restarts !== "no restart") sdk.restart();
      await join("ben");
      await add(1000n);
      await clock.advance(2000);
      await sdk.endErrors();
      expect([kills(), players(), sdk.waiting], name).toEqual([1111n, ["ben"], []]);
    }
  });
});

test("a call after a restart is not mistaken for one that the last process wrote without saving", async () => {
  const { sdk, clock, add, kills } = open();
  for (const diff of [1n, 10n]) {
    await add(diff);
    sdk.restart();
  }
  sdk.api.faults.push("unreachable");
  await add(100n);
  sdk.api.write({ metadata: { generation: 2 } });
  await clock.advance(1000);
  expect(kills()).toBe(111n);
});

test("a write counts as done although another client has removed its mark", async () => {
  const { sdk, api, clock, add, kills } = open();
  api.live = false;
  api.onPatched = () => {
    api.write({ metadata: { annotations: {} } });
    api.show();
  };
  await add(1n);
  await clock.advance(10_000);
  expect([kills(), sdk.waiting]).toEqual([1n, []]);
});

test("another writer's mark confirms nothing, even if it has the same serial", async () => {
  const { sdk, api, clock, add, kills } = open();
  api.faults.push("unreachable");
  await add(1n);
  api.write({ metadata: { annotations: { [SDK_WRITE_ANNOTATION]: `other.${sdk.session.lastSerial}` } } });
  await clock.advance(1000);
  expect(kills()).toBe(1n);
});

test("a call that waited behind a write in doubt is written without another call", async () => {
  const { api, clock, add, kills } = open();
  api.faults.push("unreachable");
  await add(1n);
  await add(10n);
  await clock.advance(1000);
  expect(kills()).toBe(11n);
});

test("calls that the API has refused are merged with later ones, in their order", async () => {
  const { sdk, api, clock, join, leave, players } = open();
  api.faults.push(forbidden, forbidden);
  await join("ana");
  await leave("ana");
  await join("ben");
  await clock.advance(500);
  expect(sdk.waiting).toHaveLength(1);
  await clock.advance(2000);
  expect([players(), api.effects.length]).toEqual([["ben"], 1]);
});

test("a rejected change is dropped, but not the call that came during its write", async () => {
  const { sdk, api, clock, make, add, kills } = open();
  const { patch } = api;
  const response = Promise.withResolvers<never>();
  api.patch = () => response.promise;
  await Promise.all([add(1n), make(sdk.session.setLabel("map", "invalid"))]);
  await add(10n);
  await make(sdk.session.setLabel("map", "valid"));
  api.patch = patch;
  response.reject(statusError("BadRequest", "bad"));
  await clock.advance(1000);
  expect([kills(), api.stored?.metadata.labels]).toEqual([10n, { "agones.dev/sdk-map": "valid" }]);
});

test("a call whose change is rejected returns, and is not replayed after a restart", async () => {
  const { sdk, api, clock, add, kills } = open();
  api.faults.push("unreachable", rejection("status.counters.kills"));
  await add(1n);
  await clock.advance(1000);
  expect(sdk.waiting).toEqual([]);
  sdk.restart();
  await add(10n);
  expect(kills()).toBe(10n);
});

test("the response to a write that the watch has already confirmed completes no later call", async () => {
  const { sdk, api, clock, make, add, kills } = open();
  const patch = api.patch.bind(api);
  api.patch = async <T>(...request: Parameters<typeof patch>) => {
    const stored = await patch<T>(...request);
    await clock.sleep(300);
    return stored;
  };
  await Promise.all([add(1n), make(sdk.session.allocate())]);
  await add(10n);
  await clock.advance(2000);
  expect(kills()).toBe(11n);
  expect(sdk.events.filter((event) => event.includes("Allocated"))).toHaveLength(1);
});

test("a stop waits for its last save, which has the calls that could not be written", async () => {
  const { sdk, api, clock, add, kills } = open(20);
  api.faults.push(...Array<Fault>(20).fill("unreachable"));
  sdk.diskIsFull = true;
  await expect(add(1n)).rejects.toMatchObject({ code: "Unavailable" });
  const stopped = sdk.session.stop(0).then(() => sdk.kill());
  sdk.diskIsFull = false;
  await clock.advance(100);
  await stopped;
  sdk.restart();
  await sdk.endErrors();
  expect(kills()).toBe(1n);
});

test("a call that a stopping server refuses is not applied, so it is safe to repeat", async () => {
  const { sdk, api, clock, add, kills } = open();
  api.faults.push("held");
  await add(1n);
  const stopped = sdk.session.stop(1000);
  await expect(add(10n)).rejects.toMatchObject({ code: "Unavailable", message: "the SDK server is stopping" });
  api.arrive();
  await Promise.all([stopped, clock.advance(1000)]);
  sdk.restart();
  await clock.advance(1000);
  expect(kills()).toBe(1n);
});
