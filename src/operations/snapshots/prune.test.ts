import fs, { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { replaceMembers } from "#tests/fault-simulation/globals.ts";
import { claim } from "./claims.ts";
import { pruneSnapshots } from "./prune.ts";
import { snapshotsFolder } from "./store.ts";
import { addFiles, folderWith } from "./testing/folders.ts";

const [A, B] = ["a".repeat(32), "b".repeat(32)];
const UUID = "00000000-0000-4000-8000-000000000000";
/** When each snapshot was stored. */
const STORED = 1_000_000;

function cluster(sharedFolder?: string) {
  const dataDir = folderWith({});
  const folder = snapshotsFolder(dataDir);
  if (sharedFolder) symlinkSync(sharedFolder, folder);
  else mkdirSync(folder);
  const put = (name: string) => {
    addFiles(folder, { [`${name}/game`]: "" });
    utimesSync(join(folder, name), STORED / 1000, STORED / 1000);
  };
  return {
    dataDir,
    folder,
    put,
    store: (id: string) => {
      put(id);
      claim({ dataDir, folder }, id);
    },
    prune: (uses: Record<string, boolean> = {}, afterMs = 60_000) =>
      pruneSnapshots(dataDir, async () => new Map(Object.entries(uses)), STORED + afterMs),
    names: () => readdirSync(folder).filter((name) => !name.startsWith(".")),
  };
}

const failure = (code: string) => Object.assign(new Error(code), { code });

test("an unused snapshot stays for thirty seconds, and a used one forever", async () => {
  const { store, prune, names, dataDir } = cluster();
  for (const id of [A, B]) store(id);
  await prune({ [A]: false, [B]: true }, 30_000);
  expect(names()).toEqual([A, B]);
  await prune({ [A]: false, [B]: true }, 30_001);
  expect(names()).toEqual([B]);
  expect(readdirSync(join(dataDir, "snapshot-claims"))).toEqual([B]);
});

test("without a claim, a snapshot is deleted only if the image map has it", async () => {
  const { put, prune, names } = cluster();
  for (const id of [A, B]) put(id);
  await prune({ [A]: false });
  expect(names()).toEqual([B]);
});

test("a snapshot that is put back after its deletion is no longer the cluster's own", async () => {
  const { store, put, prune, names } = cluster();
  store(A);
  await prune();
  put(A);
  await prune();
  expect(names()).toEqual([A]);
});

test("a snapshot that a command renews while the cluster is being asked stays", async () => {
  const { dataDir, folder, store, names } = cluster();
  store(A);
  const renew = async () => {
    utimesSync(join(folder, A), 2000, 2000);
    return new Map([[A, false]]);
  };
  await pruneSnapshots(dataDir, renew, 2_000_000);
  expect(names()).toEqual([A]);
});

test("a snapshot that is stored while the cluster is being asked stays", async () => {
  const { dataDir, store, names } = cluster();
  store(A);
  const storeAnother = async () => {
    store(B);
    return new Map([[A, true]]);
  };
  await pruneSnapshots(dataDir, storeAnother, 2_000_000);
  expect(names()).toEqual([A, B]);
});

test("nothing is deleted if the cluster cannot be asked, and it is asked only about snapshots", async () => {
  const { dataDir, folder, put, store, names } = cluster();
  const prune = () => pruneSnapshots(dataDir, (ids) => Promise.reject(new Error(`asked for ${ids}`)), 2_000_000);
  put("notes");
  expect(await prune()).toEqual([]);
  store(A);
  await expect(prune()).rejects.toThrow(new Error(`asked for ${A}`));
  expect(names()).toEqual([A, "notes"]);
  rmSync(folder, { recursive: true });
  expect(await prune()).toEqual([]);
});

test("a snapshot that cannot be deleted loses its name first, holds up no other, and is tried again", async () => {
  const { folder, store, prune, names } = cluster();
  for (const id of [A, B]) store(id);
  addFiles(folder, { [`${A}/stuck`]: "" });
  utimesSync(join(folder, A), 1, 1);
  const { unlink } = fs.promises;
  const restore = replaceMembers(fs.promises, {
    unlink: async (path: Buffer) => (`${path}`.endsWith("stuck") ? Promise.reject(failure("EIO")) : unlink(path)),
  });
  onTestFinished(restore);
  expect(await prune()).toMatchObject([{ code: "EIO" }]);
  expect(names()).toEqual([expect.stringMatching(/^removed-/)]);
  restore();
  expect([await prune(), names()]).toEqual([[], []]);
});

test("a snapshot that vanishes meanwhile holds up no other", async () => {
  const { dataDir, folder, store, names } = cluster();
  for (const id of [A, B]) store(id);
  const removeOne = async () => {
    rmSync(join(folder, A), { recursive: true });
    return new Map();
  };
  expect(await pruneSnapshots(dataDir, removeOne, 2_000_000)).toMatchObject([{ code: "ENOENT" }]);
  expect(names()).toEqual([]);
});

test("a partial snapshot stays while its command runs, even as another user, and so does a name that only resembles one", async () => {
  const { put, prune, names } = cluster();
  const kept = [`my-partial-1-${UUID}`, `my-removed-${UUID}`, `partial-1-${UUID}.bak`, `partial-2-${UUID}`];
  kept.push(`partial-3-${UUID}`, `removed-${UUID}.bak`, "removed-maps");
  for (const name of [...kept, `partial-1-${UUID}`, `removed-${UUID}`]) put(name);
  const kill = (pid: number, signal: unknown) => {
    expect(signal).toBe(0);
    if (pid !== 3) throw failure(pid === 2 ? "EPERM" : "ESRCH");
  };
  onTestFinished(replaceMembers(process, { kill }));
  await prune();
  expect(names()).toEqual(kept);
});

describe("in a folder that two clusters share", () => {
  function share() {
    const shared = folderWith({});
    const [first, second] = [cluster(shared), cluster(shared)];
    for (const each of [first, second]) each.store(A);
    return { shared, first, second };
  }

  test("a cluster that uses a snapshot again protects it again", async () => {
    const { first, second } = share();
    await first.prune();
    await first.prune({ [A]: true });
    await second.prune();
    expect(first.names()).toEqual([A]);
    await first.prune();
    expect(first.names()).toEqual([]);
  });

  test("a cluster keeps its claim during the grace period", async () => {
    const { first, second } = share();
    await first.prune({}, 0);
    await second.prune();
    expect(first.names()).toEqual([A]);
  });

  test.for(["is deleted", "leads elsewhere"])("a snapshot is deleted once the other data folder %s", async (change) => {
    const { first, second } = share();
    await first.prune();
    expect(first.names()).toEqual([A]);
    rmSync(second.folder);
    if (change === "leads elsewhere") mkdirSync(second.folder);
    await first.prune();
    expect(first.names()).toEqual([]);
  });

  test("a data folder that has moved protects its snapshots from its new place", async () => {
    const { first, second } = share();
    const moved = join(folderWith({}), "moved");
    renameSync(second.dataDir, moved);
    mkdirSync(second.dataDir);
    await pruneSnapshots(moved, async () => new Map([[A, true]]), 0);
    await first.prune();
    expect(first.names()).toEqual([A]);
  });

  test("a notice that a crash has left empty is written again", async () => {
    const { shared, first, second } = share();
    for (const name of readdirSync(shared)) if (name !== A) addFiles(shared, { [name]: "" });
    await second.prune({ [A]: true });
    await first.prune();
    expect(existsSync(join(shared, A))).toBe(true);
  });
});
