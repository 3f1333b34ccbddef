import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { copyTree, listTree, NoRoomError } from "#runtime/file-tree.ts";
import { folderWith, intercept, limitRoom } from "./testing/folders.ts";

test("a copy does not take the room that a running copy still needs, and gets it once that has ended", async () => {
  const root = folderWith({ "build/game": "x".repeat(100) });
  const [build, entries] = [join(root, "build"), await listTree(join(root, "build"))];
  const copy = (name: string) => copyTree(build, entries, join(root, name));
  const [started, mayFinish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let copies = 0;
  intercept("copyFile", async (_, proceed) => {
    started.resolve();
    if (++copies === 1) await mayFinish.promise;
    return proceed();
  });
  limitRoom(() => 150);

  const first = copy("first");
  await started.promise;
  try {
    await expect(copy("second")).rejects.toThrow(NoRoomError);
  } finally {
    mayFinish.resolve();
    await first;
  }
  expect(existsSync(join(root, "second"))).toBe(false);
  await copy("third");
  expect(existsSync(join(root, "third", "game"))).toBe(true);
});
