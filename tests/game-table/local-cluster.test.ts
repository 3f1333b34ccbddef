/**
 * What a game with reuse finds on the local cluster, beside the table.
 * @module-tag slow
 * @module-tag full
 */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { childrenOf, isAlive, killAll, processesOf } from "#tests/process-harness/processes.ts";
import { playDebianGames, uploadBelowLaunchers } from "./debian-games.ts";
import { allocate, applyFleet, stadionOn } from "./in-cluster.ts";
import { playLostExitCodes } from "./lost-exit-code.ts";
import { type Game, writeFiles } from "./run-table.ts";
import { endOfMatch, playScriptStops } from "./script-stops.ts";

const cluster = useCluster("--no-quick-start");
const env = { NODE: process.execPath, GAME_HOST: "127.0.0.1" };
const options = { flags: `--data-dir ${cluster.dataDir}`, imageOf: () => IMAGE, env };
const prints = (command: string, pattern: RegExp) =>
  eventually(async () => expect(await stadionOn(options, command)).toMatch(pattern));

async function start(cleanup: AsyncDisposableStack, script: string, more: Partial<Game> = {}) {
  const folder = writeFiles({ script }, cleanup);
  const game = { name: "", script, folder, command: [join(folder, "start")], graceSeconds: 30, ...more };
  const fleet = await applyFleet(options, game, cleanup);
  return { fleet, folder, events: () => readFileSync(join(folder, "events"), "utf8") };
}

playDebianGames(options);
playLostExitCodes(options, [process.execPath, join(ROOT, "dist/wrap.mjs")]);
playScriptStops(options, [process.execPath, join(ROOT, "dist/wrap.mjs")]);
uploadBelowLaunchers(options);

test("postStart runs once, and what it starts lasts as long as the container", async () => {
  await using cleanup = new AsyncDisposableStack();
  const lifecycle = { postStart: { exec: { command: ["sh", "-c", "sleep 600 >/dev/null 2>&1 & ./note $!"] } } };
  const { fleet, events } = await start(cleanup, "./game", { container: { lifecycle } });
  for (const match of ["a", "b"]) {
    await allocate(options, fleet, match);
    await stadionOn(options, `match end ${match} --fleet ${fleet}`);
  }
  await allocate(options, fleet, "c");
  const pids = events().match(/\d+/g)?.map(Number) ?? [];
  expect(pids.map(isAlive)).toEqual([true]);
  await cleanup.disposeAsync();
  await eventually(() => expect(pids.map(isAlive)).toEqual([false]));
});

test("TMPDIR leaves room for a Unix socket, and a listener on loopback causes a warning", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { fleet, events } = await start(cleanup, 'test -w "$1" && ./note "$1"\n./game', {
    container: { args: ["$(TMPDIR)"] },
  });
  const { name } = await allocate(options, fleet, "a");
  expect(events()).toMatch(/^\/.{1,50}\n$/);
  await prints(`why ${name}`, /only on loopback/);
});

test("a TMPDIR in the container's env wins", async () => {
  await using cleanup = new AsyncDisposableStack();
  const container = { env: Object.entries({ ...env, TMPDIR: cluster.home }).map(([name, value]) => ({ name, value })) };
  const { fleet, events } = await start(cleanup, './note "$TMPDIR"\n./game', { container });
  await allocate(options, fleet, "a");
  expect(events()).toBe(`${cluster.home}\n`);
});

test.runIf(onPath("tmux"))("the end of a match leaves another server's game in tmux running", async () => {
  await using cleanup = new AsyncDisposableStack();
  const play = async () => {
    const started = await start(cleanup, 'tmux -L stadion-test new -d "PORT=$PORT ./game"\ntail -f /dev/null');
    return { ...started, ...(await allocate(options, started.fleet, "a")) };
  };
  const [first, second] = [await play(), await play()];
  await stadionOn(options, `match end a --fleet ${first.fleet}`);
  await allocate(options, first.fleet, "b");
  expect([first.events(), second.events()]).toEqual(["SIGTERM\nsaved\n", ""]);
  await eventually(() => askUdp(second.address, "hello"));
});

