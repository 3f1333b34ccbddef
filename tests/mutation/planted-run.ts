/** `npm run test:mutation -- --planted`: checks that each planted bug is found. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { explore } from "../fault-simulation/explore/explore.ts";
import type { Feature } from "../fault-simulation/explore/features.ts";
import { featuresFor, PLANTED_BUGS, type PlantedBug } from "./planted-bugs.ts";
import type { Detection } from "./planted-search.ts";

const controls = new Map<string, Promise<boolean>>();

/** A seed that also fails without the bug proves nothing. */
const passesWithoutBug = (seed: number, features: readonly Feature[]): Promise<boolean> =>
  controls.getOrInsertComputed(`${seed} ${features}`, async () =>
    (await explore(seed, features)).failures.every(({ known }) => known),
  );

async function search(name: string): Promise<{ readonly isFound: boolean; readonly detail: string }> {
  const detections: Detection[] = [];
  const child = fork(new URL("planted-search.ts", import.meta.url), [name]);
  child.on("message", (detection: Detection) => detections.push(detection));
  const [code] = await once(child, "close");
  const { by, seed } = detections[0] ?? {};
  if (!by) return { isFound: false, detail: code === 0 ? `${PLANTED_BUGS[name]?.effect}` : "the search crashed" };
  if (seed === undefined) return { isFound: true, detail: `the test "${by}" fails` };
  const isFound = await passesWithoutBug(seed, featuresFor(PLANTED_BUGS[name] as PlantedBug, seed));
  return { isFound, detail: `seed ${seed} ${isFound ? `breaks "${by}"` : "also fails without the bug"}` };
}

/** Prints a line for each bug. Resolves with whether all were found. */
export async function findPlantedBugs(names: readonly string[]): Promise<boolean> {
  let found = 0;
  for (const name of names) {
    const { isFound, detail } = await search(name);
    console.log(`${isFound ? "found " : "MISSED"} ${name}: ${detail}`);
    if (isFound) found++;
  }
  console.log(`${found} of ${names.length} planted bugs were found`);
  return found === names.length;
}
