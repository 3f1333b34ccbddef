import { expect, test } from "vitest";
import { REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSetStatus } from "#api/agones/fleet/fleet.ts";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { RESCHEDULE_MS } from "../fleet/decide-health.ts";
import { buildFleet, buildGameServer, buildSet } from "../testing/fixtures.ts";
import { makesRoom, ReplacementHold } from "./making-room.ts";

const NO_ROOM: GameServerSetStatus = { startProblems: [{ reason: "ServersUnschedulable", detail: "no room" }] };

test.each([
  ["waits for room", ["old"], { reason: "RollingOut" }, NO_ROOM],
  ["has room", [], { reason: "RollingOut" }, undefined],
  ["is blocked, and still making room", ["old"], { makingRoom: {} }, NO_ROOM],
  ["is blocked, and has given up making room", [], { makingRoom: { done: true } }, NO_ROOM],
])("while a rollout %s, the sets %j make room", (_, expected, rollout, status) => {
  const fleet = buildFleet(2, { status: { rollout: { gameServerSet: "new", ...rollout } } as Fleet["status"] });
  const sets = [buildSet("old", 1), buildSet("new", 1, status)];
  expect(sets.filter((set) => makesRoom(set, fleet, sets)).map(({ metadata }) => metadata.name)).toEqual(expected);
});

const replacement = (state: GameServerState) =>
  buildGameServer("replacement", state, { metadata: { annotations: { [REPLACES_ANNOTATION]: "marked" } } });
const onNode = (state: GameServerState) => buildGameServer("old", state, { status: { nodeName: "node-1" } });
const available = () => "Available" as const;

test.each([
  ["one fits nowhere, and an idle server can free room", true, [replacement("Starting"), onNode("Ready")]],
  ["one fits nowhere, and only matches hold room", false, [replacement("Starting"), onNode("Allocated")]],
  ["they fit", false, [replacement("Scheduled"), buildGameServer("other", "Starting"), onNode("Ready")]],
])("if %s, replacements are held back: %s", (_, isHeld, servers) => {
  expect(new ReplacementHold().isHeld(servers, available, 0)).toBe(isHeld);
});

test("replacements are held back until the scheduler has had time to use the last room that was freed", () => {
  const hold = new ReplacementHold();
  hold.isHeld([replacement("Starting"), onNode("Ready")], available, 0);
  hold.isHeld([onNode("Shutdown")], available, 5000);
  expect([4999, 5000].map((ms) => hold.isHeld([], available, RESCHEDULE_MS + ms))).toEqual([true, false]);
});
