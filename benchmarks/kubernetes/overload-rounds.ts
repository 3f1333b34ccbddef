/** The loads of the benchmark `overload`, which describes them. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { RETRY_MS } from "#allocation/admit/job.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { listAll } from "#kube/list-all.ts";
import type { Installation } from "#tests/kubernetes/rig/installation.ts";
import { FLEET_SELECTOR, readyServer } from "#tests/kubernetes/rig/objects.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import type { Figure } from "../figure.ts";
import { atRate, type Callers, type Outcome } from "./callers.ts";
import { formatCounts, readUsage, settledUsage, usageSince } from "./usage.ts";

const BURST = 600;
const DEADLINE_MS = 1000;
const UNLOADED_CALLERS = 32;
const OVERLOAD_FACTORS = [1, 2, 5, 20];
const MAX_SUSTAINED_SECONDS = 3;
const ABANDONED_LABEL = "stadion.dev/abandoned";
const LOOP = { callers: 256, requests: 1280, servers: 40 };
const FLOOD = { perSecond: 300, matchesPerSecond: 10, seconds: 2, warmUpSeconds: 0.5 };
/** Lets the caches see that the servers are Ready again. */
const RESET_MS = 1000;

export type Report = (progress: string) => void;

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;

/** Adds the duration of a request to `times`. One that is not served counts as at least the longest time in a queue. */
async function timed(times: number[], request: Promise<Outcome>): Promise<Outcome> {
  const started = performance.now();
  const outcome = await request;
  times.push(Math.max(performance.now() - started, outcome.type === "served" ? 0 : RETRY_MS));
  return outcome;
}

/** Each round starts and ends with every server Ready. */
export class Rounds {
  readonly #installation: Installation;
  readonly #callers: Callers;
  readonly #servers: number;
  readonly #report: Report;

  constructor(installation: Installation, callers: Callers, servers: number, report: Report) {
    this.#installation = installation;
    this.#callers = callers;
    this.#servers = servers;
    this.#report = report;
  }

  async burst(phase: string): Promise<Figure[]> {
    const deadline = { ms: DEADLINE_MS, sent: phase.endsWith("deadline") };
    const { served, leaked } = await this.#run(phase, () =>
      Promise.all(Array.from({ length: BURST }, () => this.#callers.allocate(deadline))),
    );
    return [
      {
        name: `${phase}-leaked`,
        value: leaked,
        unit: "servers",
        against: BURST,
        target: (phase === "grpc-deadline" ? 2 : 30) / BURST,
      },
      { name: `${phase}-served`, value: served, unit: "requests", against: 0, target: null },
    ];
  }

  async loop(phase: string): Promise<Figure[]> {
    const times: number[] = [];
    await this.#run(phase, async () => {
      const lobbies = await Promise.all(Array.from({ length: LOOP.servers }, () => this.#callers.allocate()));
      await msPerOperation(LOOP.requests, LOOP.callers, () =>
        timed(times, this.#callers.allocate(undefined, { joins: true })),
      );
      return lobbies;
    });
    const served = times.filter((ms) => ms < RETRY_MS);
    const p99 = times.sort((a, b) => a - b)[Math.floor(0.99 * times.length)] as number;
    const failed = times.length - served.length;
    return [
      { name: `${phase}-p99`, value: p99, unit: "ms", against: mean(served), target: 2 },
      { name: `${phase}-failed`, value: failed, unit: "requests", against: times.length, target: 0 },
    ];
  }

  async flood(phase: string): Promise<Figure[]> {
    const callers = this.#callers;
    const noTimes = (): Record<"allocation" | "confirmation", number[]> => ({ allocation: [], confirmation: [] });
    const [calm, flooded] = [noTimes(), noTimes()];
    const matches = (times: typeof calm): Promise<Outcome[]> =>
      atRate(FLOOD.matchesPerSecond, FLOOD.seconds, async () => {
        const idempotencyKey = randomUUID();
        await timed(times.allocation, callers.allocate(undefined, { idempotencyKey, claimTimeoutSeconds: 60 }));
        return timed(times.confirmation, callers.allocate(undefined, { idempotencyKey, confirm: true }));
      });
    let sent = 0;
    const askEmptyFleet = (): Promise<Outcome> =>
      callers.allocate(
        { ms: DEADLINE_MS, sent: true },
        { matchLabels: { pool: "empty" }, idempotencyKey: randomUUID(), ...(sent++ % 2 === 0 && { loadSeconds: 10 }) },
      );
    await this.#run(phase, async () => {
      const before = await matches(calm);
      const during = await Promise.all([
        atRate(FLOOD.perSecond, FLOOD.warmUpSeconds + FLOOD.seconds, askEmptyFleet),
        sleep(1000 * FLOOD.warmUpSeconds).then(() => matches(flooded)),
      ]);
      return [...before, ...during.flat()];
    });
    return (["allocation", "confirmation"] as const).map((kind) => ({
      name: `${phase}-${kind}`,
      value: mean(flooded[kind]),
      unit: "ms",
      against: mean(calm[kind]),
      target: 2,
    }));
  }

