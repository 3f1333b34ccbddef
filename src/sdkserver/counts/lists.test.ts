import { describe, expect, it } from "vitest";
import { statusError } from "#api/meta/status.ts";
import { startCounts } from "../testing/counts-fixture.ts";
import { RestartableSdkServer } from "../testing/restart-fixture.ts";
import { decideAddition, decideRemoval } from "./decide-list.ts";

const start = (values: readonly string[] = ["a", "b", "c"], capacity = 5n) =>
  startCounts({ lists: { players: { capacity, values } } });
const value = (value: string) => ({ name: "players", value });
const update = (list: object, ...paths: string[]) => ({ list: { name: "players", ...list }, updateMask: { paths } });
const INVALID = (paths: string) =>
  `Unknown: invalid argument. Field Mask Path(s): [${paths}] are invalid for List. Use valid field name(s): name, capacity, values`;
const CAPACITY = (found: bigint) =>
  `Unknown: out of range. Capacity must be within range [0,1000]. Found Capacity: ${found}`;

describe("a list", () => {
  it.each([
    ["appends a value", "addListValue", value("d"), 5n, ["a", "b", "c", "d"]],
    ["accepts an empty value", "addListValue", value(""), 5n, ["a", "b", "c", ""]],
    ["is case-sensitive", "addListValue", value("A"), 5n, ["a", "b", "c", "A"]],
    ["removes a value and keeps the order of the others", "removeListValue", value("b"), 5n, ["a", "c"]],
    ["can have its capacity raised", "updateList", update({ capacity: 1000n }, "capacity"), 1000n, ["a", "b", "c"]],
    ["is truncated to a lower capacity", "updateList", update({ capacity: 2n }, "capacity"), 2n, ["a", "b"]],
    ["is emptied by a capacity of zero", "updateList", update({}, "capacity"), 0n, []],
    [
      "replaces its values, keeping retained ones in their original order",
      "updateList",
      update({ values: ["d", "c", "a"] }, "values"),
      5n,
      ["a", "c", "d"],
    ],
    ["removes duplicate values", "updateList", update({ values: ["d", "d", "a", "a"] }, "values"), 5n, ["a", "d"]],
    ["is emptied by an empty values field", "updateList", update({}, "values"), 5n, []],
    [
      "is truncated when its values exceed the capacity",
      "updateList",
      update({ values: [..."abcdefgh"] }, "values"),
      5n,
      [..."abcde"],
    ],
    [
      "truncates new values to the capacity set in the same update",
      "updateList",
      update({ capacity: 2n, values: ["c", "x", "y"] }, "values", "capacity"),
      2n,
      ["c", "x"],
    ],
    [
      "ignores fields that are not in the update mask",
      "updateList",
      update({ capacity: 9n, values: ["x"] }, "capacity"),
      9n,
      ["a", "b", "c"],
    ],
    [
      "applies the fields that are set when the update mask is empty, as a published client sends it",
      "updateList",
      update({ capacity: 9n }),
      9n,
      ["a", "b", "c"],
    ],
    [
      "is unchanged when the update mask has only name",
      "updateList",
      update({ capacity: 9n, values: ["x"] }, "name"),
      5n,
      ["a", "b", "c"],
    ],
    ["is unchanged by an empty update mask with no fields set", "updateList", update({}), 5n, ["a", "b", "c"]],
  ])("%s", async (_, name, request, capacity, values) => {
    const { call, status } = start();
    expect(await call(name, request)).toEqual({ name: "players", capacity, values });
    expect(await call("getList", { name: "players" })).toEqual({ name: "players", capacity, values });
    expect(status()?.lists).toEqual({ players: { capacity, values } });
  });

  it.each([
    ["a duplicate value", "addListValue", value("a"), "Unknown: already exists. Value: a already in List: players"],
    ["a missing value to remove", "removeListValue", value("x"), "Unknown: not found: value x not in list players"],
    [
      "no list",
      "updateList",
      { updateMask: { paths: ["values"] } },
      'Unknown: invalid argument. List: <nil> and UpdateMask paths:"values" cannot be nil',
    ],
    [
      "no mask",
      "updateList",
      { list: { name: "players", capacity: 2n, values: ["x"] } },
      'Unknown: invalid argument. List: name:"players" capacity:2 values:"x" and UpdateMask <nil> cannot be nil',
    ],
    ["an unknown field in the mask", "updateList", update({}, "capacity", "count"), INVALID("capacity count")],
    ["an empty path in the mask", "updateList", update({}, ""), INVALID("")],
    ["a wildcard mask", "updateList", update({}, "*"), INVALID("*")],
    ["a capacity above the limit", "updateList", update({ capacity: 1001n }, "capacity"), CAPACITY(1001n)],
    ["a capacity below zero", "updateList", update({ capacity: -1n }, "capacity"), CAPACITY(-1n)],
    [
      "a capacity above the limit that the mask does not name",
      "updateList",
      update({ capacity: 1001n, values: [] }, "values"),
      CAPACITY(1001n),
    ],
  ])("rejects a call with %s and changes nothing", async (_, name, request, text) => {
    const { call, api } = start();
    const before = api.stored;
    expect(await call(name, request)).toBe(text);
    expect(await call("getList", { name: "players" })).toMatchObject({ capacity: 5n, values: ["a", "b", "c"] });
    expect(api.stored).toBe(before);
  });

  it("that is full reports no capacity, even for a duplicate value", async () => {
    const { call } = start(["a", "b"], 2n);
    for (const each of ["a", "x"])
      expect(await call("addListValue", value(each))).toBe(
        "Unknown: out of range. No available capacity. Current Capacity: 2, List Size: 2",
      );
  });

  it("that does not exist is an error and is not created", async () => {
    const { call, api } = start();
    const name = "none";
    for (const [method, request] of [
      ["getList", { name }],
      ["addListValue", { name, value: "x" }],
      ["removeListValue", { name, value: "x" }],
      ["updateList", { list: { name, capacity: 5n }, updateMask: { paths: ["capacity"] } }],
      ["updateList", { list: { name }, updateMask: { paths: [] } }],
    ] as const)
      expect(await call(method, request)).toBe("Unknown: list not found: none");
    expect(api.patches).toEqual([]);
  });

  it("cannot be read or updated while CountsAndLists is disabled", async () => {
    const { call, api } = startCounts({ lists: { players: {} } }, { gates: { CountsAndLists: false } });
    for (const [method, request] of [
      ["getList", { name: "players" }],
      ["addListValue", value("x")],
      ["removeListValue", value("x")],
      ["updateList", update({ capacity: 5n }, "capacity")],
    ] as const)
      expect(await call(method, request)).toBe("Unknown: CountsAndLists not enabled");
    expect(api.patches).toEqual([]);
  });
});

