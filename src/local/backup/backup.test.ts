/** @module-tag extra */
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  watch,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync, gzipSync } from "node:zlib";
import { create, extract } from "tar";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { controllerReference } from "#api/meta/object.ts";
import { buildGameServer } from "#controllers/testing/fixtures.ts";
import { SqliteDatabase } from "#local-kube/store/sqlite-database.ts";
import { run } from "#tests/process-harness/program.ts";
import { writeArchive } from "./archive.ts";
import { backUp, restore } from "./backup.ts";

const home = mkdtempSync(join(tmpdir(), "stadion-backup-"));
const newFolder = (): string => mkdtempSync(join(home, "f-"));
const source = newFolder();
const archive = join(home, "good.tar.gz");
const good = (): Buffer => readFileSync(archive);

beforeAll(async () => {
  await extract({ file: join(import.meta.dirname, "../testing/format-1.tar.gz"), cwd: source });
  mkdirSync(join(source, "allocator/client-ca"), { recursive: true });
  writeFileSync(join(source, "allocator/client-ca/own.crt"), "certificate");
  writeFileSync(join(source, "token"), "secret");
  await backUp(source, archive);
});
afterAll(() => rmSync(home, { recursive: true }));

function rowsOf(folder: string): readonly string[] {
  const database = new SqliteDatabase(join(folder, "store"));
  const { rows } = database.slice(0, 10_000);
  database.close();
  return rows.map(({ key, revision, value }) => `${key} ${revision} ${Buffer.from(value)}`);
}

/** The good archive with one file replaced or removed. */
async function repacked(path: string, change?: (file: string) => void): Promise<Buffer> {
  const cwd = newFolder();
  await extract({ file: archive, cwd });
  rmSync(join(cwd, path), { force: true });
  change?.(join(cwd, path));
  const paths = readdirSync(cwd, { recursive: true, encoding: "utf8" }).filter((each) =>
    statSync(join(cwd, each)).isFile(),
  );
  return buffer(create({ cwd, gzip: true }, paths));
}

/** An archive of one file, with a correct manifest. */
async function withOnly(path: string): Promise<Buffer> {
  const cwd = newFolder();
  mkdirSync(dirname(join(cwd, path)), { recursive: true });
  writeFileSync(join(cwd, path), "x".repeat(8192));
  await writeArchive(cwd, [path], join(cwd, "archive"));
  return readFileSync(join(cwd, "archive"));
}

