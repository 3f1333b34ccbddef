import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { defaultGameServerSpec } from "#api/agones/defaults.ts";
import type { Launch as LaunchSpec } from "#api/agones/gameserver/launch.ts";
import { placeholderOf, type RunOrder, type RunReport, WRONG_FAMILY_ANNOTATION } from "#api/core/supervision.ts";
import { hasTestPinged, isLaunching } from "#rules/gameserver/launch.ts";
import { restartsSlowly } from "#rules/gameserver/reuse.ts";
import { TEST_RUN_ANNOTATION, TEST_SERVER_ANNOTATION } from "#rules/match/keys.ts";
import { isLoaded, readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { trimGameServer } from "../game-server-source.ts";
import { ReusingServer } from "../testing/runs-fixture.ts";

/** The first order that is neither `wait` nor `hold`, if one comes within a few holds. */
async function orderFor(server: ReusingServer, report: RunReport = {}): Promise<RunOrder> {
  let order: RunOrder = "hold";
  for (let tries = 0; tries < 4 && order === "hold"; tries++) {
    order = await server.report(report);
    await server.pass();
  }
  return order;
}

function open(launch: LaunchSpec = {}, annotations = {}): ReusingServer {
  const server = new ReusingServer();
  const { spec, metadata } = server.stored;
  const ports = [{ name: "game", protocol: "TCPUDP" as const, containerPort: 7000 }];
  server.api.create({
    ...server.stored,
    metadata: { ...metadata, annotations },
    spec: defaultGameServerSpec({ ...spec, ports, launch: { when: "Allocated", ...launch } }),
  });
  return server;
}

async function launched(launch?: LaunchSpec): Promise<ReusingServer> {
  const server = open(launch);
  expect(await orderFor(server)).toBe("hold");
  expect(server.stored.status?.state).toBe("Ready");
  server.allocate();
  expect(await orderFor(server)).toMatchObject({ run: 1 });
  return server;
}

/** Sends a liveness probe every five seconds, as the kubelet does. */
async function probeFor(server: ReusingServer, seconds: number): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 5) {
    server.runs.probe();
    await server.pass(5000);
  }
}

test.each<[string, (server: ReusingServer, call: AbortController) => void]>([
  ["the server is allocated", (server) => server.allocate()],
  ["the runner disconnects", (_, call) => call.abort()],
])("an idle runner's report returns as soon as %s, and leaves nothing behind", async (_, act) => {
  const server = open();
  await orderFor(server);
  const call = new AbortController();
  const orders: RunOrder[] = [];
  void server.runs.report({}, call.signal).then((order) => orders.push(order));
  await server.pass();
  expect(orders).toEqual([]);
  act(server, call);
  await server.pass(0);
  expect([orders, getEventListeners(call.signal, "abort"), server.clock.pending]).toEqual([["hold"], [], 0]);
});

test("health checks spare an idle server, and begin with the initial delay after a quick load", async () => {
  const server = open();
  await orderFor(server);
  await probeFor(server, 120);
  server.allocate();
  await orderFor(server);
  await server.ready();
  await probeFor(server, 30);
  expect(server.stored.status?.state).toBe("Allocated");
  await probeFor(server, 30);
  expect(server.stored.status?.state).toBe("Unhealthy");
});

test.each([false, true])(
  "a game that never loads ends after ten minutes unless it pings (pings: %s)",
  async (pings) => {
    const server = await launched();
    const states = [];
    for (let seconds = 5; seconds <= 660; seconds += 5) {
      if (pings) server.runs.session.ping();
      await probeFor(server, 5);
      if (seconds === 590 || seconds === 660) states.push(server.stored.status?.state);
    }
    expect(states).toEqual(["Allocated", pings ? "Allocated" : "Unhealthy"]);
  },
);

test.each([{ loadSeconds: 120 }, {}])("health checks wait for a load, with the request %o", async (request) => {
  const server = open();
  await orderFor(server);
  server.allocate(request);
  await orderFor(server);
  await probeFor(server, 100);
  await server.ready();
  expect(server.stored.status?.state).toBe("Allocated");
  await probeFor(server, 30);
  expect(server.stored.status?.state).toBe("Unhealthy");
});

