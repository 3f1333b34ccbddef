/** The trackers that follow the events of servers and nodes, against a count of the caches in each pass. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isDeletable, isInSet, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { startingServers, timeLeft } from "#rules/fleet/start-problems.ts";
import { nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { cases } from "#tests/random-cases.ts";
import type { ControllerInformers } from "../informers.ts";
import { batch, ChangingCaches, FLEET, SETS } from "../testing/changing-caches.ts";
import { probationMs } from "./decide-health.ts";
import { LaunchBlame } from "./launch-blame.ts";
import { MatchEnds } from "./match-ends.ts";
import { RolloutObserver } from "./rollout-observer.ts";

const pass = fc.record({
  batch,
  waitMs: fc.constantFrom(0, 1000, 20_000, 130_000),
  minReadySeconds: fc.constantFrom(0, 0, 0, 200),
  /** The set of a revision can be missing at first, and can be deleted and made again. */
  current: fc.constantFrom(...Array<"new">(6).fill("new"), "old" as const, undefined),
});

function recountDrain({ gameServers, nodes }: ControllerInformers, current: GameServerSet | undefined) {
  const placed = gameServers.lister.list().filter((server) => isInSet(server) && server.status?.nodeName);
  const out = placed.filter(({ status }) => {
    const node = nodes.lister.get(status?.nodeName ?? "");
    return node && nodeAvailability(node) !== "Available";
  });
  const idle = out.filter((server) => isDeletable(server) && !isBeingDeleted(server) && !waitsForPlayers(server));
  return {
    ...(idle.length > 0 && { sinceDrain: 0 }),
    isEvacuating: idle.length > 0 && out.length === placed.length,
    stranded: idle.filter((server) => !current || !isControlledBy(server, current)).length,
  };
}

test("an observation equals a recount, also after missed events", async () => {
  await fc.assert(
    fc.property(fc.array(pass, { maxLength: 10, size: "max" }), async (passes) => {
      await using caches = new ChangingCaches();
      const { informers, clock } = caches;
      const [endings, blame] = [{ onFirstSeen: () => {} }, new LaunchBlame()];
      const ends = new MatchEnds(endings, blame, clock);
      const observer = new RolloutObserver({ informers, clock, blame, endings, ends }, () => {});
      let current: GameServerSet | undefined;
      let upSince = new Map<string | undefined, number>();
      let lastStart = -Infinity;
      const isNew = (server: GameServer) => !!current && isControlledBy(server, current);
      informers.gameServers.addHandler({
        update: (server, old) => {
          const since = upSince.get(server.metadata.annotations?.[REPLACES_ANNOTATION]);
          if (since !== undefined && isNew(server) && isActive(server) && server.status?.state !== old.status?.state)
            upSince.getOrInsert(server.metadata.name, since);
        },
      });
      await caches.start();

      for (const [turn, { minReadySeconds, ...step }] of passes.entries()) {
        await caches.apply(step.batch);
        await clock.advance(step.waitMs);
        current = step.current && SETS[step.current];
        const fleet = { ...FLEET, spec: { ...FLEET.spec, minReadySeconds } };
        const seen = observer.observe(fleet, { change: "None", current, fallback: undefined, old: [], rollout: {} });

        const [now, limitMs] = [clock.monotonic(), probationMs(fleet, current)];
        const living = informers.gameServers.lister
          .list()
          .filter((server) => isNew(server) && !isTerminal(server) && !isBeingDeleted(server));
        const up = living.filter(isActive);
        if (turn > 0 && up.some(({ metadata }) => !upSince.has(metadata.name))) lastStart = now;
        upSince = new Map(up.map(({ metadata: { name } }) => [name, upSince.get(name) ?? now]));
        const upMs = ({ metadata }: GameServer) => Math.min(limitMs, now - (upSince.get(metadata.name) ?? now));
        const uptimes = seen?.uptimes.flatMap(({ ms, ready, busy }) => [
          ...Array(ready).fill(`true ${ms}`),
          ...Array(busy).fill(`false ${ms}`),
        ]);
        expect(uptimes?.sort()).toEqual(up.map((each) => `${each.status?.state === "Ready"} ${upMs(each)}`).sort());
        const timing = { scheduledAt: () => undefined, now: clock.now() };
        expect(seen).toMatchObject({
          ...recountDrain(informers, current),
          hasSurvived: up.some((server) => upMs(server) >= limitMs),
          sinceLastStart: now - lastStart,
          stuck: startingServers(living).filter((server) => timeLeft(server, timing) <= 0).length,
        });
      }
    }),
    { numRuns: cases(50) },
  );
});
