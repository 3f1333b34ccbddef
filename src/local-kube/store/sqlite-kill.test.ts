import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { openObjectStore } from "./object-store.ts";
import { openSqliteStore } from "./sqlite-store.ts";

const child = join(import.meta.dirname, "testing", "store-child.ts");
let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-kill-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/**
 * Starts a process that writes at full speed, kills it after `lines` acknowledgements, and returns its output lines.
 */
async function killAfter(lines: number): Promise<string[]> {
  const writer = spawn(process.execPath, [child, "race", folder], { stdio: ["ignore", "pipe", "inherit"] });
  let output = "";
  const closed = new Promise((resolve) => writer.once("close", resolve));
  writer.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text;
    if (output.split("\n").length > lines) writer.kill("SIGKILL");
  });
  await closed;
  return output.split("\n").slice(0, -1);
}

/** Each row's last acknowledged revision, or `"gone"` after a deletion. Rows that were never written are absent. */
type Acknowledged = Map<string, string>;

/**
 * Records acknowledged writes in `acknowledged`, and returns the rows with a write in flight. Each writer works
 * sequentially in a known order (see `race` in store-child.ts).
 */
function readLines(
  lines: readonly string[],
  acknowledged: Acknowledged,
  revisions: Set<string>,
): Map<string, "put" | "delete"> {
  const counts = new Map<number, number>();
  for (const line of lines) {
    const [collection = "", key = "", revision = ""] = line.split(" ");
    const writer = Number(key.split(/[/-]/)[1]);
    counts.set(writer, (counts.get(writer) ?? 0) + 1);
    if (collection === "/pods") acknowledged.set(key, revision);
    if (revision === "gone") continue;
    expect(revisions.has(revision)).toBe(false);
    revisions.add(revision);
  }
  const next = (writer: number): ["put" | "delete", string] => {
    const serial = counts.get(writer) ?? 0;
    return [serial % 7 === 6 ? "delete" : "put", `default/${writer}-${serial % 5}`];
  };
  return new Map([1, 2, 3, 4, 5, 6, 7].map((writer) => next(writer)).map(([what, key]) => [key, what]));
}

describe("a process that is killed while it writes", () => {
  test("loses no acknowledged write and reuses no revision over repeated kills", {
    tags: "slow",
    timeout: 60_000,
  }, async () => {
    const acknowledged: Acknowledged = new Map();
    const revisions = new Set<string>();
    for (const lines of [1, 40, 300, 900]) {
      const inFlight = readLines(await killAfter(lines), acknowledged, revisions);
      const store = await openSqliteStore(folder, { log: silentLogger });
      expect(store.firstRevision).toBeGreaterThan(Math.max(...[...revisions].map(Number)));
      const objects = await openObjectStore(store, { volatile: () => false, clock: systemClock, log: silentLogger });
      for (const key of new Set([...acknowledged.keys(), ...inFlight.keys()])) {
        const found = String(objects.get("/pods", key)?.revision ?? "gone");
        const next = inFlight.get(key);
        if (found !== (acknowledged.get(key) ?? "gone")) {
          expect({ key, next }).toEqual({ key, next: found === "gone" ? "delete" : "put" });
          expect(revisions.has(found)).toBe(false);
        }
        acknowledged.set(key, found);
      }
      await objects.close();
    }
    expect(acknowledged.size).toBe(35);
  });
});

const strace = spawnSync("strace", ["-f", "true"]).status === 0;

describe("durability", () => {
  test.skipIf(!strace)(
    "each write is acknowledged only after its log is synced (needs strace)",
    { tags: "extra" },
    () => {
      const trace = join(folder, "trace");
      const traced = ["-f", "-y", "-o", trace, "-e", "trace=write,pwrite64,fsync,fdatasync"];
      const run = spawnSync("strace", [...traced, process.execPath, child, "answer", join(folder, "data")]);
      expect(run.stdout.toString()).toBe("answer 0\nanswer 1\nanswer 2\nanswer 3\nanswer 4\n");
      let unsynced = 0;
      let syncs = 0;
      let acknowledgements = 0;
      const syncing = new Set<string>();
      for (const line of readFileSync(trace, "utf8").split("\n")) {
        const thread = line.split(" ", 1)[0] ?? "";
        const ofLog = line.includes("objects.db-wal>");
        if (ofLog && line.includes("pwrite64(")) unsynced++;
        if (/ (fsync|fdatasync)\(/.test(line) && ofLog) {
          if (line.includes("unfinished")) syncing.add(thread);
          else if (line.endsWith("= 0")) [unsynced, syncs] = [0, syncs + 1];
        }
        if (/(fsync|fdatasync) resumed/.test(line) && syncing.delete(thread) && line.endsWith("= 0"))
          [unsynced, syncs] = [0, syncs + 1];
        if (line.includes('"answer ')) {
          expect({ unsynced, synced: syncs > 0 }).toEqual({ unsynced: 0, synced: true });
          syncs = 0;
          acknowledgements++;
        }
      }
      expect(acknowledgements).toBe(5);
    },
  );

  test.skipIf(!strace)(
    "a new database's header is synced before its log is written (needs strace)",
    { tags: "extra" },
    () => {
      const trace = join(folder, "trace");
      const traced = ["-f", "-y", "-o", trace, "-e", "trace=pwrite64,fsync,fdatasync"];
      spawnSync("strace", [...traced, process.execPath, child, "answer", join(folder, "data")]);
      const steps = readFileSync(trace, "utf8")
        .split("\n")
        .flatMap((line) => {
          const [, call, file] = /(pwrite64|fsync|fdatasync)\(\d+<[^>]*\/(objects\.db(?:-\w+)?)>/.exec(line) ?? [];
          return call === undefined ? [] : [`${call === "pwrite64" ? "write" : "sync"} ${file}`];
        });
      const logged = steps.indexOf("write objects.db-wal");
      const mainFileSteps = steps.slice(0, logged).filter((step) => step.endsWith(" objects.db"));
      expect(mainFileSteps).toContain("write objects.db");
      expect(mainFileSteps.at(-1)).toBe("sync objects.db");
    },
  );
});
