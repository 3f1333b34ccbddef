/**
 * A new process for each match, on the local cluster.
 * @module-tag slow
 */
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { runOf } from "#rules/gameserver/reuse.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { isAlive, killAll } from "#tests/process-harness/processes.ts";

const cluster = useCluster("--no-quick-start");
const GAME = join(import.meta.dirname, "leaky-game.mjs");
beforeAll(() => cluster.stadion(["run", "--reuse", "--name", "arena", "--", process.execPath, GAME]));

async function play(matchId: string) {
  const { status } = JSON.parse(await cluster.stadion(`allocate arena --match-id ${matchId} --wait 30s -o json`));
  const address = { address: status.address, port: status.ports[0].port };
  return {
    name: status.gameServerName as string,
    ask: async (text: string) => JSON.parse(await askUdp(address, text)),
  };
}

const readyInRun = (name: string, run: number) =>
  eventually(async () => expect(runOf(await cluster.server(name))).toBe(run));

test.each(["shutdown", "exit"])("after %s, the next match on the server inherits nothing", async (ending) => {
  const first = await play(`${ending}-1`);
  const [{ pid }, { child }] = [await first.ask("look"), await first.ask("litter")];
  await first.ask(ending);
  const second = await play(`${ending}-2`);
  const seen = await second.ask("look");
  expect(second.name).toBe(first.name);
  expect([seen.files, seen.labels["agones.dev/sdk-winner"], seen.labels.match]).toEqual([[], undefined, `${ending}-2`]);
  expect([isAlive(pid), isAlive(child)]).toEqual([false, false]);
  const repeat = await cluster.tryStadion(`allocate arena --match-id ${ending}-1 -o json`);
  expect(JSON.parse(repeat.out).status).toMatchObject({ ended: true });
  await second.ask("exit");
});

test("a match that ends while the node agent is down is followed by another", async () => {
  const { name, ask } = await play("unattended");
  const run = runOf(await cluster.server(name, "Allocated"));
  await ask("exit");
  killAll([cluster.part("node-agent")]);
  await readyInRun(name, run + 1);
});

test("a crash replaces the server, and its log has only its own match", async () => {
  const { name, ask } = await play("crashing");
  const { pid } = await ask("look");
  await ask("crash");
  await eventually(async () => expect((await cluster.servers("arena", 1))[0]?.metadata.name).not.toBe(name));
  expect((await cluster.stadion(`logs ${name}`)).trim()).toBe(`started ${pid}`);
});