  /** Returns the milliseconds per served request. */
  async unloaded(name: string, count: number): Promise<number> {
    const { served, ms } = await this.#run(name, async () => {
      const outcomes: Outcome[] = [];
      await msPerOperation(count, UNLOADED_CALLERS, async () => outcomes.push(await this.#callers.allocate()));
      return outcomes;
    });
    return ms / served;
  }

  async sustained(phase: string): Promise<Figure[]> {
    const unloadedMs = await this.unloaded(`${phase}, unloaded`, Math.ceil(this.#servers / 5));
    const capacity = 1000 / unloadedMs;
    // Ends before the servers run out.
    const seconds = Math.min(MAX_SUSTAINED_SECONDS, (0.6 * this.#servers) / capacity);
    const rounds = [];
    for (const factor of OVERLOAD_FACTORS) {
      const name = `${phase}-${factor}x`;
      const load = () =>
        atRate(factor * capacity, seconds, () => this.#callers.allocate({ ms: DEADLINE_MS, sent: true }));
      const { requests, served, leaked } = await this.#run(name, load);
      rounds.push({ name, requests, leaked, msEach: (1000 * seconds) / Math.max(served, 1) });
    }
    const peakMs = Math.min(...rounds.map(({ msEach }) => msEach));
    return rounds.flatMap(({ name, requests, leaked, msEach }): Figure[] => [
      { name: `${name}-leaked`, value: leaked, unit: "servers", against: requests, target: 0.01 },
      { name: `${name}-per-served`, value: msEach, unit: "ms", against: peakMs, target: 1 / 0.7 },
    ]);
  }

  async #run(name: string, load: () => Promise<readonly Outcome[]>) {
    const { client } = this.#installation;
    const before = await readUsage(this.#installation);
    const closedBefore = this.#callers.closedConnections;
    const started = performance.now();
    const outcomes = await load();
    const ms = performance.now() - started;
    const { requests, conflicts, cpuMs } = usageSince(before, await settledUsage(this.#installation));
    const received = outcomes.flatMap((outcome) => (outcome.type === "served" ? [outcome.name] : []));
    const served = new Set(received);
    if (served.size < received.length) throw new Error(`${name}: a server was given to two callers`);
    const reasons = outcomes.flatMap((outcome) => (outcome.type === "refused" ? [outcome.reason] : []));
    const refusals = new Map([...Map.groupBy(reasons, String)].map(([reason, { length }]) => [reason, length]));
    const allocated = (await listAll(client, GAMESERVERS)).items.filter(({ status }) => status?.state === "Allocated");
    const leaked = allocated.filter(({ metadata }) => !served.has(metadata.name ?? ""));
    const labelled = (servers: readonly GameServer[]): number =>
      servers.filter(({ metadata }) => metadata.labels?.[ABANDONED_LABEL] !== undefined).length;
    this.#report(
      [
        `${name}: ${outcomes.length} requests in ${(ms / 1000).toFixed(1)} s`,
        `served ${served.size} (${((1000 * served.size) / ms).toFixed(0)} a second), refused ${reasons.length} (${formatCounts(refusals)}), timed out ${outcomes.length - served.size - reasons.length}`,
        `leaked ${leaked.length}, of which ${labelled(leaked)} labelled abandoned; served but labelled ${labelled(allocated) - labelled(leaked)}`,
        `closed connections ${this.#callers.closedConnections - closedBefore}; conflicts: ${formatCounts(conflicts)}`,
        `API requests: ${formatCounts(requests)}`,
        `CPU ms: ${formatCounts(cpuMs)}`,
      ].join("\n    "),
    );
    await msPerOperation(allocated.length, 16, (index) => {
      const { metadata, status, ...server } = allocated[index] as GameServer;
      return client.update(GAMESERVERS, {
        ...server,
        metadata: { ...metadata, labels: FLEET_SELECTOR, annotations: readyServer(0).metadata.annotations },
        status: { ...status, state: "Ready" },
      });
    });
    await sleep(RESET_MS);
    return { requests: outcomes.length, served: served.size, leaked: leaked.length, ms };
  }
}
