/** @module-tag extra */
import { spawn } from "node:child_process";
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { obeyingFileModes } from "#tests/process-harness/program.ts";
import { openObjectStore } from "./object-store.ts";
import { openSqliteStore } from "./sqlite-store.ts";
import { revisionHeadroom, type Store, type StoredRow, StoreError } from "./store.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const cleanups: (() => unknown)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "stadion-store-"));
  cleanups.push(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function open(folder: string): Promise<Store> {
  const store = await openSqliteStore(folder, { log: silentLogger });
  cleanups.push(() => store.close());
  return store;
}

async function rowsOf(store: Store): Promise<StoredRow[]> {
  const rows: StoredRow[] = [];
  for await (const slice of store.load()) rows.push(...slice);
  return rows;
}

const codeOf = (opening: Promise<Store>): Promise<unknown> =>
  opening.then(
    () => "opened",
    (error: unknown) => (error instanceof StoreError ? error.code : error),
  );

describe("openSqliteStore", () => {
  test("keeps rows, their bytes and their revisions over a restart, and forgets deleted ones", {
    tags: "main",
  }, async () => {
    const folder = newFolder();
    const first = await open(folder);
    expect(await rowsOf(first)).toEqual([]);
    const revision = first.firstRevision;
    await first.commit([
      { key: "/pods/default/a", revision, value: bytes("A") },
      { key: "/pods/default/b", revision: revision + 1, value: bytes("B") },
    ]);
    await first.commit([
      { key: "/pods/default/a", revision: revision + 2, value: bytes("A2") },
      { key: "/pods/default/b", revision: revision + 3, value: null },
      { key: "/pods/default/c", revision: revision + 4, value: bytes("C") },
      { key: "/pods/default/c", revision: revision + 5, value: null },
    ]);
    await first.close();
    expect(await rowsOf(await open(folder))).toEqual([
      { key: "/pods/default/a", revision: revision + 2, value: bytes("A2") },
    ]);
  });

  test("loads more rows than fit in one slice, each once", async () => {
    const folder = newFolder();
    const store = await open(folder);
    const writes = Array.from({ length: 1_001 }, (_, at) => ({
      key: `/pods/default/${at}`,
      revision: store.firstRevision + at,
      value: bytes(`value ${at}`),
    }));
    await store.commit(writes);
    await store.close();
    expect(await rowsOf(await open(folder))).toEqual(writes);
  });

  test("reopens with a firstRevision above the revisionHeadroom that the previous run could have used", {
    tags: "main",
  }, async () => {
    const folder = newFolder();
    const first = await open(folder);
    const ahead = first.firstRevision + revisionHeadroom - 1;
    await first.close();
    const second = await open(folder);
    expect(second.firstRevision).toBeGreaterThan(ahead);
    const committed = second.firstRevision + 5 * revisionHeadroom;
    await second.commit([{ key: "/pods/default/a", revision: committed, value: bytes("A") }]);
    await second.close();
    expect((await open(folder)).firstRevision).toBeGreaterThan(committed + revisionHeadroom - 1);
  });

  test("creates the folder with mode 0700", async () => {
    const folder = join(newFolder(), "data");
    await open(folder);
    expect(statSync(folder).mode & 0o777).toBe(0o700);
  });

  test("refuses a folder that is open already, naming it", { tags: "main" }, async () => {
    const folder = newFolder();
    await open(folder);
    await expect(open(folder)).rejects.toMatchObject({
      code: "StoreInUse",
      message: expect.stringContaining(folder),
    });
  });

  test("refuses a folder that another process has open, and opens it once that was killed", async () => {
    const folder = newFolder();
    const other = spawn(process.execPath, [join(import.meta.dirname, "testing", "store-child.ts"), "hold", folder], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const ended = new Promise((resolve) => other.once("exit", resolve));
    await new Promise((resolve) => other.stdout.once("data", resolve));
    expect(await codeOf(open(folder))).toBe("StoreInUse");
    other.kill("SIGKILL");
    await ended;
    expect(await rowsOf(await open(folder))).toMatchObject([{ key: "/pods/default/held" }]);
  });

  test("fails with StoreTooNew for a folder of a newer format", async () => {
    const folder = newFolder();
    writeFileSync(join(folder, "objects.marker"), '{"format":2,"reserved":7,"checksum":4120340801}');
    await expect(open(folder)).rejects.toMatchObject({ code: "StoreTooNew", message: expect.stringContaining(folder) });
    expect(readdirSync(folder)).toEqual(["objects.marker"]);
  });

  test("refuses a folder it may not write", async () => {
    const folder = newFolder();
    await (await open(folder)).close();
    chmodSync(folder, 0o555);
    const args = [join(import.meta.dirname, "testing", "store-child.ts"), "code", folder];
    const other = spawn(...obeyingFileModes(process.execPath, args), { stdio: ["ignore", "pipe", "inherit"] });
    let output = "";
    other.stdout.on("data", (chunk) => {
      output += chunk;
    });
    await new Promise((resolve) => other.once("close", resolve));
    expect(output).toMatch(/^StoreReadOnly .*stadion-store-/);
  });

  test.each([
    ["missing", (file: string) => rmSync(file)],
    ["empty", (file: string) => truncateSync(file, 0)],
    ["not a database", (file: string) => writeFileSync(file, "x".repeat(8192))],
    ["truncated", (file: string) => truncateSync(file, statSync(file).size - 4096)],
    ["a database without tables", (file: string) => truncateSync(file, 4096)],
  ])("fails every open with StoreDamaged, naming objects.db, when that file is %s", async (_, damage) => {
    const folder = newFolder();
    const store = await open(folder);
    await store.commit([{ key: "/pods/default/a", revision: store.firstRevision, value: bytes("A".repeat(20_000)) }]);
    await store.close();
    damage(join(folder, "objects.db"));
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(open(folder)).rejects.toMatchObject({
        code: "StoreDamaged",
        message: expect.stringMatching(/^(\S+)\/objects\.db is .*; restore \1 from a backup, or remove that folder /),
      });
  });

  test("keeps the rows and increases revisions when only objects.marker is missing", async () => {
    const folder = newFolder();
    const store = await open(folder);
    const revision = store.firstRevision;
    await store.commit([{ key: "/pods/default/a", revision, value: bytes("A") }]);
    await store.close();
    rmSync(join(folder, "objects.marker"));
    const again = await open(folder);
    expect(await rowsOf(again)).toHaveLength(1);
    expect(again.firstRevision).toBeGreaterThan(revision + revisionHeadroom - 1);
  });

  test("checkpoints a long log into the main file without losing data", { tags: "slow" }, async () => {
    const folder = newFolder();
    const store = await open(folder);
    for (let at = 0; at < 10; at++)
      await store.commit([
        { key: "/pods/default/a", revision: store.firstRevision + at, value: bytes(`${at}`.repeat(1 << 20)) },
      ]);
    await store.commit([]);
    expect(statSync(join(folder, "objects.db-wal")).size).toBeLessThan(6 << 20);
    await store.close();
    expect(await rowsOf(await open(folder))).toMatchObject([{ value: bytes("9".repeat(1 << 20)) }]);
  });

  test("a slow commit does not delay volatile writes or their watchers", async () => {
    const store = await openSqliteStore(newFolder(), { log: silentLogger, delayCommitMs: 50 });
    const volatile = (collection: string) => collection === "/events";
    const objects = await openObjectStore(store, { volatile, clock: systemClock, log: silentLogger });
    const order: string[] = [];
    const signal = AbortSignal.timeout(10_000);
    const changes = objects.watch("/events", { since: 0, signal })[Symbol.asyncIterator]();
    const durable = objects.write("/pods", "default/a", () => ({ metadata: {} })).then(() => order.push("durable"));
    const seen = changes.next().then(() => order.push("watched"));
    await objects.write("/events", "default/e", () => ({ metadata: {} }));
    order.push("volatile");
    await Promise.all([durable, seen]);
    expect(order.at(-1)).toBe("durable");
    expect(order).toHaveLength(3);
    await objects.close();
  });

  test("back-to-back commits do not starve the event loop", async () => {
    const folder = newFolder();
    const store = await open(folder);
    const logSize = (): number => statSync(join(folder, "objects.db-wal")).size;
    let turns = 0;
    const next = (): void => {
      turns++;
      turn = setImmediate(next);
    };
    let turn = setImmediate(next);
    for (let at = 0; at < 10; at++) {
      const size = logSize();
      const committed = store.commit([
        { key: "/pods/default/a", revision: store.firstRevision + at, value: bytes("A".repeat(10_000)) },
      ]);
      // Block the event loop until the worker's reply has arrived too.
      while (logSize() === size);
      for (const busy = performance.now() + 10; performance.now() < busy;);
      await committed;
    }
    clearImmediate(turn);
    expect(turns).toBeGreaterThanOrEqual(9);
  });

  test("of overlapping commits, only the failed one is refused, and none of its rows is stored", async () => {
    const store = await open(newFolder());
    const row = (name: string, revision = store.firstRevision) => ({
      key: `/pods/default/${name}`,
      revision,
      value: bytes(`[${name}]`).subarray(1, -1),
    });
    // SQLite refuses a revision that is no integer.
    const results = await Promise.allSettled([store.commit([row("a"), row("b", 0.5)]), store.commit([row("c")])]);
    expect(results).toMatchObject([{ reason: { code: "StoreWriteFailed" } }, { status: "fulfilled" }]);
    expect(await rowsOf(store)).toEqual([{ ...row("c"), value: bytes("c") }]);
  });

  test("refuses commits after close", async () => {
    const store = await open(newFolder());
    await store.close();
    await expect(store.commit([])).rejects.toMatchObject({ code: "StoreWriteFailed" });
  });
});