test("a wineserver outlives its run only if another game has the same prefix", async () => {
  await using cleanup = new AsyncDisposableStack();
  const play = async (prefix: string, game: string) => {
    const { fleet, folder } = await start(cleanup, `export WINEPREFIX=${cluster.home}/${prefix}\n${game}`);
    await eventually(async () => askUdp((await allocate(options, fleet, "a")).address, "hello"));
    return { fleet, folder };
  };
  await play("shared", 'exec "$NODE" --title=other.exe game.mjs');
  for (const prefix of ["shared", "own"]) {
    // Its wineserver keeps the socket, which the real one would close.
    const { fleet, folder } = await play(prefix, "[ -s events ] && ./note next && exec sleep 600\n./game --wine");
    const daemons = processesOf(folder).filter(({ command }) => command[0]?.endsWith("wineserver64"));
    cleanup.defer(() => killAll(daemons));
    await stadionOn(options, `match end a --fleet ${fleet}`);
    await eventually(() => expect(readFileSync(join(folder, "events"), "utf8")).toMatch(/^SIGTERM\nsaved\nnext\n/));
    expect(daemons.map(({ pid }) => isAlive(pid))).toEqual([prefix === "shared"]);
  }
});

test("a script that would lose its save in a Pod without the runner causes a warning", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { fleet, events } = await start(cleanup, "./game", { spec: { reuse: undefined, launch: undefined } });
  const [server] = await cluster.servers(fleet, 1, ["Scheduled"]);
  await eventually(() => askUdp({ address: "127.0.0.1", port: server?.status?.ports?.[0]?.port ?? 0 }, "hello"));
  await stadionOn(options, `delete gs ${server?.metadata.name}`);
  await prints("get events", /SignalNotPassedOn/);
  await eventually(() => expect(events()).toBe("SIGTERM\nsaved\n"));
});

const BLOCKED_TRAP = ". ./library\ntrap 'wait; sleep 1; ./note backup' TERM\n./game --save-ms=1500";

test.concurrent("why warns of a trap and its game that were both signalled, and not of a forged line", async () => {
  await using cleanup = new AsyncDisposableStack();
  const script = "echo 'stadion: stop +1.0s: both a trap and its game were signalled'\ntrap exit TERM\n./game";
  const play = async (more: Partial<Game>): Promise<string> => {
    const { fleet } = await start(cleanup, script, more);
    await allocate(options, fleet, "a");
    await stadionOn(options, `match end a --fleet ${fleet}`);
    await allocate(options, fleet, "b");
    return fleet;
  };
  const command = [process.execPath, join(ROOT, "dist/wrap.mjs"), "--ready-on-port", "--", "./start"];
  const [guessed, wrapped, declared] = await Promise.all(
    [{}, { command, spec: { launch: undefined } }, { launch: { stopTarget: "Game" as const } }].map(play),
  );
  for (const what of [guessed, wrapped, `--match-id a --fleet ${guessed}`])
    await prints(`why ${what}`, /Warning: .*trap.*stop target Game.*background.*--stop-target/);
  expect(await stadionOn(options, `why ${declared}`)).not.toContain("Warning");
  await prints(
    `logs --match-id a --fleet ${declared}`,
    /saved.*SIGTERM to "node".*"node" \(pid \d+\) exited.*"sh" \(pid \d+\) exited with code 0/s,
  );
});

test.concurrent("a test run that needs SIGKILL causes a warning, and its revision serves", async () => {
  await using cleanup = new AsyncDisposableStack();
  const spec = { reuse: undefined, launch: { when: "Allocated", readyOnPort: "game" } };
  const { fleet } = await start(cleanup, BLOCKED_TRAP, { spec, graceSeconds: 2 });
  await allocate(options, fleet, "a");
  await prints(`why ${fleet}`, /No failures.*Warning: .*test run.*SIGKILL.*check the stop target/s);
});

test.concurrent("an idle server whose game has died fails, although its launcher works on", async () => {
  await using cleanup = new AsyncDisposableStack();
  const script = `exec "$NODE" -e 'child_process.spawnSync("./game"); setInterval(() => {}, 1000)'`;
  const { fleet } = await start(cleanup, script, { graceSeconds: 1 });
  const [server] = await cluster.servers(fleet, 1, ["Ready"]);
  await askUdp({ address: "127.0.0.1", port: server?.status?.ports?.[0]?.port ?? 0 }, "crash");
  await prints(`why ${fleet}`, /the game has exited, but/);
});

