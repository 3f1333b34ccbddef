/** Which of a release's tests run, and in which tree. */
import type { Part } from "./tree.ts";

export interface Suite {
  readonly part: Part;
  readonly config: string;
  readonly files: readonly string[];
}

const PACKAGED = {
  config: "tests/conformance/vitest.config.ts",
  paths: ["tests/conformance/allocator-clients.test.ts"],
};
const SUITES = [
  { part: "old", config: "vitest.config.ts", paths: ["tests/system/", "tests/wire/", "tests/clients/"] },
  { part: "old", ...PACKAGED },
  { part: "new", config: "vitest.config.ts", paths: ["tests/clients/"] },
  { part: "new", ...PACKAGED },
] as const;

export interface ReleaseFiles {
  readonly all: readonly string[];
  /** Test files in `src/` that import fast-check. */
  readonly fastCheckTests: readonly string[];
}

/** Selects the test files whose path contains a filter, or all without one. Throws if a filter or a suite finds none. */
export function selectSuites(release: ReleaseFiles, filters: readonly string[], clients?: string): Suite[] {
  const wanted = SUITES.filter(({ part }) => clients === undefined || part === clients);
  if (wanted.length === 0) throw new Error(`--clients must be old or new, got ${JSON.stringify(clients)}`);
  const testsIn = (path: string): string[] => {
    const tests = release.all.filter((file) => file.startsWith(path) && file.endsWith(".test.ts"));
    if (tests.length === 0) throw new Error(`the release has no tests in ${path}`);
    return tests;
  };
  const suites: Suite[] = wanted.map(({ part, config, paths }) => ({ part, config, files: paths.flatMap(testsIn) }));
  if (clients === undefined) {
    const files = testsIn("src/").filter((file) => file.includes(".prop.") || release.fastCheckTests.includes(file));
    suites.push({ part: "properties", config: "vitest.config.ts", files });
  }
  for (const filter of filters)
    if (!suites.some(({ files }) => files.some((file) => file.includes(filter))))
      throw new Error(`no test file of the release matches ${JSON.stringify(filter)}`);
  const isWanted = (file: string): boolean => filters.length === 0 || filters.some((filter) => file.includes(filter));
  return suites.map((suite) => ({ ...suite, files: suite.files.filter(isWanted) })).filter(({ files }) => files[0]);
}
