import { expect, test } from "vitest";
import { DEV_ADDRESS_ANNOTATION, LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import {
  PARAMETERS_ANNOTATION,
  RESTART_TEST_ANNOTATION,
  TEST_RUN_ANNOTATION,
  TEST_SERVER_ANNOTATION,
} from "../match/keys.ts";
import {
  hasStaleProcess,
  isTestServer,
  needsRestartTest,
  needsRunner,
  parametersOf,
  restartTestMs,
  testGraceSeconds,
  testRunMs,
  untestedParameters,
} from "./launch.ts";

const launch = { when: "Allocated" as const, parameters: [{ name: "MAP", default: "harbor" }, { name: "PASSWORD" }] };
const template = { spec: { containers: [] } };
const TEST_SERVER = { [TEST_SERVER_ANNOTATION]: "true" };
const USED = { [LAST_ALLOCATED_ANNOTATION]: "2030-01-01T00:00:00Z" };

const serverOf = (state: GameServerState, annotations = {}, spec: Partial<GameServerSpec> = {}): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: "a", annotations },
  spec: { launch, template, ...spec },
  status: { state },
});

test.each<readonly [string | undefined, object, object]>([
  ['{"MAP":"dunes","OTHER":"x"}', { MAP: "dunes", PASSWORD: "" }, [["MAP", "dunes"]]],
  ['{"MAP":"","PASSWORD":""}', { MAP: "", PASSWORD: "" }, [["MAP", ""]]],
  ['{"MAP":"harbor","PASSWORD":"p"}', { MAP: "harbor", PASSWORD: "p" }, [["PASSWORD", "p"]]],
  ...[undefined, '{"MAP":7}', "null", "{"].map((text) => [text, { MAP: "harbor", PASSWORD: "" }, []] as const),
])("the stored parameters %s start a game with the declared ones only", (text, values, untested) => {
  const server = serverOf("Allocated", { [PARAMETERS_ANNOTATION]: text });
  expect([parametersOf(server), untestedParameters(server)]).toEqual([values, untested]);
});

test.each([
  ["is Ready again after a match", serverOf("Ready", USED), true],
  ["has had no match", serverOf("Ready"), false],
  ["is in its match", serverOf("Allocated", USED), false],
  ["starts its game with its Pod", serverOf("Ready", USED, { launch: {} }), false],
  ["runs on a developer's machine", serverOf("Ready", { ...USED, [DEV_ADDRESS_ANNOTATION]: "127.0.0.1" }), false],
])("whether a server that %s has an earlier match's process", (_, server, expected) => {
  expect(hasStaleProcess(server)).toBe(expected);
});

test("a server that Agones' controller has made available is no test server any more", () => {
  const states = ["Scheduled", "RequestReady", "Ready", "Reserved", "Allocated"] as const;
  const servers = states.map((state) => serverOf(state, { ...TEST_SERVER, [RESTART_TEST_ANNOTATION]: "12" }));
  expect(servers.map(isTestServer)).toEqual([true, true, false, false, false]);
  expect(servers.map(restartTestMs)).toEqual([12_000, 12_000, undefined, undefined, undefined]);
});

test("only a server that launches on allocation has a test run, and only for a positive time", () => {
  const withTest = (seconds: string, spec = {}) =>
    testRunMs(serverOf("Scheduled", { [TEST_RUN_ANNOTATION]: seconds }, spec));
  expect(withTest("30")).toBe(30_000);
  for (const ms of [withTest("0"), withTest("soon"), withTest("30", { launch: {} })]) expect(ms).toBeUndefined();
});

test.each([
  ["a test server", TEST_SERVER, undefined, 10],
  ["a test server with a shorter period of its own", TEST_SERVER, 3, undefined],
  ["a test server that has hosted a match", { ...TEST_SERVER, ...USED }, 600, undefined],
  ["an ordinary server", {}, 600, undefined],
])("the time to stop is shortened only if nothing can be lost: %s", (_, annotations, seconds, expected) => {
  const own = { spec: { containers: [], terminationGracePeriodSeconds: seconds } };
  expect(testGraceSeconds(serverOf("Shutdown", annotations, { template: own }))).toBe(expected);
});

test("a second start is tested only if a server can have one", () => {
  const specs = [undefined, { maxMatches: 1 }, { maxMatches: 2 }].map((reuse) => ({ template, reuse }));
  expect(specs.map(needsRestartTest)).toEqual([false, false, true]);
});

test("reuse and launch each need the runner", () => {
  const specs = [{}, { reuse: { maxMatches: 2 } }, { launch: {} }].map((spec) => ({ template, ...spec }));
  expect(specs.map(needsRunner)).toEqual([false, true, true]);
});
