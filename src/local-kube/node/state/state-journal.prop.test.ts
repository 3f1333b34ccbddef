/**
 * Random writes, disk failures, crashes and restarts on real files, against a model that knows only what callers were told.
 * Half of the cases follow the rule of Windows that an open file cannot be replaced.
 * `STADION_CASES=50 npm test -- state-journal.prop` tries more cases.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import files, { type FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { onTestFinished, test, vi } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { cases } from "#tests/random-cases.ts";
import { readJournal, StateJournal } from "./state-journal.ts";

const RUNS = cases(40);
const PARENT = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
const KEYS = ["a", "b", "c"];
/** Far below the default, because every check reads the whole file. */
const MAX_BYTES = 40_000;
/** A write of this value starts a compaction. */
const LARGE = "x".repeat(MAX_BYTES * 1.05);

/**
 * What the disk does with a call: all of it, or a fraction followed by an error or by the death of the process.
 * A full disk fails only writes.
 */
interface Fate {
  readonly end: "done" | "full" | "failed" | "killed";
  readonly fraction: number;
}
/** `large` is replaced at once. `repeat` saves the key's value again, as a caller does after an error. */
interface Request {
  readonly how: "set" | "large" | "repeat" | "delete";
  readonly key: string;
}
type Step =
  | { readonly do: "change"; readonly requests: readonly Request[]; readonly closes: boolean }
  | { readonly do: "disk"; readonly fates: readonly Fate[] }
  | { readonly do: "flush" };

const DONE: Fate = { end: "done", fraction: 1 };
const request: fc.Arbitrary<Request> = fc.record({
  how: fc.constantFrom("set", "set", "set", "set", "set", "repeat", "repeat", "delete", "delete", "delete", "large"),
  key: fc.constantFrom(...KEYS),
});
const fate: fc.Arbitrary<Fate> = fc.record({
  end: fc.constantFrom("full", "full", "failed", "killed"),
  fraction: fc.constantFrom(0, 0.31, 0.61, 0.99, 1),
});
/** A fault begins after any number of calls, and lasts for any number. */
const fault = fc
  .tuple(fc.nat(3), fate, fc.constantFrom(1, 1, 2, 4))
  .map(([good, fate, bad]) => [...Array<Fate>(good).fill(DONE), ...Array<Fate>(bad).fill(fate)]);
const fates = fc.array(fault, { minLength: 1, maxLength: 3 }).map((faults) => faults.flat());
const change = fc.record({
  do: fc.constant("change"),
  requests: fc.array(request, { minLength: 1, maxLength: 3 }),
  closes: fc.nat(7).map((draw) => draw === 0),
});
const step = fc.oneof<fc.WeightedArbitrary<Step>[]>(
  { weight: 6, arbitrary: change },
  { weight: 5, arbitrary: fc.record({ do: fc.constant("disk"), fates }) },
  { weight: 2, arbitrary: fc.constant({ do: "flush" }) },
);

interface HeldCall {
  readonly path: string;
  /** Only a write can take effect in part. */
  readonly perform: (fraction: number) => Promise<unknown>;
  readonly isWrite: boolean;
  readonly result: PromiseWithResolvers<unknown>;
}

/** Holds each read, open, write and rename in a folder until the test decides its fate. */
class HeldDisk {
  readonly calls: HeldCall[] = [];
  readonly #handles = new Map<FileHandle, string>();
  #isBypassed = false;
  #arrival = () => {};

