/** `npm run test:soak [-- NAME] [OPTION…]`: runs one of the long random tests, by default `fleet-controllers`. Each documents its own options. */
import { dispatch } from "../../tools/dispatch.ts";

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
