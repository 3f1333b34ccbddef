import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { buildGameServer } from "#controllers/testing/fixtures.ts";
import { annotate, edit } from "./edit.ts";
import { KEYS, type KeyRule, KINDS, SCOPES, type Scope } from "./keys.ts";
import { matchMetadata } from "./names.ts";
import { readMatch } from "./read.ts";
import { type MatchEvent, transition } from "./transition.ts";

const ready = buildGameServer("a", "Ready", { spec: { reuse: { maxMatches: 9 }, launch: { when: "Allocated" } } });
const allocate = (request: GameServerAllocationSpec = {}, now = 1000): MatchEvent => ({
  type: "Allocate",
  request,
  now,
});
const after = (server: GameServer, ...events: MatchEvent[]): GameServer => events.reduce(transition, server);
const running = after(ready, allocate());
const RESET: MatchEvent = { type: "Reset", now: 5000 };

const rules = KINDS.flatMap((kind) => [...KEYS[kind]].map(([key, rule]) => ({ kind, key, rule })));
const endsWith = (scope: Scope, { lasts }: KeyRule): boolean => SCOPES.indexOf(lasts) <= SCOPES.indexOf(scope);

const requests = fc.record(
  {
    idempotencyKey: fc.constant("key"),
    exclusiveKey: fc.constantFrom("castle", "The Keep"),
    claimTimeoutSeconds: fc.constant(30),
    loadSeconds: fc.constant(10),
    parameters: fc.constant({ map: "dunes" }),
    metadata: fc
      .constantFrom("m-1", "m 2")
      .map((id) => matchMetadata({}, {}, id) as Record<string, Record<string, string>>),
  },
  { requiredKeys: [] },
);

test.each<[string, Scope, GameServer, MatchEvent]>([
  ["a join", "allocation", running, allocate()],
  ["Allocate() in a match", "allocation", running, { type: "AllocateByGame", now: 2000 }],
  ["Ready()", "match", running, { type: "End", state: "RequestReady" }],
  ["a new match", "match", ready, allocate()],
  ["a match that the game starts", "match", ready, { type: "AllocateByGame", now: 2000 }],
  ["a reset", "run", running, RESET],
])("%s ends every key of one %s, and none of the server's", (_, scope, server, event) => {
  for (const { kind, key, rule } of rules) {
    const value = after(edit(server, { [kind]: { [key]: "earlier" } }), event).metadata[kind]?.[key];
    if (endsWith(scope, rule)) expect(value, key).not.toBe("earlier");
    else if (rule.lasts === "server") expect(value, key).toBeDefined();
  }
});

test("protected keys in a request change nothing, and an allocation sets no key that the table lacks", async () => {
  const check = (first: GameServerAllocationSpec | null, request: GameServerAllocationSpec): void => {
    const server = first ? after(ready, allocate(first)) : ready;
    const metadata = { labels: { ...request.metadata?.labels }, annotations: { ...request.metadata?.annotations } };
    for (const { kind, key, rule } of rules) if (rule.setBy !== "anyone") metadata[kind][key] = "true";
    const allocated = after(server, allocate(request, 2000));
    expect(after(server, allocate({ ...request, metadata }, 2000))).toEqual(allocated);
    for (const kind of KINDS)
      for (const key in allocated.metadata[kind])
        expect(key === "match" || KEYS[kind].has(key) || ready.metadata[kind]?.[key] !== undefined, key).toBe(true);
  };
  await fc.assert(fc.property(fc.option(requests, { freq: 2 }), requests, check));
});

test("a request still sets the keys that are meant for users", () => {
  const annotations = {
    "stadion.dev/last-run": "Modded",
    "agones.dev/sdk-loaded": "false",
    "agones.dev/sdk-map": "dunes",
  };
  const metadata = { labels: { "agones.dev/sdk-claimed": "true" }, annotations };
  expect(after(ready, allocate({ metadata })).metadata).toMatchObject(metadata);
});

test("a request can set a game's keys, and so confirm its own match", () => {
  const annotations = { "agones.dev/sdk-claimed": "backend", "agones.dev/sdk-loaded": "true" };
  const confirmed = after(ready, allocate({ claimTimeoutSeconds: 5, metadata: { annotations } }));
  expect(confirmed.metadata.annotations).toMatchObject(annotations);
  expect(readMatch(confirmed).pendingClaim).toBeUndefined();
  const loading = after(ready, allocate({ loadSeconds: 10, metadata: { annotations } }));
  expect(readMatch(loading).pendingLoad).toMatchObject({ seconds: 10 });
});

test("a rematch that passes on the annotations of a confirmed match has its own claim timeout", () => {
  const { annotations } = after(ready, allocate({ claimTimeoutSeconds: 5 }), { type: "Confirm" }).metadata;
  const rematch = after(ready, allocate({ claimTimeoutSeconds: 5, metadata: { annotations } }, 60_000));
  expect(readMatch(rematch).pendingClaim).toMatchObject({ start: 60_000, deadline: 65_000 });
});

test.each<[string, (server: GameServer) => GameServer]>([
  ["this version", (server) => after(server, { type: "End", state: "Ready" })],
  ["a writer that clears nothing", (server) => ({ ...server, status: { state: "Ready" } })],
])("a match inherits nothing, not even a confirmation, if %s made the server Ready", async (_, toReady) => {
  const plain = buildGameServer("a", "Ready");
  const check = (earlier: GameServerAllocationSpec[], request: GameServerAllocationSpec): void => {
    const played = after(plain, ...earlier.map((each, at) => allocate(each, 1000 + at)), { type: "Confirm" });
    const events: MatchEvent[] = [allocate(request, 9000), { type: "SetAbandoned", abandoned: true }];
    const next = after(toReady(played), ...events);
    expect(next.metadata).toEqual(after(plain, ...events).metadata);
    expect(readMatch(next).isAbandoned).toBe(true);
  };
  await fc.assert(fc.property(fc.array(requests, { minLength: 1, maxLength: 3 }), requests, check));
});

test("a server does not grow with the rooms whose annotations a director has removed", () => {
  const withRoom = (server: GameServer, id: number): GameServer =>
    annotate(after(server, allocate({ metadata: { annotations: { [`room-${id}`]: "a" } } })), {
      [`room-${id}`]: undefined,
    });
  const sizeAfter = (...ids: number[]): number => JSON.stringify(ids.reduce(withRoom, running).metadata).length;
  expect(sizeAfter(1, 2, 3, 4)).toBe(sizeAfter(1));
});
