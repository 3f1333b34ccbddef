/** @module-tag extra */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { busySocket } from "#tests/process-harness/busy-socket.ts";
import { obeyingFileModes } from "#tests/process-harness/program.ts";
import { type DataFolder, openDataFolder, writeKubeconfig } from "./data-folder.ts";

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "stadion-data-"));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

async function open(path = join(home, "d")): Promise<DataFolder> {
  const folder = await openDataFolder(path);
  onTestFinished(() => folder.release());
  return folder;
}
const modeOf = (path: string) => statSync(path).mode & 0o777;

function writeCredentials({ path }: DataFolder): void {
  writeFileSync(join(path, "tls.crt"), "certificate");
  writeFileSync(join(path, "token"), "secret\n");
}

test("a new folder is accessible only to its owner", { tags: "main" }, async () => {
  const folder = await open(join(home, "deep", "d"));
  expect(folder).toMatchObject({ path: join(home, "deep", "d"), isNew: true });
  expect(modeOf(folder.path)).toBe(0o700);
});

test("discard removes a newly created folder but keeps an existing one", async () => {
  const made = await open(join(home, "made"));
  made.release();
  made.discard();
  expect(existsSync(made.path)).toBe(false);
  mkdirSync(join(home, "d"));
  const there = await open();
  there.release();
  there.discard();
  expect(existsSync(there.logs)).toBe(true);
});

test("restricts the permissions of a folder that others can read", async () => {
  mkdirSync(join(home, "d"));
  chmodSync(join(home, "d"), 0o755);
  expect(modeOf((await open()).path)).toBe(0o700);
});

test("rejects a folder with unrelated files without changing it, but accepts one left by an interrupted start", async () => {
  const path = join(home, "d");
  mkdirSync(join(path, "logs"), { recursive: true });
  writeFileSync(join(path, "token.123"), "");
  chmodSync(path, 0o755);
  writeFileSync(join(path, "thesis.odt"), "");
  await expect(openDataFolder(path)).rejects.toMatchObject({
    code: "Usage",
    message: `${path} is not empty and is not a Stadion data folder: choose a new or empty folder with --data-dir`,
  });
  expect(modeOf(path)).toBe(0o755);
  expect(readdirSync(path)).toEqual(["logs", "thesis.odt", "token.123"]);
  rmSync(join(path, "thesis.odt"));
  const taken = await open();
  writeCredentials(taken);
  taken.release();
  writeFileSync(join(path, "thesis.odt"), "");
  expect((await open()).path).toBe(path);
});

test("isNew stays true across reopens until the kubeconfig is written", async () => {
  (await open()).release();
  const second = await open();
  expect(second.isNew).toBe(true);
  writeCredentials(second);
  await writeKubeconfig(second, "https://127.0.0.1:1");
  second.release();
  expect((await open()).isNew).toBe(false);
});

test("isNew stays true with only database files, and stays false after the kubeconfig is deleted", async () => {
  const first = await open();
  mkdirSync(join(first.path, "store"));
  for (const name of ["objects.db", "objects.marker"]) writeFileSync(join(first.path, "store", name), "");
  first.release();
  const second = await open();
  expect(second).toMatchObject({ isNew: true, lostDatabase: undefined });
  writeCredentials(second);
  await writeKubeconfig(second, "https://127.0.0.1:1");
  second.release();
  rmSync(second.kubeconfig);
  expect(await open()).toMatchObject({ isNew: false, lostDatabase: undefined });
});

test("the kubeconfig holds the server, certificate and token, and is readable only by its owner", async () => {
  const folder = await open();
  writeCredentials(folder);
  await writeKubeconfig(folder, "https://127.0.0.1:8643");
  expect(modeOf(folder.kubeconfig)).toBe(0o600);
  const config = JSON.parse(readFileSync(folder.kubeconfig, "utf8")) as Record<string, unknown>;
  expect(config).toMatchObject({
    kind: "Config",
    "current-context": "stadion",
    clusters: [
      {
        name: "stadion",
        cluster: {
          server: "https://127.0.0.1:8643",
          "certificate-authority-data": Buffer.from("certificate").toString("base64"),
        },
      },
    ],
    users: [{ name: "stadion", user: { token: "secret" } }],
    contexts: [{ name: "stadion", context: { cluster: "stadion", user: "stadion", namespace: "default" } }],
  });
});