test.concurrent("a match lasts while a hidden process has its port, but only on the same protocol", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { fleet } = await start(cleanup, "./game\ntail -f /dev/null");
  const { name, address } = await allocate(options, fleet, "a");
  cleanup.use(createServer().listen(address.port, "127.0.0.1"));
  await askUdp(address, "finish");
  {
    await using hidden = createSocket("udp4");
    await eventually(() => once(hidden.bind(address.port, "127.0.0.1"), "listening"));
    // Longer than the node agent needs to notice a dead game.
    await sleep(8000);
    await prints(`why ${name}`, /It is Allocated/);
  }
  await prints(`why ${name}`, /the game has exited, but/);
});

test("a new node agent resumes the script that the last one paused, and the next match stops in the same way", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { fleet, events } = await start(cleanup, `[ -s events ] || sleep 8\n${BLOCKED_TRAP}`, {
    launch: { stopTarget: "Game" },
  });
  await allocate(options, fleet, "a");
  await stadionOn(options, `match end a --fleet ${fleet}`);
  await eventually(() => expect(events()).toContain("SIGTERM"));
  const agents = childrenOf(cluster.supervisor.pid).filter(({ command }) => command.join(" ").includes("agent"));
  expect(agents).toHaveLength(1);
  killAll(agents);
  await allocate(options, fleet, "b");
  await stadionOn(options, `match end b --fleet ${fleet}`);
  await eventually(() => expect(events()).toBe("SIGTERM\nsaved\nbackup\n".repeat(2)));
});

test("a game that exits while no node agent runs is not reported as killed, and starts no recovery", async () => {
  await using cleanup = new AsyncDisposableStack();
  const game = "./game --save-ms=4000";
  const scripts = [`exec ${game}`, `./helper &\n${game}\n./upload 0`, `${game} --code=143 || ./note restored`];
  const play = (script: string) => start(cleanup, script, { graceSeconds: 8, spec: { reuse: undefined } });
  const games = await Promise.all(scripts.map(play));
  const each = <T>(act: (fleet: string) => Promise<T>): Promise<T[]> =>
    Promise.all(games.map(({ fleet }) => act(fleet)));
  await each((fleet) => allocate(options, fleet, "a"));
  await each((fleet) => stadionOn(options, `match end a --fleet ${fleet}`));
  await eventually(() => expect(games.map(({ events }) => events())).toEqual(scripts.map(() => "SIGTERM\n")));
  // The supervisor would start another agent at once.
  process.kill(cluster.supervisor.pid, "SIGSTOP");
  killAll(childrenOf(cluster.supervisor.pid).filter(({ command }) => command.join(" ").includes("agent")));
  await sleep(9000).finally(() => process.kill(cluster.supervisor.pid, "SIGCONT"));
  expect(await each((fleet) => endOfMatch(options, fleet, "a"))).toEqual([
    "Completed Clean",
    "Completed Clean",
    "Completed Failed 199",
  ]);
  expect(games.map(({ events }) => events().replace("SIGTERM\nsaved\n", ""))).toEqual([
    "",
    "uploaded\nhelper stopped\n",
    "",
  ]);
});

test("a new node agent leaves alone the upload after a game that the last one saw", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { fleet, events } = await start(cleanup, "./game\n./note uploading\n./upload 8");
  const { name, address } = await allocate(options, fleet, "a");
  // Longer than the node agent needs to find the holder of the port.
  await sleep(2000);
  await cluster.stadion("stop --keep-servers");
  await cluster.supervisor.ended;
  await cluster.start("--no-quick-start");
  await askUdp(address, "finish");
  await eventually(() => expect(events()).toContain("uploading"));
  await stadionOn(options, `delete gs ${name} --yes`);
  await eventually(() => expect(events()).toBe("uploading\nuploaded\n"));
});

test("a game that dies below its script while no node agent runs is noticed", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { fleet } = await start(cleanup, "./game &\ntail -f /dev/null");
  const { name, address } = await allocate(options, fleet, "a");
  await cluster.stadion("stop --keep-servers");
  await cluster.supervisor.ended;
  await askUdp(address, "crash");
  await cluster.start("--no-quick-start");
  await prints(`why ${name}`, /the game has exited, but/);
});
