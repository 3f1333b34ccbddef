/**
 * `npm run test:compatibility [-- FILTER…] [--clients old|new] [-t PATTERN] [--maxWorkers N]`: runs the previous release's
 * system and client tests against this checkout's programs, its client tests against this checkout's clients, and its
 * property tests against this checkout's source.
 *
 * A filter is part of a test file's path, and `-t` selects tests by name. `--clients` runs only one of the first two parts.
 * The accepted differences are in tests/compatibility/differences.ts. See maintainers/releasing.md.
 */
import { parseArgs } from "node:util";
import { ROOT } from "#tests/conformance/workspace.ts";
import { LAST_RELEASE } from "#tests/kubernetes/pod-cluster/last-release.ts";
import { reportTotals, runVitest, type Totals } from "../../tools/tests/vitest.ts";
import { DIFFERENCES, REPAIRS, SINCE } from "./differences.ts";
import { applyEdit, checkReason } from "./edits.ts";
import { keepBundledClient, linkMovedModules } from "./internal-paths.ts";
import { selectSuites } from "./suites.ts";
import { buildTree, fastCheckTestsOf, filesOf, type Part, useReleasedLibraries, whyUnloadable } from "./tree.ts";

function editedTree(commit: string, part: Part): string {
  const tree = buildTree(ROOT, commit, part);
  linkMovedModules(ROOT, commit, tree);
  if (part === "old") keepBundledClient(ROOT, tree);
  useReleasedLibraries(ROOT, commit, tree);
  for (const edit of [...REPAIRS, ...DIFFERENCES]) applyEdit(tree, part, edit);
  return tree;
}

/** Property tests import internal modules, which a later release may change. Prints those that it leaves out. */
const loadable = (tree: string, files: readonly string[]): string[] =>
  files.filter((file) => {
    const reason = whyUnloadable(tree, file);
    if (reason) console.log(`Not compared, because it no longer loads: ${file}: ${reason}`);
    return !reason;
  });

function compare(): Totals {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      clients: { type: "string" },
      testNamePattern: { type: "string", short: "t" },
      maxWorkers: { type: "string" },
    },
  });
  const { clients: only, ...options } = values;
  const flags = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  const { version, commit } = LAST_RELEASE;
  if (version !== SINCE)
    throw new Error(
      `tests/compatibility/differences.ts is for ${SINCE}. Empty its lists, and set SINCE to ${version}.`,
    );
  DIFFERENCES.forEach(checkReason);
  const trees = new Map<Part, string>();
  // Every tree is built first, so that a bad edit fails at once.
  const release = { all: filesOf(ROOT, commit), fastCheckTests: fastCheckTestsOf(ROOT, commit) };
  const suites = selectSuites(release, positionals, only).map((suite) => ({
    ...suite,
    tree: trees.getOrInsertComputed(suite.part, () => editedTree(commit, suite.part)),
  }));

  let totals: Totals = { passed: 0, failed: 0 };
  for (const { part, config, tree, ...suite } of suites) {
    const subject = part === "properties" ? "the new source" : `the new programs and the ${part} clients`;
    console.log(`== The tests of ${version}, with ${subject}`);
    const files = part === "properties" ? loadable(tree, suite.files) : suite.files;
    if (files.length === 0) continue;
    const { passed, failed } = runVitest([`--config=${config}`, "--update=none", ...flags, ...files], undefined, tree);
    const isEmpty = passed + failed === 0 && !options.testNamePattern;
    if (isEmpty) console.log(`Failures:\nEvery test was skipped in ${files.join(", ")}`);
    totals = { passed: totals.passed + passed, failed: totals.failed + failed + Number(isEmpty) };
  }
  return totals;
}

// These would select other programs, or fewer clients.
delete process.env.UPGRADE_FROM;
delete process.env.STADION_CONFORMANCE;
try {
  const totals = compare();
  if (totals.failed > 0) console.log("Fix each break, or list the difference as maintainers/releasing.md describes.");
  else if (totals.passed === 0) console.log("No test ran.");
  process.exitCode = reportTotals(totals) ? 0 : 1;
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exitCode = 2;
}