  constructor(folder: string) {
    const { open, readFile, rename } = files;
    const hold = <T>(path: unknown, perform: () => Promise<T>): Promise<T> =>
      String(path).startsWith(folder) && !this.#isBypassed ? this.#hold(String(path), perform) : perform();
    const spies = [
      vi.spyOn(files, "readFile").mockImplementation((...all) => hold(all[0], () => readFile(...all))),
      vi
        .spyOn(files, "open")
        .mockImplementation((...all) => hold(all[0], async () => this.#track(await open(...all), String(all[0])))),
      vi.spyOn(files, "rename").mockImplementation((from, to) =>
        hold(from, async () => {
          assert(process.platform !== "win32" || !this.openFiles.includes(String(to)), "the file is in use");
          await rename(from, to);
          for (const [handle, path] of this.#handles) if (path === from) this.#handles.set(handle, String(to));
        }),
      ),
    ];
    syncBuiltinESMExports();
    onTestFinished(() => {
      for (const spy of spies) spy.mockRestore();
      syncBuiltinESMExports();
    });
  }

  get openFiles(): string[] {
    for (const handle of this.#handles.keys()) if (handle.fd < 0) this.#handles.delete(handle);
    return [...this.#handles.values()];
  }

  /** Reads a journal without a fault. */
  read(file: string): ReturnType<typeof readJournal> {
    this.#isBypassed = true;
    const read = readJournal(file, () => {});
    this.#isBypassed = false;
    return read;
  }

  /** Resolves once a call is held, or `work` has ended without one. */
  async waitFor(work: Promise<unknown>): Promise<void> {
    if (this.calls.length > 0) return;
    await Promise.race([work, new Promise<void>((resolve) => (this.#arrival = resolve))]);
  }

  /** Lets every call succeed until `work` has ended. */
  async finish(work: Promise<unknown>): Promise<void> {
    for (await this.waitFor(work); this.calls.length > 0; await this.waitFor(work)) {
      const call = this.calls.shift();
      await call?.perform(1).then(call.result.resolve, call.result.reject);
    }
  }

  #track(handle: FileHandle, path: string): FileHandle {
    const append = handle.appendFile.bind(handle);
    handle.appendFile = (bytes: Buffer) =>
      this.#hold(this.#handles.get(handle) ?? path, (part) => append(bytes.subarray(0, part * bytes.length)), true);
    this.#handles.set(handle, path);
    return handle;
  }

  #hold<T>(path: string, perform: (fraction: number) => Promise<T>, isWrite = false): Promise<T> {
    const result = Promise.withResolvers<unknown>();
    this.calls.push({ path, perform, isWrite, result });
    this.#arrival();
    return result.promise as Promise<T>;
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
  /** Undefined unless the journal is open. */
  #journal: StateJournal | undefined;
  #calls: Promise<unknown> = Promise.resolve();
  /** For each key: its last acknowledged change, and those since. The file may hold any of them. */
  #possible = new Map<string, Change[]>(KEYS.map((key) => [key, [{}]]));
  /** What `get` must return. */
  readonly #latest = new Map<string, number | undefined>();
  #failures = 0;
  #failuresAtOpen = 0;
  /** Leaves out the failures of a compaction, which must not fail a change or an open. */
  #ownFailures = 0;
  #isClosed = true;
  /** Saves parsing a large file that has not changed. */
  #read: { readonly version: string; readonly values: Map<string, JsonObject> } | undefined;
  readonly #wrong: string[] = [];

  constructor(disk: HeldDisk, root: string) {
    this.#disk = disk;
    this.#root = root;
    mkdirSync(this.#folder);
  }

  async act(step: Step): Promise<void> {
    if (step.do === "disk") {
      for (const fate of step.fates) await this.#then(() => this.#serve(fate));
    } else if (step.do === "flush") await this.#then(() => this.#disk.finish(this.#calls));
    else
      await this.#then(() => {
        for (const request of step.requests) this.#change(request);
        if (step.closes) this.#beginClose();
      });
  }

  async close(): Promise<void> {
    await this.#disk.finish(this.#calls);
    this.#beginClose();
    await this.#disk.finish(this.#calls);
  }

  /** Like the index of logs, it tries again if the journal did not open. */
  async #then(event: () => unknown): Promise<void> {
    if (this.#isClosed) this.#open();
    await this.#disk.waitFor(this.#calls);
    await event();
    await this.#disk.waitFor(this.#calls);
    await this.#check();
  }

  #beginClose(): void {
    if (!this.#journal) return;
    this.#calls = Promise.all([this.#journal.close(), this.#calls]).then(() => (this.#isClosed = true));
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
    const rejected = this.#needsFault();
    this.#isClosed = false;
    this.#failuresAtOpen = this.#failures;
    this.#calls = StateJournal.open(join(this.#folder, "state"), onDamaged, MAX_BYTES).then(opened, (error) => {
      this.#isClosed = true;
      rejected(error);
    });
  }

  /** Returns the handler for the error of a call that begins now. */
  #needsFault(): (error: unknown) => unknown {
    const failures = this.#ownFailures;
    return (error) => this.#ownFailures > failures || this.#wrong.push(`a good disk gave ${error}`);
  }

  #change({ how, key }: Request): void {
    const changes = this.#possible.get(key) ?? [];
    const latest = this.#latest.get(key);
    // Callers delete only the keys that the journal lists.
    if (!this.#journal || (latest === undefined && (how === "delete" || how === "repeat"))) return;
    const serial = how === "delete" ? undefined : how === "repeat" ? latest : ++this.#serial;
    const change = { serial };
    changes.push(change);
    this.#latest.set(key, serial);
    const text = how === "large" ? LARGE : "ä€\n";
    const call = serial ? this.#journal.set(key, { serial, text }) : this.#journal.delete(key);
    const acknowledged = () => changes.splice(0, Math.max(0, changes.indexOf(change)));
    this.#calls = Promise.all([this.#calls, call.then(acknowledged, this.#needsFault())]);
    if (how === "large") this.#change({ how: "set", key });
  }

  async #serve({ end, fraction }: Fate): Promise<void> {
    const call = this.#disk.calls.shift();
    if (end === "done" || (end === "full" && !call?.isWrite))
      return call?.perform(1).then(call.result.resolve, call.result.reject);
    if (call?.isWrite) await call.perform(fraction).catch(call.result.reject);
    if (call) this.#failures++;
    if (call?.path === join(this.#folder, "state")) this.#ownFailures++;
    call?.result.reject(new Error("the disk has failed"));
    if (end !== "killed") return;
    // The next process gets a copy of the files and of the model, which the old one can no longer change.
    const [folder, possible] = [this.#folder, structuredClone(this.#possible)];
    this.#starts++;
    cpSync(folder, this.#folder, { recursive: true });
    await this.close();
    this.#possible = possible;
  }

  /** Reads the file as the next process would, if this one were killed now. */
  async #check(): Promise<void> {
    assert.deepEqual(this.#wrong, []);
    const file = join(this.#folder, "state");
    if (this.#isClosed) assert.deepEqual(this.#disk.openFiles, [], "a file was left open");
    const { ino, size = 0 } = statSync(file, { throwIfNoEntry: false }) ?? {};
    const isIdle = this.#disk.calls.length === 0;
    if (this.#journal && isIdle && this.#failures === this.#failuresAtOpen)
      assert(size < LARGE.length, "the file was not compacted");
    if (this.#read?.version !== `${file} ${ino} ${size}`)
      this.#read = { version: `${file} ${ino} ${size}`, ...(await this.#disk.read(file)) };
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
  const disk = new HeldDisk(parent);
  const { platform } = process;
  const pretend = (value: string) => void Object.defineProperty(process, "platform", { value });
  onTestFinished(() => pretend(platform));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: "max" }), fc.boolean(), async (steps, isWindows) => {
      const root = mkdtempSync(join(parent, "run-"));
      const run = new Run(disk, root);
      const flush: Step = { do: "flush" };
      const last = [flush, flush, { do: "change", requests: [{ how: "set", key: "a" }], closes: true }] as const;
      pretend(isWindows ? "win32" : platform);
      try {
        for (const each of [flush, ...steps, ...last, flush, flush]) await run.act(each);
      } finally {
        await run.close();
        rmSync(root, { recursive: true });
        // The spies would keep every file that was read.
        vi.clearAllMocks();
      }
    }),
    { numRuns: RUNS, plugins: [fc.unbiased()] },
  );
});
