/** Debian's unmodified games below a script without `exec`. Each plays several matches on one server. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { allocate, applyFleet, type ClusterOptions, stadionOn } from "./in-cluster.ts";
import { canRun, writeFiles } from "./run-table.ts";

export const MINETEST = "/usr/lib/minetest/minetestserver";
export const FREECIV = "/usr/games/freeciv-server";

const SETTINGS = `echo "bind_address = $GAME_HOST" >settings; echo "ipv6_server = false" >>settings`;
const RUN_MINETEST = `HOME=$TMPDIR ${MINETEST} --config settings --gameid devtest --world world --port "$PORT"`;
/** Minetest writes this file as it shuts down. */
const WORLD = "world/env_meta.txt";

/** Neither announces itself to a server list. */
const GAMES = [
  {
    name: "Minetest",
    program: MINETEST,
    script: `${SETTINGS}\n${RUN_MINETEST} 2>&1 | tee -a events`,
    line: /Server: Shutting down/g,
    save: WORLD,
  },
  {
    name: "Freeciv",
    program: FREECIV,
    // It refuses to run as root.
    script: `mkdir -p -m 777 saves; [ "$UID" = 0 ] && as='setpriv --reuid=65534 --regid=65534 --clear-groups'
      HOME=$TMPDIR $as ${FREECIV} --bind "$GAME_HOST" --port "$PORT" --Announce none --saves saves | tee -a events`,
    launch: { stopCommand: ["save match", "quit"] },
    spec: { ports: [{ name: "game", protocol: "TCP", containerPort: 5556 }] },
    line: /Game saved as/g,
    save: "saves/match.sav.xz",
  },
] as const;

/** It outlasts the seconds in which an idle script is stopped. */
const UPLOAD = `sh -c 'sleep 4; cat ${WORLD} >>uploaded'`;
const LAUNCHERS = [
  { name: "a plain script", script: `${RUN_MINETEST}\n${UPLOAD}` },
  { name: "a restart loop", script: `while true; do\n${RUN_MINETEST}\n${UPLOAD}\nsleep 3\ndone` },
  {
    name: "tini, a helper and a pipeline",
    script: `./heartbeat &\n${RUN_MINETEST} 2>&1 | tee -a log\n${UPLOAD}`,
    init: ["tini", "-s", "--"],
    needs: ["tini"],
  },
];

export function uploadBelowLaunchers(cluster: ClusterOptions): void {
  for (const { init = [], ...row } of LAUNCHERS)
    test
      .runIf(existsSync(MINETEST) && canRun(row))
      .concurrent(`Minetest saves and uploads below ${row.name}`, { tags: ["full"] }, async ({ expect }) => {
        await using cleanup = new AsyncDisposableStack();
        const folder = writeFiles({ script: `${SETTINGS}\n${row.script}`, shell: "bash" }, cleanup);
        const game = {
          ...row,
          folder,
          command: [...init, join(folder, "start")],
          graceSeconds: 30,
          restartsSlowly: true as const,
        };
        const fleet = await applyFleet(cluster, game, cleanup);
        const uploads = () => readFileSync(join(folder, "uploaded"), "utf8").match(/EnvArgsEnd/g)?.length;
        const play = async (match: number, end: (server: string) => string): Promise<string> => {
          const { name } = await allocate(cluster, fleet, `${fleet}-${match}`);
          // With an event, the next start is not slowed down.
          writeFileSync(join(folder, "events"), "played\n");
          rmSync(join(folder, WORLD), { force: true });
          await stadionOn(cluster, end(name));
          await eventually(() => expect(uploads()).toBe(match));
          return name;
        };
        const first = await play(1, () => `match end ${fleet}-1 --fleet ${fleet}`);
        expect(await play(2, (server) => `delete gs ${server} --yes`)).toBe(first);
        expect(await stadionOn(cluster, `why ${fleet}`)).toContain("No failures");
      });
}

export function playDebianGames(cluster: ClusterOptions): void {
  for (const { program, line, save, ...row } of GAMES)
    test.runIf(existsSync(program)).concurrent(`${row.name} saves after each match`, async ({ expect }) => {
      await using cleanup = new AsyncDisposableStack();
      const folder = writeFiles({ ...row, shell: "bash" }, cleanup);
      const game = { ...row, folder, command: [join(folder, "start")], graceSeconds: 30 };
      const fleet = await applyFleet(cluster, game, cleanup);
      const servers = new Set<string>();
      for (const match of [1, 2, 3]) {
        servers.add((await allocate(cluster, fleet, `${fleet}-${match}`)).name);
        rmSync(join(folder, save), { force: true });
        await stadionOn(cluster, `match end ${fleet}-${match} --fleet ${fleet}`);
        await eventually(() => {
          const output = readFileSync(join(folder, "events"), "utf8");
          expect([output.match(line)?.length, existsSync(join(folder, save))], output).toEqual([match, true]);
        });
      }
      expect(servers.size).toBe(1);
    });
}
