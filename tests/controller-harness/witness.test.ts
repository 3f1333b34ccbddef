import { expect, onTestFinished, test } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { openAllocationWorld, serverOf } from "./allocation.ts";
import { changeObject, fleetOf, templateOf } from "./changes.ts";
import { Faults } from "./faults.ts";
import { Witness } from "./witness.ts";

/** The controllers create a server six seconds after its set was scaled to zero. Their watch ends after `watchedMs`. */
async function violationsOfLateCreate(watchedMs: number) {
  const { api, clock, random } = await openAllocationWorld();
  const faults = new Faults(0, random);
  const witness = new Witness(api.objects, clock, faults);
  onTestFinished(() => witness.stop());
  const controllers = faults.client(witness.client(api.client), clock);
  const set = await api.client.create(GAMESERVERSETS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServerSet",
    metadata: { name: "old", namespace: "default" },
    spec: { replicas: 1, template: templateOf("1") },
  });
  const cut = new AbortController();
  void Array.fromAsync(await controllers.watch(GAMESERVERSETS, { signal: cut.signal })).catch(() => {});
  await changeObject(api.client, GAMESERVERSETS, "old", (each) => ({ ...each, spec: { ...each.spec, replicas: 0 } }));
  await clock.advance(0);
  await clock.advance(watchedMs);
  cut.abort();
  await clock.advance(0);
  await clock.advance(6000 - watchedMs);

  const server = serverOf("late", { state: "Creating" }, { "agones.dev/gameserverset": "old" });
  const owner = { apiVersion: set.apiVersion, kind: set.kind, name: "old", uid: set.metadata.uid, controller: true };
  await controllers.create(GAMESERVERS, {
    ...server,
    metadata: { ...server.metadata, ownerReferences: [owner] },
  } as GameServer);
  await clock.advance(0);
  witness.check();
  return witness.violations;
}

test("the controllers may act on a set's earlier size while their watch is down", async () => {
  expect(await violationsOfLateCreate(3900)).toEqual([]);
});

test("they may not once they have watched the sets for four seconds", async () => {
  expect(await violationsOfLateCreate(4100)).toEqual(["set old wants 0 servers and has 1"]);
});

test.for([
  [0, []],
  [1, ["a fleet of 1 asks its sets for 7 servers"]],
] as const)("beside a set that has yet to shrink, a new set of %i gives %j", async ([replicas, violations]) => {
  const { api, clock, random } = await openAllocationWorld();
  const witness = new Witness(api.objects, clock, new Faults(0, random));
  onTestFinished(() => witness.stop());
  const { apiVersion, kind, metadata } = await api.client.create(FLEETS, fleetOf("arena", 1, "2"));
  const ownerReferences = [{ apiVersion, kind, name: "arena", uid: metadata.uid ?? "", controller: true }];
  const setOf = (version: string, count: number) => ({
    apiVersion,
    kind: "GameServerSet",
    metadata: { name: `arena-${version}`, namespace: "default", ownerReferences },
    spec: { replicas: count, template: templateOf(version) },
  });
  await api.client.create(GAMESERVERSETS, setOf("1", 6) as GameServerSet);
  await witness.client(api.client).create(GAMESERVERSETS, setOf("2", replicas) as GameServerSet);
  await clock.advance(0);
  witness.check();
  expect(witness.violations).toEqual(violations);
});
