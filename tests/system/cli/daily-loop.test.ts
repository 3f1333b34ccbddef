/** From `init` to `stop`, with real games. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { GRACEFUL_SHUTDOWN, STADION, useCluster } from "#tests/process-harness/cluster.ts";
import { writeProgram } from "#tests/process-harness/games.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { run } from "#tests/process-harness/program.ts";

const cluster = useCluster("--no-quick-start");
const file = join(cluster.home, "fleet.yaml");
beforeAll(() => cluster.stadion(`init -f ${file}`));

async function startMatch(flags = "", fleet = "my-game") {
  const { status } = JSON.parse(await cluster.stadion(`allocate ${fleet} --wait 50 -o json${flags}`));
  return { name: status.gameServerName as string, address: status.address, port: status.ports[0].port };
}

test("delete --drain keeps the running match, refuses new allocations, and can be run again after Ctrl-C", {
  tags: "slow",
}, async () => {
  expect(await cluster.tryStadion(`apply -f ${file}`)).toMatchObject({ code: 0, err: "" });
  const match = await startMatch(" --key k");
  await using first = cluster.startStadion(`delete -f ${file} --drain`);
  await first.prints(/Waiting for 1 match/);
  first.ctrlC();
  expect(await first.ended).toMatchObject({ code: 130, err: expect.stringContaining("no match was ended") });

  await cluster.servers("my-game", 1, ["Allocated"]);
  const input = JSON.stringify({
    apiVersion: "allocation.agones.dev/v1",
    kind: "GameServerAllocation",
    spec: { selectors: [{ gameServerState: "Allocated" }, { gameServerState: "Ready" }] },
  });
  expect((await cluster.tryStadion("allocate -f -", { input })).code).toBe(4);
  expect(await startMatch(" --key k")).toEqual(match);

  await using second = cluster.startStadion(`delete -f ${file} --drain`);
  await second.prints(/Waiting for 1 match/);
  expect(await askUdp(match, "hello")).toBe("ACK: hello\n");
  // The game offers itself for another match.
  await askUdp(match, "READY");
  expect(await second.ended).toMatchObject({ code: 0, out: "fleets/my-game deleted\n" });
});

test.for([
  [
    "bash",
    'eval "$(stadion completion bash)"; COMP_WORDS=(stadion get ns def); COMP_CWORD=3; _stadion stadion; echo $COMPREPLY',
  ],
  ["fish", 'stadion completion fish | source; complete -C "stadion get ns def"'],
  // Zsh completes only in its line editor, so this replaces the functions that display the result.
  [
    "zsh",
    'compdef() {}; compadd() {}; _describe() { print $candidates }; eval "$(stadion completion zsh)"; words=(stadion get ns def) CURRENT=4 PREFIX=def; _stadion',
  ],
] as const)("%s completes names", { tags: "extra" }, async ([shell, script], { skip }) => {
  const program = onPath(shell) ?? skip();
  const bin = join(cluster.home, shell);
  mkdirSync(bin);
  symlinkSync(STADION, join(bin, "stadion"));
  // Completion gives up after 2 s, which a busy machine can take. With this, the command's timers never fire.
  const stoppedClock = join(bin, "stopped-clock.cjs");
  writeFileSync(stoppedClock, "const real = setTimeout; globalThis.setTimeout = () => real(() => {}).unref();");
  const env = {
    PATH: `${bin}:${process.env.PATH}`,
    HOME: bin,
    STADION_DATA_DIR: cluster.dataDir,
    NODE_OPTIONS: `--require=${stoppedClock}`,
  };
  expect(await run(program, ["-c", script], { env })).toEqual({ code: 0, out: "default\n", err: "" });
});

test("a rollout gives new matches the new version, and keeps the running match on the old one", async () => {
  const game = writeProgram(join(cluster.home, "game.mjs"));
  await cluster.stadion(`run --name arena --replicas 2 -- ${game} v1`);
  const match = await startMatch("", "arena");
  await cluster.stadion(`run --name arena -- ${game} v2`);
  await cluster.servers("arena", 2, ["Ready", "Allocated"]);
  expect(await askUdp(await startMatch("", "arena"), "version")).toBe("v2");
  expect(await askUdp(match, "version")).toBe("v1");
  await cluster.stadion("delete fleet arena");
  await cluster.servers("arena", 0);
});

test("a match survives a restart with --keep-servers", async () => {
  await cluster.stadion(`apply -f ${file}`);
  const match = await startMatch();
  const pid = await cluster.pid(match.name);
  await cluster.stadion("stop --keep-servers");
  await cluster.supervisor.ended;
  expect(await askUdp(match, "hello")).toBe("ACK: hello\n");

  await cluster.start("--no-quick-start");
  await cluster.server(match.name, "Allocated");
  expect(await cluster.pid(match.name)).toBe(pid);
  expect(await askUdp(match, "hello")).toBe("ACK: hello\n");
  await cluster.stadion(`delete gs ${match.name}`);
});

test("stop keeps or ends the matches according to --keep-servers and --end-servers, and reports which it did", {
  tags: "slow",
}, async () => {
  await cluster.stadion(`apply -f ${file}`);
  const match = await startMatch();
  expect(await cluster.tryStadion("stop --keep-servers")).toMatchObject({ code: 0, err: "" });
  expect((await cluster.supervisor.ended).code).toBe(0);
  expect(await cluster.stadion("stop")).toContain("--end-servers");

  await cluster.start("--keep-servers");
  expect(await cluster.stadion("stop")).toContain("keep running");
  expect(await askUdp(match, "hello")).toBe("ACK: hello\n");
  await cluster.supervisor.ended;
  expect(await cluster.tryStadion("stop --end-servers")).toMatchObject({
    code: 0,
    err: expect.stringContaining("may have"),
  });
  expect(cluster.processes()).toEqual([]);
  expect((await cluster.tryStadion("stop")).code).toBe(3);

  await cluster.start();
});

test("stop ends the matches and the cluster, and says so", async () => {
  await cluster.stadion(`apply -f ${file}`);
  await startMatch();
  expect(await cluster.tryStadion("stop")).toEqual({
    code: 0,
    out: "Stopped.\n",
    err: expect.stringContaining("ends 1 match"),
  });
  expect(await cluster.supervisor.ended).toMatchObject({ code: 0, err: expect.stringMatching(GRACEFUL_SHUTDOWN) });
  expect(cluster.processes()).toEqual([]);
});