describe("the lock", () => {
  test("keeps a second supervisor out, naming the first and the folder", { tags: "main" }, async () => {
    const folder = await open();
    await expect(openDataFolder(folder.path)).rejects.toMatchObject({
      code: "Usage",
      message: `the data folder ${folder.path} is in use by process ${process.pid}: stop it, or choose another folder with --data-dir`,
    });
    folder.release();
    await open();
  });

  test("is taken over from a killed supervisor", async () => {
    const folder = await open();
    folder.release();
    // A stale socket file, as SIGKILL leaves it.
    const listenAndDie = `require("node:net").createServer().listen(process.argv[1], () => process.kill(process.pid, "SIGKILL"))`;
    spawnSync(process.execPath, ["-e", listenAndDie, join(folder.path, "supervisor.sock")]);
    expect(statSync(join(folder.path, "supervisor.sock")).isSocket()).toBe(true);
    expect((await open()).path).toBe(folder.path);
  });

  test("survives callers that disconnect before the response", async () => {
    const folder = await open();
    for (let caller = 0; caller < 20; caller++) {
      const socket = createConnection(join(folder.path, "supervisor.sock")).once("connect", () => socket.destroy());
      await once(socket, "close");
    }
    await expect(openDataFolder(folder.path)).rejects.toThrow(`is in use by process ${process.pid}`);
  });

  test("is respected when its holder is too busy to respond", async () => {
    const folder = await open();
    folder.release();
    await busySocket(join(folder.path, "supervisor.sock"));
    await expect(openDataFolder(folder.path)).rejects.toThrow("is in use by process unknown");
  });

  test("is respected when its holder does not identify itself", async () => {
    const folder = await open();
    folder.release();
    const server = createServer((socket) => socket.end()).listen(join(folder.path, "supervisor.sock"));
    onTestFinished(() => void server.close());
    await expect(openDataFolder(folder.path)).rejects.toThrow("is in use by process unknown");
  });
});

test("restores a deleted token file with the same token", async () => {
  const folder = await open();
  const file = join(folder.path, "token");
  // Before the first control plane there is none to restore.
  folder.restoreToken();
  expect(existsSync(file)).toBe(false);
  writeCredentials(folder);
  folder.restoreToken();
  rmSync(file);
  folder.restoreToken();
  expect(readFileSync(file, "utf8")).toBe("secret");
  expect(modeOf(file)).toBe(0o600);
});

test("a path too long for sockets is refused with its length", async () => {
  const path = join(home, "x".repeat(80));
  await expect(openDataFolder(path)).rejects.toMatchObject({
    code: "Usage",
    message: `the data folder's path must be at most 80 bytes because it holds Unix sockets, but has ${path.length}: ${path}`,
  });
});

test("rejects an unwritable path and names it", async () => {
  writeFileSync(join(home, "file"), "");
  await expect(openDataFolder(join(home, "file"))).rejects.toMatchObject({
    code: "Usage",
    message: expect.stringContaining(`the data folder ${home}/file cannot be written: `),
  });
});

describe("reports a plain permission error for", () => {
  /** The error that an unprivileged user gets. */
  function refusal(path: string): string {
    const script = `const { openDataFolder } = await import(${JSON.stringify(join(import.meta.dirname, "data-folder.ts"))});
      openDataFolder(${JSON.stringify(path)}).then(() => process.exit(), ({ code, message }) => console.log(code, message));`;
    const args = ["--input-type=module", "-e", script];
    return String(spawnSync(...obeyingFileModes(process.execPath, args)).stdout).trim();
  }

  test("an unwritable folder", () => {
    mkdirSync(join(home, "closed"), { mode: 0o555 });
    chmodSync(join(home, "closed"), 0o555);
    const path = join(home, "closed", "d");
    expect(refusal(path)).toBe(`Usage the data folder ${path} cannot be written: permission denied for ${path}`);
  });

  test("an unwritable database", () => {
    const [path, file] = [join(home, "d"), join(home, "d", "store", "objects.db")];
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, "", { mode: 0o444 });
    expect(refusal(path)).toBe(`Usage the data folder ${path} cannot be written: permission denied for ${file}`);
  });
});

test.skipIf(!existsSync("/proc/self"))("fails without hanging when the folder cannot be created", async () => {
  await expect(openDataFolder("/proc/stadion/d")).rejects.toMatchObject({
    code: "Usage",
    message: "the data folder /proc/stadion/d cannot be written: the folder /proc/stadion cannot be created",
  });
});

test("reports a missing database in a folder that has served a cluster", async () => {
  const first = await open();
  expect(first.lostDatabase).toBeUndefined();
  writeCredentials(first);
  await writeKubeconfig(first, "https://127.0.0.1:1");
  first.release();
  const second = await open();
  expect(second).toMatchObject({ isNew: false, lostDatabase: join(second.path, "store") });
  second.release();
  // A partial database is rejected when it is opened.
  writeFileSync(join(second.path, "store", "objects.marker"), "");
  expect((await open()).lostDatabase).toBeUndefined();
});

test("fails with a Usage error when the lock socket cannot be created", async () => {
  const folder = await open();
  folder.release();
  mkdirSync(join(folder.path, "supervisor.sock"));
  await expect(openDataFolder(folder.path)).rejects.toMatchObject({ code: "Usage" });
});