test("a game without an SDK needs no pings, and has loaded when it listens on both protocols", async () => {
  const server = await launched({ readyOnPort: "game" });
  const report = (...listening: string[]) =>
    server.until(server.runs.report({ run: 1, listening }, new AbortController().signal));
  expect(await report("TCP/7000", "UDP/7001")).toBe("wait");
  expect(await report("TCP/7000", "UDP/7000")).toBe("hold");
  server.crash();
  await probeFor(server, 600);
  expect([server.stored.status?.state, isLoaded(server.stored.metadata.annotations)]).toEqual(["Allocated", true]);
});

test("a game without an SDK stays healthy when a rollback removes spec.launch", async () => {
  const server = await launched({ readyOnPort: "game" });
  await probeFor(server, 60);
  const { launch: _, ...spec } = server.stored.spec;
  server.api.create({ ...server.stored, spec });
  await probeFor(server, 600);
  expect(server.stored.status?.state).toBe("Allocated");
});

test("a launched game cannot return its server to the pool", async () => {
  const server = await launched();
  await server.ready();
  await server.until(server.runs.session.allocate());
  await expect(server.runs.session.reserve(1n)).rejects.toThrow("Reserve()");
  server.crash();
  await server.ready();
  await server.pass(5000);
  expect([server.stored.status?.state, isLoaded(server.stored.metadata.annotations)]).toEqual(["Allocated", true]);
  expect(server.recorder.events.filter(({ reason }) => reason === "SDKChangeDropped")).toHaveLength(1);
});

test("a launched game is warned once that a later Ready() does not end its match", async () => {
  const server = await launched();
  await server.until(server.runs.session.setAnnotation("loaded", "true"));
  await server.pass();
  const counts = [];
  for (let calls = 0; calls < 3; calls++) {
    await server.ready();
    counts.push(server.recorder.events.filter(({ reason }) => reason === "SDKChangeDropped").length);
  }
  expect(counts).toEqual([0, 1, 1]);
});

test("a test run gets that warning too, and goes on", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "600", [TEST_SERVER_ANNOTATION]: "true" });
  await orderFor(server);
  for (const count of [0, 1, 1]) {
    await server.ready();
    expect(server.recorder.events.filter(({ reason }) => reason === "SDKChangeDropped")).toHaveLength(count);
  }
  expect(await server.report({ run: 0 })).toBe("hold");
});

test("a game in the wrong IP family is marked for its server's life, with one event", async () => {
  const server = await launched({ readyOnPort: "game" });
  for (const _ of [1, 2]) expect(await server.report({ run: 1, ipv4Only: true })).toBe("hold");
  await server.pass();
  expect(server.stored.metadata.annotations?.[WRONG_FAMILY_ANNOTATION]).toBe("IPv4");
  expect(server.stored.status?.state).toBe("Allocated");
  expect(server.recorder.events.filter(({ reason }) => reason === "PortNotReachable")).toHaveLength(1);
});

test("a game that exits below its launcher causes one event in each match, unless it is soon back", async () => {
  const server = await launched({ readyOnPort: "game" });
  for (const run of [1, 2, 3]) {
    await server.ready();
    // The last match has only brief breaks between maps.
    for (const pause of run < 3 ? [1, 1, 1, 1, 1, 1] : [1, 1, 60, 1, 1, 1]) {
      expect(await server.report({ run, gameExited: true })).toBe("hold");
      await server.pass(pause * 1000);
    }
    server.endMatch();
    expect(await server.report({ run, gameExited: true })).toBe("stop");
    await server.report({ run, exitCode: 0 });
    await orderFor(server);
    server.allocate();
    await orderFor(server);
  }
  const exits = server.recorder.events.filter(({ reason }) => reason === "GameExited");
  expect(exits.map(({ message }) => /run \d/.exec(message)?.[0])).toEqual(["run 1", "run 2"]);
});

