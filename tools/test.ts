/**
 * `npm test [-- FILTER…]`: runs the tests that are not tagged `slow`, or all tests that match a filter.
 * `npm run test:slow` runs those tagged `slow`. The last line is `N passed, N failed`.
 */
import { parseCLI } from "vitest/node";
import { FAST_TIER, runTests } from "./tests/vitest.ts";

const args = process.argv.slice(2);
const { filter, options } = parseCLI(["vitest", "run", ...args], { allowUnknownOptions: true });
const selects = filter.length > 0 || options.testNamePattern || options.tagsFilter || options.config;

if (process.platform !== "linux" && !options.config)
  console.log("The tests that need Linux are skipped on this system. They include those that start a cluster.");

process.exitCode = runTests(selects ? args : [FAST_TIER, ...args]) ? 0 : 1;
