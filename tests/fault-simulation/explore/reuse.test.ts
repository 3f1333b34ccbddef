/**
 * Reuse costs no players. Each game meets the same parties with and without it.
 * `ALL_GAMES=1` runs every game, and gives every third an adaptive buffer.
 * @module-tag slow
 * @module-tag full
 */
import { expect, test } from "vitest";
import { select } from "../judge/history.ts";
import { describeFailure, explore } from "./explore.ts";
import { consistent, type Feature } from "./features.ts";

const HABITS: Feature[] = [
  "slow-load",
  "slow-save",
  "outlasts-sigterm",
  "hangs-on-second-start",
  "liveness-probe",
  "startup-probe",
  "crashes-on-parameter",
  "watches-last-allocated",
  "ready-again",
  "no-sdk",
];
const GAMES = [[], ...HABITS.map((habit) => [habit])]
  .flatMap((game): Feature[][] => [game, ["launch", ...game]])
  .filter((game) => consistent(game).length === game.length);
const CASES: Feature[][] = process.env.ALL_GAMES
  ? GAMES.map((game, index) => (index % 3 === 0 ? [...game, "adaptive-buffer"] : game))
  : [["launch", "hangs-on-second-start"], ["slow-save"]];
/** About 120 requests. */
const ROUNDS = 3;

async function play(features: readonly Feature[]) {
  // It covers the demand during a start. In a fleet that is often empty, chance would decide the comparison.
  const buffer = features.includes("startup-probe") ? 18 : features.includes("slow-load") ? 11 : 6;
  const { history, failures } = await explore(1, ["autoscaler", ...features], { rounds: ROUNDS, buffer });
  expect(failures.map(describeFailure)).toEqual([]);
  expect(select(history, "cut")).toEqual([]);
  const refused = select(history, "called", { call: "allocate" }).filter(({ server }) => !server);
  return {
    requests: select(history, "requested").length,
    unserved: refused.length + select(history, "stranded").length,
  };
}

test.for(CASES.map((features) => [features]))(
  "at most 1 more request in 100 is unserved with %j",
  { timeout: 300_000 },
  async ([features = []]) => {
    const [plain, reused] = [await play(features), await play(["reuse", ...features])];
    expect(reused.requests).toBe(plain.requests);
    expect(reused.unserved).toBeLessThanOrEqual(plain.unserved + plain.requests / 100);
  },
);
