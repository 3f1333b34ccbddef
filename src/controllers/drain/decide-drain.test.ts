import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { drainWarning, withDrainWarning } from "#rules/gameserver/drain.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { type DrainSnapshot, decideDrain } from "./decide-drain.ts";

const REPLACE = "stadion.dev/replace";
const DEADLINE = Date.UTC(2030, 0, 1, 12);

type Node = Omit<DrainSnapshot, "server">;
const staying: Node = { departure: undefined, move: undefined };
const cordoned: Node = { departure: { cause: "cordoned", terminating: false }, move: "NodeLeaving" };
const terminating: Node = { departure: { cause: "taint", terminating: true, deadline: DEADLINE }, move: "NodeLeaving" };

const server = (state: GameServerState, mark?: string): GameServer =>
  buildGameServer("s", state, { metadata: { annotations: { match: "m1", ...(mark && { [REPLACE]: mark }) } } });
const warned = (of: GameServer): GameServer => withDrainWarning(of, "node", { reason: "NodeLeaving" });

test.each<[string, GameServer, Node, object]>([
  ["an idle server on a leaving node is marked", server("Ready"), cordoned, { mark: "NodeLeaving" }],
  ["a match on a leaving node is warned", server("Allocated"), cordoned, { reason: "NodeLeaving" }],
  ["a Reserved server is warned", server("Reserved"), cordoned, { reason: "NodeLeaving" }],
  [
    "a warning has the node's deadline",
    server("Allocated"),
    terminating,
    { reason: "NodeTerminating", deadline: DEADLINE },
  ],
  ["a mark follows its cause", server("Ready", "Consolidation"), cordoned, { mark: "NodeLeaving" }],
  ["a mark and a warning are removed if the node stays", warned(server("Allocated", "NodeLeaving")), staying, {}],
])("%s", (_, before, node, expected) => {
  const after = decideDrain({ server: before, ...node });
  const { annotations } = after.metadata;
  expect({ mark: annotations?.[REPLACE], ...drainWarning(after) }).toEqual(expected);
  expect([annotations?.match, after.status]).toEqual(["m1", before.status]);
});

test.each<[string, GameServer, Node]>([
  ["on a node that stays", server("Ready"), staying],
  ["that may not move", server("Ready"), { ...cordoned, move: undefined }],
  ["that is marked already", server("Ready", "NodeLeaving"), cordoned],
  ["that is warned already", warned(server("Allocated")), cordoned],
  ["that is marked for its age, on a leaving node", server("Ready", "MaxReadySeconds"), cordoned],
  ["that is marked for its age, on a node that stays", server("Ready", "MaxReadySeconds"), staying],
  ["that has failed", server("Unhealthy"), cordoned],
  [
    "that is being deleted",
    buildGameServer("s", "Ready", { metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } }),
    cordoned,
  ],
])("a server %s is not written", (_, before, node) => {
  expect(decideDrain({ server: before, ...node })).toBe(before);
});
