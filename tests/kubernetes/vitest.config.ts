import { defineConfig } from "vitest/config";
import { fullTag, nativeModules } from "../../vitest.config.ts";
import { IS_IPV4_ONLY } from "./pod-cluster/ip-families.ts";

const slow = process.env.STADION_SMOKE ? ["**/*.full.test.ts"] : [];
const root = `${import.meta.dirname}/../..`;
export const common = {
  root,
  exclude: slow,
  tags: [fullTag],
  setupFiles: ["tools/tests/property-seed.ts", "tools/tests/no-bare-patterns.ts"],
  fileParallelism: false,
  testTimeout: 60_000,
  hookTimeout: 120_000,
};

/** The smoke tests mostly wait. Some of the others load the machine, so those run alone. */
const withoutPods = {
  ...common,
  ...nativeModules,
  isolate: false,
  fileParallelism: true,
  maxWorkers: process.env.STADION_SMOKE ? 2 : 1,
};

/** Run through `run.ts`, which installs the binaries and starts the cluster for the `pods` project. */
export default defineConfig({
  test: {
    root,
    projects: [
      {
        test: {
          ...withoutPods,
          name: "api",
          include: ["tests/kubernetes/**/*.test.ts"],
          exclude: [...slow, "tests/kubernetes/{chart,neighbours,pods}/**"],
          globalSetup: ["tests/kubernetes/global-setup.ts"],
        },
      },
      { test: { ...withoutPods, name: "chart", include: ["tests/kubernetes/chart/*.test.ts"] } },
      {
        test: {
          ...common,
          name: "pods",
          sequence: { groupOrder: 1 },
          include: ["tests/kubernetes/pods/*.test.ts"],
          exclude: process.env.STADION_SMOKE && IS_IPV4_ONLY ? [...slow, "**/ip-families.test.ts"] : slow,
          testTimeout: 600_000,
          hookTimeout: 600_000,
        },
      },
    ],
  },
});
