import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { PLANTED_BUGS, plant } from "./planted-bugs.ts";

test.for(Object.entries(PLANTED_BUGS))("the bug %s can still be planted", ([, bug]) => {
  const source = readFileSync(new URL(`../../${bug.file}`, import.meta.url), "utf8");
  expect(plant(bug, source)).not.toBe(source);
});
