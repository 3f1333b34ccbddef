/** `npm run test:explore`: runs consecutive seeds, and reduces each failure to the fewest features. */
import { Command, InvalidArgumentError } from "commander";
import { describeEntry } from "#check/judge.ts";
import { select } from "../judge/history.ts";
import { Coverage } from "./coverage.ts";
import { describeFailure, explore, type Failure } from "./explore.ts";
import { consistent, FEATURES, type Feature, featuresOf, missingPairs, reduce } from "./features.ts";
import { KNOWN_FAILURES } from "./known-failures.ts";

/** After a few runs, hundreds are missing. */
const MAX_PAIRS_SHOWN = 50;
/** Fewer seeds can lack the features that a rule needs by chance. */
const BATCH_RUNS = 100;

function parseNumber(text: string): number {
  if (!/^\d{1,10}$/.test(text)) throw new InvalidArgumentError("It must be a whole number of up to ten digits.");
  return Number(text);
}

function parseFeatures(text: string): Feature[] {
  const names = text.split(",").filter(Boolean) as Feature[];
  const wrong = names.find((name) => !consistent(names).includes(name));
  if (!wrong) return names;
  throw new InvalidArgumentError(
    FEATURES.includes(wrong)
      ? `${wrong} needs or excludes another feature: see features.ts.`
      : `${wrong} is not one of ${FEATURES.join(", ")}.`,
  );
}

const options = new Command("npm run test:explore --")
  .option("--runs <N>", "how many seeds to try", parseNumber, 20)
  .option("--seed <S>", "the first seed", parseNumber, Date.now() % 1_000_000_000)
  .option("--features <A,B>", "use these in place of the seed's choice", parseFeatures)
  .option("--no-reduce", "report a failure with all of its features")
  .option("--history", "print each run's whole history")
  .parse()
  .opts<{ runs: number; seed: number; features?: Feature[]; reduce: boolean; history?: boolean }>();

const repeatCommand = (seed: number, features: readonly Feature[]): string =>
  `npm run test:explore -- --runs 1 --seed ${seed} --no-reduce --features=${features}`;

let current = "";
process.on("uncaughtExceptionMonitor", () => console.error(`The run crashed. To repeat it: ${current}`));

async function report(seed: number, features: readonly Feature[], failure: Failure): Promise<void> {
  let simplest = failure;
  const stillFails = async (fewer: readonly Feature[]): Promise<boolean> => {
    current = repeatCommand(seed, fewer);
    const same = (await explore(seed, fewer)).failures.find(({ rule, known }) => rule === failure.rule && !known);
    simplest = same ?? simplest;
    return same !== undefined;
  };
  const fewest = options.reduce ? await reduce(features, stillFails) : features;
  if (options.reduce) console.log(`The fewest features that still fail: ${fewest.join(", ") || "none"}`);
  console.log(`${describeFailure(simplest)}\nTo repeat it: ${repeatCommand(seed, fewest)}\n`);
}

const played: Feature[][] = [];
const seedsOfKnown = new Map(KNOWN_FAILURES.map(({ name }) => [name, new Set<number>()]));
const coverage = new Coverage();
let failed = 0;
for (let seed = options.seed; seed < options.seed + options.runs; seed++) {
  const features = options.features ?? featuresOf(seed);
  current = repeatCommand(seed, features);
  const cpu = process.cpuUsage();
  const { history, failures } = await explore(seed, features);
  const { user, system } = process.cpuUsage(cpu);
  const failure = failures.find(({ known }) => !known);
  const matches = select(history, "joined").length;
  coverage.add(history);
  if (matches > 0) played.push(features);
  for (const { known = "" } of failures) seedsOfKnown.get(known)?.add(seed);
  if (options.history) console.log(history.map(describeEntry).join("\n"));
  const result = failure ? "FAILED" : failures.length > 0 ? "known" : "ok";
  console.log(
    `${result} seed ${seed}, ${matches} matches, ${((user + system) / 1e6).toFixed(1)} CPU seconds: ${features.join(" ")}`,
  );
  if (!failure) continue;
  failed++;
  await report(seed, features, failure);
}

if (options.runs > 1) console.log(coverage.describe());
const unusedRules = options.runs >= BATCH_RUNS && !options.features ? coverage.unusedRules : [];
for (const rule of unusedRules) console.log(`FAILED: no run was judged by the rule "${rule}"`);
for (const [name, seeds] of seedsOfKnown)
  if (seeds.size > 0) console.log(`Known failure: ${name} (seeds ${[...seeds].join(", ")})`);
if (!options.features) {
  const missing = missingPairs(played).map((pair) => pair.join(" + "));
  console.log(`${missing.length} of ${missingPairs([]).length} allowed pairs of features never occurred`);
  if (missing.length > 0)
    console.log(`  ${missing.slice(0, MAX_PAIRS_SHOWN).join(", ")}${missing.length > MAX_PAIRS_SHOWN ? ", …" : ""}`);
}
console.log(`${options.runs - failed} passed, ${failed} failed`);
process.exitCode = failed > 0 || unusedRules.length > 0 ? 1 : 0;