test("restores every row and credential of a stopped cluster, readable only by the owner", {
  tags: "main",
}, async () => {
  const target = join(home, "restored");
  await restore(archive, target);
  expect(readdirSync(target)).toEqual(["allocator", "node", "store", "token"]);
  expect(rowsOf(target).length).toBeGreaterThan(10);
  // The sample's servers were running, so they are kept but ended.
  const unchanged = (folder: string) =>
    rowsOf(folder).filter((row) => !/^(agones.dev\/gameservers|\/pods)\//.test(row));
  expect(unchanged(target)).toEqual(unchanged(source));
  expect(rowsOf(target).filter((row) => row.includes('end-reason":"Restored"'))).toHaveLength(4);
  expect(readFileSync(join(target, "allocator/client-ca/own.crt"), "utf8")).toBe("certificate");
  for (const path of [archive, target, join(target, "token")]) expect(statSync(path).mode & 0o77).toBe(0);
});

test("servers whose games were running end as Restored, without their Pods, and no other server changes", async () => {
  const folder = newFolder();
  mkdirSync(join(folder, "store"));
  writeFileSync(join(folder, "token"), "secret");
  const ownerReferences = [
    { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "s", uid: "s", controller: true },
  ];
  const inSet = { metadata: { ownerReferences, labels: { "agones.dev/gameserverset": "s" } } };
  const servers = [
    [buildGameServer("match", "Allocated", inSet), { running: {} }],
    [buildGameServer("alone", "Ready", { metadata: { ownerReferences: [], labels: {} } }), { running: {} }],
    [buildGameServer("crashed", "Allocated", inSet), { terminated: { exitCode: 1 } }],
    [buildGameServer("waiting", "Scheduled", inSet), { waiting: {} }],
  ] as const;
  const database = new SqliteDatabase(join(folder, "store"));
  for (const [server, state] of servers) {
    const { name, namespace } = server.metadata;
    const metadata = { name, namespace, ownerReferences: [controllerReference(server)] };
    const rows = {
      "agones.dev/gameservers": server,
      "/pods": { metadata, status: { containerStatuses: [{ state }] } },
    };
    for (const [collection, object] of Object.entries(rows))
      database.commit([
        { key: `${collection}/default/${name}`, revision: 2, value: Buffer.from(JSON.stringify(object)) },
      ]);
  }
  database.close();
  await backUp(folder, join(home, "running.tar.gz"));
  const target = join(home, "running");
  await restore(join(home, "running.tar.gz"), target);
  const restored = rowsOf(target).map((row) => {
    const { metadata, status } = JSON.parse(row.slice(row.indexOf("{")));
    return [metadata.name, status.state ?? "Pod", metadata.annotations?.["stadion.dev/end-reason"] ?? ""]
      .join(" ")
      .trim();
  });
  expect(restored).toEqual([
    "match Shutdown Restored",
    "alone Unhealthy Restored",
    "crashed Allocated",
    "crashed Pod",
    "waiting Scheduled",
    "waiting Pod",
  ]);
});

test.each<[string, () => Buffer | Promise<Buffer>, RegExp]>([
  ["an empty file", () => Buffer.alloc(0), /not a usable backup/],
  ["text", () => Buffer.from("hello"), /not a usable backup/],
  ["gzipped text", () => gzipSync("hello".repeat(500)), /not a usable backup/],
  ["a missing last byte", () => good().subarray(0, -1), /unexpected end/],
  ["overwritten bytes", () => good().fill(7, 3000, 3010), /not a usable backup/],
  ["a truncated tar", () => gzipSync(gunzipSync(good()).subarray(0, 20_000)), /not a usable backup/],
  ["a changed file", () => repacked("token", (file) => writeFileSync(file, "other")), /token fails its checksum/],
  ["a missing file", () => repacked("token"), /token is missing/],
  ["an unknown file", () => repacked("notes", (file) => writeFileSync(file, "")), /unexpected entry "notes"/],
  ["a link", () => repacked("token", (file) => symlinkSync(archive, file)), /unexpected entry "token"/],
  ["a newer format", () => repacked("stadion-backup.json", (file) => writeFileSync(file, '{"format":2}')), /format 2/],
  ["a damaged database", () => withOnly("store/objects.db"), /database is damaged/],
  ["an archive without a database", () => withOnly("token"), /objects.db is missing/],
  ["a known name in another folder", () => withOnly("other/token"), /unexpected entry "other\/token"/],
  [
    "a certificate that the manifest does not list",
    () => repacked("allocator/client-ca/added.crt", (file) => writeFileSync(file, "certificate")),
    /added.crt fails its checksum/,
  ],
])("restore refuses %s and changes nothing", async (_, content, message) => {
  const bad = join(home, "bad.tar.gz");
  writeFileSync(bad, await content());
  const empty = newFolder();
  for (const target of [empty, join(empty, "absent")]) await expect(restore(bad, target)).rejects.toThrow(message);
  expect(readdirSync(empty)).toEqual([]);
});

test("restore makes an existing folder private, and puts the token there last", { tags: "linux" }, async () => {
  const target = newFolder();
  chmodSync(target, 0o755);
  const appeared = new Set<string | null>();
  const watcher = watch(target, (_, name) => appeared.add(name));
  onTestFinished(() => watcher.close());
  await restore(archive, target);
  expect(statSync(target).mode & 0o77).toBe(0);
  await expect.poll(() => [...appeared]).toEqual(expect.arrayContaining(readdirSync(target)));
  expect([...appeared].at(-1)).toBe("token");
});

test("a backup has hidden certificates only if the allocator trusts them", async () => {
  const [folder, target] = [newFolder(), newFolder()];
  await restore(archive, folder);
  for (const path of ["allocator/._ca.crt", "allocator/client-ca/.partner.crt"]) writeFileSync(join(folder, path), "");
  await backUp(folder, `${folder}.tar.gz`);
  await restore(`${folder}.tar.gz`, target);
  expect(readdirSync(join(target, "allocator"))).toEqual(["client-ca"]);
  expect(readdirSync(join(target, "allocator/client-ca"))).toEqual([".partner.crt", "own.crt"]);
});

test("a hidden certificate that cannot be read does not fail a backup", { tags: ["linux", "slow"] }, async () => {
  const folder = newFolder();
  await restore(archive, folder);
  writeFileSync(join(folder, "allocator/client-ca/.old.crt"), "", { mode: 0 });
  const script = `await (await import(${JSON.stringify(import.meta.resolve("./backup.ts"))})).backUp(...process.argv.slice(1))`;
  const node = [process.execPath, "--input-type=module", "--eval", script, folder, `${folder}.tar.gz`];
  const withoutPrivileges = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"];
  const [file = "", ...args] = [...(process.getuid?.() === 0 ? withoutPrivileges : []), ...node];
  expect(await run(file, args)).toMatchObject({ code: 0 });
});

test("restore refuses a folder that is not empty", async () => {
  const target = newFolder();
  writeFileSync(join(target, ".keep"), "");
  await expect(restore(archive, target)).rejects.toThrow(/is not empty/);
  expect(readdirSync(target)).toEqual([".keep"]);
});

test("backup refuses to overwrite a file, or to save a missing or damaged database", async () => {
  await expect(backUp(source, archive)).rejects.toThrow(/already exists/);
  const [broken, output] = [newFolder(), newFolder()];
  await expect(backUp(broken, join(output, "a"))).rejects.toThrow(/cannot find/);
  mkdirSync(join(broken, "store"));
  writeFileSync(join(broken, "store/objects.db"), "x".repeat(8192));
  await expect(backUp(broken, join(output, "a"))).rejects.toThrow(/database is damaged/);
  expect(readdirSync(output)).toEqual([]);
});
