/** The part of `reuse.bench.ts` that runs in the cluster's network. Its arguments are the phases. Prints its figures as JSON. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { PodCluster } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { apiAllocator, send, untilReady } from "#tests/kubernetes/pod-cluster/games.ts";
import { loadNativeGame, nativeFleet } from "#tests/kubernetes/pod-cluster/native-game.ts";
import type { Figure } from "../figure.ts";
import { anonymousMb } from "../sdk-server/process-usage.ts";
import { apiRequests, cpuMsByProgram } from "./cluster-usage.ts";
import { installSystem } from "./systems.ts";
import { type Counts, countsSince, formatCounts, total } from "./usage.ts";

const SERVERS = 10;
const MAX_MATCHES = 100;
/** A sidecar writes at most twice a second, so fewer servers would measure that limit and not the machine. */
const TURNOVER_SERVERS = 20;
/** Lets the controllers and the kubelet finish. */
const SETTLE_MS = 3000;

/** The game's command to call `Shutdown()`, or to keep its process and call `Ready()` again. */
type Ending = "SHUTDOWN" | "READY";
/** Of one match. */
type Cost = Readonly<Record<"ms" | "cpuMs" | "requests", number>>;
type CostsWithoutReuse = Readonly<Record<"replaced" | "ready-again", Cost>>;

const cluster = await PodCluster.connect();
const allocate = apiAllocator(cluster);
const servers = createInformer(cluster.client, GAMESERVERS, { namespace: "default", clock, log });

const requests = (): Promise<Counts> => apiRequests(cluster);
const clusterCpuMs = (): number => total(cpuMsByProgram(cluster));

/** Allocates each time that a server becomes Ready, and ends its match at once. Resolves when the last match has ended. */
function play(fleetName: string, matches: number, ending: Ending = "SHUTDOWN"): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const seen = new Set<string>();
  let ended = 0;
  const offer = (server: GameServer): void => {
    const run = `${server.metadata.uid}/${runOf(server)}/${server.metadata.annotations?.[LAST_ALLOCATED_ANNOTATION]}`;
    if (server.status?.state !== "Ready" || seen.has(run) || seen.size >= matches) return;
    seen.add(run);
    // The allocator's cache can be behind this one.
    retry(() => allocate(fleetName, { waitSeconds: 10 }))
      .then((match) => send(match, ending))
      .then(() => ++ended === matches && resolve(), reject);
  };
  return promise.finally(servers.addHandler({ add: offer, update: offer }));
}

async function withFleet<T>(name: string, replicas: number, maxMatches: number | undefined, use: () => Promise<T>) {
  await cluster.apply(nativeFleet(name, replicas, { maxMatches }));
  await untilReady(cluster, name, replicas);
  await sleep(SETTLE_MS);
  const result = await use();
  await cluster.kubectl("delete", "fleet", name);
  await retry(async () => assert.equal(await cluster.kubectl("get", "pods", "--output=name"), ""));
  return result;
}

function measure(name: string, matches: number, ending: Ending, maxMatches?: number): Promise<Cost> {
  return withFleet(name, TURNOVER_SERVERS, maxMatches, async () => {
    const [before, cpuBefore, started] = [await requests(), clusterCpuMs(), performance.now()];
    await play(name, matches, ending);
    const isReady = ({ status, metadata }: GameServer) => status?.state === "Ready" && !metadata.deletionTimestamp;
    await retry(() => assert.deepEqual(servers.lister.list().map(isReady), Array(TURNOVER_SERVERS).fill(true)));
    const [ms, cpuMs] = [(performance.now() - started) / matches, (clusterCpuMs() - cpuBefore) / matches];
    const made = countsSince(before, await requests());
    console.error(`${name}: ${(1000 / ms).toFixed(2)} matches a second, each with ${formatCounts(made, matches)}`);
    return { ms, cpuMs, requests: total(made) / matches };
  });
}

async function withoutReuse(system: string): Promise<CostsWithoutReuse> {
  return {
    replaced: await measure(`${system}-replaced`, 3 * TURNOVER_SERVERS, "SHUTDOWN"),
    "ready-again": await measure(`${system}-ready-again`, 30 * TURNOVER_SERVERS, "READY"),
  };
}

const compare = (own: CostsWithoutReuse, agones?: CostsWithoutReuse, suffix = ""): Figure[] =>
  (["replaced", "ready-again"] as const).flatMap((way) => {
    const figure = (name: string, field: keyof Cost): Figure => ({
      name: `${way}-match-${name}${suffix}`,
      value: own[way][field],
      unit: "ms",
      against: agones?.[way][field] ?? 0,
      target: null,
    });
    return [figure("time", "ms"), figure("cpu", "cpuMs")];
  });

