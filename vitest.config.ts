import { defaultExclude, defineConfig } from "vitest/config";
import { PropertiesFirst } from "./tools/tests/sequencer.ts";
import { FAST_TIER, slowFiles } from "./tools/tests/tiers.ts";

const IS_LINUX = process.platform === "linux";
const IS_FAST_TIER = process.argv.includes(FAST_TIER);

/** Their harness finds processes in /proc, so other systems leave them out. */
const PROCESS_TESTS = ["tests/{system,game-table,clients,wire}/**"];
const leftOut = [...(IS_LINUX ? [] : PROCESS_TESTS), ...(IS_FAST_TIER ? slowFiles(import.meta.dirname) : [])];

// The fast tier never runs in watch mode.
const execArgv = IS_FAST_TIER ? [`--import=${new URL("tools/tests/direct-imports.ts", import.meta.url)}`] : [];

const setupFiles = ["tools/tests/property-seed.ts", "tools/tests/no-bare-patterns.ts", "tools/tests/compile-cache.ts"];

export const nativeModules = {
  // Node loads the sources itself, because Vite's own modules make every call across files slower.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // The workers, and the programs that tests start, compile each file only once.
  env: { NODE_COMPILE_CACHE: `${import.meta.dirname}/node_modules/.cache/compile` },
  execArgv,
};

export const fullTag = { name: "full", description: "Left out of a smoke run. See tests/README.md." };

/** Unit and property tests sit beside the source; whole-system tests live in `tests/` and start real processes. */
export default defineConfig({
  test: {
    // Half of what a system test does is to wait; four files at once keep two cores busy.
    // The fast tier waits less, and each worker has to load and compile the sources again.
    maxWorkers: IS_FAST_TIER ? 3 : 4,
    tags: [
      { name: "slow", description: "Left out of a plain `npm test`. See tests/README.md.", timeout: 120_000 },
      { name: "extra", description: "Like `slow`, but with the ordinary time limit." },
      { name: "main", description: "Keeps a feature's main path in `npm test`, although its file is tagged `extra`." },
      { name: "linux", description: "Skipped on other systems.", ...(!IS_LINUX && { skip: true }) },
      fullTag,
    ],
    sequence: { sequencer: PropertiesFirst },
    slowTestThreshold: 5_000,
    projects: [
      {
        test: {
          name: "unit",
          ...nativeModules,
          include: ["{src,examples,tools,benchmarks}/**/*.test.ts"],
          exclude: [...defaultExclude, ...leftOut],
          setupFiles,
          // No module holds state, so test files may share a worker and load each module once.
          isolate: false,
          testTimeout: 20_000,
          hookTimeout: 60_000,
          // A condition comes as late as a busy machine lets it; a test still fails when it never comes.
          expect: { poll: { timeout: 15_000 } },
        },
      },
      {
        test: {
          name: "system",
          ...nativeModules,
          isolate: false,
          include: ["tests/**/*.test.ts"],
          // Of configurations of their own: they need more than npm brings.
          exclude: ["tests/{kubernetes,conformance,package,platforms,wire}/**", ...leftOut],
          globalSetup: ["tests/process-harness/run-folder.ts"],
          setupFiles,
          testTimeout: 120_000,
          hookTimeout: 60_000,
        },
      },
      {
        test: {
          name: "wire",
          ...nativeModules,
          include: ["tests/wire/*.test.ts"],
          exclude: leftOut,
          globalSetup: ["tests/process-harness/run-folder.ts"],
          // It runs alone, because a timeout in one of its six programs would change a recorded response.
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
