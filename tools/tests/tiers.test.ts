import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { slowFiles } from "./tiers.ts";

/** Written in two parts, because Vitest would apply it to this file. */
const TAG = ["@module", "tag"].join("-");

test("only files whose tests are all in the slow tier are left unloaded", () => {
  const root = mkdtempSync(join(tmpdir(), "stadion-tiers-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "src"));
  const files = {
    slow: `/** ${TAG} slow */`,
    extra: `/**\n * A file.\n * ${TAG} linux\n * ${TAG} extra\n */`,
    linux: `/** ${TAG} linux */`,
    main: `/** ${TAG} extra */\ntest("works", { tags: "main" }, () => {});`,
    mixed: `/** A file. */\ntest("waits", { tags: "slow" }, () => {});`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, "src", `${name}.test.ts`), text);
  expect(slowFiles(root).sort()).toEqual([join("src", "extra.test.ts"), join("src", "slow.test.ts")]);
});
