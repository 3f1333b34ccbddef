/**
 * How `run` releases a build that runs in its folder.
 * @module-tag extra
 */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { hasReplacedFiles } from "#rules/fleet/restarts.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";

/** File times can lag the clock by a tick of the kernel. */
const TICK_MS = 20;

async function setUp() {
  const { run, client, dataDir } = await openCommandLine();
  const [before, folder] = [process.cwd(), mkdtempSync(`${dataDir}-game-`)];
  process.chdir(folder);
  onTestFinished(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  const write = (path: string, text = "") => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  };
  for (const path of ["game.sh", "lib/rules.sh", "maps/harbor", ".git/index"]) write(path);
  const release = async (flags = "--replicas 0") => {
    const result = await run(`run --timeout 0 --name arena ${flags} -- sh game.sh`.split(/ +/));
    await sleep(TICK_MS);
    return result;
  };
  const stored = () => client.get(FLEETS, "default", "arena");
  const template = async () => (await stored()).spec.template;
  return { run, client, write, release, stored, template };
}

test("each change to the folder is released once, and its file is named", async () => {
  const { write, release, template } = await setUp();
  await release();
  const changes = [
    ["lib/rules.sh", () => write("lib/rules.sh", "new")],
    ["maps/desert", () => write("maps/desert")],
    ["the list of files", () => rmSync("maps/harbor")],
  ] as const;
  for (const [path, change] of changes) {
    const before = await template();
    change();
    expect(await release()).toMatchObject({ code: 0, err: expect.stringContaining(`\n  ${path} has changed`) });
    const after = await template();
    expect(after).not.toEqual(before);
    expect((await release()).err).toMatch(/^Fleet arena unchanged/);
    expect(await template()).toEqual(after);
  }
});

test("a hidden file, or the same script written again, restarts nothing", { tags: "main" }, async () => {
  const { write, release } = await setUp();
  await release();
  for (const path of [".git/index", "game.sh", "lib/.rules.sh.swp", ".cache/a", "game.new"]) write(path);
  rmSync("lib/.rules.sh.swp");
  renameSync("game.new", "game.sh");
  expect((await release()).err).toMatch(/^Fleet arena unchanged/);
});

test("a change is found behind many other files, and together with a new size", { tags: ["slow"] }, async () => {
  const { write, release, stored } = await setUp();
  for (let file = 0; file < 10_100; file++) writeFileSync(`lib/${file}`, "");
  write("maps/old/harbor");
  await release();
  write("maps/old/harbor", "new");
  expect((await release("--replicas 2")).err).toContain("maps/old/harbor has changed");
  expect((await stored()).spec.replicas).toBe(2);
});

test("a fleet of one is told to stop its game first, but not in a later release", { tags: "main" }, async () => {
  const { write, release, stored } = await setUp();
  await release("");
  write("lib/rules.sh", "new");
  expect((await release("")).err).toContain("leaves the fleet empty");
  expect(hasReplacedFiles(await stored(), {})).toBe(true);
  await release("--env MODE=duel");
  expect(hasReplacedFiles(await stored(), {})).toBe(false);
});

test("after another command's release, the time of its revision counts", async () => {
  const { run, client, write, release, stored } = await setUp();
  await release();
  write("lib/rules.sh", "new");
  await run("rollout restart arena");
  await recordRevision(client, await stored(), 2);
  expect((await release()).err).toMatch(/^Fleet arena unchanged/);
});

test.for([
  ["aborted", { phase: "Aborted", reason: "AbortRequested" }, ""],
  ["awaiting its promotion", { phase: "Paused", reason: "AwaitingPromotion" }, ""],
  ["paused", { phase: "Complete" }, "rollout pause arena"],
] as const)("a rollout that is %s stays so, and run fails", async ([, status, command]) => {
  const { run, client, write, release, template } = await setUp();
  await release();
  if (command) await run(command);
  await reportRollout(client, status);
  const before = await template();
  write("lib/rules.sh", "new");
  expect(await release()).toMatchObject({ code: 7, err: expect.stringContaining("lib/rules.sh has changed") });
  expect(await template()).toEqual(before);
});

test.for([
  ["ExternalIP", "203.0.113.7", "", 2],
  ["ExternalDNS", "games.example.com", "", 2],
  ["ExternalIP", "203.0.113.7", "--in-place", 0],
  ["ExternalIP", "203.0.113.7", "--copy .", 0],
  ["ExternalIP", "203.0.113.7", "--copy . --in-place", 2],
  ["ExternalIP", "127.0.0.2", "", 0],
  ["ExternalIP", "::1", "", 0],
  ["ExternalDNS", "localhost", "", 0],
] as const)("with the %s %s, a new fleet with the flags '%s' gives %i", async ([type, address, flags, code]) => {
  const { client, release } = await setUp();
  const node = await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "host" } });
  await client.updateStatus(NODES, { ...node, status: { addresses: [{ type, address }] } });
  expect((await release(`--replicas 0 ${flags}`)).code).toBe(code);
  expect((await client.list(FLEETS)).items).toHaveLength(code === 0 ? 1 : 0);
  // An existing fleet has made its choice.
  if (flags === "--in-place") expect((await release("--env MODE=duel")).code).toBe(0);
});