async function turnover(): Promise<Figure[]> {
  const own = await withoutReuse("stadion");
  const { replaced } = own;
  const reused = await measure("reused", TURNOVER_SERVERS * MAX_MATCHES, "SHUTDOWN", MAX_MATCHES);
  const compareWith = async (suffix: string): Promise<Figure[]> => {
    await installSystem(cluster, `agones${suffix}`);
    return compare(own, await withoutReuse(`agones${suffix}`), suffix);
  };
  const compared = realAgonesVersion() ? [...(await compareWith("")), ...(await compareWith("-tuned"))] : compare(own);
  return [
    ...compared,
    { name: "reuse-match-time", value: reused.ms, unit: "ms", against: replaced.ms, target: 0.1 },
    { name: "reuse-match-cpu", value: reused.cpuMs, unit: "ms", against: replaced.cpuMs, target: 0.1 },
    { name: "reuse-match-requests", value: reused.requests, unit: "requests", against: 5, target: 1 },
  ];
}

function memoryOf(commandLine: string) {
  const pid = cluster.sandbox.exec("pgrep", "--full", commandLine).trim();
  const status = cluster.sandbox.exec("cat", `/proc/${pid}/status`);
  return { anonymous: anonymousMb(status), resident: Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]) / 1024 };
}

function growth(): Promise<Figure[]> {
  const [steps, step] = [10, 100];
  return withFleet("lasting", 1, 1_000_000, async () => {
    const before = await requests();
    const samples = [];
    for (let done = 1; done <= steps; done++) {
      await play("lasting", step);
      await retry(() => assert.equal(servers.lister.list().map(runOf).join(), String(done * step + 1)));
      const [runner, sidecar] = [memoryOf("^/stadion-runner/runner run"), memoryOf("^node .*/app/sdk-")];
      console.error(
        `after ${done * step} matches: runner ${runner.anonymous.toFixed(2)} MB, sidecar ${sidecar.anonymous.toFixed(1)} MB`,
      );
      samples.push({ runner, sidecar });
    }
    await sleep(SETTLE_MS);
    const made = countsSince(before, await requests());
    console.error(`lasting: each match with ${formatCounts(made, steps * step)}`);
    const writes =
      total(new Map([...made].filter(([kind]) => /^(PUT|PATCH) gameservers$/.test(kind)))) / (steps * step);
    const [early, last] = [samples[2], samples.at(-1)];
    assert(early && last);
    return [
      { name: "reuse-match-writes", value: writes, unit: "writes", against: 4, target: 1 },
      { name: "reuse-runner-resident", value: last.runner.resident, unit: "MB", against: 4, target: 1 },
      ...(["runner", "sidecar"] as const).map(
        (program): Figure => ({
          name: `reuse-${program}-memory`,
          value: last[program].anonymous,
          unit: "MB",
          against: early[program].anonymous,
          target: 1.1,
        }),
      ),
    ];
  });
}

/** Two matches start each second, and last from 2 to 8 s. The first minute does not count. */
function autoscaler(): Promise<Figure[]> {
  const [name, gapMs, warmUp, matches] = ["scaled", 500, 120, 360];
  return withFleet(name, SERVERS, MAX_MATCHES, async () => {
    const policy = { type: "Buffer", buffer: { bufferSize: SERVERS, maxReplicas: 60 } };
    const spec = { fleetName: name, policy };
    await cluster.apply({ apiVersion: "autoscaling.agones.dev/v1", kind: "FleetAutoscaler", metadata: { name }, spec });
    const played: Promise<unknown>[] = [];
    let before: Counts = new Map();
    for (let index = 0; index < warmUp + matches; index++) {
      if (index === warmUp) before = await requests();
      const lengthMs = 2000 + ((index * 2377) % 6000);
      played.push(retry(() => allocate(name)).then((match) => sleep(lengthMs).then(() => send(match, "SHUTDOWN"))));
      await sleep(gapMs);
    }
    const made = countsSince(before, await requests());
    await Promise.all(played);
    await cluster.kubectl("delete", "fleetautoscaler", name);
    console.error(`${name}: each match with ${formatCounts(made, matches)}`);
    return [
      { name: "reuse-new-pods", value: made.get("POST pods") ?? 0, unit: "matches", against: matches, target: 0.1 },
    ];
  });
}

await loadNativeGame(cluster.sandbox);
await installSystem(cluster, "stadion");
void servers.run(new AbortController().signal);
const figures: Figure[] = [];
// The last phase can leave Agones installed.
for (const [name, phase] of Object.entries({ growth, autoscaler, turnover }))
  if (process.argv.includes(name)) figures.push(...(await phase()));
process.stdout.write(JSON.stringify(figures), () => process.exit(0));
