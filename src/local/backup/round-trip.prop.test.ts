/**
 * Backs up and restores data folders that operators have set up in different ways, and compares what a user would miss.
 * `STADION_CASES=100 npm test -- backup/round-trip` tries more combinations.
 */
import {
  chmodSync,
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { stringifyJson } from "#api/meta/json.ts";
import { controllerReference } from "#api/meta/object.ts";
import { buildGameServer } from "#controllers/testing/fixtures.ts";
import { SqliteDatabase } from "#local-kube/store/sqlite-database.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { cases, IS_LONG_SEARCH } from "#tests/random-cases.ts";
import { allocatorTls } from "../control-plane/allocator-certificates.ts";
import { apiCertificate } from "../control-plane/api-certificate.ts";
import { apiToken } from "../control-plane/api-token.ts";
import { openDataFolder } from "../data-folder.ts";
import { backUp, restore } from "./backup.ts";

const RUNS = cases(2);
/** Waiting for a real disk would show nothing more. */
const PARENT = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
const IMAGE_MAP = "/configmaps/kube-system/stadion-images";

/** A data folder, and what its cluster has stored. */
class Host implements Disposable {
  readonly #home = mkdtempDisposableSync(join(PARENT, "stadion-backup-"));
  /** Its name means something to glob patterns. */
  dataDir = this.outside("data [1]*");
  target = this.outside("restored");
  archive = this.outside("backup.tar.gz");
  readonly objects = new Map<string, string>();
  /** The servers whose games run. */
  readonly running: string[] = [];
  hasCopiedBuilds = false;
  isStopped = true;
  revision = 0;
  #database: SqliteDatabase | undefined;

  outside(name: string): string {
    return join(this.#home.path, name);
  }

  path(name: string): string {
    return join(this.dataDir, name);
  }

  write(name: string, content: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), content);
  }

  /** Moves an entry to another disk, and leaves a link. */
  link(name: string): void {
    if (!existsSync(this.path(name))) return;
    const moved = this.outside(`moved-${name.replaceAll("/", "-")}`);
    renameSync(this.path(name), moved);
    symlinkSync(moved, this.path(name));
  }

  store(objects: Record<string, unknown>): void {
    this.#database ??= new SqliteDatabase(this.path("store"));
    this.revision ||= this.#database.firstRevision;
    const writes = Object.entries(objects).map(([key, object]) => {
      if (object === null) this.objects.delete(key);
      else this.objects.set(key, stringifyJson(object as never));
      return { key, revision: ++this.revision, value: object === null ? null : Buffer.from(this.objects.get(key)!) };
    });
    this.#database.commit(writes);
  }

  stop(): void {
    this.#database?.close();
    this.#database = undefined;
  }

  [Symbol.dispose](): void {
    this.stop();
    this.#home.remove();
  }
}

const authority = async (commonName: string) =>
  (await createCertificate({ profile: "ca", subject: { commonName }, issuedAt: clock.now() })).certificate;

const trust = (name: string) => async (host: Host) =>
  host.write(`allocator/client-ca/${name}`, await authority(name.slice(0, 20)));

function storeServer(host: Host, name: string, state: "Allocated" | "Ready" | "Shutdown", container: object): void {
  const server = buildGameServer(name, state, { metadata: { annotations: { map: "dunes" } } });
  const metadata = { name, namespace: "default", ownerReferences: [controllerReference(server)] };
  host.store({
    [`agones.dev/gameservers/default/${name}`]: server,
    [`/pods/default/${name}`]: { metadata, status: { containerStatuses: [{ state: { waiting: {} } }, container] } },
  });
}

