/**
 * Servers that end without a match.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { StartFailures } from "./start-failures.ts";

/** The states of a server, by its age in seconds. */
type Script = Readonly<Record<number, GameServerState>>;

/** Runs batches of 5 servers, one after another, beside a long match. Returns the delay after each batch. */
function delaysAfter(scripts: readonly Script[]): number[] {
  const failures = new StartFailures();
  const match = buildGameServer("match", "Allocated", {
    metadata: { name: "match", creationTimestamp: "1970-01-01T00:00:00Z" },
  });
  let now = 60_000;
  return scripts.map((script, batch) => {
    const start = now + failures.delay(now);
    const creationTimestamp = new Date(start).toISOString();
    for (const [age, state] of Object.entries<GameServerState>({ 0: "Scheduled", ...script })) {
      now = start + Number(age) * 1000;
      const names = [..."abcde"].map((each) => `${each}${batch}`);
      failures.observe(
        [match, ...names.map((name) => buildGameServer(name, state, { metadata: { name, creationTimestamp } }))],
        now,
      );
    }
    return failures.pauseMs ?? 0;
  });
}

const repeated = (script: Script): Script[] => Array(10).fill(script);
const quits: Script = { 1: "Ready", 2: "Shutdown" };

test.each<[string, Script, number]>([
  ["shut down just after Ready", quits, 3000],
  ["start slowly, then shut down", { 30: "Ready", 31: "Ready", 32: "Shutdown" }, 3000],
  ["start slowly, then crash", { 30: "Ready", 31: "Ready", 32: "Unhealthy" }, 60_000],
])("servers that always %s back off, but not the first time", { tags: "main" }, (_, script, leastMs) => {
  const delays = delaysAfter(repeated(script));
  expect(delays[0]).toBe(0);
  expect(delays.at(-1)).toBeGreaterThan(leastMs);
});

test.each<[string, Script]>([
  ["recycle themselves after 10 idle seconds", { 1: "Ready", 11: "Shutdown" }],
  ["host a very short match", { 1: "Ready", 2: "Allocated", 3: "Shutdown" }],
  ["return to Ready before they shut down", { 1: "Ready", 2: "Allocated", 3: "Ready", 4: "Shutdown" }],
])("servers that %s cause no back-off, and end one", { tags: "main" }, (_, script) => {
  expect(Math.max(...delaysAfter(repeated(script)))).toBe(0);
  expect(Math.max(...delaysAfter(repeated(script).flatMap((each) => [each, quits])))).toBe(0);
  expect(delaysAfter([...repeated(quits), script, quits]).slice(-2)).toEqual([0, 0]);
});

/** Each server is Ready, and ends at once. */
function afterShortLives(end: (server: GameServer) => GameServer, others: readonly GameServer[] = []): StartFailures {
  const failures = new StartFailures();
  for (let each = 0; each < 10; each++) {
    const server = buildGameServer(`s${each}`, "Ready");
    for (const version of [server, end(server)]) failures.observe([...others, version], 0);
  }
  return failures;
}

test("new servers that Stadion shuts down itself cause no back-off", { tags: "main" }, () => {
  expect(afterShortLives((server) => endedBy(server, "Shutdown", "NodeLeaving")).pauseMs).toBeUndefined();
});

const shutDown = (server: GameServer): GameServer => ({ ...server, status: { state: "Shutdown" } });

test("a server from before the short lives neither ends the back-off nor asks for a pass", { tags: "main" }, () => {
  const earlier = [buildGameServer("earlier", "Ready")];
  const failures = afterShortLives(shutDown, earlier);
  failures.observe(earlier, 60_000);
  expect([failures.pauseMs !== undefined, failures.recheckAfter(earlier, 60_000)]).toEqual([true, undefined]);
});

test("the back-off ends as soon as a server has outlived the short lives, without a change of that server", () => {
  const failures = afterShortLives(shutDown);
  const servers = [buildGameServer("good", "Ready")];
  failures.observe(servers, 0);
  const waitMs = failures.recheckAfter(servers, 0) ?? 0;
  failures.observe(servers, waitMs - 1);
  expect(failures.pauseMs).toBeDefined();
  failures.observe(servers, waitMs);
  expect(failures.pauseMs).toBeUndefined();
});

test("a fleet whose games shut down when Ready slows down, says why, and recovers", async () => {
  const world = await withFleet(fleetOf("arena", 2));
  const problems = async () => (await world.sets())[0]?.status?.startProblems;
  const ready = async () => (await world.servers()).filter(({ status }) => status?.state === "Ready");
  let ended = 0;
  for (let turn = 0; turn < 120; turn++) {
    for (const server of await ready()) if (await world.nodes.setState(server, "Shutdown")) ended++;
    await world.pass(500, 500);
  }
  // A few rounds without delay, and then one server every four seconds.
  expect(ended).toBeLessThan(30);
  expect(await problems()).toMatchObject([
    { reason: "FailsAfterReady", detail: expect.stringContaining("without a match") },
  ]);
  await world.pass(80_000, 2000);
  expect([(await ready()).length, await problems()]).toEqual([2, undefined]);
});

test("a fleet whose games recycle after five idle seconds keeps a server for players", async () => {
  const world = await withFleet(fleetOf("arena", 3));
  const readySince = new Map<string | undefined, number>();
  let empty = 0;
  for (let second = 0; second < 120; second++) {
    const ready = (await world.servers()).filter(({ status }) => status?.state === "Ready");
    if (ready.length === 0 && second >= 60) empty++;
    for (const server of ready) {
      const { name } = server.metadata;
      readySince.set(name, readySince.get(name) ?? second);
      if (readySince.get(name) === second - 5) await world.nodes.setState(server, "Shutdown");
    }
    await world.pass(1000, 500);
  }
  expect(empty).toBe(0);
});
