import { expect, test } from "vitest";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { ControllerInformers } from "../informers.ts";
import { buildFleet, buildGameServer, buildSet, IN_SET } from "../testing/fixtures.ts";
import { ScriptedInformer } from "../testing/scripted-informer.ts";
import { MAX_STARTS } from "./decide-new-server.ts";
import { FleetCapacities } from "./fleet-capacities.ts";

const fleet = buildFleet(1);

function open() {
  const fleets = new ScriptedInformer<Fleet>();
  const gameServerSets = new ScriptedInformer<GameServerSet>();
  const gameServers = new ScriptedInformer<GameServer>();
  const capacities = new FleetCapacities(
    { fleets, gameServerSets, gameServers } as unknown as ControllerInformers,
    new NodeCounts(),
  );
  fleets.put(fleet);
  for (const name of ["old", "new"]) gameServerSets.put(buildSet(name, 1));
  const report = (name: string, state: GameServerState, capacity: bigint, set = "new"): void => {
    const ownerReferences = IN_SET.ownerReferences?.map((owner) => ({ ...owner, name: set, uid: `uid-${set}` }));
    const metadata = { ownerReferences, labels: { "agones.dev/fleet": "arena" } };
    gameServers.put(buildGameServer(name, state, { metadata, status: { counters: { rooms: { capacity } } } }));
  };
  /** Each as `NAME FIRST LAST`. */
  const starts = () =>
    (capacities.serversOf(fleet).starts ?? []).map(
      ({ metadata, first, last }) =>
        `${metadata.name} ${first.counters?.rooms?.capacity} ${last.counters?.rooms?.capacity}`,
    );
  return { fleets, gameServerSets, report, starts };
}

test("remembers each server's first and last capacity while it is Ready, until its fleet is deleted", () => {
  const { fleets, report, starts } = open();
  report("a", "Scheduled", 64n);
  report("a", "Ready", 8n);
  report("b", "Ready", 16n);
  report("a", "Ready", 10n);
  report("a", "Allocated", 2n);
  fleets.delete(buildFleet(1, { metadata: { name: "duel" } }));
  expect(starts()).toEqual(["a 8 10", "b 16 16"]);
  fleets.delete(fleet);
  expect(starts()).toEqual([]);
});

test("keeps the latest starts of each set, and those of a deleted set until the next start", () => {
  const { gameServerSets, report, starts } = open();
  const names = Array.from({ length: MAX_STARTS + 2 }, (_, serial) => `s${serial}`);
  const expected = names.map((name) => `${name} 8 8`);
  report("a", "Ready", 4n, "old");
  for (const name of names.slice(0, -1)) report(name, "Ready", 8n);
  gameServerSets.delete(buildSet("old", 1));
  expect(starts()).toEqual(["a 4 4", ...expected.slice(1, -1)]);
  report(names.at(-1) ?? "", "Ready", 8n);
  expect(starts()).toEqual(expected.slice(2));
});