test("a match stays launched while its game loads the next map, and the next match loads again", async () => {
  const server = await launched();
  await server.ready();
  await server.until(server.runs.session.setAnnotation("loaded", "false"));
  await server.pass(2000);
  expect(server.stored.metadata.annotations?.["agones.dev/sdk-loaded"]).toBe("false");
  expect([readMatch(server.stored).isLoading, isLaunching(server.stored)]).toEqual([false, false]);
  expect(isLaunching(transition(server.stored, { type: "Reset", now: 1 }))).toBe(true);
});

test("a test server that Agones allocates tells only its test run that it is one", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60", [TEST_SERVER_ANNOTATION]: "true" });
  const variable = placeholderOf("STADION_TEST_RUN");
  expect(await orderFor(server)).toMatchObject({ replacements: { [variable]: "true" } });
  await server.ready();
  server.allocate();
  expect(await orderFor(server)).toMatchObject({ run: 1, replacements: { [variable]: "" } });
});

test("a test server gets its second start although another container's stream delays the closing of its ports", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60", [TEST_SERVER_ANNOTATION]: "true" });
  let [closing, most] = [0, 0];
  server.reconnect = async () => {
    most = Math.max(most, ++closing);
    await server.clock.sleep(3000);
    closing--;
  };
  await orderFor(server);
  await server.ready();
  server.api.create(transition(server.stored, { type: "TestRestart", seconds: 10, now: server.clock.now() }));
  expect(await server.report({ run: 0 })).toBe("stop");
  await server.report({ run: 0, exitCode: 0 });
  expect([await orderFor(server), most]).toMatchObject([{ run: 0 }, 1]);
});

test("a match that is ended before its game has started frees the server and its world", async () => {
  const server = open();
  await orderFor(server);
  server.allocate({ exclusiveKey: "island" });
  server.endMatch();
  expect(await orderFor(server)).toBe("hold");
  expect([server.stored.status?.state, readMatch(server.stored).world]).toEqual(["Ready", undefined]);
  server.allocate();
  expect(await orderFor(server)).toMatchObject({ run: 2 });
});

test("after a restart, a test run can neither load nor end the match that its server was allocated for", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60" });
  await orderFor(server);
  await server.ready();
  server.allocate();
  await server.pass();
  server.crash();
  await server.ready();
  await server.until(server.runs.session.shutdown());
  await server.pass();
  expect([server.stored.status?.state, isLoaded(server.stored.metadata.annotations)]).toEqual(["Allocated", false]);
});

test("after a restart, a test run's Shutdown() does not end its idle server", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60" });
  await orderFor(server);
  await server.ready();
  server.crash();
  await server.until(server.runs.session.shutdown());
  await server.pass();
  expect(server.stored.status?.state).toBe("Ready");
});

test("a test run that calls Shutdown() is stopped at once", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60" });
  await orderFor(server);
  await server.ready();
  const [start, held] = [server.clock.now(), server.runs.report({ run: 0 }, new AbortController().signal)];
  await server.pass(0);
  await server.until(Promise.all([held, server.runs.session.shutdown()]));
  expect([await server.report({ run: 0 }), server.clock.now() - start]).toEqual(["stop", 0]);
});

test("a test server records its first ping, and a second start that is too slow", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60", [TEST_SERVER_ANNOTATION]: "true" });
  await orderFor(server);
  await server.ready();
  server.runs.session.ping();
  await server.report({ run: 0 });
  expect([hasTestPinged(server.stored), restartsSlowly(server.stored)]).toEqual([true, false]);
  server.api.create(transition(server.stored, { type: "TestRestart", seconds: 10, now: server.clock.now() }));
  await server.report({ run: 0 });
  await server.report({ run: 0, exitCode: 0 });
  await orderFor(server);
  await server.pass(10_000);
  await server.until(server.runs.report({ run: 0 }, new AbortController().signal));
  expect([server.stored.status?.state, restartsSlowly(server.stored)]).toEqual(["Scheduled", true]);
});

test("a game has loaded even if the journal still names the test run before it", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60" });
  await orderFor(server);
  await server.ready();
  server.canSave = false;
  server.allocate();
  expect(await orderFor(server)).toMatchObject({ run: 1 });
  server.crash();
  void server.runs.report({ run: 1 }, new AbortController().signal);
  await server.ready();
  expect(isLoaded(server.stored.metadata.annotations)).toBe(true);
});

