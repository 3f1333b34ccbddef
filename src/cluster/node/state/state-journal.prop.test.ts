/**
 * Random writes, disk failures, crashes and restarts on real files, against a model that knows only what callers were told.
 * `JOURNAL_RUNS=2000 npm test -- state-journal.prop` tries more cases.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { onTestFinished, test, vi } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { readJournal, StateJournal } from "./state-journal.ts";

const RUNS = Number(process.env.JOURNAL_RUNS ?? 30);
const PARENT = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
const KEYS = ["a", "b", "c"];
/** A write of this value starts a compaction. */
const LARGE = "x".repeat(1_100_000);

/** What the disk does with a write: all of it, or a fraction followed by an error or by the death of the process. */
interface Fate {
  readonly end: "written" | "failed" | "killed";
  readonly fraction: number;
}
type Step =
  | { readonly do: "set" | "setLarge" | "delete"; readonly key: string }
  | { readonly do: "write"; readonly fate: Fate }
  | { readonly do: "flush" | "close" };

const key = fc.constantFrom(...KEYS);
const fate: fc.Arbitrary<Fate> = fc.record({
  end: fc.constantFrom("written", "written", "failed", "failed", "killed"),
  fraction: fc.constantFrom(0, 0.3, 0.6, 0.99, 1),
});
const step = fc.oneof<fc.WeightedArbitrary<Step>[]>(
  { weight: 14, arbitrary: fc.record({ do: fc.constantFrom("set", "set", "delete"), key }) },
  { weight: 16, arbitrary: fc.record({ do: fc.constant("write"), fate }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constantFrom("flush", "flush", "close") }) },
);

/** A large value is written and replaced, and `fate` meets the compaction that follows. */
const compaction = fc
  .tuple(key, fate)
  .map(([key, fate]): Step[] => [
    { do: "flush" },
    { do: "setLarge", key },
    { do: "set", key },
    { do: "write", fate: { end: "written", fraction: 1 } },
    { do: "write", fate },
  ]);
const some = fc.array(step, { maxLength: 20, size: "max" });
const scenario = fc.tuple(some, fc.oneof(compaction, fc.constant([])), some).map((parts) => parts.flat());

interface HeldWrite {
  perform(fraction: number): Promise<void>;
  readonly result: PromiseWithResolvers<void>;
}

/** Holds each `appendFile` until the test decides its fate. */
class HeldDisk {
  readonly writes: HeldWrite[] = [];
  #arrival = () => {};

  static async install(folder: string): Promise<HeldDisk> {
    const disk = new HeldDisk();
    await using handle = await open(join(folder, "probe"), "w");
    const prototype = Object.getPrototypeOf(handle) as FileHandle;
    const { appendFile } = prototype;
    const spy = vi.spyOn(prototype, "appendFile").mockImplementation(function (this: FileHandle, data) {
      spy.mockClear();
      const bytes = Buffer.from(data as Buffer);
      const perform = (fraction: number) => appendFile.call(this, bytes.subarray(0, fraction * bytes.length));
      const result = Promise.withResolvers<void>();
      disk.writes.push({ perform, result });
      disk.#arrival();
      return result.promise;
    });
    onTestFinished(() => spy.mockRestore());
    return disk;
  }

