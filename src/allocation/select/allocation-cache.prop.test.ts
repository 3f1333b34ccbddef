import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { ELIGIBILITY } from "#rules/gameserver/eligibility.ts";
import { MATCH_UID_ANNOTATION, WORLD_ANNOTATION } from "#rules/match/keys.ts";
import { worldLabelOf } from "#rules/match/names.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { AllocationCache, type Entry } from "./allocation-cache.ts";
import { CandidateIndex } from "./candidate-index.ts";
import { compileSelectors } from "./select.ts";
import { worldId } from "./world-hosts.ts";

const uid = fc.constantFrom("a", "b", "c");
const state = fc.constantFrom("Ready" as const, "Allocated" as const, "Shutdown" as const);
/** Watch events, possibly late or out of order, interleaved with commits. */
const event = fc.oneof(
  fc.record({ type: fc.constant("see" as const), uid, state, age: fc.nat({ max: 3 }) }),
  fc.record({ type: fc.constantFrom("delete" as const, "claim" as const, "lose" as const), uid }),
  fc.record({ type: fc.constantFrom("refresh" as const, "win" as const), uid, state }),
);

/** The servers a request could get, each with its version. */
const offered = ({ index }: AllocationCache): readonly GameServer[] =>
  compileSelectors("default", { selectors: [{}, { gameServerState: "Allocated" }] }, featureGates())
    .flatMap((selector) => index.buckets(selector, ELIGIBILITY.normal))
    .flatMap(({ all }) => all);

test("the index has the newest version of each server once, except while it is being written", async () => {
  await fc.assert(
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: the model's cases stay in one piece, so that a change to the cache cannot hide in a rewritten check
    fc.property(fc.array(event, { maxLength: 60 }), (events) => {
      const cache = new AllocationCache(new CandidateIndex({ nodes: new Map() }), () => ELIGIBILITY.normal);
      const newest = new Map<string, GameServer>();
      const claimed = new Map<string, Entry>();
      let version = 100;
      const serverAt = (uid: string, state: GameServer["status"] & {}, resourceVersion: number): GameServer => {
        const server = serverOf(uid, state);
        return { ...server, metadata: { ...server.metadata, uid, resourceVersion: `${resourceVersion}` } };
      };
      const seen = (server: GameServer): void => {
        const { uid = "" } = server.metadata;
        const known = newest.get(uid);
        if (known && !isNewerVersion(server, known)) return;
        newest.set(uid, server);
      };

      for (const event of events) {
        const { uid } = event;
        const known = newest.get(uid);
        const taken = claimed.get(uid);
        if (event.type === "see") {
          version += 2;
          const server = serverAt(uid, { state: event.state }, version - 3 * event.age);
          // A watch never delivers an older version after a deletion.
          if (!known && event.age > 0) continue;
          cache.observe(server);
          seen(server);
        } else if (event.type === "delete" && known) {
          cache.delete(known);
          if (taken) cache.project(taken, undefined);
          for (const memory of [newest, claimed]) memory.delete(uid);
        } else if (event.type === "claim" && offered(cache).some(({ metadata }) => metadata.uid === uid) && known) {
          const entry = cache.entryOf(known) as Entry;
          cache.project(entry, { ...known, status: { ...known.status, state: "Allocated" } });
          claimed.set(uid, entry);
        } else if ((event.type === "win" || event.type === "refresh") && taken) {
          version += 2;
          const there = serverAt(uid, { state: event.type === "win" ? "Allocated" : event.state }, version);
          cache.observe(there);
          cache.project(taken, undefined);
          claimed.delete(uid);
          seen(there);
        } else if (event.type === "lose" && taken) {
          cache.project(taken, undefined);
          claimed.delete(uid);
        }
        const expected = [...newest.values()].filter(
          ({ metadata, status }) => !claimed.has(metadata.uid ?? "") && status?.state !== "Shutdown",
        );
        const names = (servers: readonly GameServer[]) =>
          servers.map(({ metadata }) => `${metadata.uid} ${metadata.resourceVersion}`).sort();
        expect(names(offered(cache))).toEqual(names(expected));
      }
    }),
    { numRuns: 500 },
  );
});

const nodeName = fc.constantFrom("node-1", "node-2");
const nodeEvent = fc.oneof(
  fc.record({ type: fc.constant("see" as const), uid, nodeName }),
  fc.record({ type: fc.constant("delete" as const), uid }),
  fc.record({ type: fc.constant("toggle" as const), nodeName }),
);

test("the matches on terminating nodes follow their servers and nodes, and stay in their namespace", async () => {
  await fc.assert(
    fc.property(fc.array(nodeEvent, { minLength: 8, maxLength: 20 }), (events) => {
      const terminating = new Set<string | undefined>();
      const isTerminating = ({ status }: GameServer) => terminating.has(status?.nodeName);
      const visited = new Set<GameServer>();
      const cache = new AllocationCache(new CandidateIndex({ nodes: new Map() }), (server) => {
        visited.add(server);
        return isTerminating(server) ? ELIGIBILITY.nodeTerminating : ELIGIBILITY.normal;
      });
      const servers = new Map<string, GameServer>();
      for (const [version, event] of events.entries()) {
        if (event.type === "toggle") {
          if (!terminating.delete(event.nodeName)) terminating.add(event.nodeName);
          visited.clear();
          cache.nodeChanged(event.nodeName);
          // A server that the node kept after its deletion would never be freed.
          expect(visited).toEqual(
            new Set(servers.values().filter(({ status }) => status?.nodeName === event.nodeName)),
          );
        } else if (event.type === "see") {
          const metadata = { namespace: "default", uid: event.uid, resourceVersion: `${version}` };
          const server = { ...serverOf(event.uid, { state: "Allocated", nodeName: event.nodeName }), metadata };
          servers.set(event.uid, server);
          cache.observe(server);
        } else {
          servers.delete(event.uid);
          cache.delete({ ...serverOf(event.uid), metadata: { uid: event.uid } });
        }
      }
      expect(new Set(cache.peersIn("default").terminating())).toEqual(new Set(servers.values().filter(isTerminating)));
      expect([...cache.peersIn("other").terminating(), ...cache.serversIn("other")]).toEqual([]);
    }),
    { numRuns: 30 },
  );
});

test("a world that loses the race for its server to another world has no host", () => {
  const cache = new AllocationCache(new CandidateIndex({ nodes: new Map() }), () => ELIGIBILITY.normal);
  const serverAt = (resourceVersion: string, world?: string): GameServer => {
    const server = world
      ? serverOf("a", { state: "Allocated" }, { [WORLD_LABEL]: worldLabelOf(world) })
      : serverOf("a");
    const annotations: Record<string, string> = world
      ? { [WORLD_ANNOTATION]: world, [MATCH_UID_ANNOTATION]: `a/${world}` }
      : {};
    return { ...server, metadata: { ...server.metadata, uid: "a", resourceVersion, annotations } };
  };
  const hosts = () => ["guild", "clan"].map((key) => cache.hosts.of(worldId("default", key))?.server.metadata.name);
  cache.observe(serverAt("1"));
  const entry = cache.entryOf(serverAt("1")) as Entry;
  cache.project(entry, serverAt("1", "guild"));
  expect(hosts()).toEqual(["a", undefined]);
  cache.observe(serverAt("2", "clan"));
  cache.project(entry, undefined);
  expect(hosts()).toEqual([undefined, "a"]);
});
