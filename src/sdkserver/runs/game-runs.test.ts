import { getEventListeners } from "node:events";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { BOTH_SIGNALLED, STEPS_SKIPPED } from "#api/core/supervision.ts";
import { withDrainWarning } from "#rules/gameserver/drain.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { LAST_RUN_ANNOTATION, RUN_EXIT_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { silentLogger } from "#runtime/logger.ts";
import { cases } from "#tests/random-cases.ts";
import { trimGameServer } from "../game-server-source.ts";
import { FakeGameServerApi, type Fault, gameServer } from "../testing/fake-gameserver-api.ts";
import { ReusingServer, TEMPLATE_LABELS } from "../testing/runs-fixture.ts";
import { startSession } from "../testing/session-fixture.ts";

const signal = new AbortController().signal;
const MATCH = {
  idempotencyKey: "secret",
  claimTimeoutSeconds: 60,
  metadata: { labels: { map: "secret", match: "secret" }, annotations: { password: "secret" } },
  counters: { score: { action: "Increment" as const, amount: 3n, capacity: 7n } },
  lists: { players: { addValues: ["secret"] } },
};
const SEAT = { lists: { players: { addValues: ["ana"], holdSeconds: 30 } } };

async function inMatch(spec: object = MATCH, maxMatches?: number): Promise<ReusingServer> {
  const server = new ReusingServer(maxMatches);
  await server.ready();
  server.allocate(spec);
  return server;
}

function expectFresh({ metadata, status, spec }: GameServer, state = "Scheduled"): void {
  expect(status).toMatchObject({ state, counters: spec.counters, lists: spec.lists });
  expect(metadata.labels).toEqual(TEMPLATE_LABELS);
  const bookkeeping =
    /^(agones.dev\/last-allocated|stadion.dev\/(run|run-start|run-exit|match-end|sdk-write|allocation-writes))$/;
  expect(Object.keys(metadata.annotations ?? {}).filter((key) => !bookkeeping.test(key))).toEqual([]);
}

test("Shutdown() resets the server in one write, and the old process sees only that it has shut down", async () => {
  const server = await inMatch();
  const { session } = server.runs;
  const writes = server.api.effects.length;
  const stop = server.report({ run: 1 });
  await server.until(session.shutdown());
  expect(await stop).toBe("stop");
  await server.until(Promise.all([session.ready(), session.setLabel("late", "secret")]));
  await server.pass();
  expect(await session.read(signal)).toMatchObject({ metadata: MATCH.metadata, status: { state: "Shutdown" } });
  expect(await server.report({ run: 1, exitCode: 143 })).toBe("start");
  expectFresh(await server.runs.session.read(signal));
  expect(server.api.effects.length - writes).toBe(1);
  const events = server.recorder.events.length;
  await server.ready();
  expect([server.stored.status?.state, runOf(server.stored), server.recorder.events.length]).toEqual([
    "Ready",
    2,
    events,
  ]);
});

test.each([
  ["the match ends", "stop"],
  ["the runner disconnects", "wait"],
])("the report of a running game waits until %s, and leaves no listener", async (_, order) => {
  const server = await inMatch();
  const call = new AbortController();
  const orders: unknown[] = [];
  void server.runs.report({ run: 1 }, call.signal).then((each) => orders.push(each));
  await server.pass(60_000);
  expect(orders).toEqual([]);
  if (order === "stop") server.endMatch();
  else call.abort();
  await server.pass(0);
  expect([orders, getEventListeners(call.signal, "abort")]).toEqual([[order], []]);
});

test.each([
  [{ stopStep: "SIGTERM" }, 2, "hold", []],
  [{ bothSignalled: true }, 2, "hold", [BOTH_SIGNALLED]],
  [{ stepsSkipped: true }, 2, "hold", [STEPS_SKIPPED]],
  [{ hasEnded: true }, 2, "hold", []],
  [{ codeUnseen: true }, 2, "hold", []],
  [{ mayRestart: true }, 2, "hold", []],
  [{ mayRestart: true }, 1, "exit", []],
] as const)("the report %j with maxMatches %i gets %s, and the match goes on", async (report, max, order, warnings) => {
  const server = await inMatch(MATCH, max);
  expect(await server.report({ run: 1, ...report })).toBe(order);
  await server.pass();
  const reasons = server.recorder.events.filter(({ type }) => type === "Warning").map(({ reason }) => reason);
  expect([server.stored.status?.state, reasons]).toEqual(["Allocated", warnings]);
});

