/** `npm run test:soak [-- NAME] [OPTION…]`: runs one of the long random tests, by default `fleet-controllers`. Each documents its own options. */
import { dispatch } from "../../tools/dispatch.ts";

/** The names that released versions documented. */
const FORMER_NAMES = new Map([
  ["fleet", "fleet-controllers"],
  ["sdk", "sdk-writes"],
  ["simulation", "fault-simulation"],
  ["kill", "kill-processes"],
]);
const renamed = FORMER_NAMES.get(process.argv[2] ?? "");
if (renamed) process.argv[2] = renamed;

await dispatch(
  "test:soak",
  {
    "fleet-controllers": () => import("./fleet-controllers.ts"),
    "sdk-writes": () => import("./sdk-writes.ts"),
    "fault-simulation": () => import("./fault-simulation.ts"),
    // These run the bundles.
    endurance: () => import("../../tools/build.ts").then(() => import("./endurance/endurance.ts")),
    "kill-processes": () => import("../../tools/build.ts").then(() => import("./kill-processes.ts")),
  },
  "fleet-controllers",
);
