/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.8.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  ...["grpc", "rest"].map(
    (api): Difference => ({
      reason: "addition",
      why: "The header stadion-features also names the calls for ends and joins.",
      file: `tests/wire/record/${api}.txt`,
      from: "parameters, current-server",
      to: "parameters, current-server, match-check, match-join",
    }),
  ),
  {
    reason: "corrected result",
    why: "Leaving room for every new server to be the largest made a busy fleet refuse players far below maxCapacity. The bound is now weaker: new and starting servers count at the mean, and any batch may exceed the maximum by less than the largest server.",
    file: "src/controllers/fleetautoscaler/decide-capacity.prop.test.ts",
    from: "expect(now + added * largest).toBeLessThanOrEqual(added === 1 ? max + Math.max(0, largest - 1) : max);",
    to: `const starting = servers.filter(isStarting).length;
      const mean = maps.reduce((sum, each) => sum + each) / maps.length;
      expect(now - starting * largest + (starting + added) * mean).toBeLessThanOrEqual(max + Math.max(0, largest - 1));`,
  },
];

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [];
