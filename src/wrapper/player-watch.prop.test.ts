/** Random answers, joins, outages and pauses. The judge knows only what happened to the game and its server. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { cases } from "#tests/random-cases.ts";
import { BROKEN, SILENT, WatchedGame } from "./testing/watched-game.ts";

const step = fc.record({
  change: fc.oneof(
    fc.record({ answer: fc.constantFrom(0, 0, 0, 1, SILENT, SILENT, BROKEN) }),
    fc.record({ sdk: fc.constantFrom("up", "up", "down", "cut off") }),
    fc.record({ queryMs: fc.constantFrom(0, 300, 4900) }),
    fc.constantFrom("join" as const, "pause" as const),
  ),
  seconds: fc.integer({ min: 1, max: 25 }),
});
const limit = fc.integer({ min: 1, max: 30 });

test("a match ends only when it has been empty, and a game fails only when it has been silent", async () => {
  const run = fc.property(
    limit,
    limit,
    fc.array(step, { maxLength: 25, size: "max" }),
    async (empty, silent, steps) => {
      const game = new WatchedGame({ maxEmptySeconds: empty, maxSilentSeconds: silent });
      let [inUseAt, answeredAt, sdkUpAt] = [0, 0, 0];
      const joins: number[] = [];
      game.onAnswer = (answer) => {
        if (answer !== 0) inUseAt = game.seconds;
        if (answer !== SILENT) answeredAt = game.seconds;
      };
      game.follow();
      for (const { change, seconds } of steps) {
        if (change === "join") joins.push(game.allocate().seconds);
        else if (change === "pause") game.pause(600);
        else Object.assign(game, change);
        if (change === "pause") inUseAt = game.seconds;
        for (let second = 0; second < seconds; second++) {
          const wasHealthy = game.watch.isHealthy;
          await game.pass(1);
          if (game.sdk === "up") sdkUpAt = game.seconds;
          if (wasHealthy && !game.watch.isHealthy) expect(game.seconds - answeredAt).toBeGreaterThanOrEqual(silent);
          const { endedAt } = game;
          if (endedAt === undefined) continue;
          expect(joins).not.toEqual([]);
          // An SDK server that has just been cut off cannot know of a join.
          expect(endedAt - sdkUpAt).toBeLessThanOrEqual(10);
          const known = joins.filter((at) => at < sdkUpAt - (game.sdk === "up" ? 0 : 10));
          expect(endedAt - Math.max(inUseAt, ...known)).toBeGreaterThanOrEqual(empty);
          return;
        }
      }
      await Object.assign(game, { answer: SILENT, sdk: "up" }).pass(5);
      let hasFailed = false;
      for (let second = 0; second < silent + 20; second++, await game.pass(1)) hasFailed ||= !game.watch.isHealthy;
      expect(hasFailed || game.endedAt !== undefined).toBe(true);
      await Object.assign(game, { answer: 0 })
        .allocate()
        .pass(empty + 25);
      expect(game.endedAt).toBeDefined();
    },
  );
  await fc.assert(run, { numRuns: cases(100) });
});
