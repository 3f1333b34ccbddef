/**
 * `npm run test:compatibility [-- FILTER…] [--clients old|new] [-t PATTERN] [--maxWorkers N]`: runs the previous release's
 * system and client tests against this checkout's programs, and then its client tests against this checkout's clients.
 *
 * A filter is part of a test file's path, and `-t` selects tests by name. `--clients` runs one of the two parts.
 * The accepted differences are in tests/compatibility/differences.ts. See maintainers/releasing.md.
 */
import { parseArgs } from "node:util";
import { ROOT } from "#tests/conformance/workspace.ts";
import { PREVIOUS_RELEASES } from "#tests/kubernetes/pod-cluster/previous-releases.ts";
import { reportTotals, runVitest, type Totals } from "../../tools/tests/vitest.ts";
import { DIFFERENCES, REPAIRS, SINCE } from "./differences.ts";
import { applyEdit, checkReason } from "./edits.ts";
import { selectSuites } from "./suites.ts";
import { buildTree, type Clients, filesOf } from "./tree.ts";

function editedTree(commit: string, clients: Clients): string {
  const tree = buildTree(ROOT, commit, clients);
  for (const edit of [...REPAIRS, ...DIFFERENCES]) if ((edit.clients ?? clients) === clients) applyEdit(tree, edit);
  return tree;
}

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
  const { version, commit } = PREVIOUS_RELEASES[0]!;
  if (version !== SINCE)
    throw new Error(
      `tests/compatibility/differences.ts is for ${SINCE}. Empty its lists, and set SINCE to ${version}.`,
    );
  DIFFERENCES.forEach(checkReason);
  const trees = new Map<Clients, string>();
  // Every tree is built first, so that a bad edit fails at once.
  const suites = selectSuites(filesOf(ROOT, commit), positionals, only).map((suite) => ({
    ...suite,
    tree: trees.getOrInsertComputed(suite.clients, () => editedTree(commit, suite.clients)),
  }));

  let totals: Totals = { passed: 0, failed: 0 };
  for (const { clients, config, files, tree } of suites) {
    console.log(`== The tests of ${version}, with the new programs and the ${clients} clients`);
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
