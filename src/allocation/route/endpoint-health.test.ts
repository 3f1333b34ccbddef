import { describe, expect, test, vi } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { failure, noServer, overloaded } from "../failure.ts";
import { allocated, failed, type Outcome, refused } from "../outcome.ts";
import { EndpointHealth, NotServing } from "./endpoint-health.ts";

const NEW = allocated("new");
const LOST = failed(failure("Internal", "write lost"), true);
const TIMEOUT = failed(failure("DeadlineExceeded", "timed out"), true);
const EMPTY = refused(noServer("UnAllocated"));

/** A healthy endpoint, whose test allocations pass. */
async function open() {
  const clock = new FakeClock();
  const onDown = vi.fn();
  const testAllocation = vi.fn(async (): Promise<Outcome<string>> => EMPTY);
  const health = new EndpointHealth({ clock, slowMs: 1000, onDown, test: testAllocation });
  const probe = (error?: Error) => health.probe(() => (error ? Promise.reject(error) : Promise.resolve(20)));
  /** Does not advance the clock. */
  const start = (outcome: Outcome<string>, ms: number, waitMs = 0, signal = new AbortController().signal) => {
    health.choose();
    const respond = () => clock.sleep(ms).then(() => outcome);
    return health.observe({ waitMs, signal }, respond, (response) => response === "new");
  };
  const call = (...args: Parameters<typeof start>) => Promise.all([start(...args), clock.advance(args[1])]);
  const state = () => health.status.state;
  const failCalls = async () => {
    for (const _ of [1, 2, 3]) await call(LOST, 600);
    expect(state()).toBe("Down");
  };
  /** Resolves with the seconds for which it stays Down. */
  const hold = async () => {
    let seconds = 0;
    for (; state() === "Down" && seconds < 100; seconds++) await clock.advance(1000);
    return seconds;
  };
  await probe();
  return { clock, health, onDown, testAllocation, probe, start, call, state, failCalls, hold };
}

async function recovering() {
  const endpoint = await open();
  await endpoint.failCalls();
  await endpoint.hold();
  expect([endpoint.state(), endpoint.health.standing]).toEqual(["Recovering", "available"]);
  return endpoint;
}

test("the time for which a probe hangs does not count towards a recovery", async () => {
  const clock = new FakeClock();
  const health = new EndpointHealth({ clock, slowMs: 1000 });
  for (const _ of [1, 2]) await health.probe(() => Promise.reject(new Error("timed out")));
  void health.probe(() => clock.sleep(3000).then(() => 20));
  await clock.advance(3000);
  await clock.advance(4900);
  expect(health.status.state).toBe("Down");
  await clock.advance(100);
  expect(health.status.state).toBe("Healthy");
});

test("probes do not pile up behind one that hangs", async () => {
  const { clock, health } = await open();
  const check = vi.fn(() => clock.sleep(3000).then(() => 20));
  for (const _ of [1, 2, 3, 4]) {
    void health.probe(check);
    await clock.advance(1000);
  }
  expect(check).toHaveBeenCalledTimes(2);
});

test.each([
  [1000, "Down"],
  [60_000, "Healthy"],
])("two failed probes that are %i ms apart leave the endpoint %s", async (ms, expected) => {
  const { clock, probe, state } = await open();
  await probe(new Error("refused"));
  await clock.advance(ms);
  await probe(new Error("refused"));
  expect(state()).toBe(expected);
});

test("an allocator counts as not serving only while its probes say so", async () => {
  const { health, probe } = await open();
  const seen = [];
  for (const error of [new Error("refused"), new NotServing("no API server"), undefined]) {
    await probe(error);
    seen.push([health.failsProbes, health.isNotServing]);
  }
  expect(seen).toEqual([
    [true, false],
    [true, true],
    [false, false],
  ]);
});

test.each<[string, Outcome<string>[], number, boolean]>([
  ["one call in four fails", [LOST, NEW, NEW, NEW], 300, false],
  ["every second call fails", [LOST, NEW], 300, true],
  ["only replays succeed", [LOST, ...Array(3).fill(allocated("replayed"))], 300, true],
  ["calls fail for a moment", [LOST], 10, false],
  ["there is no server, after a long search", [EMPTY], 900, false],
  ["callers compete for the last servers", [refused(noServer("Contention"))], 900, false],
  ["it refuses an overload at once", [refused(overloaded("requests"))], 200, false],
])("an endpoint goes down only for a lasting fault: %s", async (_, outcomes, ms, goesDown) => {
  const { call, onDown } = await open();
  for (const outcome of Array(10).fill(outcomes).flat()) await call(outcome, ms);
  expect(onDown).toHaveBeenCalledTimes(Number(goesDown));
});

test("failed calls that are a minute apart do not add up", async () => {
  const { clock, call, onDown } = await open();
  for (let minute = 0; minute < 5; minute++) {
    await call(LOST, 10);
    await clock.advance(60_000);
  }
  for (const outcome of [LOST, NEW, NEW, NEW, LOST]) await call(outcome, 400);
  expect(onDown).not.toHaveBeenCalled();
});

test("calls that were lost in an outage which the probes saw do not slow its recovery", async () => {
  const { clock, probe, start, call, state, hold } = await open();
  void start(LOST, 800);
  for (const _ of [1, 2]) await probe(new Error("refused"));
  await call(LOST, 100);
  await probe();
  await clock.advance(1000);
  await hold();
  expect(state()).toBe("Healthy");
});

