import { readdirSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { ImageMap } from "#api/stadion/image-map.ts";
import { snapshotsFolder } from "#operations/snapshots/store.ts";
import { addFiles, folderWith } from "#operations/snapshots/testing/folders.ts";
import { stubCluster } from "#operations/snapshots/testing/stub-cluster.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { collectSnapshots, snapshotCollector } from "./snapshot-collector.ts";

const copied = (letter: string) => ({ command: ["game"], snapshot: { id: letter.repeat(32), source: "/build" } });

/** The snapshots are named by a letter, and were stored when the clock started. */
function setUp(letters: string, map: ImageMap) {
  const [dataDir, clock, cluster] = [folderWith({}), new FakeClock(), stubCluster(map)];
  const folder = snapshotsFolder(dataDir);
  for (const letter of letters) {
    addFiles(folder, { [`${letter.repeat(32)}/`]: "" });
    utimesSync(join(folder, letter.repeat(32)), new Date(clock.now()), new Date(clock.now()));
  }
  const left = () => readdirSync(folder).reduce((text, id) => text + id[0], "");
  const collect = () => collectSnapshots(dataDir, cluster.client, clock.now() + 60_000);
  return { ...cluster, dataDir, clock, left, collect };
}

test("a fleet, a server and a Pod each keep a snapshot", async () => {
  const { use, collect, left } = setUp("abcd", { a: copied("a"), b: copied("b"), c: copied("c"), d: copied("d") });
  use("fleets", "unmapped", "a");
  use("gameservers", "b");
  use("pods", "c");
  expect([await collect(), left()]).toEqual([[], "abc"]);
});

test("one used image keeps a snapshot that an unused one has too", async () => {
  const { use, collect, left } = setUp("a", { first: copied("a"), used: copied("a"), last: copied("a") });
  use("fleets", "used");
  await collect();
  expect(left()).toBe("a");
});

test("a mapping without a tag keeps its snapshot, and so does one that the user's own mapping hides", async () => {
  const hidden = { "lobby:1": { ...copied("b"), copiedFromManifest: true }, lobby: { command: ["own"] } };
  const { use, collect, left } = setUp("ab", { arena: copied("a"), ...hidden });
  use("fleets", "arena:1", "lobby:1");
  await collect();
  expect(left()).toBe("ab");
});

test("servers are not read while fleets use every snapshot, and nothing is without snapshots", async () => {
  const { use, collect, reads } = setUp("ab", { a: copied("a") });
  use("fleets", "a");
  await collect();
  expect(reads).toContain("fleets");
  expect(reads).not.toContain("gameservers");
  const empty = setUp("", { a: copied("a") });
  await empty.collect();
  expect(empty.reads).toEqual([]);
});

test("the collector outlasts an outage, which deletes nothing and is logged once each time", async () => {
  const { dataDir, client, clock, left, use } = setUp("a", { a: copied("a") });
  const warnings: unknown[] = [];
  let isDown = false;
  const list = (...args: Parameters<typeof client.list>) =>
    isDown && args[0].plural === "pods" ? Promise.reject(new Error("unavailable")) : client.list(...args);
  const log = { ...silentLogger, warn: (fields: unknown) => warnings.push(fields) };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const running = snapshotCollector(dataDir, { ...client, list } as typeof client, clock, log).run(stop.signal);
  const untilAsleep = () => expect.poll(() => clock.pending, { interval: 1 }).toBe(1);
  const round = async (down: boolean) => {
    await untilAsleep();
    isDown = down;
    await clock.advance(15_000);
    await untilAsleep();
    return [warnings.length, left()];
  };
  // It is still in its grace period.
  expect(await round(false)).toEqual([0, "a"]);
  for (let count = 0; count < 3; count++) expect(await round(true)).toEqual([1, "a"]);
  use("pods", "a");
  expect(await round(false)).toEqual([1, "a"]);
  use("pods");
  expect(await round(true)).toEqual([2, "a"]);
  expect(await round(false)).toEqual([2, ""]);
  stop.abort();
  await running;
});
