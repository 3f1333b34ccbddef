/**
 * The table's games serve every request under a Buffer autoscaler, with and without reuse.
 * `ALL_GAMES=1` runs every row whose game can finish a match on the local cluster.
 * @module-tag slow
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { applyFleet, stadionOn } from "./in-cluster.ts";
import { canRun, writeFiles } from "./run-table.ts";
import { type Row, TABLE, whyNotFor } from "./table.ts";

const cluster = useCluster("--no-quick-start");
const env = { NODE: process.execPath, GAME_HOST: "127.0.0.1" };
const options = { flags: `--data-dir ${cluster.dataDir}`, imageOf: () => IMAGE, env };
const MATCHES = 3;
const MATCH_MS = 1000;

/** Rejects if a request is not served or a match is cut. Resolves with the number of servers that hosted a match. */
async function play(row: Row, spec: object): Promise<number> {
  await using cleanup = new AsyncDisposableStack();
  const folder = writeFiles(row, cleanup);
  const command = [...(row.init ?? []), join(folder, "start")];
  const fleet = await applyFleet(options, { graceSeconds: 30, ...row, folder, command, spec }, cleanup);
  const input = JSON.stringify({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: fleet },
    // The servers would share the row's files, so there is only one.
    spec: { fleetName: fleet, policy: { type: "Buffer", buffer: { bufferSize: 1, maxReplicas: 1 } } },
  });
  await cluster.stadion("apply -f -", { input });
  const servers = new Set<string>();
  for (let match = 0; match < MATCHES; match++) {
    const id = `${fleet}-${match}`;
    const { status } = JSON.parse(await stadionOn(options, `allocate ${fleet} --match-id ${id} --wait 50s -o json`));
    servers.add(status.gameServerName);
    await sleep(MATCH_MS);
    await cluster.server(status.gameServerName, "Allocated");
    await eventually(() => askUdp({ address: status.address, port: status.ports[0].port }, row.action ?? "hello"));
    if (row.action !== "finish") await stadionOn(options, `match end ${id} --fleet ${fleet}`);
  }
  return servers.size;
}

const rows = TABLE.filter((row) => row.action !== "crash" && !whyNotFor("local cluster", row));

for (const row of process.env.ALL_GAMES ? rows : rows.slice(0, 1))
  test.skipIf(!canRun(row)).concurrent(row.name, { timeout: 300_000 }, async () => {
    const [plain, reused] = await Promise.all([play(row, { reuse: undefined }), play(row, {})]);
    expect(plain).toBe(MATCHES);
    // The other games may take too long to stop.
    if (!row.graceSeconds && !row.action) expect(reused).toBeLessThan(MATCHES);
  });