test("a hidden exit code is stored during a match, and left to the run's own code after it", async () => {
  const [running, ended] = [await inMatch(), await inMatch()];
  ended.endMatch();
  await ended.pass();
  const ask = (server: typeof running) =>
    Promise.all([{ hasEnded: true }, { codeUnseen: true }].map((report) => server.report({ run: 1, ...report })));
  expect([await ask(running), await ask(ended)]).toEqual([
    ["hold", "hold"],
    ["stop", "stop"],
  ]);
  await running.pass();
  const exits = [running, ended].map(({ stored }) => stored.metadata.annotations?.[RUN_EXIT_ANNOTATION]);
  expect(exits).toEqual(["1,198", undefined]);
});

test("a hidden exit code is kept in every run, although the script exits with 0", async () => {
  const server = await inMatch();
  for (const run of [1, 2, 3]) {
    await server.report({ run, codeUnseen: true });
    await server.until(server.runs.session.shutdown());
    expect(await server.report({ run, exitCode: 0 })).toBe("start");
    await server.ready();
    expect(server.stored.metadata.annotations?.[RUN_EXIT_ANNOTATION]).toBe(`${run},198`);
    server.allocate();
  }
});

test("a run's exit is stored while the next run loads for long, and costs no write if that is quick", async () => {
  const writesAfter = async (loadMs: number) => {
    const server = await inMatch();
    server.endMatch();
    await server.report({ run: 1, exitCode: 0 });
    const before = server.api.effects.length;
    await server.pass(loadMs);
    const whileLoading = server.stored.metadata.annotations?.[RUN_EXIT_ANNOTATION];
    await server.ready();
    await server.pass(5000);
    return [whileLoading, server.api.effects.length - before, server.stored.status?.state];
  };
  expect(await writesAfter(500)).toEqual([undefined, 1, "Ready"]);
  expect(await writesAfter(5000)).toEqual(["1,0", 2, "Ready"]);
});

test("orders follow the Pod's own GameServer, although the cache first showed an earlier one of its name", async () => {
  const own = gameServer({ state: "Allocated" });
  const earlier = { ...gameServer({ state: "Shutdown" }), metadata: { ...own.metadata, uid: "earlier" } };
  const { api, runs } = startSession(new FakeGameServerApi(earlier), { uid: own.metadata.uid });
  api.create(own);
  expect(await runs.report({ run: 1, gameExited: true }, signal)).toBe("hold");
});

test("a game cannot flood the log with stop steps", async () => {
  const log = { ...silentLogger, info: vi.fn() };
  const { runs } = startSession(undefined, { log });
  for (let step = 0; step < 1000; step++) await runs.report({ stopStep: "SIGTERM" }, signal);
  expect(log.info).toHaveBeenCalledWith({ step: "SIGTERM" }, "Stopping the game");
  expect(log.info.mock.calls.length).toBeLessThan(100);
});

test.each([
  ["before", false],
  ["after", true],
])("an SDK server that stops %s the start of a run gives no more orders, and leaves no timer", async (_, starts) => {
  const server = await inMatch();
  server.endMatch();
  const exit = { run: 1, exitCode: 0 };
  await server.until(server.runs.report(exit, signal));
  if (starts) expect(await server.report(exit)).toBe("start");
  const [order] = await server.until(Promise.all([server.runs.report(exit, signal), server.runs.stop(0)]));
  expect([order, server.clock.pending, server.api.listeners]).toEqual(["wait", 0, 0]);
});

test.each([false, true])("endMatch stops the process, and drops its pending calls (restart: %s)", async (restarts) => {
  const server = await inMatch();
  await server.pass();
  server.api.faults.push("unreachable", "unreachable");
  await server.until(server.runs.session.setLabel("late", "secret").then(() => server.runs.session.ready()));
  server.endMatch();
  if (restarts) server.crash();
  expect(await server.report({ run: 1 })).toBe("stop");
  expect(await server.report({ run: 1, exitCode: 143 })).toBe("start");
  await server.pass(20_000);
  expect([server.stored.status?.state, server.stored.metadata.labels]).toEqual(["Scheduled", TEMPLATE_LABELS]);
});

