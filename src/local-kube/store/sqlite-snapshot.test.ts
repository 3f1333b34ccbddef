import { mkdtempDisposableSync, symlinkSync } from "node:fs";
import files from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SqliteDatabase } from "./sqlite-database.ts";
import { snapshotStore } from "./sqlite-snapshot.ts";

test("a copy has every earlier commit, even if a checkpoint comes between its two files", async () => {
  using home = mkdtempDisposableSync(join(tmpdir(), "stadion-store-"));
  const [from, to] = [join(home.path, "from"), join(home.path, "to")];
  const database = new SqliteDatabase(from);
  database.commit([{ key: "/pods/default/a", revision: database.firstRevision, value: Buffer.from("{}") }]);
  const { copyFile } = files;
  const spy = vi.spyOn(files, "copyFile").mockImplementationOnce(async (...paths) => {
    await copyFile(...paths);
    // This moves the commit from the log to the main file.
    database.close();
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });

  await snapshotStore(from, to);
  const copy = new SqliteDatabase(to);
  const { rows } = copy.slice(0, 10);
  copy.close();
  expect(rows.map(({ key }) => key)).toEqual(["/pods/default/a"]);
});

test("a log that cannot be read fails the copy, instead of leaving its commits out", { tags: "linux" }, async () => {
  using home = mkdtempDisposableSync(join(tmpdir(), "stadion-store-"));
  const from = join(home.path, "from");
  new SqliteDatabase(from).close();
  symlinkSync("objects.db-wal", join(from, "objects.db-wal"));
  await expect(snapshotStore(from, join(home.path, "to"))).rejects.toMatchObject({ code: "ELOOP" });
});
