/** Debian's unmodified games below a script without `exec`. Each plays three matches on one server. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { allocate, applyFleet, type ClusterOptions, stadionOn } from "./in-cluster.ts";
import { writeFiles } from "./run-table.ts";

export const MINETEST = "/usr/lib/minetest/minetestserver";
export const FREECIV = "/usr/games/freeciv-server";

/** Neither announces itself to a server list. */
const GAMES = [
  {
    name: "Minetest",
    program: MINETEST,
    script: `echo "bind_address = $GAME_HOST" >settings; echo "ipv6_server = false" >>settings
      HOME=$TMPDIR ${MINETEST} --config settings --gameid devtest --world world --port "$PORT" 2>&1 | tee -a events`,
    line: /Server: Shutting down/g,
    save: "world/env_meta.txt",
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
