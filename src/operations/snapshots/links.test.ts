/** What a release is told about the links that its build no longer has. */
import { closeSync, lutimesSync, openSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { listTree } from "#runtime/file-tree.ts";
import { changedLinks } from "./links.ts";
import { type Files, folderWith } from "./testing/folders.ts";

/** In seconds since the epoch. */
const CREATED = 1000;
const fleet = { metadata: { creationTimestamp: new Date(1000 * CREATED).toISOString() } } as Fleet;

/** The running snapshot is in `old`, and the next one in `new`. */
async function compare(files: Files, prepare?: (home: string) => void) {
  const home = folderWith({ "old/": "", "new/": "", "world/": "", ...files });
  prepare?.(home);
  const [root, snapshot] = [join(home, "old"), { id: "", source: "" }];
  const running = { fleet, snapshot, files: { root, entries: await listTree(root) } };
  const { lost, warnings } = changedLinks(running, await listTree(join(home, "new")));
  return { lost, warnings: warnings.map((text) => text.replaceAll(home, "@")) };
}

const UNCHANGED = { lost: undefined, warnings: [] };

test.for([
  ["before the fleet was created", -5, -1, false],
  ["as it was created", -5, 0, false],
  ["just after that", -5, 0.25, true],
  ["in that second, before the first snapshot", 0.5, 0.25, false],
  ["in that second, with the first snapshot", 0.5, 0.5, false],
  ["in that second, after the first snapshot", 0.5, 0.75, true],
  ["during an earlier release", 1, 0.5, true],
  ["between an older snapshot and the fleet", -5, -2, false],
] as const)("a linked file that was written %s", async ([, linked, written, isSave]) => {
  const { lost } = await compare({ save: "", "old/save": "-> @/save" }, (home) => {
    lutimesSync(join(home, "old/save"), CREATED + linked, CREATED + linked);
    utimesSync(join(home, "save"), CREATED + written, CREATED + written);
  });
  expect(lost).toBe(isSave ? "save" : undefined);
});

test.runIf(process.platform === "linux")(
  "a file that is open for writing is a save, even behind another link",
  async () => {
    const { lost } = await compare({ "world/db": "", current: "-> world", "old/db": "-> @/current/db" }, (home) => {
      utimesSync(join(home, "world/db"), 1, 1);
      const file = openSync(join(home, "world/db"), "r+");
      onTestFinished(() => closeSync(file));
    });
    expect(lost).toBe("db");
  },
);

test("the process's own streams are no saves", async () => {
  const { lost, warnings } = await compare({
    "old/a": "-> /dev/fd/1",
    "old/b": "-> /proc/self",
    "old/c": "-> /dev/stderr",
  });
  expect([lost, warnings]).toEqual([
    undefined,
    [expect.stringContaining("no longer has a link out of its folder at a, b, c. ")],
  ]);
  expect((await compare({ "proc/": "", "old/a": "-> @/proc/" })).lost).toBe("a");
});

test("a warning names three links, and counts the others", async () => {
  const { warnings } = await compare(Object.fromEntries([..."abcde"].map((name) => [`old/${name}`, "-> @/missing"])));
  expect(warnings).toEqual([expect.stringContaining("at a, b, c and 2 more. ")]);
});

test("a link that becomes a folder of the build, a link within it, or a loop is lost", async () => {
  const replacements: Files[] = [
    { "new/saves/": "" },
    { "new/saves": "-> maps", "new/maps/": "" },
    { "new/saves": "-> saves" },
  ];
  for (const next of replacements) expect((await compare({ "old/saves": "-> @/world", ...next })).lost).toBe("saves");
});

test("a link may lead to the same place in another way", async () => {
  const old = { "world/eu/": "", "old/data/saves": "-> @/world/eu" };
  const ways: Files[] = [
    { current: "-> world", "new/data/saves": "-> @/current/eu" },
    { "new/data/saves": "-> ../out/eu", "new/out": "-> @/world" },
    { "new/data": "-> other", "new/other/saves": "-> @/world/eu" },
  ];
  for (const next of ways) expect(await compare({ ...old, ...next })).toEqual(UNCHANGED);
});

test("a link may pass through forty links, as in Linux", async () => {
  const chain = (length: number) =>
    Object.fromEntries(
      Array.from({ length }, (_, at) => [`new/${at}`, at < length - 1 ? `-> ${at + 1}` : "-> @/world"]),
    );
  expect(await compare({ "old/0": "-> @/world", ...chain(40) })).toEqual(UNCHANGED);
  expect((await compare({ "old/0": "-> @/world", ...chain(41) })).lost).toBe("0");
});

test("a link that moves causes a warning only if there may be saves at its old place", async () => {
  expect(await compare({ "other/": "", "old/saves": "-> @/world", "new/saves": "-> @/other" })).toEqual({
    lost: undefined,
    warnings: ["in this build, saves leads to @/other instead of @/world. Any saves stay at the old place"],
  });
  expect(await compare({ "old/saves": "-> @/missing", "new/saves": "-> @/other" })).toEqual(UNCHANGED);
});

test("a link to a folder or a saved file is lost if it now leads nowhere", async () => {
  for (const target of ["world", "db"])
    expect(await compare({ db: "", "old/saves": `-> @/${target}`, "new/saves": "-> @/missing" })).toEqual({
      lost: "saves",
      warnings: [],
    });
});

test("a link within the build may be dropped", async () => {
  expect(await compare({ "old/maps/": "", "old/current": "-> maps" })).toEqual(UNCHANGED);
});

test("the recorded links are guarded even if the running snapshot is missing", () => {
  const running = { fleet, snapshot: { id: "", source: "", links: ["mods", "saves"] }, files: undefined };
  const link = {
    path: "mods",
    kind: "link",
    target: folderWith({}),
    mode: 0,
    size: 0,
    mtimeMs: 0,
    ctimeMs: 0,
  } as const;
  expect(changedLinks(running, [link])).toEqual({ lost: "saves", warnings: [] });
});