test.each([
  ["exits", 0, "exit"],
  ["calls Shutdown", 0, "exit"],
  ["exits", 10, "hold"],
  ["calls Shutdown", 10, "hold"],
])("a test run that %s %i s after Ready gets the order %s", async (how, seconds, order) => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60" });
  await orderFor(server);
  await server.ready();
  await server.pass(seconds * 1000);
  if (how !== "exits") {
    await server.until(server.runs.session.shutdown());
    expect(await orderFor(server, { run: 0 })).toBe("stop");
  }
  expect(await server.report({ run: 0, exitCode: 0 })).toBe(order);
});

test("a test run that never pings makes the server Unhealthy, and one that has ended does not", async () => {
  const [silent, ended] = [open({}, { [TEST_RUN_ANNOTATION]: "60" }), open({}, { [TEST_RUN_ANNOTATION]: "30" })];
  for (const server of [silent, ended]) {
    expect(await orderFor(server)).toMatchObject({ run: 0 });
    await server.ready();
  }
  await probeFor(silent, 55);
  expect(silent.stored.status?.state).toBe("Unhealthy");

  ended.clock.after(20_000, () => ended.runs.session.ping());
  expect(await orderFor(ended, { run: 0 })).toBe("stop");
  expect(await ended.report({ run: 0, exitCode: 137 })).toBe("hold");
  await probeFor(ended, 120);
  expect(await orderFor(ended)).toBe("hold");
  expect(ended.stored.status?.state).toBe("Ready");
});

test("the log marks each launch for a match, and leaves a test run before it outside", async () => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60" });
  await orderFor(server);
  await server.ready();
  server.allocate();
  expect(await orderFor(server, { run: 0 })).toBe("stop");
  await server.report({ run: 0, exitCode: 0 });
  expect(await orderFor(server)).toMatchObject({ run: 1 });
  await server.ready();
  await server.report({ run: 1, exitCode: 0 });
  await orderFor(server);
  server.allocate();
  expect(await orderFor(server)).toMatchObject({ run: 2 });
  expect(server.boundaries).toEqual(["MatchSeen 1", "RunStarted 1", "RunExited 1", "MatchSeen 2", "RunStarted 2"]);
});

test.each([0, 1, 2, 3, 4, 5, 6])("a second start passes its test despite a restart after step %i", async (crashAt) => {
  const server = open({}, { [TEST_RUN_ANNOTATION]: "60", [TEST_SERVER_ANNOTATION]: "true" });
  const start = async () => expect(await orderFor(server)).toMatchObject({ run: 0 });
  const steps = [
    start,
    () => server.ready(),
    () => server.api.create(transition(server.stored, { type: "TestRestart", seconds: 10, now: server.clock.now() })),
    async () => expect(await orderFor(server, { run: 0 })).toBe("stop"),
    async () => expect(await server.report({ run: 0, exitCode: 137 })).toBe("hold"),
    start,
    () => server.ready(),
  ];
  for (const [index, step] of steps.entries()) {
    await step();
    if (index === crashAt) server.crash();
  }
  expect(await orderFor(server, { run: 0 })).toBe("hold");
  expect([server.stored.status?.state, restartsSlowly(server.stored)]).toEqual(["RequestReady", false]);
  expect(server.boundaries).toEqual(["RunExited 1"]);
});

test.each([
  [["game"], "Unhealthy"],
  [["game", "pinger"], "Allocated"],
])("after a restart of an idle SDK server, a silent match with the containers %j is %s", async (names, state) => {
  const server = open();
  const template = { spec: { containers: names.map((name) => ({ name })) } };
  server.api.create(trimGameServer({ ...server.stored, spec: { ...server.stored.spec, container: "game", template } }));
  await orderFor(server);
  server.crash();
  server.allocate();
  await orderFor(server);
  await server.ready();
  await probeFor(server, 120);
  expect(server.stored.status?.state).toBe(state);
});
