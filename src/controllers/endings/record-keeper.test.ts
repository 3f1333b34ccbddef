import { expect, onTestFinished, test } from "vitest";
import { verdictOfMatch, verdictOfServer } from "#api/endings/empty-match.ts";
import type { GameServerRecord } from "#api/endings/record.ts";
import { alreadyExists, notFound, statusError } from "#api/meta/status.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { MAX_RECORD_AGE_MS, RECORD_LIMITS } from "./decide-retention.ts";
import { RecordKeeper } from "./record-keeper.ts";

function start(recordOutput = true) {
  const clock = new FakeClock();
  const api = { records: new Map<string, GameServerRecord>(), requests: 0, peak: 0, hasCrd: true };
  /** What happens to the next creations. */
  const faults: Fault[] = [];
  const store = {
    list: async () => {
      api.requests++;
      if (!api.hasCrd) throw notFound("stadion.dev", "gameserverrecords", "");
      return { metadata: {}, items: [...api.records.values()] };
    },
    create: async (_: unknown, record: GameServerRecord) => {
      api.requests++;
      if (api.records.has(record.metadata.name ?? "")) throw alreadyExists("stadion.dev", "gameserverrecords", "");
      api.peak = Math.max(api.peak, api.records.set(record.metadata.name ?? "", record).size);
    },
    delete: async (_: unknown, __: string, name: string) => {
      api.requests++;
      api.records.delete(name);
    },
  };
  const client = withFaults(store as never, ({ verb }) => (verb === "create" ? faults.shift() : undefined));
  const recorder = new FakeEventRecorder();
  const keeper = new RecordKeeper({ client, recorder, clock, log, recordOutput });
  const stop = new AbortController();
  const running = Promise.resolve().then(() => keeper.run(stop.signal));
  onTestFinished(() => {
    stop.abort();
    return running;
  });
  const end = (name: string, more = {}, namespace = "default", isReused?: true) => {
    const endedAt = new Date(clock.now()).toISOString();
    const ending = { gameServerName: name, gameServerUID: name, fleetName: "arena", inMatch: false, endedAt };
    keeper.add({
      namespace,
      ...(isReused && { isReused }),
      output: "secret",
      ending: { ...ending, reason: "Crashed", ...more },
    });
  };
  const names = () => [...api.records.values()].map(({ spec }) => spec.gameServerName);
  return { clock, api, faults, end, names, recorder };
}

test("a crash loop of 10,000 servers makes few requests and keeps the record of an earlier failed match", {
  tags: "extra",
}, async () => {
  const { clock, api, end, names } = start();
  end("match", { inMatch: true });
  for (let server = 0; server < 10_000; server++) {
    end(`loop-${server}`);
    if (server % 20 === 19) await clock.advance(1000);
  }
  await clock.advance(600_000);
  expect(names()).toEqual(expect.arrayContaining(["match", "loop-9999"]));
  expect([api.records.size, api.peak]).toEqual([11, 12]);
  expect(api.requests).toBeLessThan(80);
  await clock.advance(MAX_RECORD_AGE_MS);
  expect(names()).toEqual([]);
});

test("a record is kept for its whole time, although its node's clock is far behind", async () => {
  const { clock, end, names } = start();
  const ago = (ms: number) => new Date(clock.now() - ms).toISOString();
  end("match", { inMatch: true, endedAt: ago(2 * MAX_RECORD_AGE_MS), noticedAt: ago(0) });
  await clock.advance(MAX_RECORD_AGE_MS - 60_000);
  expect(names()).toEqual(["match"]);
  await clock.advance(2 * 3_600_000);
  expect(names()).toEqual([]);
});

test("a flood of failed matches evicts neither another fleet's record nor one with a rarer reason", async () => {
  const { clock, api, end, names } = start();
  end("rare", { inMatch: true, reason: "OutOfMemory" });
  end("quiet", { inMatch: true, fleetName: "quiet" });
  for (let server = 0; server < 600; server++) {
    end(`flood-${server}`, { inMatch: true });
    if (server % 10 === 9) await clock.advance(1000);
  }
  expect(api.requests).toBeLessThanOrEqual(1 + 2 * (20 + 60));
  await clock.advance(120_000);
  expect(names()).toEqual(expect.arrayContaining(["rare", "quiet"]));
  expect(api.records.size).toBe(RECORD_LIMITS.inMatch.perFleet + 1);
});

test.each([
  ["a fleet of the same name in another namespace", "arena", "arena", "other"],
  ["a server without a fleet in another namespace", undefined, undefined, "other"],
  ["a server without a fleet in the same namespace", "default", undefined, "default"],
])("one fleet's failures do not evict the record of %s", async (_, flooding, fleetName, namespace) => {
  for (const inMatch of [true, false]) {
    const { clock, end, names } = start();
    const { perFleet } = RECORD_LIMITS[inMatch ? "inMatch" : "other"];
    end("quiet", { inMatch, fleetName }, namespace);
    for (let server = 0; server <= perFleet; server++) {
      await clock.advance(60_000);
      end(`flood-${server}`, { inMatch, fleetName: flooding });
    }
    await clock.advance(60_000);
    expect(names()).toContain("quiet");
    expect(names()).toHaveLength(perFleet + 1);
  }
});

test("the total number of records is limited across fleets", async () => {
  const { clock, api, end } = start();
  for (let fleet = 0; fleet < 220; fleet++) {
    end(`server-${fleet}`, { fleetName: `fleet-${fleet}` });
    await clock.advance(1000);
  }
  expect(api.records.size).toBe(RECORD_LIMITS.other.total);
});