test("an SDK server that was down for a whole match does not take its process for the next one", async () => {
  const server = new ReusingServer();
  await server.ready();
  server.api.live = false;
  server.allocate();
  server.endMatch();
  server.api.show();
  server.crash();
  await server.until(server.runs.session.setLabel("late", "secret"));
  await server.pass();
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  expect(server.stored.metadata.labels).toEqual(TEMPLATE_LABELS);
});

test("the caller that ended a run is forgotten when the next process is Ready", async () => {
  const server = await inMatch();
  server.endMatch();
  await server.report({ run: 1, exitCode: 143 });
  await server.ready();
  expectFresh(server.stored, "Ready");
});

test("watchers see a match's last annotation, and other writers' metadata stays", async () => {
  const server = await inMatch();
  const { session } = server.runs;
  server.api.write({ metadata: { labels: { ...server.stored.metadata.labels, team: "ops" } } });
  await server.until(session.setLabel("first", "1"));
  await server.until(session.setAnnotation("winner", "ana").then(() => session.shutdown()));
  await server.pass();
  expect(server.api.effects.at(-1)?.before.metadata.annotations).toMatchObject({ "agones.dev/sdk-winner": "ana" });
  expect(server.stored.metadata.labels).toEqual({ ...TEMPLATE_LABELS, team: "ops" });
});

test("the last annotation has a write of its own, however long the API server is away", async () => {
  const server = await inMatch();
  const { session } = server.runs;
  server.api.faults.push(...Array<Fault>(8).fill("unreachable"));
  await server.until(session.setAnnotation("winner", "ana").then(() => session.shutdown()));
  await server.pass(60_000);
  expect(server.api.effects.at(-1)?.before.metadata.annotations).toMatchObject({ "agones.dev/sdk-winner": "ana" });
  expectFresh(server.stored);
});

test.each([false, true])(
  "Shutdown() is written although the change before it is in doubt and then replaced (restart: %s)",
  async (restarts) => {
    const server = await inMatch();
    const calls = async () => {
      await server.runs.session.setLabel("result", "1");
      await server.runs.session.shutdown();
      await server.runs.session.append(signal, "players", "late");
    };
    server.api.faults.push(...Array<Fault>(4).fill("unreachable"));
    await server.until(calls());
    if (restarts) server.crash();
    await server.pass(1500);
    await server.until(server.runs.session.setLabel("result", "2"));
    await server.pass(60_000);
    expectFresh(server.stored);
  },
);

test.each(["waits for SIGTERM", "exits"])(
  "a lobby that gets a player while its Shutdown() is queued is not reused, if its game %s",
  async (end) => {
    const server = await inMatch();
    const { session } = server.runs;
    await server.until(session.setLabel("first", "1"));
    const calls = Promise.all([session.setLabel("second", "2"), session.shutdown()]);
    await server.clock.advance(10);
    server.allocate();
    if (end === "exits") await server.report({ run: 1, exitCode: 0 });
    await server.until(calls);
    await server.pass(5000);
    expect(server.stored.status?.state).toBe("Shutdown");
  },
);

test("a world stays taken until its process has exited, and the next process does not see it through a slow watch", async () => {
  const server = await inMatch({ exclusiveKey: "castle" });
  await server.until(server.runs.session.shutdown());
  expect([server.stored.status?.state, readMatch(server.stored).world]).toEqual(["Scheduled", "castle"]);
  server.api.live = false;
  server.clock.after(5000, () => server.api.show());
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  expectFresh(await server.runs.session.read(signal));
});

test("a lobby that closes with Reserve() is reused", async () => {
  const server = await inMatch();
  await server.until(server.runs.session.reserve(0n));
  await server.pass();
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  expectFresh(server.stored);
});

