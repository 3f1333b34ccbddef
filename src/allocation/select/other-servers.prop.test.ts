/** Whether a request may have a running match depends on the request and that match alone, unless its node is leaving. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { replacedServer } from "#rules/allocation/testing/replaced-server.ts";
import { PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { cases } from "#tests/random-cases.ts";

const LABELS = { room: "r1", mode: "ctf", host: "it" };
const listing = (...values: string[]) => ({ lists: { players: { capacity: 9n, values } } });

const match = fc
  .record({
    isReplaced: fc.boolean(),
    private: fc.constantFrom(undefined, true, false),
    value: fc.constantFrom("open", "x"),
  })
  .map(({ isReplaced, value, ...privacy }): GameServer => {
    const { metadata, spec, ...rest } = serverOf("it", { state: "Allocated", ...listing("ana") }, LABELS);
    const launch = { when: "Allocated" as const, parameters: [{ name: "LOBBY_KEY", default: "open", ...privacy }] };
    const annotations = { ...metadata.annotations, [PARAMETERS_ANNOTATION]: JSON.stringify({ LOBBY_KEY: value }) };
    const server = { ...rest, metadata: { ...metadata, annotations }, spec: { ...spec, launch } };
    return isReplaced ? replacedServer(server) : server;
  });

const labels = fc.subarray(Object.entries(LABELS)).map((entries) => Object.fromEntries(entries));

const request = fc
  .record({
    matchLabels: labels,
    lists: fc.constantFrom<GameServerSelector["lists"]>(undefined, undefined, { players: { containsValue: "ana" } }),
    fallback: fc.boolean(),
    exclusiveKey: fc.constantFrom(undefined, undefined, "r1", "castle"),
    parameters: fc.constantFrom(undefined, undefined, { LOBBY_KEY: "x" }),
  })
  .map(
    ({ matchLabels, lists, fallback, ...rest }): GameServerAllocationSpec => ({
      ...rest,
      selectors: [{ gameServerState: "Allocated", matchLabels, lists }, ...(fallback ? [{}] : [])],
      excludeServers: ["first", "second"],
    }),
  );

const other = (name: string) =>
  fc
    .tuple(fc.constantFrom("Ready", "Allocated"), labels, fc.subarray(["ana"]))
    .map(([state, own, values]) => serverOf(name, { state, ...listing(...values) }, own));

test("no other server changes who may join a match", async () => {
  const seen = new Set<boolean>();
  await fc.assert(
    fc.asyncProperty(
      match,
      fc.array(request, { minLength: 12, maxLength: 12 }),
      other("first"),
      other("second"),
      async (it, requests, first, second) => {
        const world = await openAllocationWorld();
        const engine = await world.engine();
        const joinedWith = async (server: GameServer): Promise<boolean[]> => {
          await world.make(server);
          await world.settle();
          const results = requests.map((spec) => engine.allocate("default", requestOf(spec), { dryRun: true }));
          return (await world.until(Promise.all(results))).map(
            (each) => each.state === "Allocated" && nameOf(each) === "it",
          );
        };
        const alone = await joinedWith(it);
        for (const server of [first, second]) expect(await joinedWith(server)).toEqual(alone);
        for (const each of alone) seen.add(each);
      },
    ),
    { numRuns: cases(20) },
  );
  expect(seen).toEqual(new Set([true, false]));
});
