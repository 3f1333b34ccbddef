/** @module-tag extra */
import { describe, expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { Event } from "#api/core/event.ts";
import { EVENTS } from "#api/core/resources.ts";
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { type Ending, GAMESERVERRECORDS } from "#api/endings/record.ts";
import { notFound } from "#api/meta/status.ts";
import { endingOfEvents } from "#diagnosis/ends/event-ending.ts";
import { adviceFor } from "#diagnosis/explain/advice.ts";
import type { MatchExplanation } from "#diagnosis/explain/explain-match.ts";
import { allSeatsExpired } from "#diagnosis/explain/unplayed.ts";
import type { AgentEndedPod } from "#local/agent.ts";
import { NONE_CONFIRMED } from "#rules/match/seats.ts";
import { fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { countOnlyRunningTime } from "#tests/clients/running-time.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { formatExplanation } from "./format.ts";

const time = (minute: number): string => `2030-01-01T00:${String(minute).padStart(2, "0")}:00Z`;

/** A cluster whose node agent serves the logs in `agent.ended`. */
async function open() {
  const commandLine = await openCommandLine({
    podLogs: {
      open: async ({ pod }) => {
        if (!commandLine.agent.ended.some(({ name }) => name === pod)) throw notFound("", "pods", pod);
        return ReadableStream.from([Buffer.from(`log of ${pod}\n`)]);
      },
    },
  });
  const { client, agent } = commandLine;
  /** As release 0.2.0 stored it, with the allocation's labels only in its spec. */
  const record = (name: string, more: Partial<Ending> = {}) => {
    const spec = { gameServerName: name, gameServerUID: name, fleetName: "arena", inMatch: true, endedAt: time(1) };
    const labels = { "agones.dev/gameserver": name, "agones.dev/fleet": "arena" };
    return client.create(GAMESERVERRECORDS, {
      apiVersion: "stadion.dev/v1",
      kind: "GameServerRecord",
      metadata: { namespace: "default", name: `${name}-0123abcd`, labels },
      spec: { ...spec, reason: "Crashed", labels: { match: "17" }, ...more },
    });
  };
  const keep = (name: string, more: Partial<AgentEndedPod> = {}) => {
    agent.ended = [
      { namespace: "default", name, kind: "match", endedAt: Date.parse(time(2)), ...more },
      ...agent.ended,
    ];
  };
  const finished = (name: string, more: Partial<AgentEndedPod> = {}) =>
    keep(name, { serverUid: name, labels: { match: "17", "agones.dev/fleet": "arena" }, reason: "Completed", ...more });
  return { ...commandLine, record, keep, finished };
}

test("the command for a match's log keeps the spaces of its ID", { tags: "main" }, () => {
  const match = {
    kind: "Match",
    name: "a  b",
    matchId: "a  b",
    namespace: "default",
    summary: "",
    otherFailures: [],
    timeline: [],
  };
  expect(formatExplanation(match as unknown as MatchExplanation, "stadion")).toContain("logs --match-id 'a  b'");
});

test.each([
  [false, false],
  [true, true],
])("a fleet shows the output of a build that hangs (earlier failure in a match: %s, shown: %s)", (inMatch, isShown) => {
  const fleet = {
    ...{ kind: "Fleet", name: "arena", namespace: "default", summary: "", revision: 3 },
    ...{ findings: [], causes: [], problems: [], unchecked: [], output: "cannot open the map", advice: "fix the map" },
    failures: [{ gameServerName: "crashed", reason: "Crashed", inMatch, endedAt: time(1), revision: 2 }],
    startingServer: { name: "hung", output: "waiting for the licence server" },
  };
  const text = formatExplanation(fleet as never, "stadion");
  expect(text).toMatch(/hung \(revision 3\):\n +waiting for the licence server/);
  expect([text.includes("cannot open the map"), text.includes("fix the map")]).toEqual([isShown, isShown]);
});

test("a command that exits at once with code 0 is not advised to load for longer", { tags: "main" }, () => {
  const after = (starting: number) => adviceFor({ reason: "NeverReady", exitCode: 0, stateSeconds: { starting } });
  expect(after(1)).toContain("read its output");
  expect(after(1)).not.toContain("initialDelaySeconds");
  expect(after(20)).toContain("initialDelaySeconds");
});

test("a wrapper's limit is named only if it was declared, whatever the game has printed", async () => {
  const { run, record, finished } = await open();
  const output =
    "<eve> stadion wrap: the game has not answered --players-command for 9 seconds, so its health pings stop: x\n";
  await record("forged", { reason: "HealthTimeout", output });
  await record("silent", { reason: "HealthTimeout", output, wrapperVerdict: { limit: "Silent", seconds: 90 } });
  finished("empty", { wrapperVerdict: { limit: "Empty", seconds: 300 } });
  const summary = async (name: string) => JSON.parse((await run(`why ${name} -o json`)).out).summary;
  expect(await summary("forged")).not.toContain("--players-command");
  expect(await summary("silent")).toContain("--players-command for 90 seconds");
  expect(await summary("empty")).toContain("no players for 300 seconds");
});

describe("a label", () => {
  test("finds every running and ended server of a match, once", { tags: "main" }, async () => {
    const { run, client, record, keep, finished } = await open();
    await record("crashed");
    // An earlier release kept this log, without labels.
    keep("crashed", { kind: "failedMatch" });
    await record("other", { labels: { match: "18" } });
    finished("finished");
    finished("elsewhere", { namespace: "other" });
    expect(await run("logs -l match=17")).toEqual({
      code: 0,
      out: "[crashed] log of crashed\n[finished] log of finished",
      err: "",
    });
    const { uid } = (await client.create(GAMESERVERS, gameServer("running", { match: "17" }))).metadata;
    finished("running", { serverUid: uid });
    expect(JSON.parse((await run("why -l match=17 -o json")).out)).toMatchObject({
      total: 3,
      items: [
        { name: "running", state: "PortAllocation", hasLog: false },
        { name: "finished", summary: "The match finished", output: "log of finished\n", hasLog: true },
        { name: "crashed", ending: { reason: "Crashed" }, hasLog: true },
      ],
    });
    expect((await run("get gs -l match=17")).out).toMatch(
      /^NAME .*\nrunning .*\n\nENDED SERVER .*\nfinished +Completed .*\ncrashed +Crashed +arena +2030-01-01T00:01:00Z$/,
    );
    expect((await run("get gs -A -l match=17")).out).toMatch(/^other +elsewhere /m);
    expect(await run("get gs -l match=17 -o name")).toEqual({ code: 0, out: "gameservers/running", err: "" });
    expect((await run("get gsr -l match=17 -o name")).out).toBe("gameserverrecords/crashed-0123abcd");
    expect((await run("get gsr -l match=18,agones.dev/fleet=arena")).out).toMatch(/^NAME .*\nother-.* arena +18$/);
    expect((await run("describe gsr -l match=18")).out.match(/^Name: .*/gm)).toEqual(["Name:         other-0123abcd"]);
  });

  test("that matches nothing says what is kept, and a fleet's label adds no ended servers to logs or get", async () => {
    const { run, record, finished } = await open();
    await record("crashed");
    finished("finished");
    for (const [command, code] of Object.entries({ why: 1, logs: 0, "get gs": 0 }))
      expect(await run(`${command} -l match=5`)).toEqual({ code, out: "", err: expect.stringContaining("7 days") });
    for (const command of ["logs", "get gs"]) expect((await run(`${command} -l agones.dev/fleet=arena`)).out).toBe("");
    expect(await run("get gs -l match=17 -o name")).toMatchObject({
      out: "",
      err: expect.stringContaining("why -l match=17"),
    });
    for (const wrong of ["why", "why a -l b=c", "why match=17"]) expect((await run(wrong)).code).toBe(2);
    for (const command of ["why", "get gsr"])
      expect(await run(`${command} -l match=a:b`)).toMatchObject({ code: 1, err: expect.stringContaining('"a:b"') });
  });

  test("shows at most ten ended servers, and says so", async () => {
    const { run, finished } = await open();
    for (let minute = 0; minute < 12; minute++) finished(`s${minute}`, { endedAt: Date.parse(time(minute)) });
    const { out, err } = await run("logs -l match");
    expect([out.split("\n").length, out.split("\n")[0], err]).toEqual([
      10,
      "[s2] log of s2",
      expect.stringContaining("10 of 12"),
    ]);
  });

  test("never gives the log of another server with the same name", async () => {
    const { run, finished } = await open();
    finished("lobby", { serverUid: "first" });
    finished("lobby", { serverUid: "second", labels: { match: "18" } });
    expect(await run("logs -l match=17")).toMatchObject({ out: "", err: expect.stringContaining("has used its name") });
    expect((await run("why -l match=17")).out).not.toContain("log");
    expect((await run("why -l match=18")).out).toContain("log of lobby");
  });
});

test("a record without a log gives its last lines, and no hint that would fail", async () => {
  const { run, record } = await open();
  await record("crashed", { output: "one\ntwo\n" });
  expect((await run("why crashed")).out).toMatch(/Last output:\n {2}one\n {2}two\n\nTry: [^\n]*$/);
  expect((await run("logs -l match=17 --tail 1")).out).toBe("[crashed] two");
  expect((await run("logs crashed")).err).toContain("why crashed");
});

test("a hung game's last output comes from its kept log, also for its fleet", { tags: "main" }, async () => {
  const { run, record, keep } = await open();
  await record("hung", { reason: "HealthTimeout" });
  keep("hung", { serverUid: "hung" });
  expect((await run("why hung")).out).toMatch(/Last output:\n {2}log of hung\n\nTry: .*\nFull log: .* logs hung$/);
  expect((await run("why arena")).out).toContain("Last output of hung:\n  log of hung");
});

test("completion offers ended servers to why and logs only", async () => {
  countOnlyRunningTime();
  const { run, client, record, finished, dataDir } = await open();
  await client.create(GAMESERVERS, gameServer("s-running"));
  await record("s-crashed");
  finished("s-finished");
  const complete = async (line: string) =>
    (await run(`completion bash -- --data-dir ${dataDir} ${line}`)).out.split("\n");
  expect(await complete("why s-")).toEqual(["s-running", "s-crashed", "s-finished"]);
  expect(await complete("logs gs/s-f")).toEqual(["gs/s-finished"]);
  expect(await complete("delete gs s-")).toEqual(["s-running"]);
});

test("a cause that several conditions of a fleet report is printed once", async () => {
  const { run, client, server } = await open();
  await server.make("/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest("arena", 1));
  const condition = (type: string, reason: string, message: string) =>
    ({ type, reason, message, status: "True", lastTransitionTime: time(0) }) as const;
  const conditions = [
    condition("Progressing", "Stalled", "no map; retrying"),
    condition("RolloutBlocked", "NewServersNotReady", "no map; retrying; keeping the old servers"),
  ];
  await client.updateStatus(FLEETS, {
    ...(await client.get(FLEETS, "default", "arena")),
    status: { conditions },
  } as never);
  expect((await run("why arena")).out.match(/no map.*/g)).toEqual(["no map; retrying"]);
});

const notes = (...lines: string[]) =>
  lines.map((line) => ({ reason: line.split(": ")[0], message: line.replace(/^\w+: /, "") }));
const DELETION = ["Shutdown: Deletion started", "Shutdown: Deleting Pod a"];

test.each([
  [["MaxReadySeconds: The server has been idle for 4s; shutting down", ...DELETION], { reason: "MaxReadySeconds" }],
  [["ClaimTimeout: The match was not confirmed within 5s; shutting down", ...DELETION], { reason: "ClaimTimeout" }],
  [["Shutdown: Deletion started (ScaledDown)", "Shutdown: Deleting Pod a"], { reason: "ScaledDown" }],
  [
    ["MaxAllocatedSeconds: The match reaches its limit of 60s in 6s", "Shutdown: SDK state change"],
    { reason: "Completed" },
  ],
  [["Shutdown: Pod is in Succeeded state", ...DELETION], { reason: "Completed" }],
  [["Allocated: Deleting Pod a"], { reason: "Deleted" }],
  [["Unhealthy: Health check failure", ...DELETION], { reason: "HealthTimeout" }],
  [["Unhealthy: Pod is missing", "Shutdown: SDK state change"], { problem: "Pod is missing" }],
  [DELETION, {}],
])("the events %j show %j", (lines, ending) => {
  expect(endingOfEvents(notes(...lines))).toEqual(ending);
});

test("the headline of an ending without a record has the reason from its events", async () => {
  const { run, client } = await open();
  const involvedObject = { apiVersion: "agones.dev/v1", kind: "GameServer", namespace: "default", name: "a", uid: "a" };
  for (const [at, note] of notes(
    "Ready: SDK.Ready() complete",
    "Allocated: Allocated",
    "Allocated: Deleting Pod a",
  ).entries()) {
    const metadata = { namespace: "default", name: `a.${at}` };
    await client.create(EVENTS, {
      apiVersion: "v1",
      kind: "Event",
      metadata,
      involvedObject,
      lastTimestamp: time(at),
      ...note,
    });
  }
  expect((await run("why a")).out).toMatch(/^GameServer a: The GameServer or its owner was deleted during a match\n/);
});

test("a server without a record or a log has the stop of its last match from the history", async () => {
  const { run, client } = await open();
  const stop = { cause: "Completed", stop: "Unknown", stopExitCode: 143 };
  // The history lacks the last match of the second server.
  const ends = Object.entries({ last: 3, earlier: 1 }).map(([server, minute]) => ({
    ...{ server, matchUid: `${server}/1`, endedAt: time(minute), ...stop },
  }));
  await client.create(MATCHHISTORIES, {
    apiVersion: "stadion.dev/v1",
    kind: MATCHHISTORIES.kind,
    metadata: { namespace: "default", name: "1" },
    spec: { since: time(0), until: time(3), ends },
  });
  for (const { server: name } of ends)
    for (const reason of ["Allocated", "Shutdown"])
      await client.create(EVENTS, {
        apiVersion: "v1",
        kind: "Event",
        metadata: { namespace: "default", name: `${name}.${reason.toLowerCase()}` },
        involvedObject: { kind: "GameServer", namespace: "default", name, uid: name },
        ...{ reason, message: reason, lastTimestamp: time(2) },
      });
  expect((await run("why last")).out).toMatch(/143.*may not have saved.*Stop: +Unknown/s);
  expect((await run("why earlier")).out).toMatch(/^GameServer earlier: The match finished$/m);
});

test("advice for a crash depends on its signal, and on whether it had a match", () => {
  expect(adviceFor({ reason: "Crashed", inMatch: false })).toMatch(/^(?!.*Shutdown).*check its build/);
  expect(adviceFor({ reason: "Crashed" })).toContain("Shutdown()");
  expect(adviceFor({ reason: "Crashed", signal: "SIGSEGV" })).toMatch(/^(?!.*Shutdown).*core dumps/);
  expect(adviceFor({ reason: "HealthTimeout", signal: "SIGKILL" })).toContain("hang");
  expect(adviceFor({ reason: "Crashed", signal: "SIGABRT" })).toMatch(/dumps to a volume/);
  for (const reason of ["LoadTimeout", "MaxLoadSeconds"] as const)
    expect(adviceFor({ reason, parameters: ["MAP"] })).toMatch(/^(?!.*SetAnnotation).*values of MAP/);
  for (const reason of ["MatchEnded", "Completed"] as const)
    expect(adviceFor({ reason, inMatch: true, stopFailure: "Crashed" })).toMatch(
      /^(?!.*normal-exit-codes.*stop-command).*--stop-command or --stop-signal.*--normal-exit-codes.*Completed/,
    );
});

test("describe cluster points to get clusters", async () => {
  const { run } = await open();
  for (const words of ["cluster", "clusters eu", "cluster/eu"])
    expect(await run(`describe ${words}`)).toMatchObject({ code: 2, err: expect.stringContaining('get clusters"') });
});

test("why and describe show a game's output with the same escapes", async () => {
  const { run, record } = await open();
  await record("crashed", { output: "a: \x1b[2J\u202eשלום" });
  for (const command of ["why crashed", "describe gsr"])
    expect((await run(command)).out).toContain("a: \\x1b[2J\\u202eשלום");
});

test.each([
  [undefined, true],
  [{ when: "Allocated" }, false],
  [{ readyOnPort: "default" }, false],
] as const)("after a load timeout with launch %j, the advice to set an annotation is %s", (launch, isAdvised) => {
  const fleet = fleetOf("arena", 1);
  const template = { ...fleet.spec.template, spec: { ...fleet.spec.template.spec, launch } };
  const advice = adviceFor({ reason: "LoadTimeout" }, { ...fleet, spec: { ...fleet.spec, template } });
  expect(advice?.includes("SetAnnotation")).toBe(isAdvised);
});

test("a crash on the current revision suggests an undo, and a slow load has advice", async () => {
  const { run, client, record } = await open();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  const rollout = { revision: 2, gameServerSet: "new", stableRevision: 1 };
  await client.updateStatus(FLEETS, { ...fleet, status: { ...fleet.status, rollout } });
  await record("old", { gameServerSetName: "old", reason: "LoadTimeout" });
  for (const name of ["old", "arena"]) expect((await run(`why ${name}`)).out).toMatch(/Try: .*loadSeconds\.$/);
  await record("new", { gameServerSetName: "new" });
  for (const name of ["new", "arena"]) expect((await run(`why ${name}`)).out).toMatch(/rollout undo arena$/);
});

test("a fleet's failures are labelled with their revisions, and an earlier one does not hide the current one", async () => {
  const { run, client, record } = await open();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  await client.updateStatus(FLEETS, { ...fleet, status: { rollout: { revision: 2 } } });
  await record("old", { revision: 1, output: "no map" });
  expect((await run("why arena")).out).toMatch(
    /revision, 2, has no recorded failure.*old \(revision 1\):\n {2}no map\n\nFor revision 1: /s,
  );
  await record("new", { revision: 2, inMatch: false, output: "no licence" });
  expect((await run("why arena")).out).toContain("new (revision 2):\n  no licence");
});

test("a fleet's output and advice are those of a failed start, unless a match has failed since", async () => {
  const { run, record } = await open();
  await record("played", { output: "no owner" });
  await record("start", { inMatch: false, output: "no map", endedAt: time(2) });
  await record("idle", { inMatch: false, reason: "NodeLost", endedAt: time(3) });
  expect((await run("why arena")).out).toMatch(
    /\nstart .*\nplayed .*Last output of start:\n {2}no map.*check its build/s,
  );
  await record("later", { output: "no owner", endedAt: time(4) });
  expect((await run("why arena")).out).toContain("Last output of later:");
});

test("a failure of the current revision is named even if its record has no output", async () => {
  const { run, client, record } = await open();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  await client.updateStatus(FLEETS, { ...fleet, status: { rollout: { revision: 2 } } });
  await record("old", { revision: 1 });
  await record("new", { revision: 2, inMatch: false, output: undefined });
  expect((await run("why arena")).out).toMatch(/revision, 2, .* why new$/m);
});

describe("a Completed match is not called finished", () => {
  async function openWithEvents() {
    const opened = await open();
    const note = (name: string, minute: number, reason: string, message = "") =>
      opened.client.create(EVENTS, {
        apiVersion: "v1",
        kind: "Event",
        metadata: { namespace: "default", generateName: `${name}.` },
        involvedObject: { kind: "GameServer", namespace: "default", name, uid: name },
        reason,
        message,
        lastTimestamp: time(minute),
      });
    const why = async (what: string) => JSON.parse((await opened.run(`why ${what} -o json`)).out);
    return { ...opened, note, why };
  }

  test("if its game exited with an error after Shutdown(), as a record or an event shows", async () => {
    const { record, finished, note, why } = await openWithEvents();
    await record("recorded", { reason: "Completed", stopFailure: "Crashed", exitCode: 1 });
    finished("unrecorded");
    await note("unrecorded", 1, "FailedStop", "The game crashed while stopping (exit code 1)");
    for (const name of ["recorded", "unrecorded"]) {
      const { summary, advice, ending, reason = ending.reason } = await why(name);
      expect(summary).toMatch(/^(?!.*finished).*Shutdown\(\).*exit code 1.*may have crashed/);
      expect(advice).toMatch(/normalExitCodes.*without calling it/);
      expect(reason).toBe("Completed");
    }
    await record("slow", { reason: "Completed", stopFailure: "Killed", exitCode: 137 });
    await record("ended", { reason: "MatchEnded", stopFailure: "Crashed", exitCode: 1 });
    expect((await why("slow")).summary).toMatch(/^The match finished, and the game was killed/);
    expect((await why("ended")).summary).toMatch(/^A backend .* crashed while stopping/);
  });

  test("if all its seats expired before any was confirmed", async () => {
    const { finished, note, why } = await openWithEvents();
    const cases = { empty: [2, NONE_CONFIRMED], partly: [2, ""], earlier: [0, NONE_CONFIRMED] } as const;
    for (const [name, [minute, rest]] of Object.entries(cases)) {
      finished(name);
      await note(name, 1, "Allocated");
      await note(name, minute, "SeatsExpired", `Removed 1 unconfirmed seat${rest}`);
    }
    expect(await why("empty")).toMatchObject({
      reason: "Completed",
      summary: expect.stringContaining("before any player was confirmed"),
      advice: expect.stringContaining("can reach the server"),
    });
    for (const name of ["partly", "earlier"]) expect((await why(name)).summary).toBe("The match finished");
  });

  test("and a repeated expiry counts only for the matches in which it happened", () => {
    const repeated = {
      reason: "SeatsExpired",
      message: NONE_CONFIRMED,
      firstTimestamp: time(1),
      lastTimestamp: time(5),
    };
    const during = (start: number, end: number) =>
      allSeatsExpired([repeated as Event], Date.parse(time(start)), Date.parse(time(end)));
    expect([during(0, 1), during(1, 4), during(4, 6), during(5, 7)]).toEqual([true, false, true, false]);
  });
});