  /** Resolves once a write is held, or `work` has ended without one. */
  async waitFor(work: Promise<unknown>): Promise<void> {
    if (this.writes.length > 0) return;
    await Promise.race([work, new Promise<void>((resolve) => (this.#arrival = resolve))]);
  }

  /** Lets every write succeed until `work` has ended. */
  async finish(work: Promise<unknown>): Promise<void> {
    for (await this.waitFor(work); this.writes.length > 0; await this.waitFor(work)) {
      const write = this.writes.shift();
      await write?.perform(1).then(write.result.resolve, write.result.reject);
    }
  }
}

/** A number that identifies a value. A deletion has none. */
type Change = { readonly serial?: number };
const serialOf = (value: JsonObject | undefined) => value && Number(value.serial);

class Run {
  readonly #disk: HeldDisk;
  readonly #root: string;
  #starts = 0;
  #serial = 0;
  /** Undefined while the journal opens. */
  #journal: StateJournal | undefined;
  #calls: Promise<unknown> = Promise.resolve();
  /** For each key: its last acknowledged change, and those since. The file may hold any of them. */
  #possible = new Map<string, Change[]>(KEYS.map((key) => [key, [{}]]));
  /** What `get` must return. */
  readonly #latest = new Map<string, number | undefined>();
  #failures = 0;
  /** Saves parsing a large file that has not changed. */
  #read: { readonly version: string; readonly values: Map<string, JsonObject> } | undefined;
  readonly #wrong: string[] = [];

  constructor(disk: HeldDisk, root: string) {
    this.#disk = disk;
    this.#root = root;
    mkdirSync(this.#folder);
    this.#open();
  }

  async act(step: Step): Promise<void> {
    if ("key" in step) this.#change(step.key, step.do);
    else if (step.do === "write") await this.#write(step.fate);
    else if (step.do === "flush") await this.#disk.finish(this.#calls);
    else {
      await this.close();
      this.#open();
    }
    await this.#disk.waitFor(this.#calls);
    await this.#check();
  }

  async close(): Promise<void> {
    if (!this.#journal) await this.#disk.finish(this.#calls);
    await this.#disk.finish(Promise.all([this.#journal?.close(), this.#calls]));
    this.#journal = undefined;
  }

  get #folder(): string {
    return join(this.#root, String(this.#starts));
  }

  #open(): void {
    const onDamaged = () => this.#failures > 0 || this.#wrong.push("damage without a failed write");
    const possible = this.#possible;
    const opened = (journal: StateJournal) => {
      this.#journal = journal;
      for (const key of KEYS) {
        const serial = serialOf(journal.get(key));
        if (!possible.get(key)?.some((change) => change.serial === serial))
          this.#wrong.push(`opened with ${key}=${serial}`);
        this.#latest.set(key, serial);
      }
    };
    this.#calls = StateJournal.open(join(this.#folder, "state"), onDamaged).then(opened, (error) =>
      this.#wrong.push(`cannot open: ${error}`),
    );
  }

  #change(key: string, kind: "set" | "setLarge" | "delete"): void {
    const changes = this.#possible.get(key) ?? [];
    // Callers delete only the keys that the journal lists.
    if (!this.#journal || (kind === "delete" && this.#latest.get(key) === undefined)) return;
    const serial = kind === "delete" ? undefined : ++this.#serial;
    const change = { serial };
    changes.push(change);
    this.#latest.set(key, serial);
    const text = kind === "setLarge" ? LARGE : "ä€\n";
    const call = serial ? this.#journal.set(key, { serial, text }) : this.#journal.delete(key);
    const failures = this.#failures;
    const acknowledged = () => changes.splice(0, Math.max(0, changes.indexOf(change)));
    const rejected = (error: unknown) => this.#failures > failures || this.#wrong.push(`a good disk gave ${error}`);
    this.#calls = Promise.all([this.#calls, call.then(acknowledged, rejected)]);
  }

  async #write({ end, fraction }: Fate): Promise<void> {
    const write = this.#disk.writes.shift();
    await write?.perform(end === "written" ? 1 : fraction).catch(write.result.reject);
    if (end === "written") return write?.result.resolve();
    if (write) this.#failures++;
    write?.result.reject(new Error("no space left on device"));
    if (end === "failed") return;
    // The next process gets a copy of the files and of the model, which the old one can no longer change.
    const [folder, possible] = [this.#folder, structuredClone(this.#possible)];
    this.#starts++;
    cpSync(folder, this.#folder, { recursive: true });
    await this.close();
    this.#possible = possible;
    this.#open();
  }

  /** Reads the file as the next process would, if this one were killed now. */
  async #check(): Promise<void> {
    assert.deepEqual(this.#wrong, []);
    const file = join(this.#folder, "state");
    const { ino, size } = statSync(file, { throwIfNoEntry: false }) ?? {};
    if (this.#read?.version !== `${file} ${ino} ${size}`)
      this.#read = { version: `${file} ${ino} ${size}`, ...(await readJournal(file, () => {})) };
    const { values } = this.#read;
    for (const [key, changes] of this.#possible) {
      const [stored, allowed] = [serialOf(values.get(key)), changes.map(({ serial }) => serial)];
      assert(allowed.includes(stored), `the file has ${key}=${stored}, and not one of ${JSON.stringify(allowed)}`);
      if (this.#journal) assert.equal(serialOf(this.#journal.get(key)), this.#latest.get(key));
    }
  }
}

test("no acknowledged change is lost, and the journal works again as soon as the disk does", {
  timeout: Math.max(20_000, RUNS * 500),
}, async () => {
  const parent = mkdtempSync(join(PARENT, "stadion-journal-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const disk = await HeldDisk.install(parent);
  await fc.assert(
    fc.asyncProperty(scenario, async (steps) => {
      const root = mkdtempSync(join(parent, "run-"));
      const run = new Run(disk, root);
      const last: Step[] = [{ do: "flush" }, { do: "set", key: "a" }, { do: "close" }, { do: "flush" }];
      try {
        for (const each of [{ do: "flush" } as const, ...steps, ...last]) await run.act(each);
      } finally {
        await run.close();
        rmSync(root, { recursive: true });
      }
    }),
    { numRuns: RUNS },
  );
});
