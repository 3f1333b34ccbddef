/**
 * Sets are scaled, deleted and created again while their creations fail or arrive late, and while the watch lags.
 * `STADION_CASES=40 npm test -- reserved-ports.prop` tries more cases.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { test } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { statusError, unlessNotFound } from "#api/meta/status.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { gameServer, gameServerSpec } from "#tests/cli-harness/command-line.ts";
import { withLateCache } from "#tests/controller-harness/late-cache.ts";
import { cases, IS_LONG_SEARCH } from "#tests/random-cases.ts";
import { createGameServerSetController } from "./controller.ts";

const RUNS = cases(12);
const RANGE = { min: 7000, max: 7002 };
/** Longer than the API server lets a request take. */
const LATE_MS = 70_000;

const step = fc.record({
  do: fc.constantFrom("scale", "scale", "scale", "deleteSet", "deleteSet", "collect", "arrive", "hide", "show"),
  name: fc.constantFrom("a", "b"),
  replicas: fc.integer({ min: 1, max: 3 }),
});
const fates = fc.array(fc.constantFrom("ok", "slow", "late", "unanswered", "lost", "rejected"), { minLength: 8 });

const setOf = (name: string, replicas: number): GameServerSet => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServerSet",
  metadata: { namespace: "default", name },
  spec: { replicas, template: { spec: gameServerSpec } },
});

test("a reserved port goes to one server, and is free again once its set and server are gone", {
  timeout: Math.max(20_000, RUNS * 1000),
}, async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 16 }), fates, async (steps, planned) => {
      const [fatesLeft, underWay] = [[...planned], [] as (() => unknown)[]];
      const nextFault = (): Fault | undefined => {
        const fate = fatesLeft.shift();
        if (fate === "slow") return { type: "delay", until: new Promise<void>((resolve) => underWay.push(resolve)) };
        if (fate === "late") return { type: "commit-late", hold: (it) => underWay.push(() => it().catch(() => {})) };
        if (fate === "rejected") return { type: "refuse", error: statusError("Forbidden", "exceeded quota") };
        return fate === "lost" ? { type: "refuse" } : fate === "unanswered" ? { type: "lose-response" } : undefined;
      };
      const { api, clock, ports, hide, show } = await withLateCache(
        createGameServerSetController,
        (client) => withFaults(client, ({ verb }) => (verb === "create" ? nextFault() : undefined)),
        RANGE,
      );
      const { client } = api;
      const servers = async () => (await client.list(GAMESERVERS)).items;
      const actions = {
        scale: async (name: string, replicas: number) =>
          (await unlessNotFound(
            client.patch(GAMESERVERSETS, "default", name, { type: "merge", patch: { spec: { replicas } } }),
          )) ?? client.create(GAMESERVERSETS, setOf(name, replicas)),
        deleteSet: (name: string) => unlessNotFound(client.delete(GAMESERVERSETS, "default", name)),
        /** Removes the servers whose names begin with the set's. */
        collect: async (prefix: string): Promise<void> => {
          // Not covered: a creation that arrives after its repeat has made a server, and that server has gone.
          await actions.arrive();
          for (const { name = "" } of (await servers()).map(({ metadata }) => metadata)) {
            if (!name.startsWith(prefix)) continue;
            const patch = { metadata: { finalizers: null } };
            await client.patch(GAMESERVERS, "default", name, { type: "merge", patch });
            await client.delete(GAMESERVERS, "default", name);
          }
        },
        arrive: (): Promise<unknown> => Promise.all(underWay.splice(0).map((commit) => commit())),
        hide: () => {
          if (!isHidden) hide(GAMESERVERS.plural);
          isHidden = true;
        },
        show: () => {
          show(GAMESERVERS.plural);
          isHidden = false;
        },
      };
      let isHidden = false;
      const ending = (["arrive", "show"] as const).map((action) => ({ do: action, name: "", replicas: 0 }));
      try {
        for (const { do: action, name, replicas } of [...steps, ...ending]) {
          await actions[action](name, replicas);
          await clock.advance(500);
          const held = (await servers()).flatMap(({ spec }) => spec.ports?.[0]?.hostPort ?? []);
          assert.deepEqual(held, [...new Set(held)], "two servers hold one port");
        }
      } finally {
        fatesLeft.length = 0;
        await actions.arrive();
      }

      for (const name of ["a", "b"]) await actions.deleteSet(name);
      await clock.advance(LATE_MS);
      await actions.collect("");
      await clock.advance(0);
      for (let port = RANGE.min; port <= RANGE.max; port++)
        assert(ports.reserve(gameServer(`last-${port}`), "last"), "a port was never released");
    }),
    { numRuns: RUNS, endOnFailure: !IS_LONG_SEARCH },
  );
});
