/** The journal alone, on a disk whose saves end when the test says so. */
import { expect, test } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { ChangeJournal } from "./change-journal.ts";
import type { PendingChange } from "./pending-changes.ts";

const label = (serial: number): PendingChange => ({ type: "label", key: `${serial}`, value: "", serial });

function open(restored: number[] = []) {
  const clock = new FakeClock();
  let changes = restored.map(label);
  let serial = restored.at(-1) ?? 0;
  const running: PromiseWithResolvers<void>[] = [];
  /** The serials in each save that has begun. */
  const saves: number[][] = [];
  const calls: string[] = [];
  const errors: string[] = [];
  const journal = new ChangeJournal({
    content: () => ({ id: "id", serial, changes }),
    save: (content) => {
      const save = Promise.withResolvers<void>();
      saves.push(content.changes.map((change) => change.serial));
      running.push(save);
      return save.promise;
    },
    clock,
    log: { ...silentLogger, error: (_, message) => void errors.push(message) },
  });
  const call = (withinMs = 0) => {
    const at = calls.push("waiting") - 1;
    changes = [...changes, label(++serial)];
    const outcome = journal.whenDurable(serial, withinMs).then(
      () => "ok",
      ({ code }) => code,
    );
    void outcome.then((text) => calls.splice(at, 1, text));
  };
  const written = (upTo: number) => {
    changes = changes.filter((change) => change.serial > upTo);
    journal.settle(upTo);
    return clock.advance(0);
  };
  const endSave = (how: "resolve" | "reject") => {
    expect(running).toHaveLength(1);
    running.pop()?.[how]();
    return clock.advance(0);
  };
  const [saveSucceeds, saveFails] = [() => endSave("resolve"), () => endSave("reject")];
  return { clock, journal, saves, calls, errors, call, written, saveSucceeds, saveFails };
}

test("calls during a save wait for the next one, which they share", async () => {
  const { saves, calls, call, saveSucceeds } = open();
  for (let n = 0; n < 3; n++) call();
  await saveSucceeds();
  expect(calls).toEqual(["ok", "waiting", "waiting"]);
  await saveSucceeds();
  expect(calls).toEqual(["ok", "ok", "ok"]);
  expect(saves).toEqual([[1], [1, 2, 3]]);
});

test("a write completes only its own calls, and a later call is still saved in time", async () => {
  const { clock, saves, calls, call, written } = open();
  call(50);
  await clock.advance(40);
  call(50);
  await written(1);
  expect(calls).toEqual(["ok", "waiting"]);
  await clock.advance(10);
  expect(saves).toEqual([[2]]);
});

test("a change that is written during its save is removed from the disk again", async () => {
  const { saves, call, written, saveSucceeds } = open();
  call();
  await written(1);
  await saveSucceeds();
  await saveSucceeds();
  call(50);
  await written(2);
  expect(saves).toEqual([[1], []]);
});

test("restored changes are removed from the disk once they are written", async () => {
  const { saves, written } = open([1, 2]);
  await written(1);
  expect(saves).toEqual([[2]]);
});

test("a restart may find the last successful save, or one that is running or has failed", async () => {
  const { journal, clock, call, saveSucceeds, saveFails } = open([1]);
  const found = () => journal.possiblyOnDisk.map((changes) => changes.map(({ serial }) => serial));
  call();
  expect(found()).toEqual([[1], [1, 2]]);
  await saveFails();
  expect(found()).toEqual([[1], [1, 2]]);
  await clock.advance(5000);
  await saveSucceeds();
  expect(found()).toEqual([[1, 2]]);
});

test("a failed save is repeated until it succeeds, and logged once for each time that the disk fails", async () => {
  const { clock, saves, calls, errors, call, saveSucceeds, saveFails } = open();
  call();
  for (const attempts of [1, 2]) {
    await saveFails();
    await clock.advance(4999);
    expect([saves.length, calls, errors.length]).toEqual([attempts, ["waiting"], 1]);
    await clock.advance(1);
  }
  await saveSucceeds();
  expect(calls).toEqual(["ok"]);
  call();
  await saveFails();
  expect(errors).toHaveLength(2);
});

test("when the API fails after the disk, a call is refused only once its own save has failed", async () => {
  const { journal, calls, call, saveSucceeds, saveFails } = open();
  call();
  await saveFails();
  journal.onWriteStalled();
  call();
  await saveFails();
  expect(calls).toEqual(["Unavailable", "waiting"]);
  await saveSucceeds();
  expect(calls).toEqual(["Unavailable", "ok"]);
});

test("each failed write tries a failed disk again, but not one that is up to date", async () => {
  const { journal, saves, call, saveSucceeds, saveFails } = open();
  journal.onWriteStalled();
  call();
  await saveFails();
  journal.onWriteStalled();
  await saveSucceeds();
  journal.onWriteStalled();
  expect(saves).toEqual([[1], [1]]);
});

test("once the API has recovered, a failed save refuses no call", async () => {
  const { journal, calls, call, written, saveFails } = open();
  call(50);
  journal.onWriteStalled();
  call();
  await written(1);
  await saveFails();
  await saveFails();
  expect(calls).toEqual(["ok", "waiting"]);
});

test.each([
  ["saveSucceeds", "ok"],
  ["saveFails", "Unavailable"],
] as const)("closing waits for a last save, and then leaves the disk alone (%s)", async (end, outcome) => {
  const opened = open();
  const { journal, clock, saves, calls, call, written, saveSucceeds } = opened;
  call();
  call(50);
  let isClosed = false;
  void journal.close().then(() => {
    isClosed = true;
  });
  await saveSucceeds();
  expect([isClosed, calls]).toEqual([false, ["ok", "waiting"]]);
  await opened[end]();
  expect([isClosed, calls, clock.pending]).toEqual([true, ["ok", outcome], 0]);
  await written(2);
  expect(saves).toEqual([[1], [1, 2]]);
});
