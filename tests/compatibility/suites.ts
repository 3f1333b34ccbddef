/** Which of a release's tests run, and with whose clients. */
import type { Clients } from "./tree.ts";

export interface Suite {
  readonly clients: Clients;
  readonly config: string;
  readonly files: readonly string[];
}

const PACKAGED = {
  config: "tests/conformance/vitest.config.ts",
  paths: ["tests/conformance/allocator-clients.test.ts"],
};
const SUITES = [
  { clients: "old", config: "vitest.config.ts", paths: ["tests/system/", "tests/wire/", "tests/clients/"] },
  { clients: "old", ...PACKAGED },
  { clients: "new", config: "vitest.config.ts", paths: ["tests/clients/"] },
  { clients: "new", ...PACKAGED },
] as const;

/** Selects the test files whose path contains a filter, or all without one. Throws if a filter or a suite finds none. */
export function selectSuites(releaseFiles: readonly string[], filters: readonly string[], only?: string): Suite[] {
  const wanted = SUITES.filter(({ clients }) => only === undefined || clients === only);
  if (wanted.length === 0) throw new Error(`--clients must be old or new, got ${JSON.stringify(only)}`);
  const testsIn = (path: string): string[] => {
    const tests = releaseFiles.filter((file) => file.startsWith(path) && file.endsWith(".test.ts"));
    if (tests.length === 0) throw new Error(`the release has no tests in ${path}`);
    return tests.filter((file) => filters.length === 0 || filters.some((filter) => file.includes(filter)));
  };
  const suites = wanted.map(({ clients, config, paths }) => ({ clients, config, files: paths.flatMap(testsIn) }));
  for (const filter of filters)
    if (!suites.some(({ files }) => files.some((file) => file.includes(filter))))
      throw new Error(`no test file of the release matches ${JSON.stringify(filter)}`);
  return suites.filter(({ files }) => files.length > 0);
}