describe("pending list values after a restart", () => {
  it("can be removed while the write that adds them is in flight and the watch shows an older version", async () => {
    const sdk = new RestartableSdkServer({
      status: { state: "Ready", lists: { players: { capacity: 5n, values: [] } } },
    });
    const signal = new AbortController().signal;
    sdk.api.live = false;
    sdk.api.faults.push(undefined, "held");
    await sdk.make((session) => session.ready());
    await sdk.make((session) => session.count(signal, (seen) => decideAddition(seen, "players", "a")));
    await sdk.clock.advance(500);
    sdk.restart();
    const removed = sdk.session.count(signal, (seen) => decideRemoval(seen, "players", "a"));
    await sdk.clock.advance(1);
    sdk.api.show();
    await sdk.clock.advance(0);
    sdk.api.live = true;
    sdk.api.arrive();
    await sdk.clock.advance(60_000);
    await removed;
    expect(sdk.api.stored?.status?.lists?.players?.values).toEqual([]);
  });
});

describe("pending list values", () => {
  it("are visible to the next call, and written in one patch with one event", async () => {
    const { api, begin, clock, events, status } = start();
    const calls = ["d", "e"].map((each) => begin("addListValue", value(each)));
    calls.push(begin("removeListValue", value("a")));
    expect(await begin("getList", { name: "players" })).toMatchObject({ values: ["b", "c", "d", "e"] });
    await expect(begin("addListValue", value("d"))).rejects.toThrow(
      "already exists. Value: d already in List: players",
    );
    await clock.advance(0);
    expect(await Promise.all(calls)).toMatchObject([
      { values: ["a", "b", "c", "d"] },
      { values: ["a", "b", "c", "d", "e"] },
      { values: ["b", "c", "d", "e"] },
    ]);
    expect(api.patches).toHaveLength(1);
    expect(status()?.lists?.players?.values).toEqual(["b", "c", "d", "e"]);
    expect(events()).toEqual(["Normal UpdateList: List players updated"]);
  });

  it.each([
    [
      "put a value that is removed and added again at the end",
      ["removeListValue", "a"],
      ["addListValue", "a"],
      ["b", "c", "a"],
    ],
    [
      "leave the list unchanged when a value is added and then removed",
      ["addListValue", "x"],
      ["removeListValue", "x"],
      ["a", "b", "c"],
    ],
  ])("%s", async (_, first, second, wanted) => {
    const { begin, clock, status } = start();
    for (const [method = "", each = ""] of [first, second]) void begin(method, value(each));
    await clock.advance(0);
    expect(status()?.lists?.players?.values).toEqual(wanted);
  });

  it("are taken into account by UpdateList", async () => {
    const { begin, clock, status } = start();
    void begin("addListValue", value("d"));
    void begin("removeListValue", value("b"));
    void begin("updateList", update({ capacity: 10n }, "capacity"));
    void begin("updateList", update({ values: ["d", "x", "a"] }, "values"));
    await clock.advance(0);
    expect(status()?.lists?.players).toEqual({ capacity: 10n, values: ["a", "d", "x"] });
  });

  it("that a lower capacity truncated do not return when it is raised", async () => {
    const { begin, clock, status } = start();
    void begin("addListValue", value("d"));
    void begin("updateList", update({ capacity: 2n }, "capacity"));
    void begin("updateList", update({ capacity: 5n }, "capacity"));
    void begin("addListValue", value("c"));
    expect(await begin("getList", { name: "players" })).toMatchObject({ values: ["a", "b", "c"] });
    await clock.advance(0);
    expect(status()?.lists?.players).toEqual({ capacity: 5n, values: ["a", "b", "c"] });
  });

  it("are merged with a concurrent write, and truncated to the capacity", async () => {
    const { api, begin, clock, status } = start();
    api.faults.push("held");
    void begin("addListValue", value("d"));
    void begin("addListValue", value("e"));
    void begin("removeListValue", value("a"));
    await clock.advance(0);
    api.write({ status: { lists: { players: { capacity: 4n, values: ["a", "b", "c", "z"] } } } });
    api.arrive();
    await clock.advance(500);
    expect(status()?.lists?.players).toEqual({ capacity: 4n, values: ["b", "c", "z", "d"] });
  });

  it("are not added again when another writer removed them after a lost response", async () => {
    const { api, begin, clock, status } = start();
    api.live = false;
    api.faults.push("lost-response");
    void begin("addListValue", value("d"));
    await clock.advance(0);
    api.write({ status: { lists: { players: { capacity: 5n, values: ["a"] } } } });
    void begin("addListValue", value("e"));
    api.show();
    await clock.advance(60_000);
    expect(status()?.lists?.players?.values).toEqual(["a", "e"]);
  });

  it("are rejected with ResourceExhausted when the object would be too large", async () => {
    const { api, begin, clock, status } = start([], 1000n);
    api.faults.push(...Array<"unreachable">(1000).fill("unreachable"));
    const big = "x".repeat(400_000);
    for (let n = 0; n < 3; n++) void begin("addListValue", value(big + n));
    await clock.advance(0);
    await expect(begin("addListValue", value(big))).rejects.toMatchObject({ code: "ResourceExhausted" });
    expect(await begin("getList", { name: "players" })).toMatchObject({ values: { length: 3 } });
    await begin("addListValue", value("small"));
    api.faults.length = 0;
    await clock.advance(60_000);
    // Stored values count toward the same limit.
    await expect(begin("addListValue", value(big))).rejects.toMatchObject({ code: "ResourceExhausted" });
    await begin("removeListValue", value(`${big}0`));
    await begin("addListValue", value(big));
    await clock.advance(500);
    expect(status()?.lists?.players?.values?.map(({ length }) => length)).toEqual([400_001, 400_001, 5, 400_000]);
  });

  it("are dropped without affecting other changes when the API rejects that list", async () => {
    const { api, begin, session, clock, status, state } = startCounts({
      counters: { rooms: { count: 1n, capacity: 5n } },
      lists: { players: { capacity: 5n, values: [] }, other: { capacity: 5n, values: [] } },
    });
    const cause = { field: "status.lists.players.capacity", reason: "FieldValueInvalid", message: "too much" };
    api.faults.push(statusError("Invalid", "refused", { causes: [cause] }));
    void begin("updateList", update({ capacity: 900n }, "capacity"));
    void begin("addListValue", { name: "other", value: "x" });
    void begin("updateCounter", { counterUpdateRequest: { name: "rooms", countDiff: 1n } });
    void session.allocate();
    await clock.advance(0);
    expect(state()).toBe("Allocated");
    expect(status()).toMatchObject({
      counters: { rooms: { count: 2n } },
      lists: { players: { capacity: 5n }, other: { values: ["x"] } },
    });
  });

  it("are dropped when the request is too large, while the state change is still written", async () => {
    const { api, begin, session, clock, status, state } = start();
    api.faults.push(statusError("RequestEntityTooLarge", "too large"));
    void begin("addListValue", value("x".repeat(1_000_000)));
    void session.shutdown();
    await clock.advance(0);
    expect(state()).toBe("Shutdown");
    expect(status()?.lists?.players?.values).toEqual(["a", "b", "c"]);
  });
});
