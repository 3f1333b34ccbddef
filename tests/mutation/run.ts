/**
 * `npm run test:mutation [-- FILE[:FROM-TO]…] [--base REF] [--tests GLOB]…`: runs Stryker, and prints the surviving mutants and the
 * score. Without files, it mutates the decision and selection files that differ from REF (default: main), or whose tests do.
 *
 * `npm run test:mutation -- --stateful [GROUP…]`: does the same for the statements and conditions of the classes in stateful.ts.
 * With `--survivors`, either form tries the last run's survivors against the test files that have changed since.
 *
 * `npm run test:mutation -- --planted [NAME…]`: checks that the simulation finds the bugs in planted-bugs.ts.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, globSync } from "node:fs";
import { dirname, join, matchesGlob } from "node:path";
import { parseArgs } from "node:util";
import { PLANTED_BUGS } from "./planted-bugs.ts";
import { STATEFUL, type Subjects } from "./stateful.ts";
import { reportIn, runStryker, type StrykerRun } from "./stryker.ts";

const FOLDER = "build/mutation";

const SUBJECTS = [
  "src/**/decide-*.ts",
  "src/allocation/select/{precedence,select,ranking,candidate-index,bucket,version-weights,tie-breaker}.ts",
  "src/allocation/write/guarded-write.ts",
  "src/rules/allocation/selectors.ts",
  "src/rules/match/{allocate,edit,reset,transition}.ts",
];

/** Tests that are quick enough to run for every mutant. */
const QUICK_TESTS = [
  "src/**/decide-*.test.ts",
  "src/controllers/fleetautoscaler/{adaptive-buffer,evaluate}.test.ts",
  "src/allocation/select/{select,select.prop,version-weights,tie-breaker}.test.ts",
  "src/allocation/write/late-commit.test.ts",
  "src/rules/allocation/selectors.test.ts",
  "src/rules/match/*.test.ts",
  "src/sdkserver/writes/{allocation-race,change-journal,change-writer,match-start}.test.ts",
  "src/sdkserver/counts/{counters,lists,players}.test.ts",
  "src/sdkserver/game-server-session.test.ts",
  "src/local-kube/store/object-store*.test.ts",
  "src/kube/runtime/{leader-election,write-fence}.test.ts",
  "src/local/backup/round-trip.prop.test.ts",
];

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function changedSubjects(base: string): readonly string[] {
  const git = (...args: string[]): string[] => execFileSync("git", args, { encoding: "utf8" }).split("\n");
  if (spawnSync("git", ["merge-base", base, "HEAD"]).status !== 0)
    refuse(`--base must name a commit that shares history with HEAD, got ${JSON.stringify(base)}`);
  const changed = [...git("diff", "--name-only", "--merge-base", base), ...git("ls-files", "-o", "--exclude-standard")];
  const sources = new Set(changed.map((file) => file.replace(/(\.prop)?\.test\.ts$/, ".ts")));
  return [...sources].filter((file) => SUBJECTS.some((glob) => matchesGlob(file, glob)) && existsSync(file));
}

process.chdir(join(import.meta.dirname, "..", ".."));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    base: { type: "string", default: "main" },
    tests: { type: "string", multiple: true, default: [] },
    planted: { type: "boolean" },
    stateful: { type: "boolean" },
    survivors: { type: "boolean", default: false },
  },
});

/** The names on the command line, or else all of the table's. */
function chosenFrom(table: object, what: string): readonly string[] {
  const names = Object.keys(table);
  const unknown = positionals.find((name) => !names.includes(name));
  if (unknown) refuse(`${what} must be one of ${names.join(", ")}, got ${JSON.stringify(unknown)}`);
  return positionals.length > 0 ? positionals : names;
}

function run(options: Omit<StrykerRun, "survivorsOnly">): boolean {
  const report = reportIn(options.folder);
  if (values.survivors && !existsSync(report)) refuse(`--survivors needs an earlier run, but ${report} does not exist`);
  return runStryker({ ...options, survivorsOnly: values.survivors });
}

function sweep(group: string): boolean {
  const { sources, tests } = STATEFUL[group] as Subjects;
  console.log(`== ${group}`);
  return run({
    folder: join(FOLDER, group),
    mutate: globSync([...sources]).toSorted(),
    tests: globSync([...tests, ...values.tests]).toSorted(),
    expressions: false,
  });
}

for (const glob of values.tests) if (globSync(glob).length === 0) refuse(`--tests ${glob} matches no file`);
if (values.planted) {
  const { findPlantedBugs } = await import("./planted-run.ts");
  process.exit((await findPlantedBugs(chosenFrom(PLANTED_BUGS, "a planted bug"))) ? 0 : 1);
}
if (values.stateful) process.exit(chosenFrom(STATEFUL, "a group").map(sweep).every(Boolean) ? 0 : 1);

const named = positionals.filter((file) => !file.endsWith(".test.ts"));
const mutate = positionals.length > 0 ? named : changedSubjects(values.base);
if (mutate.length === 0) {
  if (positionals.length > 0) refuse("name the source files to mutate, and give test files with --tests");
  console.log(`No decision or selection file differs from ${values.base}.`);
  process.exit(0);
}
const files = mutate.map((file) => file.replace(/:\d+-\d+$/, ""));
for (const file of files) if (!existsSync(file)) refuse(`cannot mutate ${file}: no such file`);

const modules = files.map((file) => `${dirname(file).split("/").slice(0, 2).join("/")}/`);
const quick = globSync(QUICK_TESTS).filter((test) => modules.some((module) => test.startsWith(module)));
const tests = [...new Set([...quick, ...globSync(values.tests)])].toSorted();
if (tests.length === 0) refuse(`${modules.join(", ")} has no quick tests; name some with --tests`);

process.exitCode = run({ folder: FOLDER, mutate, tests, expressions: true }) ? 0 : 1;