test("records are written once the CRD exists, without output if recordOutput is off, and normal endings cause no request", async () => {
  const { clock, api, end } = start(false);
  api.hasCrd = false;
  end("early");
  await clock.advance(120_000);
  api.hasCrd = true;
  await clock.advance(60_000);
  expect([...api.records.values()].map(({ spec }) => [spec.gameServerName, spec.output])).toEqual([
    ["early", undefined],
  ]);
  const { requests } = api;
  end("done", { reason: "Completed", inMatch: true });
  end("idle", { reason: "ScaledDown" });
  await clock.advance(3_600_000);
  expect(api.requests).toBe(requests);
});

test("an idle server that stops cleanly with its node leaves no record", async () => {
  const { clock, end, names } = start();
  end("idle", { reason: "NodeLost", exitCode: 143, signal: "SIGTERM" });
  end("stopped", { reason: "ClusterStopped", exitCode: 0 });
  end("match", { reason: "NodeLost", exitCode: 0, inMatch: true });
  end("lost", { reason: "NodeLost" });
  await clock.advance(1000);
  end("hung", { reason: "HealthTimeout", exitCode: 143, signal: "SIGTERM" });
  await clock.advance(1000);
  expect(names()).toEqual(["match", "lost", "hung"]);
});

test("a game that is killed after every match costs few writes, and does not hide a crash during a save", async () => {
  const { clock, end, names, recorder } = start();
  const completed = { reason: "Completed", inMatch: true };
  for (let match = 0; match < 1000; match++) {
    end(`clean-${match}`, { ...completed, exitCode: 143 });
    end(`killed-${match}`, { ...completed, stopFailure: "Killed", exitCode: 137, signal: "SIGKILL" });
    await clock.advance(500);
  }
  end("crashed", { ...completed, stopFailure: "Crashed", exitCode: 3 });
  await clock.advance(1000);
  expect(names()).toEqual([...Array.from({ length: 10 }, (_, match) => `killed-${match}`), "crashed"]);
  expect(recorder.events).toHaveLength(11);
  expect(recorder.events.at(-1)).toMatchObject({
    type: "Warning",
    reason: "FailedStop",
    message: "The game crashed while stopping (exit code 3)",
  });
});

test("a record has its allocation's labels, if they could be told from its template's", async () => {
  const { clock, api, end } = start();
  end("of-fleet", { templateHash: "h", labels: { match: "17" } });
  await clock.advance(1000);
  end("alone", { labels: { match: "17" } });
  await clock.advance(1000);
  expect([...api.records.values()].map(({ metadata }) => metadata.labels?.match)).toEqual(["17", undefined]);
});

test.each<[string, Fault, string[]]>([
  ["gets no connection", { type: "refuse" }, ["first", "second"]],
  ["loses its response", { type: "lose-response" }, ["first", "second"]],
  ["is throttled", { type: "refuse", error: statusError("TooManyRequests", "slow down") }, ["first", "second"]],
  ["is refused", { type: "refuse", error: statusError("Forbidden", "exceeded quota") }, ["second"]],
])("a creation that %s holds up no other record, and none is kept for ever", async (_, fault, kept) => {
  const { clock, faults, end, names } = start();
  faults.push(fault);
  for (const name of ["first", "second"]) {
    end(name);
    await clock.advance(5000);
  }
  expect(names()).toEqual(kept);
  await clock.advance(MAX_RECORD_AGE_MS + 3_600_000);
  expect(names()).toEqual([]);
});

test("a record expires although its creation arrived after the connection broke", async () => {
  const { clock, faults, end, names } = start();
  const late = Promise.withResolvers<() => Promise<unknown>>();
  faults.push({ type: "commit-late", hold: late.resolve }, { type: "delay", until: clock.sleep(5000) });
  end("late");
  await clock.advance(4000);
  await (await late.promise)();
  expect(names()).toEqual(["late"]);
  await clock.advance(MAX_RECORD_AGE_MS + 3_600_000);
  expect(names()).toEqual([]);
});

test("a run whose server goes on leaves no record, which would say that the server is gone", async () => {
  const { clock, end, names } = start();
  end("reused", { reason: "ClaimTimeout", inMatch: true }, "default", true);
  end("gone", { reason: "ClaimTimeout", inMatch: true });
  await clock.advance(1000);
  expect(names()).toEqual(["gone"]);
});

test("during a crash loop, a failed match gets its record at once, and the last crash within a minute", async () => {
  const { clock, api, end, names } = start();
  for (let server = 0; server < 30; server++) {
    end(`loop-${server}`);
    await clock.advance(100);
  }
  end("match", { inMatch: true });
  await clock.advance(2000);
  expect([...api.records.values()].at(-1)).toMatchObject({
    metadata: { labels: { "agones.dev/fleet": "arena" } },
    spec: { gameServerName: "match", output: "secret" },
  });
  await clock.advance(60_000);
  expect(names()).toContain("loop-29");
});

test("only a match that the wrapper ended gets an Event, which explains no other match of its server", () => {
  const { end, recorder } = start();
  const match = (minute: number) => ({
    reason: "Completed",
    inMatch: true,
    matchStartedAt: `2030-01-01T00:0${minute}:00.000Z`,
  });
  const wrapperVerdict = { limit: "Empty", seconds: 30 };
  end("a", { ...match(1), wrapperVerdict }, "default", true);
  end("a", match(2));
  const { events } = recorder;
  expect(events).toHaveLength(1);
  expect([1, 2].map((each) => verdictOfMatch(events, match(each).matchStartedAt))).toEqual([wrapperVerdict, undefined]);
  expect(verdictOfServer(events)).toBeUndefined();
  end("b", { ...match(3), wrapperVerdict });
  expect(verdictOfServer(recorder.events)).toEqual(wrapperVerdict);
});
