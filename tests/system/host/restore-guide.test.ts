/**
 * The single-host guide's backup and restore, each block in a new shell.
 * @module-tag slow
 * @module-tag full
 */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { killAll, processesOf } from "#tests/process-harness/processes.ts";
import { blockWith, installService } from "#tests/process-harness/service-host.ts";
import { AllocatorClient } from "../../../clients/node/src/index.ts";

const GUIDE = "docs/guides/single-host.md";
const RESTORE = blockWith(GUIDE, "stadion restore");
const ARCHIVE = /archive=(.*)/.exec(RESTORE)?.[1] ?? "";

/** A host with a backup, and a match that began after it. Each game notes which data folder it was stopped in. */
async function hostWithMatch() {
  const host = await installService();
  const { path, shell } = host;
  const must = async (commands: string) => {
    const result = await shell(commands);
    expect(result).toMatchObject({ code: 0 });
    return result.out;
  };
  mkdirSync(path("/srv/build"));
  const game = `#!/bin/sh\ntrap 'sleep 0.3; ls /var/lib/stadion >/srv/save-$PORT; exit 0' TERM\necho up\nsleep 600 & wait\n`;
  writeFileSync(path("/srv/build/game"), path(game), { mode: 0o755 });
  await must("cd /srv; stadion run --name g --copy build --ready-on-log up -- ./game");
  await must(`${blockWith(GUIDE, "stadion backup")}mv /var/lib/stadion/backup-* ${ARCHIVE}`);
  const backend = new AllocatorClient({ url: host.allocatorUrl });
  onTestFinished(() => backend.close());
  const match = await backend.allocate({ fleet: "g", matchId: "newer" });
  const save = path(`/srv/save-${match.port}`);
  const killAgent = () =>
    killAll(processesOf(path("/var/lib/stadion")).filter(({ command }) => /node-agent\.mjs$/.test(command[1] ?? "")));
  const restore = async () => {
    await must(RESTORE);
    expect(readFileSync(save, "utf8"), "saved before the swap").not.toMatch(/^data\./m);
    await host.untilRunning();
    await backend.allocate({ fleet: "g", matchId: "next", waitSeconds: 30 });
  };
  const heard = async () => {
    for await (const { outcome } of backend.endedMatches(() => [match])) return outcome;
  };
  return { ...host, must, backend, match, save, killAgent, restore, heard };
}

test("a wrong archive ends no match, and the right one lets the backend hear of the end first", async () => {
  const { path, shell, backend, match, save, restore, heard } = await hostWithMatch();
  renameSync(path(ARCHIVE), path("/srv/archive"));
  expect((await shell(RESTORE)).code).not.toBe(0);
  writeFileSync(path(ARCHIVE), "not an archive");
  expect((await shell(RESTORE)).code).not.toBe(0);
  expect([(await backend.getMatch(match))?.state, existsSync(save)]).toEqual(["Running", false]);

  renameSync(path("/srv/archive"), path(ARCHIVE));
  expect((await Promise.all([heard(), restore()]))[0]).toBe("Disrupted");
});

test("the steps end the games of a stopped cluster, whose backend hears Unknown", async () => {
  const { must, restore, heard } = await hostWithMatch();
  await must("systemctl stop stadion");
  await restore();
  expect(await heard()).toBe("Unknown");
});

test("the steps end the games of a cluster that has lost its node agent and cannot start", async () => {
  const { path, must, killAgent, restore } = await hostWithMatch();
  await must("systemctl stop stadion");
  killAgent();
  rmSync(path("/var/lib/stadion/data/store"), { recursive: true });
  writeFileSync(path("/var/lib/stadion/data/store"), "damaged");
  await restore();
});

test("a match that was stopped without a node agent is Disrupted after the next start", async () => {
  const { must, killAgent, untilRunning, backend, match, save } = await hostWithMatch();
  await must("systemctl stop stadion");
  killAgent();
  await must("stadion stop --end-servers");
  expect(existsSync(save)).toBe(true);
  await must("systemctl start stadion");
  await untilRunning();
  await eventually(async () => expect(await backend.getMatch(match)).toMatchObject({ outcome: "Disrupted" }));
});
