import * as fc from "fast-check";
import { expect, test } from "vitest";
import * as simulation from "#tests/fault-simulation/judge/judge.ts";
import { type History, judge, type Observation, storyOf } from "./judge.ts";

const server = "a";
const id = fc.constantFrom("1", "2", "3");
const visit = fc.record({
  start: fc.nat(40),
  step: fc.nat(3),
  game: id,
  allocation: id,
  asked: fc.option(id),
  given: id,
  state: fc.option(fc.constantFrom("Allocated", "Ready", "Shutdown")),
  ending: fc.constantFrom("finished", "cut", "stranded"),
});

/** Matches can overlap, and the oldest entries can have been dropped. */
const histories = fc.tuple(fc.array(visit, { maxLength: 16, size: "max" }), fc.nat(3)).map(
  ([visits, dropped]): History =>
    visits
      .flatMap(({ start, step, game, allocation, asked, given, state, ending }, index) => {
        const match = `match-${index}`;
        const seen: Observation[] = [
          { type: "requested", match, kind: "private", ...(asked && { settings: { MAP: asked } }) },
        ];
        if (ending === "stranded") seen.push({ type: ending, match, server, since: start });
        else {
          if (state) seen.push({ type: "began", match, server, game, state, allocation });
          seen.push({ type: "joined", match, server, game, settings: { MAP: given } }, { type: ending, match, server });
        }
        return seen.map((each, position) => ({ ...each, at: start + position * step }));
      })
      .sort((a, b) => a.at - b.at)
      .slice(dropped),
);

test("a check finds the same violations as the simulation's judge, and tells the same stories", {
  tags: "extra",
}, async () => {
  const broken = new Set<string>();
  await fc.assert(
    fc.property(histories, (history) => {
      const violations = judge(history);
      expect(violations).toEqual(simulation.judge(history));
      for (const violation of violations) {
        broken.add(violation.rule);
        expect(storyOf(violation, history)).toEqual(simulation.storyOf(violation, history));
      }
    }),
  );
  expect(broken.size).toBe(6);
});
