/**
 * What the watches of 300 node SDK servers add to a write of a GameServer, on a real API server with the chart's settings. No program
 * runs: the benchmark opens the watches and patches labels, with the node SDK server's account. Each figure has the same figure without
 * those watches as its baseline. Rounds with and without them alternate, and a figure is the median of its rounds.
 *
 * `--phases` selects from `levels` (the chart's priority levels) and `gke` (none, on an API server with 122 slots). The figures are:
 * - `write-p50`: the latency of one write at a time.
 * - `write-cpu`: the API server's CPU time for a write.
 * - `write-seats`: the most slots that the API server charges for a write at once, from its own metrics.
 * - `burst`: the time for 600 writes by 64 writers, after a pause in which their priority level has returned what it borrowed.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { inFolder, processorMs, ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, median, selectPhases } from "../figure.ts";
import { Account } from "./account.ts";
import { Installation } from "./installation.ts";
import { nodeName, readyServer } from "./objects.ts";
import { type Setup, SMALL_GKE } from "./shortage.ts";

const SETUPS = { levels: {}, gke: SMALL_GKE };
const NODES = 300;
const WRITERS = 64;
const [SINGLE_WRITES, BURST_WRITES] = [100, 600];
const ROUNDS = 3;
/** The API server redistributes its slots every 10 s. */
const PAUSE_MS = 21_000;
const WATCH_PATH = "/apis/agones.dev/v1/gameservers?watch=true&fieldSelector=status.nodeName=";

const UNITS = { "write-p50": "ms", "write-cpu": "ms", "write-seats": "seats", burst: "ms" } as const;
type Round = Readonly<Record<keyof typeof UNITS, number>>;

export const benchmark: Benchmark = async (report, options) => {
  const figures: Figure[] = [];
  for (const phase of selectPhases(["levels", "gke"] as const, options)) {
    const { alone, watched } = await measure(SETUPS[phase], (progress) => report(`${phase}, ${progress}`));
    for (const name of Object.keys(UNITS) as (keyof Round)[]) {
      const of = (rounds: readonly Round[]): number => median(rounds.map((round) => round[name]));
      figures.push({
        name: `${phase}-${name}`,
        value: of(watched),
        unit: UNITS[name],
        against: of(alone),
        target: null,
      });
    }
  }
  return figures;
};

const measure = ({ settings = [], apiServerFlags }: Setup, report: (progress: string) => void) =>
  inFolder(async (folder) => {
    const values = [...settings, "stadion.nodeSdkServer.enabled=true"];
    await using installation = await Installation.open(ROOT, folder, values, apiServerFlags);
    for (let index = 0; index < WRITERS; index++) await installation.client.create(GAMESERVERS, readyServer(index));
    const kubeconfig = await installation.accountKubeconfig("agones-system", "stadion-node-sdk-server");
    using cleanup = new DisposableStack();
    const transport = httpsTransport(await kubeconfigAccess(kubeconfig, { clock }), { connections: WRITERS });
    const client = createClient(cleanup.adopt(transport, (each) => each.close()));
    using admin = new Account(installation.controlPlane.kubeconfig);
    await writeBurst(client);

    const rounds = { alone: [] as Round[], watched: [] as Round[] };
    for (let round = 0; round < ROUNDS; round++)
      for (const [name, count] of [
        ["alone", 0],
        ["watched", NODES],
      ] as const) {
        using nodes = new Account(kubeconfig, 8);
        for (let node = 0; node < count; node++) void nodes.request("GET", WATCH_PATH + nodeName(node));
        await untilWatches(admin, count);
        const result = await runRound(client, admin, installation.controlPlane.apiServer.pid);
        rounds[name].push(result);
        report(`${count} watches: ${Math.round((1000 * BURST_WRITES) / result.burst)} writes a second`);
      }
    return rounds;
  });

/** Waits until the API server counts this many watches of GameServers. */
function untilWatches(admin: Account, count: number): Promise<void> {
  return retry(async () => {
    const { body } = await admin.request("GET", "/metrics");
    const open = Number(/^apiserver_longrunning_requests\{.*"gameservers".*"WATCH".*\} (\d+)$/m.exec(body)?.[1] ?? 0);
    if (open !== count) throw new Error(`the API server has ${open} watches, not ${count}`);
  }, 60_000);
}

/** The total of the slots that the API server has charged in the flows of the node SDK server's writes, and of those requests. */
async function chargedSeats(admin: Account): Promise<{ seats: number; requests: number }> {
  const { body } = await admin.request("GET", "/metrics");
  const total = (suffix: string): number => {
    const series = `^apiserver_flowcontrol_work_estimated_seats_${suffix}\\{flow_schema="(?:stadion-sdk-writes|service-accounts)".* (\\S+)$`;
    return [...body.matchAll(new RegExp(series, "gm"))].reduce((sum, [, value]) => sum + Number(value), 0);
  };
  return { seats: total("sum"), requests: total("count") };
}

async function runRound(client: Client, admin: Account, apiServerPid: number): Promise<Round> {
  const before = await chargedSeats(admin);
  const [times, cpuBefore]: [number[], number] = [[], processorMs(apiServerPid)];
  for (let count = 0; count < SINGLE_WRITES; count++) times.push(await timed(() => write(client, 0)));
  const cpu = (processorMs(apiServerPid) - cpuBefore) / SINGLE_WRITES;
  const after = await chargedSeats(admin);
  const seats = (after.seats - before.seats) / (after.requests - before.requests);
  await sleep(PAUSE_MS);
  const burst = await timed(() => writeBurst(client));
  return { "write-p50": median(times), "write-cpu": cpu, "write-seats": seats, burst };
}

function writeBurst(client: Client): Promise<unknown> {
  let left = BURST_WRITES;
  return Promise.all(
    Array.from({ length: WRITERS }, async (_, index) => {
      while (left-- > 0) await write(client, index);
    }),
  );
}

function write(client: Client, index: number): Promise<unknown> {
  const patch = { metadata: { labels: { write: crypto.randomUUID() } } };
  return client.patch(GAMESERVERS, "default", readyServer(index).metadata.name ?? "", { type: "merge", patch });
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const started = performance.now();
  await action();
  return performance.now() - started;
}
