import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { LogKeepingStore } from "../state/pod-store.ts";
import { openStateFolder, type PodRecord, type ServerFacts } from "../state/state-folder.ts";
import { EndedLogs } from "./ended-logs.ts";
import { LogRotator } from "./log-rotator.ts";
import { openPodLog, type PodLogQuery } from "./pod-log.ts";

const DAY_MS = 86_400_000;
const budget = { pods: 5, bytes: 1000 };
const budgets = { failedMatch: budget, match: budget, failed: budget, other: budget };
const limits = { maxAgeMs: DAY_MS, maxPodBytes: 400, budgets };
const exit = (exitCode: number) => ({ game: { run: 0, end: { exitCode, reason: "Error", finishedAt: 0 } } });
const facts = (inMatch: boolean, failed: boolean): ServerFacts => ({ uid: "s", container: "game", inMatch, failed });

async function openNode() {
  const home = mkdtempSync(join(tmpdir(), "stadion-ended-"));
  const path = join(home, "ended");
  const clock = new FakeClock();
  const folder = await openStateFolder(home);
  const servers = new Map<string, ServerFacts>();
  const open = () => {
    const logs = new EndedLogs({ path, folder, limits, clock, log: silentLogger });
    return { logs, store: new LogKeepingStore(folder, logs, (_, name) => servers.get(name)) };
  };
  const node = {
    ...open(),
    path,
    clock,
    folder,
    servers,
    restart: async () => {
      await node.logs.close();
      Object.assign(node, open());
    },
    /** Saves a pod whose game has written `text`. */
    run: async (name: string, text: string, record: Partial<PodRecord> = {}) => {
      writeFileSync(`${folder.runFile(name, "game", record.containers?.game?.run ?? 0)}.log`, text);
      await node.store.save({ uid: name, namespace: "ns", name, containers: exit(0), ...record });
    },
    end: async (name: string, text: string, record: Partial<PodRecord> = {}) => {
      await node.run(name, text, record);
      await node.store.remove(name);
      await clock.advance(1);
    },
    read: async (pod: string, query: Partial<PodLogQuery> = {}) => {
      const keeper = new LogRotator({ files: () => [], maxBytes: 0, clock, log: silentLogger });
      const workers = { find: () => undefined };
      const sources = { workers, folder, endedLogs: node.logs, keeper, clock, recovered: () => true };
      const { signal } = new AbortController();
      const pieces = await openPodLog({ namespace: "ns", pod, ended: true, ...query }, sources, signal);
      return (await Array.fromAsync(pieces, ({ bytes }) => bytes.toString())).join("");
    },
    sizes: () => readdirSync(path).flatMap((name) => (name === "index" ? [] : [statSync(join(path, name)).size])),
  };
  onTestFinished(async () => {
    await node.logs.close();
    await folder.close();
    rmSync(home, { recursive: true });
  });
  return node;
}

test("serves the current and the previous run of a deleted pod after a restart", async () => {
  const node = await openNode();
  await node.run("a", "first run\n");
  await node.end("a", "one\ntwo\n", { containers: { game: { run: 1 }, sdk: { run: 0 } } });
  await node.restart();

  expect(await node.folder.list()).toEqual([]);
  expect(await node.read("a", { follow: true })).toBe("one\ntwo\n");
  expect(await node.read("a", { tailLines: 1 })).toBe("two\n");
  expect(await node.read("a", { previous: true })).toBe("first run\n");
  await expect(node.read("a", { container: "../x" })).rejects.toThrow('container "../x" in deleted pod "a" has no log');
  await expect(node.read("a", { namespace: "other" })).rejects.toThrow("not found");
  await expect(node.read("a", { ended: false })).rejects.toThrow("not found");
});

test.each([
  ["count", "x\n", 5],
  ["size", "x".repeat(300), 3],
])("a crash loop stays within the %s limit and displaces no other kind of log", async (_, text, kept) => {
  const node = await openNode();
  node.servers.set("crashed", facts(true, true)).set("completed", facts(true, false));
  for (const name of ["crashed", "completed"]) await node.end(name, name);
  for (let index = 0; index < 30; index++) {
    if (index === 15) await node.restart();
    await node.end(`loop-${index}`, text, { containers: exit(2) });
  }

  expect(node.sizes()).toHaveLength(kept + 2);
  expect([await node.read("crashed"), await node.read("completed")]).toEqual(["crashed", "completed"]);
  expect(await node.read(`loop-${30 - kept}`)).toBe(text);
  await expect(node.read(`loop-${29 - kept}`)).rejects.toThrow("not found");
});

test("keeps only the end of a long log, in whole lines and across a rotation", async () => {
  const node = await openNode();
  writeFileSync(`${node.folder.runFile("a", "game", 0)}.log.1`, "an old line\n".repeat(100));
  await node.end("a", "last line\n");
  expect(await node.read("a")).toBe(`(earlier output was not kept)\n${"an old line\n".repeat(29)}last line\n`);
});

test("deletes logs after maxAgeMs even when no other pod ends", async () => {
  const node = await openNode();
  await node.end("a", "text");
  const stop = new AbortController();
  const running = node.logs.run(stop.signal);
  await node.clock.advance(DAY_MS);
  await expect(node.read("a")).rejects.toThrow("not found");
  expect(node.sizes()).toEqual([]);
  stop.abort();
  await running;
});

test("classifies a pod's logs by the GameServer state saved before the server was deleted", async () => {
  const node = await openNode();
  node.servers.set("crashed", facts(true, false)).set("stopped", facts(true, false)).set("reused", facts(true, true));
  await node.run("crashed", "x", { containers: exit(139) });
  await node.run("stopped", "x", { containers: exit(143), stoppingSince: 1 });
  await node.run("reused", "x");
  node.servers.set("idle", facts(false, true));
  await node.run("idle", "x", { containers: exit(143), nodeStopped: true });
  // Saved without facts, as by an earlier release, and Allocated when the next agent starts.
  await node.run("rebooted", "x", { containers: exit(137) });
  await node.restart();
  node.servers.set("rebooted", facts(true, false));
  await node.store.refresh();
  node.servers.clear();
  node.servers.set("reused", { ...facts(false, false), uid: "another" });
  for (const uid of await node.store.list()) await node.store.remove(uid);

  expect(Object.fromEntries((await node.logs.list()).map(({ name, kind }) => [name, kind]))).toEqual({
    crashed: "failedMatch",
    stopped: "match",
    reused: "failedMatch",
    idle: "other",
    rebooted: "failedMatch",
  });
});

test("skips corrupt index entries and removes files that are not indexed", async () => {
  const node = await openNode();
  await node.end("a", "text");
  appendFileSync(join(node.path, "index"), 'garbage\n["b",{"kind":"new"}]\n["c",{"uid":"../c","runs":[{}]}]\n["d",{');
  writeFileSync(join(node.path, "e@game.0.log"), "orphan");
  await node.restart();
  expect(await node.read("a")).toBe("text");
  expect(node.sizes()).toEqual([4]);
});

test("removes a pod's files even if its logs cannot be kept", async () => {
  const node = await openNode();
  await node.logs.list();
  rmSync(node.path, { recursive: true });
  writeFileSync(node.path, "not a folder");
  await node.restart();
  await node.end("a", "text");
  expect(await node.folder.list()).toEqual([]);
  expect(readFileSync(node.path, "utf8")).toBe("not a folder");
});
