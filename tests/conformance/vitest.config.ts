import { defineConfig } from "vitest/config";
import { fullTag, nativeModules } from "../../vitest.config.ts";

/** These tests need the toolchains of several languages. Run them through `run.ts`. */
export default defineConfig({
  test: {
    ...nativeModules,
    name: "conformance",
    root: `${import.meta.dirname}/../..`,
    include: ["tests/conformance/**/*.test.ts"],
    tags: [fullTag],
    globalSetup: ["tests/process-harness/run-folder.ts"],
    setupFiles: ["tools/tests/no-bare-patterns.ts"],
    testTimeout: 120_000,
    hookTimeout: 60_000,
    maxWorkers: 2,
    maxConcurrency: 3,
  },
});