/** They are applied in this order. */
const SETUPS: Record<string, (host: Host) => unknown> = {
  "no changes": () => {},
  "a running cluster": (host) => Object.assign(host, { isStopped: false }),
  "over a thousand objects": (host) =>
    host.store(
      Object.fromEntries(
        Array.from({ length: 1100 }, (_, at) => [`/secrets/team/${at}`, { metadata: { name: `${at}` } }]),
      ),
    ),
  "matches in progress": (host) => {
    storeServer(host, "match", "Allocated", { state: { running: {} } });
    storeServer(host, "idle", "Ready", { state: { running: {} } });
    storeServer(host, "ending", "Shutdown", { state: { running: {} } });
    storeServer(host, "crashed", "Allocated", { state: { terminated: { exitCode: 1 } } });
    host.running.push("match", "idle");
  },
  "a copied build": (host) => {
    const copied = { command: ["./game"], snapshot: { id: "a".repeat(32), source: "/srv/game" } };
    const data = { "images.json": JSON.stringify({ plain: { command: ["game"] }, copied }) };
    host.store({ [IMAGE_MAP]: { metadata: { namespace: "kube-system", name: "stadion-images" }, data } });
    host.hasCopiedBuilds = true;
  },
  "a token of the operator's own": (host) => host.write("token", "chosen-token\n"),
  "no trusted CA": (host) => rmSync(host.path("allocator/client-ca/stadion.crt")),
  "another CA": trust("partner.pem"),
  "a CA in a hidden file": trust(".partner.crt"),
  "a CA with a long name that is not ASCII": trust(`équipe (東京) ${"x".repeat(120)}.crt`),
  "a CA with a backslash in its name": trust("CORP\\games.crt"),
  "CAs mounted as Kubernetes mounts a Secret": async (host) => {
    await trust("..2030_01_01/mounted.crt")(host);
    symlinkSync("..2030_01_01", host.path("allocator/client-ca/..data"));
    symlinkSync("..data/mounted.crt", host.path("allocator/client-ca/mounted.crt"));
  },
  "an editor's lock file": (host) => symlinkSync("root@host.123", host.path("allocator/client-ca/.#stadion.crt")),
  "a hard link": (host) => linkSync(host.path("allocator/ca.crt"), host.path("allocator/client-ca/same.crt")),
  "the client's key moved to the matchmaker": (host) => rmSync(host.path("allocator/client.key")),
  "files of the operator's own": (host) => {
    for (const name of ["notes.txt", "allocator/empty", "allocator/old/ca.crt", "store/objects.db.bak"])
      host.write(name, "");
  },
  "read-only and public files": (host) => {
    chmodSync(host.path("token"), 0o400);
    chmodSync(host.path("allocator/ca.key"), 0o644);
  },
  "linked credentials": (host) => ["token", "tls.crt", "tls.key", "allocator/ca.key"].map((name) => host.link(name)),
  "a linked folder of CAs": (host) => host.link("allocator/client-ca"),
  "a linked allocator folder": (host) => host.link("allocator"),
  "a store and a node folder on another disk": (host) => ["store", "node"].map((name) => host.link(name)),
  "no mTLS": (host) => rmSync(host.path("allocator"), { recursive: true }),
  "a linked data folder": (host) => {
    symlinkSync(host.dataDir, host.outside("link"));
    host.dataDir = host.outside("link");
  },
  "the archive in the data folder": (host) => Object.assign(host, { archive: host.path("backup.tar.gz") }),
  "a target that is a link to an empty folder": (host) => {
    mkdirSync(host.outside("disk"), { mode: 0o755 });
    symlinkSync(host.outside("disk"), host.target);
  },
};

/** The files of a first start with mTLS. Making their keys is slow, so all cases share them. */
let firstStart: Promise<Map<string, string>> | undefined;

async function makeCredentials(): Promise<Map<string, string>> {
  using host = new Host();
  mkdirSync(host.dataDir);
  await apiToken(host.dataDir);
  await apiCertificate(host.dataDir, ["127.0.0.1"], clock);
  await allocatorTls(host.path("allocator"), [], { clock, log });
  host.write("node/name", "old-host");
  return credentialsIn(host.dataDir);
}

async function setUp(host: Host, setups: readonly string[]): Promise<void> {
  firstStart ??= makeCredentials();
  for (const [name, content] of await firstStart) host.write(name, content);
  host.store({
    "agones.dev/fleets/default/game": { metadata: { name: "game" }, capacity: 2n ** 63n - 1n, title: "é😀" },
    "/secrets/default/revoked": { metadata: { name: "revoked" } },
    "/nodes//old-host": { metadata: { name: "old-host" }, spec: { unschedulable: true } },
  });
  for (const name of setups) await SETUPS[name]?.(host);
  host.store({ "/secrets/default/revoked": null, "/secrets/default/last": { metadata: { name: "last" } } });
  if (host.isStopped) host.stop();
}

/** The contents by path, with links followed. */
function credentialsIn(dataDir: string): Map<string, string> {
  const inFolder = (folder: string) =>
    existsSync(join(dataDir, folder)) ? readdirSync(join(dataDir, folder)).map((name) => `${folder}/${name}`) : [];
  const names = ["token", "tls.crt", "tls.key", "node/name", ...["allocator", "allocator/client-ca"].flatMap(inFolder)];
  const files = names.filter((name) => statSync(join(dataDir, name), { throwIfNoEntry: false })?.isFile());
  return new Map(files.map((name) => [name, readFileSync(join(dataDir, name), "utf8")]));
}

/** The fingerprints of the CAs that an allocator trusts when it starts. */
async function trustedBy(dataDir: string): Promise<readonly string[] | undefined> {
  if (!existsSync(join(dataDir, "allocator"))) return undefined;
  const { clientAuthorities } = await allocatorTls(join(dataDir, "allocator"), [], { clock, log });
  return clientAuthorities?.current.certificates.map(({ fingerprint256 }) => fingerprint256);
}

