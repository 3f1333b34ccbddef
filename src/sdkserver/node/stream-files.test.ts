import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { StreamFiles } from "./stream-files.ts";

test("the last of several writes is stored, even after one has failed", async () => {
  using parent = mkdtempDisposableSync(join(tmpdir(), "stadion-streams-"));
  const folder = join(parent.path, "game");
  const errors: unknown[] = [];
  const files = new StreamFiles(folder, (error) => errors.push(error));
  files.write(["health"]);
  await files.flush();
  mkdirSync(folder);
  for (const last of ["health", "watch"] as const) {
    for (let round = 0; round < 5; round++) for (const held of [[], ["health", "watch"]] as const) files.write(held);
    files.write([last]);
    await files.flush();
    expect(files.read()).toEqual([last]);
  }
  expect(errors).toMatchObject([{ code: "ENOENT" }]);
});
