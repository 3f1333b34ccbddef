import { expect, test } from "vitest";
import { decideBlocker, decideProbes, decideRank, type Known, type PlaceError } from "./decide-replies.ts";

const DOWN: PlaceError = { reason: "UNAVAILABLE", isUnsupported: false };
const FORBIDDEN: PlaceError = { reason: "BAD_POLICY", isUnsupported: false };
const AGONES: PlaceError = { reason: "BAD_POLICY", isUnsupported: true };

test.each([
  ["an ID", [AGONES, FORBIDDEN], { matchId: "m" }, [FORBIDDEN]],
  ["an ID, if another error fails the call anyway", [FORBIDDEN, DOWN], { matchId: "m" }, []],
  ["an ID on a named server", [FORBIDDEN], { matchId: "m", gameServerName: "a" }, []],
  ["a world", [FORBIDDEN], { world: "castle" }, []],
])("the places to probe for %s", (_, errors, name, probed) => {
  const request = {
    namespace: "default",
    fleet: "",
    matchId: "",
    world: "",
    gameServerName: "",
    matchUid: "",
    ...name,
  };
  expect(decideProbes(errors, request)).toEqual(probed);
});

const NOTHING: Known = { type: "nothing" };
const RUNNING: Known = { type: "running", generation: 2 };
const OVER: Known = { type: "over" };

test.each([
  [NOTHING, undefined, true],
  [NOTHING, { state: "Running", generation: 0 }, true],
  [NOTHING, { state: "Ended", generation: 0 }, false],
  [RUNNING, undefined, false],
  [RUNNING, { state: "Running", generation: 2 }, false],
  [RUNNING, { state: "Running", generation: 3 }, true],
  [OVER, undefined, false],
  [OVER, { state: "Running", generation: 0 }, true],
  [OVER, { state: "Ended", generation: 0 }, false],
])("with %j known, a probed place that replies %j fails the call: %s", (known, reply, blocks) => {
  expect(decideBlocker([FORBIDDEN], new Map([[FORBIDDEN, reply]]), known)).toBe(blocks ? FORBIDDEN : undefined);
});

test.each([NOTHING, RUNNING, OVER])("with %j known, a bad policy fails no call without a probe", (known) => {
  expect(decideBlocker([FORBIDDEN, AGONES], new Map(), known)).toBeUndefined();
  expect(decideBlocker([FORBIDDEN, DOWN], new Map(), known)).toBe(DOWN);
});

test.each([
  ["arena", 4, "caller"],
  ["arena", 2, "found"],
  ["", 4, "found"],
])(
  "against generation 2, a caller with fleet %j and generation %i sends the rank of: %s",
  (fleet, generation, nonce) => {
    expect(decideRank({ fleet, generation, nonce: "caller" }, { generation: 2, nonce: "found" }).nonce).toBe(nonce);
  },
);
