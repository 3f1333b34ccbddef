/** A real Nakama runs its matches on real Pods, over TLS and with a token. It is skipped unless `NAKAMA` names a binary. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { BAD_LOG_LINE, playWithDefaults, playWithSeats } from "#tests/conformance/nakama-matches.ts";
import {
  buildPlugin,
  launchNakama,
  NAKAMA,
  prints,
  settings,
  startPostgres,
} from "#tests/conformance/nakama-programs.ts";
import { LOBBY_EXAMPLE } from "#tests/process-harness/lobby-example.ts";
import { AGONES_EXAMPLE, agonesExampleFleet, loadAgonesExample } from "../pod-cluster/agones-example.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { fleet, mtlsAllocator, serversOf, untilReady } from "../pod-cluster/games.ts";
import { loadLobbyGame } from "../pod-cluster/lobby-game.ts";

const cluster = await PodCluster.connect();
const ADDRESS = "10.96.0.77";

const scale = (replicas: number) => cluster.kubectl("scale", "fleet/lobby", `--replicas=${replicas}`);

/** Installs the chart and both fleets. Returns the settings that reach the allocator, whose files are in `folder`. */
async function install(folder: string): Promise<string[]> {
  await cluster.reset();
  await loadLobbyGame(cluster.sandbox);
  if (AGONES_EXAMPLE) await loadAgonesExample(cluster.sandbox, AGONES_EXAMPLE);
  await cluster.install(
    `agones.allocator.service.clusterIP=${ADDRESS}`,
    `stadion.certificates.allocatorHosts={${ADDRESS}}`,
    "stadion.allocator.tokens.enabled=true",
    "agones.allocator.replicas=2",
  );
  await cluster.kubectl("apply", "--filename", join(LOBBY_EXAMPLE, "fleet.yaml"));
  await scale(0);
  await cluster.apply(AGONES_EXAMPLE ? agonesExampleFleet("arena", 1, {}) : fleet("arena", 1));
  await retry(async () => expect(await serversOf(cluster, "lobby")).toEqual([]));
  await untilReady(cluster, "arena", 1);
  // This waits until the Service is routed.
  await mtlsAllocator(cluster);
  const create = `token create nakama-${Date.now()} --namespace default --allow read,end`;
  const token = await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${create}`).ended;
  writeFileSync(join(folder, "token"), token.out);
  writeFileSync(join(folder, "ca.crt"), (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"]!);
  return [`STADION_URL=https://${ADDRESS}`, `STADION_TOKEN_FILE=${folder}/token`, `STADION_CA_FILE=${folder}/ca.crt`];
}

afterAll(() => cluster.reset());

test.runIf(NAKAMA)("players are matched, join from a list, and play", async ({ skip }) => {
  const modules = await buildPlugin(skip);
  const parent = mkdtempSync(join(tmpdir(), "stadion-nakama-"));
  onTestFinished(() => rmSync(parent, { recursive: true, maxRetries: 10 }));
  const folder = mkdtempSync(join(parent, "n-"));
  const allocator = await install(folder);
  const postgres = await startPostgres(folder);
  onTestFinished(async () => {
    postgres.signal("SIGINT");
    await postgres.ended;
  });
  const withNakama = async (more: readonly string[], play: () => Promise<void>): Promise<void> => {
    const flags = [...settings(...allocator, ...more), "--matchmaker.interval_sec", "1"];
    await using nakama = launchNakama(folder, modules, ...flags);
    await prints(nakama, /Startup done/);
    await play();
    expect(nakama.out).not.toMatch(BAD_LOG_LINE);
  };

  const seats = ["STADION_SEATS=true", `STADION_TICKET_SECRET=${randomBytes(32).toString("hex")}`];
  await withNakama(
    ["STADION_FLEET=lobby", ...seats, "STADION_CLAIM_SECONDS=60", "STADION_WAIT_SECONDS=120"],
    async () => {
      await playWithSeats(() => scale(2));
      // The players have left, so the lobbies return to the fleet.
      await untilReady(cluster, "lobby", 2);
    },
  );
  await withNakama(["STADION_FLEET=arena"], playWithDefaults);
});
