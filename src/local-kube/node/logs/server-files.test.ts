/** @module-tag extra */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { FEW_CALLS } from "#runtime/file-jobs.ts";
import { listTree } from "#runtime/file-tree.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { BuildCopies } from "../process/build-copies.ts";
import { LogKeepingStore } from "../state/pod-store.ts";
import { openStateFolder } from "../state/state-folder.ts";
import { EndedLogs, LIMITS } from "./ended-logs.ts";
import { type FileLimits, ServerFiles } from "./server-files.ts";

const MIB = 1024 * 1024;
const onPosix = test.skipIf(process.platform === "win32");

function write(file: string, content: string | Buffer = "text"): void {
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}
const dump = (mib: number) => (copy: string) => write(join(copy, "crash.dmp"), Buffer.alloc(mib * MIB, 1));

/** With `diskMib`, the node has a disk of its own. Resolves with undefined if that cannot be mounted. */
async function openNode(limits?: FileLimits, diskMib?: number) {
  const home = fs.mkdtempSync(join(tmpdir(), "stadion-failed-é-"));
  onTestFinished(() => {
    if (diskMib) spawnSync("umount", ["-l", home]);
    fs.rmSync(home, { recursive: true });
  });
  const hasDisk = !diskMib || spawnSync("mount", ["-t", "tmpfs", "-o", `size=${diskMib}m`, "tmpfs", home]).status === 0;
  const [snapshot, clock, folder] = [join(home, "snapshot"), new FakeClock(), await openStateFolder(home)];
  for (const name of ["game", "data/settings", "data/map"]) {
    write(join(snapshot, name));
    fs.utimesSync(join(snapshot, name), 1000, 1000);
  }
  const open = () => {
    const files = new ServerFiles(home, limits);
    return new EndedLogs({ path: join(home, "ended"), folder, files, clock, log: silentLogger });
  };
  let logs = open();
  onTestFinished(async () => {
    await logs.close();
    await folder.close();
  });
  return {
    home,
    clock,
    hasDisk,
    async restart() {
      await logs.close();
      logs = open();
      await logs.list();
    },
    /** Runs a server in a copy of the build, and removes its pod. */
    async end(uid: string, play: (copy: string) => unknown, { fleet = "f", exitCode = 1, group = -1 } = {}) {
      const scratch = await folder.makeScratchFolder(uid, "game", group < 0 ? undefined : group);
      await play(await new BuildCopies().provide(snapshot, scratch, {}));
      write(`${folder.runFile(uid, "game", 0)}.log`);
      const store = new LogKeepingStore(folder, logs, () => ({
        uid,
        fleet,
        container: "game",
        inMatch: true,
        failed: false,
      }));
      const game = { run: 0, end: { exitCode, reason: "Error", finishedAt: 0 } };
      await store.save({ uid, namespace: "ns", name: uid, containers: { game } });
      await store.remove(uid);
      await clock.advance(1);
      return (await logs.list()).find((pod) => pod.uid === uid)?.files;
    },
    kept: async () => (await logs.list()).flatMap(({ uid, files }) => (files?.folder ? uid : [])),
    onDisk: () => fs.readdirSync(join(home, "failed")).sort(),
  };
}

const filesIn = async (folder = ""): Promise<string[]> =>
  (await listTree(folder)).flatMap(({ path, kind }) => (kind === "folder" ? [] : path));

onPosix.for([-1, process.getgid?.() ?? -1])("keeps what a failed game wrote, with the group %i", async (group) => {
  const node = await openNode();
  write(join(node.home, "saves/world"));
  const play = async (copy: string) => {
    write(join(copy, "dumps/crash.dmp"), "dump");
    fs.appendFileSync(join(copy, "data/settings"), " and more");
    fs.chmodSync(join(copy, "game"), 0o755);
    fs.symlinkSync(join(node.home, "saves"), join(copy, "saves"));
    fs.symlinkSync(join(node.home, "saves/world"), join(copy, "world"));
    write(join(copy, "saves/world"), "saved");
  };
  const { folder = "", omitted } = (await node.end("a", play, { group })) ?? {};
  expect([await filesIn(folder), omitted]).toEqual([["data/settings", "dumps/crash.dmp"], 0]);
  expect(fs.readFileSync(join(folder, "dumps/crash.dmp"), "utf8")).toBe("dump");
  expect(fs.statSync(folder).mode & 0o077).toBe(0);
  expect(fs.readFileSync(join(node.home, "saves/world"), "utf8")).toBe("saved");
});

