import { expect, test } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { placeholderOf } from "#api/core/supervision.ts";
import { annotate } from "#rules/match/edit.ts";
import { PARAMETERS_ANNOTATION, TEST_RUN_ANNOTATION, TEST_SERVER_ANNOTATION } from "#rules/match/keys.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import { gameServer } from "../testing/fake-gameserver-api.ts";
import { decideLaunch, isListening, TEST_RUN } from "./decide-launch.ts";

const STOP = { stopTarget: "Game", stopSignal: "SIGINT", stopCommand: "quit", normalExitCodes: [3] };
const launch = { when: "Allocated", readyOnPort: "play", parameters: [{ name: "MAP", default: "harbor" }], ...STOP };
const ports = [
  { name: "query", containerPort: 7001 },
  { name: "play", containerPort: 7000 },
];
const HAS_TEST = { [TEST_RUN_ANNOTATION]: "30" };
const TEST_SERVER = { ...HAS_TEST, [TEST_SERVER_ANNOTATION]: "true" };

const serverOf = (state: GameServerState, annotations = {}, spec = {}) =>
  annotate(gameServer({ state }, { launch, ports, ...spec }), {
    [PARAMETERS_ANNOTATION]: '{"MAP":"dunes"}',
    ...annotations,
  });
const replacing = (map: string, isTest: string) => ({
  [placeholderOf("MAP")]: map,
  [placeholderOf("STADION_TEST_RUN")]: isTest,
  [placeholderOf("STADION_MATCH")]: "",
});

test.each([
  [["match-17"], /^match-17$/],
  [["first", "second"], /^first$/],
  [["../x"], /^[0-9a-f]{32}$/],
  [[".."], /^[0-9a-f]{32}$/],
  [["-rf $(id)"], /^[0-9a-f]{32}$/],
])("the game of a match with the IDs %j gets a value that is safe in a path", (ids, expected) => {
  const server = ids.reduce(
    (last, id, now) =>
      transition(last, { type: "Allocate", request: { metadata: matchMetadata<string>({}, {}, id) }, now }),
    serverOf("Ready"),
  );
  expect(decideLaunch(server, 1)?.replacements[placeholderOf("STADION_MATCH")]).toMatch(expected);
});

test("a match's game gets its parameters, its way to stop, and the whole grace period", () => {
  for (const annotations of [{}, TEST_SERVER])
    expect(decideLaunch(serverOf("Allocated", annotations), 2)).toEqual({
      run: 2,
      replacements: replacing("dunes", ""),
      port: 7000,
      ...STOP,
    });
});

test.each([
  ["a test server", TEST_SERVER, {}, 10],
  [
    "a test server that stops quickly",
    TEST_SERVER,
    { template: { spec: { terminationGracePeriodSeconds: 1 } } },
    undefined,
  ],
])("a test run gets the defaults and a short time to stop: %s", (_, annotations, spec, graceSeconds) => {
  expect(decideLaunch(serverOf("Scheduled", annotations, spec), 1)).toEqual({
    run: TEST_RUN,
    replacements: replacing("harbor", "true"),
    port: 7000,
    graceSeconds,
    ...STOP,
  });
});

test.each<[GameServerState, object]>([
  ["Scheduled", {}],
  ["Ready", {}],
  ["RequestReady", TEST_SERVER],
  ["Ready", HAS_TEST],
])("no game starts on a server that is %s with %o", (state, annotations) => {
  expect(decideLaunch(serverOf(state, annotations), 1)).toBeUndefined();
});

test("a game listens only once it has every protocol of its readyOnPort", () => {
  const split = ["TCP", "UDP"].map((protocol) => ({
    name: `play-${protocol.toLowerCase()}`,
    protocol,
    containerPort: 7000,
  }));
  const listens = (spec: object, ...listening: string[]) => isListening(serverOf("Allocated", {}, spec), listening);
  expect([listens({}, "UDP/7000"), listens({}, "UDP/7001"), listens({}, "TCP/7000")]).toEqual([true, false, false]);
  expect([listens({ ports: split }, "UDP/7000", "TCP/7000"), listens({ ports: split }, "TCP/7000")]).toEqual([
    true,
    false,
  ]);
  expect(listens({ ports: [...ports, ...split] }, "UDP/7000")).toBe(true);
  expect(listens({ launch: {}, ports: [{ containerPort: 7000 }] }, "UDP/7000")).toBe(false);
});