test.each<[string, (server: ReusingServer) => unknown]>([
  [
    "a drain warning",
    ({ api, stored }) => api.create(withDrainWarning(stored, "lifetime", { reason: "MaxAllocatedSeconds" })),
  ],
  [
    "a mark for its last run",
    ({ api, stored }) =>
      api.write({
        metadata: { annotations: { ...stored.metadata.annotations, [LAST_RUN_ANNOTATION]: "OldRevision" } },
      }),
  ],
  [
    "a Pod that was told to stop",
    (server) => server.until(server.runs.report({ run: 1, isTerminating: true }, signal)),
  ],
  ["a held seat", (server) => server.allocate(SEAT)],
  [
    "an allocation that the game had not seen",
    async (server) => {
      server.api.live = false;
      await server.pass();
      server.allocate();
      server.clock.after(3000, () => server.api.show());
    },
  ],
  ["a disk that cannot record the next run", (server) => Object.assign(server, { canSave: false })],
])("a server with %s is shut down", async (_, change) => {
  const server = await inMatch();
  await change(server);
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("exit");
  await server.pass();
  expect(server.stored.status?.state).toBe("Shutdown");
});

test("a run without a match is the last, and so is the one that reaches maxMatches", async () => {
  for (const [maxMatches, plays, why] of [
    [9, false, "no match"],
    [2, true, "maxMatches"],
  ] as const) {
    const server = await inMatch(MATCH, maxMatches);
    expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
    await server.ready();
    if (plays) server.allocate();
    expect(await server.report({ run: 2, exitCode: 0 })).toBe("exit");
    expect(server.stored.status?.state).toBe("Shutdown");
    expect(server.recorder.events.at(-1)).toMatchObject({ reason: "NotReused", message: expect.stringContaining(why) });
  }
});

test("a crash ends the Pod without a write, and a failed stop shuts the server down", async () => {
  const crashed = await inMatch();
  expect(await crashed.report({ run: 1, exitCode: 1 })).toBe("exit");
  expect(crashed.stored.status?.state).toBe("Allocated");
  const killed = await inMatch();
  await killed.until(killed.runs.session.shutdown());
  expect(await killed.report({ run: 1, exitCode: 137 })).toBe("exit");
  expect(killed.stored.status?.state).toBe("Shutdown");
});

test.each([true, false])("no run follows a rollback that only the reset shows (Shutdown(): %s)", async (calls) => {
  const server = await inMatch();
  await server.pass();
  const { reuse: _, ...spec } = server.stored.spec;
  server.api.stored = { ...server.stored, spec };
  if (calls) {
    await server.until(server.runs.session.shutdown());
    expect(await server.report({ run: 1 })).toBe("stop");
  }
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("exit");
});

test("a later run gets the initial delay, and then fails its health check without a ping", async () => {
  const server = await inMatch();
  server.runs.probe();
  await server.until(server.runs.session.shutdown());
  await server.pass(60_000);
  expect(server.runs.probe()).toBe(true);
  await server.report({ run: 1, exitCode: 0 });
  for (let seconds = 0; seconds < 35; seconds++) {
    await server.pass();
    expect(server.runs.probe()).toBe(true);
  }
  await server.pass(20_000);
  expect([server.runs.probe(), server.stored.status?.state]).toEqual([false, "Unhealthy"]);
  expect(server.recorder.events.at(-1)).toMatchObject({ type: "Warning", reason: "Unhealthy" });
});

test.each([
  ["another container", 1e9, false, "Ready"],
  ["another container, and a restart", 1e9, true, "Ready"],
  ["the game", 20, false, "Unhealthy"],
])("silent later runs, after a health stream of %s", async (_, closesAfterMs, restarts, state) => {
  const server = await inMatch();
  const template = { spec: { containers: [{ name: "game" }, { name: "pinger" }] } };
  // Without a restart, even a container that a webhook has injected is noticed.
  if (restarts)
    server.api.create(
      trimGameServer({ ...server.stored, spec: { ...server.stored.spec, container: "game", template } }),
    );
  await server.until(server.runs.session.shutdown());
  await server.pass();
  async function* pings() {
    yield {};
    await server.clock.sleep(closesAfterMs);
  }
  void server.runs.session.followPings(pings());
  await server.pass(0);
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  await server.ready();
  server.allocate();
  if (restarts) server.crash();
  expect(await server.report({ run: 2, exitCode: 0 })).toBe("start");
  await server.ready();
  await server.pass(120_000);
  expect(server.stored.status?.state).toBe(state);
});

