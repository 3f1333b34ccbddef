/** The table in maintainers/allocation-path.md, "Names of matches". */
import { expect, test } from "vitest";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { certainNameTest, nameTests, type Peers, replacementTest, searchOf, worldOpeningTest } from "./named-match.ts";
import { replacedServer } from "./testing/replaced-server.ts";

const FLEET = { [FLEET_LABEL]: "arena" };
const LABELS = { match: "m", room: "r1", "agones.dev/sdk-room": "r1", open: "true", host: "it", world: "castle" };
const listing = (...values: string[]) => ({ lists: { players: { capacity: 9n, values } } });

/** The match that the requests look for. */
const MATCH = serverOf("it", { state: "Allocated", ...listing("ana") }, { ...FLEET, ...LABELS });
const IDLE = serverOf("idle", listing());

interface Case extends Omit<GameServerAllocationSpec, "selectors"> {
  /** The first selector, which is for Allocated servers. */
  readonly by: GameServerSelector;
  /** A second one, for Ready servers. */
  readonly or?: GameServerSelector;
  readonly match?: GameServer;
  readonly others?: readonly GameServer[];
}

/** `Y` where the name has that effect. */
function answers({ by, or, match = MATCH, others = [IDLE], ...rest }: Case): string {
  const selector = { gameServerState: "Allocated", ...by } as const;
  const spec = { ...rest, selectors: [selector, ...(or ? [or] : [])] };
  const servers = [match, ...others].map((each) => ({
    ...each,
    metadata: { ...each.metadata, uid: each.metadata.name },
  }));
  const peers: Peers = {
    withLabel: (key, value) => servers.values().filter(({ metadata }) => metadata.labels?.[key] === value),
    idle: () => servers.filter(({ status }) => status?.state === "Ready"),
    terminating: () => servers.values().take(1),
  };
  const { namesMatch, namesTerminatingMatch } = nameTests(selector, spec);
  return [
    namesMatch(peers),
    namesTerminatingMatch(peers),
    searchOf(spec).length > 0,
    certainNameTest(selector, spec)(match),
    worldOpeningTest(selector, { exclusiveKey: "island", ...spec })?.(match) ?? true,
    replacementTest(selector)?.(replacedServer(match)) ?? true,
  ]
    .map((each) => (each ? "Y" : "-"))
    .join(" ");
}

const ID = { matchLabels: { match: "m" } };
const PLAYER = { lists: { players: { containsValue: "ana" } } };
const GUEST = { lists: { guests: { containsValue: "ana" } } };
const WITH_GUEST = serverOf("it", { state: "Allocated", lists: { guests: { capacity: 9n, values: ["ana"] } } }, FLEET);
const CODE = { matchLabels: { room: "r1" } };
const WITH_ROOM = { counters: { rooms: { minAvailable: 1n } } };
const READY = { matchLabels: FLEET };
const sets = (labels: Record<string, string>) => ({ metadata: { labels } });
const seatIn = (list: string) => ({ lists: { [list]: { addValues: ["ana"], holdSeconds: 30 } } });
const codeIn = (...values: string[]) => ({ matchExpressions: [{ key: "room", operator: "In", values }] });

// Last resort, terminating node, other clusters, private parameters, world, replaced server.
test.for<[string, string, Case]>([
  ["- - - - - -", "only the fleet", { by: READY }],

  ["Y Y Y Y Y -", "a match ID", { by: ID }],
  ["- - Y Y Y -", "a match ID that the request changes", { by: ID, ...sets({ match: "next" }) }],
  ["- - Y Y Y -", "a match ID beside capacity", { by: { ...ID, ...WITH_ROOM } }],
  ["Y Y Y Y Y -", "a repeated match ID beside capacity", { by: { ...ID, ...WITH_ROOM }, ...sets({ match: "m" }) }],

  ["Y Y Y Y Y Y", "a player", { by: PLAYER }],
  ["- - Y Y Y Y", "a value that Ready servers have", { by: PLAYER, others: [serverOf("idle", listing("ana"))] }],
  [
    "Y - Y - Y Y",
    "a value of the template",
    { by: PLAYER, match: { ...MATCH, spec: { ...MATCH.spec, ...listing("ana") } } },
  ],
  ["Y - - - - Y", "a value that also selects Ready servers", { by: PLAYER, or: PLAYER }],
  ["Y Y - - - Y", "a player with seats in another list", { by: PLAYER, ...seatIn("spectators") }],
  ["Y Y Y - Y Y", "a value in a list without seats", { by: GUEST, match: WITH_GUEST }],
  ["Y Y Y Y Y Y", "a player with a seat in that list", { by: GUEST, match: WITH_GUEST, ...seatIn("guests") }],
  ["Y Y - - - Y", "a player beside capacity", { by: { ...PLAYER, ...WITH_ROOM } }],
  ["Y Y Y Y Y Y", "a player with a seat, beside capacity", { by: { ...PLAYER, ...WITH_ROOM }, ...seatIn("players") }],

  ["Y Y - - - -", "a room code", { by: CODE, or: READY }],
  ["- - - - - -", "a code that the request changes", { by: CODE, or: READY, ...sets({ room: "r2" }) }],
  ["- - - - - -", "a code beside capacity", { by: { ...CODE, ...WITH_ROOM }, or: READY }],
  ["Y - - - - -", "a repeated code beside capacity", { by: { ...CODE, ...WITH_ROOM }, ...sets({ room: "r1" }) }],
  [
    "Y - - - - -",
    "a code with a counter's change",
    { by: CODE, or: READY, counters: { rooms: { action: "Increment", amount: 1n } } },
  ],
  ["Y - - - - -", "a backfill by the code", { by: CODE, or: CODE }],
  ["Y Y - - - -", "join or create", { by: CODE, or: READY, ...sets({ room: "r1" }) }],
  ["Y Y - - - -", "a game's code", { by: { matchLabels: { "agones.dev/sdk-room": "r1" } }, or: READY }],
  ["Y Y - - - -", "a code that only joins", { by: CODE }],
  ["Y Y - - - -", "a code in a fleet of one", { by: CODE, or: READY, others: [] }],
  ["- - - - - -", "a code in an expression", { by: codeIn("r1", "r2"), or: READY }],
  ["- - - - - -", "a backfill by an expression", { by: codeIn("r1"), or: codeIn("r1") }],
  [
    "- - - - - -",
    "a label of two servers",
    { by: CODE, or: READY, others: [IDLE, serverOf("twin", { state: "Allocated" }, LABELS)] },
  ],
  ["- - - - - -", "a flag", { by: { matchLabels: { open: "true" } }, or: READY }],

  ["Y Y - Y Y Y", "the server's name", { by: { matchLabels: { host: "it" } } }],
  [
    "Y - - - - -",
    "a code that is the name of its world",
    { by: { matchLabels: { world: "castle" } }, exclusiveKey: "castle" },
  ],
  ["Y - - Y Y -", "a match ID, for a world", { by: ID, exclusiveKey: "castle" }],
])("%s for %s", ([expected, , request]) => {
  expect(answers(request)).toBe(expected);
});
