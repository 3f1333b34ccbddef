/** A child process that loads the product with one planted bug, and sends the first failure to its parent. It changes no file. */
import { registerHooks } from "node:module";
import { featuresOf } from "../fault-simulation/explore/features.ts";
import { featuresFor, PLANTED_BUGS, type PlantedBug, plant } from "./planted-bugs.ts";

export interface Detection {
  /** The rule or the test that failed. */
  readonly by: string;
  readonly seed?: number;
}

const SEEDS = Array.from({ length: 50 }, (_, index) => index + 1);

async function searchSeeds(bug: PlantedBug): Promise<Detection | undefined> {
  registerHooks({
    load: (url, context, next) => {
      const loaded = next(url, context);
      return url.endsWith(`/${bug.file}`) ? { ...loaded, source: plant(bug, `${loaded.source}`) } : loaded;
    },
  });
  const { explore } = await import("../fault-simulation/explore/explore.ts");
  const missing = (seed: number): number => new Set(bug.likelyWith).difference(new Set(featuresOf(seed))).size;
  for (const seed of SEEDS.toSorted((a, b) => missing(a) - missing(b))) {
    const failure = (await explore(seed, featuresFor(bug, seed))).failures.find(
      ({ known, rule }) => !known && bug.breaks?.includes(rule),
    );
    if (failure) return { by: failure.rule, seed };
  }
  return undefined;
}

async function runTest(bug: PlantedBug, file: string): Promise<Detection | undefined> {
  const { startVitest } = await import("vitest/node");
  const transform = (source: string, id: string) => (id.endsWith(`/${bug.file}`) ? plant(bug, source) : undefined);
  const vitest = await startVitest(
    "test",
    [],
    { config: false, watch: false, include: [file], reporters: [{}], strictTags: false },
    { plugins: [{ name: "planted-bug", enforce: "pre", transform }] },
  );
  const [failed] = vitest.state.getTestModules().flatMap(({ children }) => [...children.allTests("failed")]);
  return failed && { by: failed.fullName };
}

const bug = PLANTED_BUGS[process.argv[2] ?? ""] as PlantedBug;
const detection = await (bug.test ? runTest(bug, bug.test) : searchSeeds(bug));
if (detection) process.send?.(detection, () => process.exit(0));
else process.exit(0);
