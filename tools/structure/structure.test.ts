import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { duplicates } from "./duplicates.ts";
import { benchmarkImports, importCycles, importErrors } from "./imports.ts";

let src: string;
beforeEach(() => {
  src = mkdtempSync(join(tmpdir(), "stadion-structure-"));
});
afterEach(() => rmSync(src, { recursive: true, force: true }));

function file(path: string, text: string): string {
  const full = join(src, path);
  mkdirSync(dirname(full), { recursive: true });
  writeFileSync(full, text);
  return full;
}
const violations = (path: string, text: string) =>
  importErrors(src, [file(path, text)]).map(({ imports, why }) => `${imports} ${why}`);

describe("import directions", () => {
  test.each([
    ["kube/a.ts", 'import { x } from "#api/meta/json.ts";'],
    ["controllers/a.ts", 'import type { x } from "../kube/counts.ts";'],
    ["local-kube/node/a.ts", 'export { x } from "#kube/client.ts";'],
    ["bin/a.ts", 'await import("#local-kube/store/store.ts");'],
    ["allocation/serve/a.ts", 'import "./access.ts"; import "../protocol/request.ts";'],
    ["allocation/protocol/a.ts", 'import "./request.ts"; import "../outcome.ts";'],
    ["allocation/engine.ts", 'import "./keys/with-keys.ts"; import "./call.ts";'],
    ["allocation/keys/a.ts", 'import "../write/dispatcher.ts"; import "../select/ticket.ts";'],
    ["allocation/matches/steps/a.ts", 'import "../clusters/places.ts"; import "../service.ts";'],
    ["kube/a.test.ts", 'import { x } from "#local-kube/apiserver/server.ts";'],
    ["controllers/decide-x.ts", 'import { y } from "./decide-y.ts"; import { x } from "#api/agones/fleet/fleet.ts";'],
  ])("%s may contain %s", (path, text) => {
    expect(violations(path, text)).toEqual([]);
  });

  test.each([
    ["api/meta/a.ts", 'import { x } from "#kube/client.ts";', "api/meta may not import this module"],
    ["kube/a.ts", 'import type { x } from "#controllers/a.ts";', "kube may not import this module"],
    [
      "local-kube/apiserver/a.ts",
      'import { x } from "#kube/client.ts";',
      "local-kube/apiserver may not import this module",
    ],
    ["local-kube/store/a.ts", 'import { x } from "../node/agent.ts";', "local-kube/store may not import this module"],
    ["controllers/a.ts", 'export { x } from "#local-kube/node/agent.ts";', "controllers may not import this module"],
    ["sdkserver/a.ts", 'const x = await import("#controllers/a.ts");', "sdkserver may not import this module"],
    [
      "controllers/decide-x.ts",
      'import { x } from "#kube/client.ts";',
      "decide files must be pure: they may import only api, rules and other decide files",
    ],
    ["allocation/serve/a.ts", 'import "../pipeline.ts";', "none of them may import it"],
    ["allocation/route/a.ts", 'import "#allocation/processor/protocol.ts";', "belongs to a listener"],
    ["allocation/pipeline.ts", 'import "./serve/access.ts";', "belongs to a listener"],
    ["allocation/protocol/a.ts", 'import "../keys/key-record.ts";', "allocation/protocol may not import"],
    ["allocation/write/a.ts", 'import type { x } from "../keys/key-record.ts";', "allocation/write may not import"],
    ["allocation/keys/a.ts", 'import "../engine.ts";', "allocation/keys may not import"],
    ["allocation/report/a.ts", 'import "../route/cluster.ts";', "allocation/report may not import"],
    ["allocation/engine.ts", 'import "./route/cluster.ts";', "allocation/engine.ts may not import"],
    ["allocation/route/a.ts", 'import "../unlisted/a.ts";', "allocation/route may not import"],
    ["allocation/call.ts", 'import "./admit/job.ts";', "files that all of allocation shares"],
    ["allocation/matches/this-cluster/a.ts", 'import "../clusters/places.ts";', "matches/this-cluster may not import"],
    ["allocation/matches/this-cluster/a.ts", 'import "../steps/await-load.ts";', "matches/this-cluster may not import"],
    [
      "allocation/matches/clusters/a.ts",
      'import "../this-cluster/joins.ts";',
      "may not be imported by matches/clusters",
    ],
    ["allocation/matches/clusters/a.ts", 'import "../steps/await-load.ts";', "may not be imported by matches/clusters"],
    ["cli/a.ts", 'import "#rules/endings/classify.ts";', "Ask diagnosis/"],
    ["cli/why/a.ts", 'import "#rules/fleet/diagnose.ts";', "Ask diagnosis/"],
    ["dashboard/a.ts", 'import "#end-tracking/tracker.ts";', "dashboard may not import this module"],
    ["elsewhere/a.ts", "export {};", "is not in any module of tools/structure/layers.ts"],
  ])("%s may not contain %s", (path, text, why) => {
    expect(violations(path, text)).toEqual([expect.stringContaining(why)]);
  });
});

test.each([
  ["tests/kubernetes/a.test.ts", "../../benchmarks/cluster.ts", true],
  ["tests/kubernetes/rig/a.ts", "../../../benchmarks/kubernetes/callers.ts", true],
  ["tests/system/fleets/other.test.ts", "../../../benchmarks/bad-days/days.ts", true],
  ["tests/system/fleets/bad-days.test.ts", "../../../benchmarks/bad-days/days.ts", false],
  ["tests/kubernetes/a.test.ts", "./rig/objects.ts", false],
  ["benchmarks/kubernetes/a.ts", "../cluster.ts", false],
])("an import in %s of %s is refused as one of a benchmark: %s", (path, imports, isRefused) => {
  const errors = benchmarkImports(src, [file(path, `import type { x } from "${imports}";`)]);
  expect(errors).toMatchObject(isRefused ? [{ file: path, imports }] : []);
});

describe("duplicates", () => {
  const lines = (count: number, word: string) =>
    Array.from({ length: count }, (_, i) => `const ${word}${i} = compute(${i});`).join("\n");

  test("twelve equal lines in two files are found, eleven are not", () => {
    const [a, b] = [file("a.ts", lines(12, "x")), file("b.ts", `const other = 1;\n\n${lines(12, "x")}`)];
    expect(duplicates([a, b])).toEqual([{ first: `${a}:1`, second: `${b}:3`, text: "const x0 = compute(0);" }]);
    expect(duplicates([file("c.ts", lines(11, "y")), file("d.ts", lines(11, "y"))])).toEqual([]);
  });
});

test("reports an import cycle once, and does not report a shared import as a cycle", () => {
  const files = [
    file("kube/a.ts", 'import "./b.ts"; import "#api/shared.ts";'),
    file("kube/b.ts", 'import type { A } from "./a.ts"; import "#api/shared.ts";'),
    file("api/shared.ts", ""),
  ];
  expect(importCycles(src, files)).toEqual([["kube/a.ts", "kube/b.ts", "kube/a.ts"]]);
});
