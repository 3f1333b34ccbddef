/**
 * `npm test [-- FILTER…]`: runs the fast tier, or all tests that match a filter.
 * `npm run test:slow` passes `--slow`, and runs the other tier. The last line is `N passed, N failed`.
 * `STADION_CASES` multiplies the number of random cases. It defaults to 0.2 for a plain `npm test`, and otherwise to 1.
 */
import { parseCLI } from "vitest/node";
import { FAST_TIER, SLOW_TIER } from "./tests/tiers.ts";
import { runTests } from "./tests/vitest.ts";

const args = process.argv.slice(2).map((arg) => (arg === "--slow" ? SLOW_TIER : arg));
const { filter, options } = parseCLI(["vitest", "run", ...args], { allowUnknownOptions: true });
const selects = filter.length > 0 || options.testNamePattern || options.tagsFilter || options.config;

if (process.platform !== "linux" && !options.config)
  console.log("The tests that need Linux are skipped on this system. They include those that start a cluster.");

if (!selects) process.env.STADION_CASES ||= "0.2";
process.exitCode = runTests(selects ? args : [FAST_TIER, ...args]) ? 0 : 1;