test("an outage that the probes explain later needs no trials", async () => {
  const { probe, state, failCalls, hold } = await open();
  await failCalls();
  await probe(new Error("refused"));
  await probe();
  await hold();
  expect(state()).toBe("Healthy");
});

test("one failed probe does not excuse an endpoint whose test allocations fail", async () => {
  const { probe, testAllocation, state, failCalls, hold } = await open();
  await failCalls();
  testAllocation.mockResolvedValueOnce(LOST);
  for (const error of [undefined, new Error("refused"), undefined]) await probe(error);
  await hold();
  expect(state()).toBe("Recovering");
});

test("requests that cannot connect take an endpoint down, although its probes pass", async () => {
  const { clock, health } = await open();
  for (const _ of [1, 2, 3]) {
    health.unreachable("refused");
    await clock.advance(600);
  }
  expect(health.status).toMatchObject({ state: "Down", lastError: { message: "refused" } });
});

test("an endpoint that is down and still allocates is a reserve, until it cannot be reached", async () => {
  const { health, call, state, failCalls } = await open();
  await failCalls();
  expect(health.standing).toBe("down");
  await call(NEW, 10);
  await call(refused(overloaded("requests")), 900);
  expect([state(), health.standing]).toEqual(["Down", "reserve"]);
  health.unreachable("refused");
  expect(health.standing).toBe("down");
});

test("an endpoint stays down while its test allocation runs", async () => {
  const { clock, probe, testAllocation, state, failCalls } = await open();
  await failCalls();
  await clock.advance(4500);
  testAllocation.mockImplementation(() => clock.sleep(900).then(() => EMPTY));
  void probe();
  await clock.advance(800);
  expect(state()).toBe("Down");
  await clock.advance(200);
  expect(state()).toBe("Recovering");
});

test("a relapse lasts longer, within a bound, and a later outage does not", async () => {
  const { clock, failCalls, hold } = await open();
  const outage = () => failCalls().then(hold);
  const first = await outage();
  let last = first;
  for (let relapse = 0; relapse < 5; relapse++) last = await outage();
  expect(last).toBeGreaterThan(first);
  expect(last).toBeLessThan(60);
  await clock.advance(600_000);
  expect(await outage()).toBe(first);
});

describe("after a caller has left early", () => {
  test.each([
    ["passes", EMPTY, "Healthy"],
    ["is refused by a proxy", refused(failure("PermissionDenied", "forbidden")), "Healthy"],
    ["times out", TIMEOUT, "Down"],
  ])("only a test allocation that hangs shows an outage: one %s", async (_, outcome, expected) => {
    const { probe, testAllocation, call, state, hold } = await open();
    testAllocation.mockResolvedValue(outcome);
    await call(LOST, 100, 0, AbortSignal.abort());
    await probe();
    expect(state()).toBe(expected);
    await hold();
    await probe();
    expect([state(), testAllocation.mock.calls.length]).toEqual([expected === "Down" ? "Recovering" : "Healthy", 1]);
  });

  test("no test is needed if the caller was waiting for a server, or if a later call allocates", async () => {
    const { probe, testAllocation, call } = await open();
    await call(TIMEOUT, 100, 5000);
    await probe();
    await call(TIMEOUT, 100);
    await call(NEW, 10);
    await probe();
    expect(testAllocation).not.toHaveBeenCalled();
  });
});

describe("a recovering endpoint", () => {
  test("takes one request at a time, until enough have allocated", async () => {
    const { clock, health, start, state } = await recovering();
    const during = new Set<string>();
    for (let trial = 0; trial < 20; trial++) {
      void start(NEW, 300);
      await clock.advance(200);
      during.add(`${state()} ${health.standing}`);
      await clock.advance(100);
      expect(health.standing).toBe("available");
    }
    expect([...during]).toEqual(["Recovering down", "Recovering reserve", "Healthy available"]);
  });

  test("is not blocked by a request that waits for a server, once a trial has passed", async () => {
    const { clock, health, start, call } = await recovering();
    await call(NEW, 10);
    await call(EMPTY, 10, 10);
    void start(EMPTY, 20_000, 20_000);
    expect(health.standing).toBe("reserve");
    await clock.advance(500);
    expect(health.standing).toBe("available");
  });

  test("takes the next request as soon as a trial has found no server", async () => {
    const { health, call } = await recovering();
    await call(EMPTY, 10);
    expect(health.standing).toBe("available");
  });

  test("is not blocked for long by a request that chose it and never called", async () => {
    const { clock, health, state } = await recovering();
    health.choose();
    await clock.advance(500);
    expect(health.standing).toBe("down");
    await clock.advance(5000);
    expect([state(), health.standing]).toEqual(["Recovering", "available"]);
  });

  test("does not take the end of an earlier call for the end of its trial", async () => {
    const { clock, health, start, failCalls, hold } = await open();
    void start(EMPTY, 7000, 7000);
    await failCalls();
    await hold();
    void start(NEW, 900);
    await clock.advance(500);
    expect(health.standing).toBe("down");
  });

  test("is Healthy after a minute without requests", async () => {
    const { clock, state } = await recovering();
    await clock.advance(60_000);
    expect(state()).toBe("Healthy");
  });

  test.each(["probe", "call"])("goes down after one failed %s, and starts its trials again", async (what) => {
    const { health, probe, call, state, failCalls, hold } = await recovering();
    await call(NEW, 10);
    await (what === "probe" ? probe(new Error("refused")) : call(LOST, 10));
    expect(state()).toBe("Down");
    await probe();
    await failCalls();
    await hold();
    health.choose();
    expect([state(), health.standing]).toEqual(["Recovering", "down"]);
  });
});
