import { expect, test } from "vitest";
import { GroupCommit } from "./group-commit.ts";
import { MemoryStore } from "./testing/memory-store.ts";

const events = { committed() {}, refused() {} };
const row = (revision: number) => ({ key: "/events/default/a", revision, value: Buffer.from("{}") });

test("a failed commit confirms no revision and puts back no older row, and the next one confirms the newest", async () => {
  let isFull = true;
  const beforeCommit = () => {
    if (!isFull) return;
    commits.save(row(11));
    throw new Error("the disk is full");
  };
  const store = new MemoryStore({ beforeCommit });
  const commits = new GroupCommit(store, events);
  commits.save(row(10));
  await commits.flush();
  expect(commits.confirmed).toBe(store.firstRevision);
  isFull = false;
  await commits.flush();
  // Writes are refused once they are too far ahead of this.
  expect(commits.confirmed).toBe(11);
  expect([...store.rows.values()]).toEqual([row(11)]);
});
