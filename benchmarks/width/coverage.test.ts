import { expect, test } from "vitest";
import { REASONS, untimed } from "./coverage.ts";

test("each command, call and page has either a row in the benchmark or a reason", { tags: ["slow"] }, async () => {
  expect((await untimed()).map(({ name }) => name).sort()).toEqual(Object.keys(REASONS).sort());
});
