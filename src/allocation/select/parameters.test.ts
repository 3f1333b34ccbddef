/** @module-tag extra */
import { expect, test } from "vitest";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { LaunchParameter } from "#api/agones/gameserver/launch.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { decideRequests } from "#diagnosis/allocations/decide-requests.ts";
import { resultOf } from "#rules/allocation/recent-requests.ts";
import { parametersOf } from "#rules/gameserver/launch.ts";
import { PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { sender } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { forwardedRequest } from "../protocol/forwarded-request.ts";
import { fromRequest } from "../protocol/request.ts";
import { wireAllocator } from "../wire-allocator.ts";

const MAP = { name: "MAP", default: "harbor", pattern: "[a-z]+" };
const fleet = { matchLabels: { "agones.dev/fleet": "arena" } };
const BACKFILL = { selectors: [{ ...fleet, gameServerState: "Allocated" as const }, fleet] };

function launching(name: string, ...parameters: LaunchParameter[]): GameServer {
  const server = serverOf(name);
  return { ...server, spec: { ...server.spec, launch: { when: "Allocated", parameters } } };
}

async function open(...servers: GameServer[]) {
  const world = await openAllocationWorld();
  const { api, clock, random } = world;
  await world.make(...servers);
  const { allocate, runnables } = wireAllocator({ client: api.client, gates, clock, random, log });
  runDuringTest(...runnables);
  await world.settle();
  /** The server's name with its settings, or else the state or the error. */
  const ask = async (spec: GameServerAllocationSpec): Promise<string> => {
    const sent = sender(allocate, clock)({ ...requestOf(spec), metadata: { namespace: "default" } });
    const { status } = await world.until(sent).catch((error: Error) => ({ status: { state: error.message } }));
    if (!status || !("gameServerName" in status) || !status.gameServerName) return `${status?.state}`;
    const server = await api.client.get(GAMESERVERS, "default", status.gameServerName);
    return [status.gameServerName, ...Object.values(parametersOf(server))].join(" ");
  };
  /** The conditions that keep the first selector from a server. */
  const explain = async (spec: GameServerAllocationSpec): Promise<string[] | undefined> => {
    const request = { ...requestOf({ ...spec, explain: true }), metadata: { namespace: "default" } };
    const { status } = await world.until(sender(allocate, clock)(request));
    return status?.explanation?.[0]?.clauses.filter(({ removed }) => removed > 0).map(({ clause }) => clause);
  };
  return { world, ask, explain };
}

test.for<[Record<string, string>, RegExp]>([
  [{ MPA: "dunes" }, /parameters\[MPA\].*declared.*MAP/],
  [{ MAP: "dunes;secret" }, /parameters\[MAP\].*\[a-z\]\+/],
  [{ MAP: "" }, /parameters\[MAP\].*pattern/],
  [{ MOTD: "secret\n" }, /parameters\[MOTD\].*control/],
  [{ MOTD: "é".repeat(513) }, /parameters\[MOTD\].*1024/],
  [{ SLOW: `${"a".repeat(1000)}!` }, /parameters\[SLOW\].*pattern/],
  [{ "A B": "secret" }, /parameters.*variable name/],
])("parameters %# are refused at once, and take no server", async ([parameters, message]) => {
  const { world, ask } = await open(
    launching("a", MAP, { name: "MOTD", pattern: "(?s).*" }, { name: "SLOW", pattern: "(a+)+" }),
  );
  const started = world.clock.now();
  const result = await ask({ parameters, waitSeconds: 30 });
  expect(result).toMatch(message);
  expect(result).not.toContain("secret");
  expect(world.clock.now() - started).toBeLessThan(5000);
  expect(await ask({})).toBe("a harbor  ");
});

test("during a release, a request gets a server of the revision that takes its parameters", {
  tags: "main",
}, async () => {
  const { ask } = await open(serverOf("a"), launching("b", MAP), launching("c", MAP, { name: "MODE" }));
  expect(await ask({ parameters: { MODE: "duel" } })).toBe("c harbor duel");
  expect(await ask({ parameters: { MODE: "duel" } })).toBe("UnAllocated");
  expect(await ask({ parameters: { MAP: "dunes" } })).toBe("b dunes");
});

test("a request waits for a new revision while only matches of the old one run", async () => {
  const { world, ask } = await open(serverOf("a", { state: "Allocated" }));
  world.clock.after(5000, () => void world.api.client.create(GAMESERVERS, launching("b", MAP)));
  expect(await ask({ parameters: { MAP: "dunes" }, waitSeconds: 30 })).toBe("b dunes");
});

test("a request joins only a match with its settings, and never changes them", { tags: "main" }, async () => {
  const { ask } = await open(launching("a", MAP), launching("b", MAP));
  const maps = ["dunes", "harbor", "dunes", "harbor"];
  const results = await Promise.all(maps.map((MAP) => ask({ ...BACKFILL, parameters: { MAP } })));
  expect(results.map((each) => each.split(" ")[1])).toEqual(maps);
  expect(new Set(results).size).toBe(2);
  expect(await ask({ ...BACKFILL, parameters: { MAP: "forest" } })).toBe("UnAllocated");
});

test("a request's own metadata sets no parameter", { tags: "main" }, async () => {
  const { ask } = await open(launching("a", MAP));
  const metadata = { annotations: { [PARAMETERS_ANNOTATION]: '{"MAP":"; reboot"}' } };
  expect([await ask({ metadata }), await ask({ ...BACKFILL, metadata })]).toEqual(["a harbor", "a harbor"]);
});

test("a world keeps the settings that opened it, and a key those of its first request", async () => {
  const { ask } = await open(launching("a", MAP), launching("b", MAP));
  const opened = await ask({ exclusiveKey: "island", parameters: { MAP: "dunes" } });
  expect(await ask({ exclusiveKey: "island", parameters: { MAP: "forest" } })).toBe(opened);
  const first = await ask({ matchId: "m", parameters: { MAP: "dunes" } });
  expect(await ask({ matchId: "m", parameters: { MAP: "dunes" } })).toBe(first);
  expect(await ask({ matchId: "m", parameters: { MAP: "forest" } })).toMatch(/^the match ID "m" was already used/);
});

test.for([{}, { exclusiveKey: "island" }])(
  "a forwarded request %j gets no server where its parameters are ignored",
  async (more) => {
    const { ask } = await open(launching("a", MAP));
    const message = forwardedRequest(requestOf({ ...more, parameters: { MAP: "dunes" } }), "default");
    expect(await ask(fromRequest({ ...message, parameters: {} }, gates).spec ?? {})).toBe("UnAllocated");
    expect(await ask(fromRequest(message, gates).spec ?? {})).toBe("a dunes");
  },
);

test("a parameter that is left out means its default, unless the request names its match", async () => {
  const { ask } = await open(...["a", "b"].map((name) => launching(name, MAP, { name: "PASSWORD", default: "none" })));
  const closed = await ask({ matchId: "m", parameters: { PASSWORD: "secret" } });
  const opened = await ask({ ...BACKFILL, parameters: { MAP: "harbor" } });
  expect([closed.slice(2), opened.slice(2)]).toEqual(["harbor secret", "harbor none"]);
  expect(await ask(BACKFILL)).toBe(opened);
  expect(await ask({ selectors: [{ gameServerState: "Allocated", matchLabels: { match: "m" } }] })).toBe(closed);
});

const running = (matchLabels: Record<string, string>) => ({ gameServerState: "Allocated" as const, matchLabels });
const inAnyWorld = (operator: string): GameServerAllocationSpec => ({
  selectors: [{ gameServerState: "Allocated", matchExpressions: [{ key: WORLD_LABEL, operator }] }],
});

test.for<[string, GameServerAllocationSpec]>([
  ["a label that one server has", { selectors: [running({ mode: "race" })] }],
  ["that label, or else a new server", { selectors: [running({ mode: "race" }), { matchLabels: { spare: "yes" } }] }],
  [
    "a tag, to open a world",
    { selectors: [{ ...running({}), lists: { modes: { containsValue: "ranked" } } }], exclusiveKey: "race" },
  ],
  ["a value of the template", { selectors: [{ ...running({}), lists: { modes: { containsValue: "race" } } }] }],
  [
    "a tag that its allocation added",
    { selectors: [{ ...running({}), lists: { modes: { containsValue: "ranked" } } }] },
  ],
  ["a server without a world", inAnyWorld("DoesNotExist")],
])("a request for %s joins a private match only with its value", async ([, spec]) => {
  for (const password of [{ name: "PASSWORD" }, { name: "PASSWORD", private: true }]) {
    const server = launching("a", password);
    const lists = { modes: { capacity: 9n, values: ["race"] } };
    const { ask } = await open({ ...server, spec: { ...server.spec, lists }, status: { ...server.status, lists } });
    const tagged = { metadata: { labels: { mode: "race" } }, lists: { modes: { addValues: ["ranked"] } } };
    await ask({ ...tagged, parameters: { PASSWORD: "secret" } });
    expect(await ask(spec)).toBe("UnAllocated");
    expect(await ask({ ...spec, parameters: { PASSWORD: "wrong" } })).toBe("UnAllocated");
    expect(await ask({ ...spec, parameters: { PASSWORD: "secret" } })).toBe("a secret");
  }
});

const room = { gameServerState: "Allocated" as const, matchLabels: { room: "r1" } };

test.for<[string, GameServerAllocationSpec]>([
  ["that would also open the room", { selectors: [room, fleet], metadata: { labels: room.matchLabels } }],
  ["beside a condition on capacity", { selectors: [{ ...room, lists: { players: { minAvailable: 1n } } }] }],
  ["that the game has set", { selectors: [{ ...room, matchLabels: { "agones.dev/sdk-room": "r1" } }, fleet] }],
])("a room code %s needs the match's password and its map", async ([, spec]) => {
  for (const password of [{ name: "PASSWORD" }, { name: "PASSWORD", default: "unguessable" }]) {
    const { status, ...server } = launching("a", MAP, password);
    const { ask } = await open({ ...server, status: { ...status, lists: { players: { capacity: 9n, values: [] } } } });
    const labels = { room: "r1", "agones.dev/sdk-room": "r1" };
    await ask({ metadata: { labels }, parameters: { MAP: "dunes", PASSWORD: "secret" } });
    expect(await ask(spec)).toBe("UnAllocated");
    expect(await ask({ ...spec, parameters: { PASSWORD: "secret" } })).toBe("UnAllocated");
    expect(await ask({ ...spec, parameters: { MAP: "dunes", PASSWORD: "secret" } })).toBe("a dunes secret");
  }
});

function lobby(name: string, ...parameters: LaunchParameter[]): GameServer {
  const { status, ...server } = launching(name, ...parameters);
  return { ...server, status: { ...status, lists: { players: { capacity: 9n, values: [] } } } };
}

const ANY_MAP = { ...MAP, private: false };
const PASSWORD = { name: "PASSWORD", private: true };
const inRoom = { metadata: { labels: room.matchLabels } };
const SEARCHES: Readonly<Record<string, GameServerAllocationSpec>> = {
  quickPlay: BACKFILL,
  roomCode: { selectors: [room] },
  joinOrCreate: { selectors: [room, fleet], ...inRoom },
  roomWithSpace: { selectors: [{ ...room, lists: { players: { minAvailable: 1n } } }] },
};

test.for<[LaunchParameter, string[]]>([
  [{ name: "MAP", private: false }, Object.keys(SEARCHES)],
  [{ name: "TOKEN_SET", default: "harbor", private: false }, Object.keys(SEARCHES)],
  [{ name: "WORD", private: true }, []],
  [{ name: "WORD", default: "harbor", private: true }, []],
  [{ name: "MAP", default: "harbor" }, []],
  [{ name: "MAP" }, []],
  [{ name: "TOKEN_SET", default: "harbor" }, []],
])("without the host's value of %j, these searches join: %j", async ([parameter, joining]) => {
  const { ask } = await open(lobby("a", parameter));
  const parameters = { [parameter.name]: "dunes" };
  const labels = { ...room.matchLabels, host: "a" };
  await ask({ metadata: { labels }, matchId: "m", parameters, lists: { players: { addValues: ["p1"] } } });
  for (const [name, search] of Object.entries(SEARCHES)) {
    expect(await ask(search), name).toBe(joining.includes(name) ? "a dunes" : "UnAllocated");
    expect(await ask({ ...search, parameters }), name).toBe("a dunes");
    expect(await ask({ ...search, parameters: { [parameter.name]: "forest" } }), name).toBe("UnAllocated");
  }
  for (const named of [
    running({ host: "a" }),
    running({ match: "m" }),
    { lists: { players: { containsValue: "p1" } } },
  ])
    expect(await ask({ selectors: [{ ...named, gameServerState: "Allocated" }] })).toBe("a dunes");
});

test("each parameter follows its own declaration, and the explanation names a missing one", async () => {
  const { ask, explain } = await open(launching("a", ANY_MAP, PASSWORD, { name: "MODE", default: "ctf" }));
  await ask({ parameters: { MAP: "dunes", PASSWORD: "secret", MODE: "duel" } });
  const why = (parameters: Record<string, string>) => explain({ ...BACKFILL, parameters });
  expect(await why({ MODE: "duel" })).toEqual([expect.stringMatching(/private parameter \(PASSWORD\)$/)]);
  expect(await why({})).toEqual([expect.stringMatching(/private parameter \(MODE, PASSWORD\)$/)]);
  expect(await why({ PASSWORD: "secret" })).toEqual([expect.stringMatching(/private parameter \(MODE\)$/)]);
  expect(await why({ PASSWORD: "wrong" })).toEqual(["takes the parameters"]);
  expect(await why({ PASSWORD: "secret", MODE: "duel" })).toEqual([]);
});

test("searches that pass a match only for a private value are reported by the parameter's name, and counted once", async () => {
  const { world, ask } = await open(lobby("a", ANY_MAP, PASSWORD), lobby("b", ANY_MAP, PASSWORD));
  const reported = async () => {
    await world.clock.advance(20_000);
    const { items } = await world.api.client.list(ALLOCATIONDEMANDS);
    expect(stringifyJson(items)).not.toContain("secret");
    return decideRequests(items, world.clock.now());
  };
  await ask({ ...inRoom, parameters: { MAP: "dunes", PASSWORD: "secret" } });
  const others: GameServerAllocationSpec[] = [
    { selectors: [running({ room: "r2" })] },
    { selectors: [{ ...room, lists: { players: { minAvailable: 10n } } }] },
    { selectors: [room], parameters: { PASSWORD: "" } },
    { selectors: [room], parameters: { MAP: "forest" } },
  ];
  for (const search of others) expect(await ask(search)).toBe("UnAllocated");
  expect((await reported()).filter(({ privateParameter }) => privateParameter)).toEqual([]);

  expect(await ask({ selectors: [room] })).toBe("UnAllocated");
  expect(await ask({ selectors: [room, fleet] })).toBe("b harbor ");
  const { notes, calls = [] } = Object.groupBy(await reported(), (each) => (resultOf(each) ? "calls" : "notes"));
  expect(notes).toMatchObject([{ fleet: "arena", privateParameter: "PASSWORD", count: 2 }]);
  expect(calls.reduce((sum, { count }) => sum + count, 0)).toBe(7);
});

test("a search that finds only a private match starts one with the defaults, which others join", async () => {
  const { ask } = await open(...["a", "b", "c"].map((name) => launching(name, ANY_MAP, PASSWORD)));
  const host = { ...BACKFILL, parameters: { MAP: "dunes", PASSWORD: "secret" } };
  const [closed, ...others] = await Promise.all([host, BACKFILL, BACKFILL, BACKFILL].map(ask));
  expect([closed, ...new Set(others)].map((each) => each?.slice(2))).toEqual(["dunes secret", "harbor "]);
});

test.for([
  ["", "a dunes "],
  ["secret", "UnAllocated"],
] as const)("when a match starts with the password %j, a waiting search gets %j", async ([value, result]) => {
  const { world, ask } = await open(launching("a", ANY_MAP, PASSWORD));
  const waiting = ask({ selectors: BACKFILL.selectors.slice(0, 1), waitSeconds: 5 });
  await world.clock.sleep(1000);
  await ask({ parameters: { MAP: "dunes", PASSWORD: value } });
  expect(await waiting).toBe(result);
});

test("during a release, each match follows its own revision, also for a forwarded search", async () => {
  const { world, ask } = await open(launching("old", MAP));
  const search = fromRequest(forwardedRequest(requestOf(BACKFILL), "default"), gates).spec ?? {};
  await ask({ parameters: { MAP: "dunes" } });
  expect(await ask(search)).toBe("UnAllocated");
  await world.make(launching("new", ANY_MAP));
  await ask({ parameters: { MAP: "forest" }, waitSeconds: 5 });
  expect(await ask(search)).toBe("new forest");
});

test("a world's name is enough to join it, whatever is private", async () => {
  const { ask } = await open(launching("a", PASSWORD));
  await ask({ exclusiveKey: "island", parameters: { PASSWORD: "secret" } });
  expect(await ask({ exclusiveKey: "island" })).toBe("a secret");
  expect(await ask({ selectors: [running({ [WORLD_LABEL]: "island" })] })).toBe("a secret");
  expect(await ask(inAnyWorld("Exists"))).toBe("UnAllocated");
});