function expectObjects({ target, objects, running, revision }: Host): void {
  const database = new SqliteDatabase(join(target, "store"));
  const { rows } = database.slice(0, 10_000);
  database.close();
  expect(database.firstRevision).toBeGreaterThan(Math.max(revision, ...rows.map((row) => row.revision)));
  const restored = new Map(rows.map(({ key, value }) => [key, Buffer.from(value).toString()]));
  const unchanged = new Map(objects);
  for (const name of running) {
    const key = `agones.dev/gameservers/default/${name}`;
    const { metadata, spec } = JSON.parse(objects.get(key)!);
    const ended = JSON.parse(restored.get(key) ?? "{}");
    expect(ended).toMatchObject({ spec, metadata: { uid: metadata.uid, annotations: metadata.annotations } });
    expect(ended.metadata.annotations["stadion.dev/end-reason"]).toBe("Restored");
    expect(Number(ended.metadata.resourceVersion)).toBeGreaterThan(revision);
    restored.delete(key);
    for (const changed of [key, `/pods/default/${name}`]) unchanged.delete(changed);
  }
  expect([...restored].join("\n")).toBe([...unchanged].join("\n"));
}

async function roundTrip(setups: readonly string[]): Promise<void> {
  using host = new Host();
  await setUp(host, setups);
  const { dataDir, archive, target } = host;
  const [credentials, trusted] = [credentialsIn(dataDir), await trustedBy(dataDir)];
  await backUp(dataDir, archive);
  expect(credentialsIn(dataDir)).toEqual(credentials);
  // The machine is lost, and with it whatever a link pointed to.
  const saved = readFileSync(archive);
  expect(statSync(archive).mode & 0o77).toBe(0);
  host.stop();
  for (const name of readdirSync(host.outside(".")))
    if (!["restored", "disk"].includes(name)) rmSync(host.outside(name), { recursive: true });
  writeFileSync(host.outside("copy"), saved);

  expect(await restore(host.outside("copy"), target)).toMatchObject({ hasCopiedBuilds: host.hasCopiedBuilds });
  expect(credentialsIn(target)).toEqual(credentials);
  for (const name of [".", ...credentials.keys()]) expect(statSync(join(target, name)).mode & 0o77, name).toBe(0);
  expect(await trustedBy(target)).toEqual(trusted);
  expectObjects(host);
  const folder = await openDataFolder(target);
  folder.release();
  expect(folder).toMatchObject({ isNew: false, lacksFleet: false, lostDatabase: undefined });
}

const ALL = Object.keys(SETUPS);
const timeout = 60_000 + RUNS * 5000;

test.each(ALL)("a restore loses nothing of a data folder with %s", { tags: ["linux", "slow"] }, (name) =>
  roundTrip([name]),
);

test("a restore loses nothing of a data folder with several of these", { tags: "linux", timeout }, async () => {
  await roundTrip(ALL.filter((name) => name !== "no mTLS"));
  await roundTrip(["no trusted CA"]);
  const options = { numRuns: RUNS, plugins: [fc.unbiased()], endOnFailure: !IS_LONG_SEARCH };
  await fc.assert(fc.property(fc.subarray(ALL), roundTrip), options);
});

test.each(["token", "allocator", "allocator/client-ca", "allocator/ca.key", "node"])(
  "a backup fails if %s is a link to a disk that is not mounted",
  { tags: "linux" },
  async (name) => {
    using host = new Host();
    await setUp(host, []);
    rmSync(host.path(name), { recursive: true });
    symlinkSync(host.outside("not-mounted"), host.path(name));
    await expect(backUp(host.dataDir, host.archive)).rejects.toThrow(host.path(name));
    expect(existsSync(host.archive)).toBe(false);
  },
);

test("a backup has at most as many files as a restore accepts", { tags: ["slow", "full"] }, async () => {
  using host = new Host();
  await setUp(host, []);
  // The manifest and the store's three files count too.
  for (let count = credentialsIn(host.dataDir).size + 4; count < 1000; count++)
    host.write(`allocator/client-ca/${count}.crt`, "");
  await backUp(host.dataDir, host.archive);
  await restore(host.archive, host.target);
  expect(credentialsIn(host.target)).toEqual(credentialsIn(host.dataDir));
  cpSync(host.path("allocator/ca.crt"), host.path("allocator/client-ca/one-more.crt"));
  await expect(backUp(host.dataDir, host.outside("second"))).rejects.toThrow(/more than 1000 files/);
  expect(existsSync(host.outside("second"))).toBe(false);
});