const PROBE = { tcpSocket: { port: 7000 }, periodSeconds: 10, failureThreshold: 30 };

test.each([
  ["livenessProbe", false, 900, "Ready"],
  ["startupProbe", false, 300, "Ready"],
  ["startupProbe", false, 340, "Unhealthy"],
  ["startupProbe", true, 60, "Unhealthy"],
])("a silent later run with a %s (pinged once: %s) is after %i s %s", async (probe, pings, seconds, state) => {
  const server = await inMatch();
  const template = { spec: { containers: [{ name: "game", [probe]: PROBE }] } };
  server.api.create(trimGameServer({ ...server.stored, spec: { ...server.stored.spec, container: "game", template } }));
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  await server.ready();
  if (pings) server.runs.session.ping();
  await server.pass(seconds * 1000);
  expect(server.stored.status?.state).toBe(state);
});

test("a later run that has lost its connection keeps its match when the time for its start ends", async () => {
  const server = await inMatch();
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  await server.ready();
  server.runs.session.ping();
  server.allocate();
  server.runs.session.awaitReconnect();
  await server.pass(120_000);
  expect(server.stored.status?.state).toBe("Allocated");
});

test("the log marks the match, the exit and the next start", async () => {
  const server = await inMatch();
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  expect(server.boundaries).toEqual(["MatchSeen 1", "RunExited 1", "RunStarted 2"]);
});

test("a match that ends during an API outage does not fail its health check", async () => {
  const server = await inMatch();
  server.runs.probe();
  server.api.faults.push(...Array<Fault>(12).fill("unreachable"));
  await server.until(server.runs.session.shutdown());
  await server.pass(90_000);
  expectFresh(server.stored);
});

test("a request cannot change the run, or what the reset restores", async () => {
  const annotations = { "stadion.dev/run": "7", "stadion.dev/replaced-metadata": "{}" };
  const server = await inMatch({ metadata: { ...MATCH.metadata, annotations } });
  await server.pass();
  server.allocate({ metadata: { labels: { map: "third" }, annotations } });
  expect(await server.report({ run: 1, exitCode: 0 })).toBe("start");
  expectFresh(server.stored);
});

const faults = fc.array(fc.constantFrom<Fault | undefined>(undefined, "lost-response", "unreachable", "overtaken"), {
  maxLength: 4,
});
const matches = fc.array(
  fc.record({ faults, callsShutdown: fc.boolean(), isWorld: fc.boolean(), crashesAt: fc.subarray([0, 1, 2, 3, 4, 5]) }),
  { minLength: 2, maxLength: 4 },
);

test("no state crosses between matches, and none is ended by the one before, through failed writes and restarts", () =>
  fc.assert(
    fc.property(matches, async (all) => {
      const server = new ReusingServer();
      for (const [index, { faults, callsShutdown, isWorld, crashesAt }] of all.entries()) {
        let step = 0;
        const mayCrash = (): void => void (crashesAt.includes(step++) && server.crash());
        await server.ready();
        await server.pass(10_000);
        server.allocate({ ...MATCH, ...(isWorld && { exclusiveKey: "secret" }) });
        await server.pass();
        mayCrash();
        await server.pass(10_000);
        expect(await server.runs.session.read(signal)).toMatchObject({ status: { state: "Allocated" } });
        server.api.faults.push(...faults);
        await server.until(server.runs.session.setLabel("result", "secret"));
        mayCrash();
        if (callsShutdown) {
          await server.until(server.runs.session.shutdown());
          mayCrash();
          await server.until(server.runs.session.append(signal, "players", "late"));
          await server.until(server.runs.session.setAnnotation("late", "secret"));
        }
        expect(await server.report({ run: index + 1, exitCode: 0 }, mayCrash)).toBe("start");
        mayCrash();
        server.api.faults.length = 0;
        await server.pass(5000);
        expectFresh(server.stored);
        expect(runOf(server.stored)).toBe(index + 2);
      }
    }),
    { numRuns: cases(30) },
  ));