onPosix("keeps nothing of an unchanged copy, or a copy that has become a link", async () => {
  const node = await openNode();
  expect(await node.end("unchanged", () => {})).toBeUndefined();
  const replace = (copy: string) => {
    write(join(node.home, "saves/world"));
    fs.rmSync(copy, { recursive: true });
    fs.symlinkSync(join(node.home, "saves"), copy);
  };
  expect(await node.end("link", replace)).toBeUndefined();
  expect(await filesIn(join(node.home, "saves"))).toEqual(["world"]);
});

test("deletes a fleet's oldest files first, also after a restart, and the rest with their logs", {
  tags: "main",
}, async () => {
  const node = await openNode({ maxFleetBytes: 2.5 * MIB, maxServerFiles: 10 });
  await node.end("other", dump(1), { fleet: "other" });
  for (const uid of ["a", "b", "c"]) await node.end(uid, dump(1));
  write(join(node.home, "failed/unlisted/crash.dmp"));
  await node.restart();
  await node.end("d", dump(1));
  expect([await node.kept(), node.onDisk()]).toEqual([
    ["d", "c", "other"],
    ["c", "d", "other"],
  ]);
  await node.clock.advance(LIMITS.maxAgeMs);
  await node.restart();
  expect(node.onDisk()).toEqual([]);
});

test("keeps a save after a normal end, also among many files", async () => {
  const node = await openNode();
  const names = Array.from({ length: 2 * FEW_CALLS }, (_, index) => `world/${1000 + index}`);
  const save = (copy: string) => names.map((name) => write(join(copy, name)));
  const { folder, omitted } = (await node.end("a", save, { exitCode: 0 })) ?? {};
  await node.restart();
  expect([await filesIn(folder), omitted]).toEqual([names, 0]);
});

test.for([
  ["a fleet's limit", { maxFleetBytes: 2.5 * MIB, maxServerFiles: 10 }, undefined],
  ["a small disk", undefined, 256 + 10],
] as const)("at %s, normal ends and crashes evict only their own files", async ([, limits, diskMib], { skip }) => {
  const node = await openNode(limits, diskMib);
  if (!node.hasDisk) skip("cannot mount");
  await node.end("crash", dump(1));
  for (const uid of "abcd") await node.end(uid, dump(1), { exitCode: 0 });
  await node.restart();
  expect(await node.kept()).toEqual(["d", "c", "crash"]);
  for (const uid of "vwxyz") await node.end(uid, dump(2));
  expect(await node.kept()).toEqual([...(diskMib ? ["z", "y"] : ["z"]), "d", "c"]);
});

test("keeps the newest files that fit, and counts the others", async () => {
  const node = await openNode({ maxFleetBytes: MIB, maxServerFiles: 2 });
  const files = await node.end("a", async (copy) => {
    for (const name of ["1", "2", "3"]) {
      write(join(copy, name));
      await systemClock.sleep(20);
    }
    dump(2)(copy);
  });
  expect([await filesIn(files?.folder), files?.omitted]).toEqual([["2", "3"], 2]);
  expect(await node.end("b", dump(2))).toMatchObject({ folder: undefined, omitted: 1 });
  expect(await node.kept()).toEqual(["a"]);
});

test("leaves room for the next copy during a crash loop on a small disk", async ({ skip }) => {
  const node = await openNode(undefined, 256 + 9);
  if (!node.hasDisk) skip("cannot mount");
  for (const uid of "abcdefgh") await node.end(uid, dump(2), { fleet: uid });
  expect(await node.kept()).toEqual(["h", "g"]);
});

test.for([0, FEW_CALLS])(
  "files with names in any encoding are kept, beside %i others",
  { tags: "linux" },
  async (others) => {
    const node = await openNode();
    const folders = [Buffer.from("Jürgen", "latin1"), Buffer.from("世界")];
    const demoIn = (root: string, folder: Buffer) =>
      Buffer.concat([Buffer.from(`${root}/`), folder, Buffer.from("/"), folder]);
    const files = await node.end("a", (copy) => {
      for (let at = 0; at < others; at++) write(join(copy, `${at}.log`));
      for (const folder of folders) {
        fs.mkdirSync(Buffer.concat([Buffer.from(`${copy}/`), folder]));
        fs.writeFileSync(demoIn(copy, folder), "demo");
      }
    });
    expect(folders.map((folder) => fs.readFileSync(demoIn(files?.folder ?? "", folder), "utf8"))).toEqual([
      "demo",
      "demo",
    ]);
  },
);
