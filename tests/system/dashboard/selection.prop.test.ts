/** The dashboard's dry run scans a list, and the engine's searches an index. They must tell the same. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { NODES } from "#api/core/resources.ts";
import { explainSelection } from "#dashboard/selection.ts";
import { observedEligibility } from "#operations/eligibility.ts";
import { retired } from "#rules/gameserver/drain.ts";
import { withWorld } from "#rules/match/testing/world-fixture.ts";
import { openAllocationWorld, removeServer, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { cordon, SPOT_TAINT, setReady, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";

const FLEET = "agones.dev/fleet";
const NODE_NAMES = ["healthy", "cordoned", "not-ready", "leaving", "terminating", "terminating"];
const often = <T>(usual: T, ...others: T[]): fc.Arbitrary<T> => fc.constantFrom(usual, usual, ...others);

const traits = fc.record({
  state: often<"Allocated" | "Ready" | "Reserved" | "Shutdown">("Allocated", "Ready", "Ready", "Reserved", "Shutdown"),
  nodeName: often("healthy", ...NODE_NAMES),
  fleet: often("arena", "duel"),
  labels: fc.constantFrom<Record<string, string>>({}, { match: "m1" }, { code: "K7" }, { code: "K7", match: "m2" }),
  rooms: fc.bigInt({ min: 0n, max: 4n }),
  players: fc.subarray(["ana", "bo", "cy"]),
  world: often<string | undefined>(undefined, "castle", "cave"),
  isRetired: often(false, false, true),
});
type Traits = typeof traits extends fc.Arbitrary<infer T> ? T : never;

function serverWith({ state, nodeName, fleet, labels, rooms, players }: Traits, name: string): GameServer {
  const lists = { players: { capacity: 3n, values: state === "Ready" ? [] : players } };
  const counters = { rooms: { count: rooms, capacity: 4n } };
  return serverOf(name, { state, nodeName, counters, lists }, { [FLEET]: fleet, server: name, ...labels });
}

const selector: fc.Arbitrary<GameServerSelector> = fc.record({
  gameServerState: fc.constantFrom("Ready", "Allocated"),
  matchLabels: often<Record<string, string>>(
    {},
    { [FLEET]: "arena" },
    { match: "m1" },
    { code: "K7" },
    { server: "s0" },
  ),
  counters: often<NonNullable<GameServerSelector["counters"]>>({}, { rooms: { minAvailable: 1n } }),
  lists: often<NonNullable<GameServerSelector["lists"]>>({}, {}, { players: { containsValue: "ana" } }),
});

const spec: fc.Arbitrary<GameServerAllocationSpec> = fc.record({
  selectors: fc.array(selector, { minLength: 1, maxLength: 3 }),
  exclusiveKey: often<string | undefined>(undefined, "castle", "tower"),
  excludeServers: often<string[]>([], ["s0"], ["s1", "s2"]),
  metadata: often<GameServerAllocationSpec["metadata"]>({}, { labels: { code: "K7" } }, { labels: { match: "m1" } }),
  counters: often<GameServerAllocationSpec["counters"]>(
    {},
    { rooms: { action: "Increment", amount: 2n } },
    { rooms: { action: "Increment", amount: 5n } },
  ),
  lists: often<GameServerAllocationSpec["lists"]>({}, { players: { addValues: ["ana", "di"], holdSeconds: 30 } }),
});

test("the dashboard and the engine agree on whether a request gets a server, on which, and on why", {
  tags: "extra",
}, async () => {
  const world = await openAllocationWorld();
  const { client } = world.api;
  for (const node of new Set(NODE_NAMES)) await new Nodes(client).add(node);
  await cordon(client, "cordoned");
  await taint(client, "leaving", "karpenter.sh/disrupted");
  await taint(client, "terminating", SPOT_TAINT);
  await setReady(client, "not-ready", "False");
  const eligibilityOf = observedEligibility((await client.list(NODES)).items, []);
  const engine = await world.engine();
  const list = async (): Promise<readonly GameServer[]> => (await client.list(GAMESERVERS)).items;
  const seen = new Set<string>();

  const agree = async (all: Traits[], specs: GameServerAllocationSpec[]): Promise<void> => {
    for (const { metadata } of await list()) await removeServer(world, metadata.name ?? "");
    for (const [position, each] of all.entries()) {
      const made = await client.create(GAMESERVERS, serverWith(each, `s${position}`));
      const marked = each.world ? withWorld(made, each.world) : made;
      await client.update(GAMESERVERS, each.isRetired ? retired(marked) : marked);
    }
    await world.settle();
    const servers = await list();
    for (const each of specs) {
      const result = await engine.allocate("default", requestOf(each), { dryRun: true });
      const { selectors, used, eligibility, refusal } = explainSelection(each, servers, gates, eligibilityOf);
      seen.add(eligibility?.rank ?? (refusal ? "refused world" : "no server"));
      expect(used !== undefined).toBe(result.state === "Allocated");
      expect(selectors.map(({ matched }) => matched.length)).toEqual(result.explanation?.map(({ matched }) => matched));
      if (result.state !== "Allocated") {
        expect(selectors.flatMap(({ matched }) => matched)).toEqual([]);
        expect(refusal).toBe(result.errorInfo?.metadata?.message);
        continue;
      }
      const { uid } = result.gameServer.metadata;
      const given = selectors[used ?? -1]?.matched.find(({ metadata }) => metadata.uid === uid);
      expect(given && eligibilityOf(given)).toBe(eligibility);
    }
  };
  const specs = fc.array(spec, { minLength: 40, maxLength: 40 });
  await fc.assert(fc.property(fc.array(traits, { minLength: 1, maxLength: 7 }), specs, agree), { numRuns: 20 });
  // Random cases rarely name a match on a terminating node.
  const labels = { match: "m1" };
  await agree(
    [
      {
        state: "Allocated",
        nodeName: "terminating",
        fleet: "arena",
        labels,
        rooms: 0n,
        players: [],
        world: undefined,
        isRetired: false,
      },
    ],
    [{ selectors: [{ gameServerState: "Allocated", matchLabels: labels }] }],
  );
  expect([...seen].sort()).toEqual(["LastResort", "Never", "Normal", "no server", "refused world"]);
});
