import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const TESTS = `
test("leaks", async () => {
  setTimeout(() => { throw new Error("late exception"); });
  Promise.reject(new Error("late rejection"));
  await new Promise((resolve) => setTimeout(resolve, 1));
});
test("fails", () => { throw new Error("wrong result"); });
`;
const FAILING_HOOK = `
describe("a group", () => {
  beforeAll(() => { throw new Error("no cluster"); });
  test("never runs", () => {});
});
`;

test("the summary lists and counts uncaught errors, failed hooks and failed imports beside failed tests", {
  tags: "slow",
}, () => {
  const root = mkdtempSync(join(tmpdir(), "stadion-summary-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const config = join(root, "vitest.config.mjs");
  writeFileSync(config, `export default ${JSON.stringify({ test: { root, globals: true } })};`);
  writeFileSync(join(root, "leaky.test.mjs"), TESTS);
  writeFileSync(join(root, "hook.test.mjs"), FAILING_HOOK);
  writeFileSync(join(root, "import.test.mjs"), 'throw new Error("cannot load");');
  const { status, stdout } = spawnSync(
    process.execPath,
    [join(import.meta.dirname, "../test.ts"), "--config", config],
    {
      encoding: "utf8",
      env: { ...process.env, STADION_SMOKE: "" },
    },
  );
  const [, summary] = stdout.split("\nFailures:\n");
  expect(summary).toContain("leaky.test.mjs: fails\nError: wrong result");
  for (const message of ["late exception", "late rejection"])
    expect(summary).toContain(`leaky.test.mjs: uncaught error during or after "leaks"\nError: ${message}`);
  expect(summary).toContain("hook.test.mjs\nError: no cluster");
  expect(summary).toContain("import.test.mjs\nError: cannot load");
  expect(stdout).not.toContain("report.json");
  expect(summary).toMatch(/\n1 passed, 5 failed\n$/);
  expect(status).toBe(1);
});
