import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openStateFolder, type StateFolder } from "./state-folder.ts";

const OTHER = "/dev/shm";

function folderIn(parent: string): string {
  const folder = mkdtempSync(join(parent, "stadion-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function open(path = join(folderIn(OTHER), "long".repeat(30))): Promise<StateFolder> {
  const state = await openStateFolder(path);
  await state.saveHandlerState("u", "game", {});
  onTestFinished(() => state.remove("u").then(() => state.close()));
  return state;
}

/** Containers often mount it with noexec. */
const isUsable =
  existsSync(OTHER) &&
  statSync(OTHER).dev !== statSync("/tmp").dev &&
  !/ \/dev\/shm .*noexec/.test(readFileSync("/proc/mounts", "utf8"));

describe.runIf(isUsable)("with /tmp on another file system than the data folder", () => {
  test.for([OTHER, "/tmp"])(
    "each run of a game in %s gets a short, empty TMPDIR, and can rename a file from it",
    async (parent) => {
      const [state, game] = [await open(), folderIn(parent)];
      for (const save of ["first", "second"]) {
        const temporary = await state.makeTemporaryFolder("u", "game", game);
        expect(temporary.length).toBeLessThanOrEqual(50);
        writeFileSync(join(temporary, save), "");
        expect(execFileSync("find", [temporary, "-type", "f"], { encoding: "utf8" })).toBe(`${temporary}/${save}\n`);
        renameSync(join(temporary, save), join(game, save));
        writeFileSync(join(temporary, "left"), "");
      }
      expect(readdirSync(game)).toEqual(["first", "second"]);
    },
  );

  test.for(["remove", "removeSharedFolders"] as const)(
    "%s deletes its files, but not from a copy of the data folder",
    async (method) => {
      const state = await open();
      const real = realpathSync(await state.makeTemporaryFolder("u", "game", folderIn(OTHER)));
      const copy = folderIn(OTHER);
      cpSync(state.path, copy, { recursive: true });
      await (await open(copy))[method]("u");
      expect(existsSync(real)).toBe(true);
      await state[method]("u");
      expect([existsSync(join(real, "..")), readdirSync(join(state.path, "pods"))]).toEqual([false, []]);
    },
  );

  test("the next run recovers from a cleaner of /tmp", async () => {
    const [state, game] = [await open(), folderIn(OTHER)];
    writeFileSync(join(await state.makeTemporaryFolder("u", "game", game), "left"), "");
    rmSync(realpathSync(join(state.path, "pods", "u@shared")), { recursive: true });
    const next = await state.makeTemporaryFolder("u", "game", game);
    expect([readdirSync(next), statSync(next).dev]).toEqual([[], statSync(game).dev]);
  });

  test("a pod that already has its TMPDIR in /tmp keeps it", async () => {
    const state = await open();
    const first = await state.makeTemporaryFolder("u", "game", "/tmp");
    expect(await state.makeTemporaryFolder("u", "game", OTHER)).toBe(first);
  });

  test.runIf(process.getuid?.() === 0)(
    "a game can use it after changing its user, unless it leaves its pod's group",
    async () => {
      const touch = async (group?: number) => {
        const temporary = await (await open()).makeTemporaryFolder("u", "game", OTHER, group);
        return spawnSync("touch", [join(temporary, "file")], { uid: 4321, gid: 4321 }).status;
      };
      expect([await touch(), await touch(4321), await touch(1234)]).toEqual([0, 0, 1]);
    },
  );
});
