/**
 * Failover between three local clusters. A matchmaker sends ten keyed REST requests a second, each with a deadline of 3 s. Each phase
 * applies one of `FAILURES` to the preferred cluster for 12 s, and then waits until that cluster is used again.
 *
 * - `unserved`: the requests sent during the failure that got no server at their first attempt, against all of them.
 * - `p99`: of the same requests, against their median before the failure. An unserved request counts as 3 s.
 * - `failover`: from the start of the failure until another cluster serves every request at a normal latency, against 3 s.
 * - `return`: from the end of the failure until the preferred cluster serves every request.
 * - `leaked`: Allocated servers that no caller received, although each failed request was repeated once.
 *
 * Each phase ends by repeating every key, and the run fails if one has two servers. `--phases` selects failures. With `--baseline`,
 * that checkout's figures follow with the prefix `baseline-`.
 */
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { inFolder, ROOT, until } from "../cluster.ts";
import { type Benchmark, type Figure, median, selectPhases, withBaseline } from "../figure.ts";
import { msPerOperation } from "./allocator-load.ts";
import { addPolicy, type Clusters, FAILURES, refill, serversOf, startClusters } from "./regions-clusters.ts";
import { FaultyLink } from "./regions-link.ts";

type Phase = keyof typeof FAILURES;
type Report = (progress: string) => void;

const INTERVAL_MS = 100;
const DEADLINE_MS = 3000;
const FAILURE_MS = 12_000;
const FAILOVER_TARGET_MS = 3000;
const MAX_RETURN_MS = 60_000;
/** A latency is normal up to this much above the median before the failure. */
const NORMAL_MARGIN_MS = 250;
/** The preferred cluster is in use once it has served this many requests in a row. */
const STREAK = 20;

export const benchmark: Benchmark = async (report, options) => {
  const phases = selectPhases(Object.keys(FAILURES) as Phase[], options);
  const figures = await measure(ROOT, phases, report);
  if (!options.baseline) return figures;
  return withBaseline(figures, await measure(options.baseline, phases, (line) => report(`baseline: ${line}`)));
};

const measure = (checkout: string, phases: readonly Phase[], report: Report): Promise<Figure[]> =>
  inFolder(async (folder) => {
    await using cleanUp = new AsyncDisposableStack();
    const clusters = await startClusters(checkout, folder, cleanUp);
    const figures: Figure[] = [];
    for (const phase of phases) figures.push(...(await runPhase(phase, clusters, report)));
    return figures;
  });

async function runPhase(phase: Phase, clusters: Clusters, report: Report): Promise<Figure[]> {
  const { home, preferred, second } = clusters;
  await refill(home, 20);
  await refill(preferred, 300);
  await refill(second, (FAILURE_MS + MAX_RETURN_MS) / INTERVAL_MS);
  // A new policy and endpoint, so that earlier failures do not count against the cluster.
  using link = await FaultyLink.open(clusters.allocatorPort);
  await addPolicy(home, phase, 1, { secretName: preferred.name, port: link.port });
  using matchmaker = new Matchmaker(home.allocatorPort, phase);
  await matchmaker.untilPreferred(0);
  const normalMs = median((await matchmaker.untilPreferred(clock.monotonic())).map(({ ms }) => ms));

  const failedAt = clock.monotonic();
  FAILURES[phase](link, clusters);
  await clock.sleep(FAILURE_MS);
  await Promise.all([link.restore(), clusters.apiLink.restore()]);
  const restoredAt = clock.monotonic();
  const [returned] = await matchmaker.untilPreferred(restoredAt);
  const requests = await matchmaker.stop();
  const leaked = await countLeaks(phase, clusters, matchmaker);
  await home.client.delete(GAMESERVERALLOCATIONPOLICIES, "default", phase);

  const during = requests.filter(({ sentAt }) => sentAt >= failedAt && sentAt < restoredAt);
  const errors = during.flatMap(({ error }) => error ?? []);
  const times = during.map(({ error, ms }) => (error ? DEADLINE_MS : ms)).sort((a, b) => a - b);
  const p99 = times[Math.ceil(0.99 * times.length) - 1] ?? 0;
  const affected = during.filter((each) => each.error || isPreferred(each) || each.ms > normalMs + NORMAL_MARGIN_MS);
  const lastAffected = affected.at(-1);
  const failoverMs = lastAffected ? Math.min(FAILURE_MS, lastAffected.sentAt + INTERVAL_MS - failedAt) : 0;
  const returnMs = (returned?.sentAt ?? 0) - restoredAt;
  const failedAfter = requests.filter(({ sentAt, error }) => error && sentAt >= restoredAt).length;
  report(
    `${phase}: served ${during.length - errors.length} of ${during.length}, median ${median(times).toFixed(0)} ms ` +
      `(${normalMs.toFixed(0)} before), p99 ${p99.toFixed(0)} ms, failover ${failoverMs.toFixed(0)} ms, ` +
      `return ${returnMs.toFixed(0)} ms, leaked ${leaked}, unserved after the failure ${failedAfter}`,
  );
  for (const [error, all] of Map.groupBy(errors, (error) => error.replaceAll(/"[^"]*"/g, '"…"')))
    report(`  ${all.length} × ${error}`);
  // A busy machine can delay a request too. Its server shows whether the preferred cluster was involved.
  for (const { sentAt, ms, server, error } of affected
    .filter((each) => each.sentAt > failedAt + FAILOVER_TARGET_MS)
    .slice(-3))
    report(`  sent after ${(sentAt - failedAt).toFixed(0)} ms, took ${ms.toFixed(0)} ms: ${server ?? error}`);
  const name = (figure: string): string => `regions-${phase}-${figure}`;
  return [
    { name: name("unserved"), value: errors.length, unit: "requests", against: during.length, target: null },
    { name: name("p99"), value: p99, unit: "ms", against: normalMs, target: null },
    { name: name("failover"), value: failoverMs, unit: "ms", against: FAILOVER_TARGET_MS, target: 1 },
    { name: name("return"), value: returnMs, unit: "ms", against: 0, target: null },
    { name: name("leaked"), value: leaked, unit: "servers", against: 0, target: null },
  ];
}

/** Then repeats every key, and throws if one has two servers. A server's annotation `match` names its key. */
async function countLeaks(
  phase: Phase,
  { home, preferred, second }: Clusters,
  matchmaker: Matchmaker,
): Promise<number> {
  const allocated = async () =>
    (await Promise.all([home, preferred, second].map(serversOf)))
      .flat()
      .map(({ metadata }) => ({ name: metadata.name ?? "", key: metadata.annotations?.match ?? "" }))
      .filter(({ key }) => key.startsWith(`${phase}.`));
  const leaked = (await allocated()).filter(({ name }) => !matchmaker.received.has(name)).length;
  await matchmaker.repeatAll();
  for (const [key, servers] of Map.groupBy(await allocated(), ({ key }) => key)) {
    if (servers.length === 1) continue;
    process.exitCode = 1;
    throw new Error(`the key ${key} has the servers ${servers.map(({ name }) => name).join(" and ")}`);
  }
  return leaked;
}

/** It has either a server or an error. */
interface Attempt {
  readonly sentAt: number;
  readonly ms: number;
  readonly server?: string;
  readonly error?: string;
}

const isPreferred = (attempt: Attempt | undefined): boolean => attempt?.server?.startsWith("preferred-") === true;

/** Sends requests at a fixed rate until it is stopped, and repeats each failed one once. */
class Matchmaker implements Disposable {
  /** The servers that responses named. */
  readonly received = new Set<string>();
  readonly #port: number;
  readonly #keyPrefix: string;
  /** The first attempt of each request, in the order sent. It has gaps while requests are in progress. */
  readonly #attempts: Attempt[] = [];
  readonly #requests: Promise<void>[] = [];
  readonly #timer = setInterval(() => this.#requests.push(this.#request(this.#requests.length)), INTERVAL_MS);

  constructor(port: number, keyPrefix: string) {
    this.#port = port;
    this.#keyPrefix = keyPrefix;
  }

  /** The first `STREAK` consecutive requests sent after `since` that the preferred cluster served. */
  async untilPreferred(since: number): Promise<readonly Attempt[]> {
    let streak: Attempt[] = [];
    await until(async () => {
      streak = [];
      for (const attempt of this.#attempts) {
        if (!isPreferred(attempt) || attempt.sentAt < since) streak = [];
        else if (streak.push(attempt) === STREAK) return true;
      }
      return false;
    }, MAX_RETURN_MS).catch((cause: Error) => {
      throw new Error(`the preferred cluster is not used: ${cause.message}: ${JSON.stringify(this.#attempts.at(-1))}`);
    });
    return streak;
  }

  async stop(): Promise<readonly Attempt[]> {
    clearInterval(this.#timer);
    await Promise.all(this.#requests);
    return this.#attempts;
  }

  async repeatAll(): Promise<void> {
    await msPerOperation(this.#attempts.length, 4, (index) => this.#send(index));
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  async #request(index: number): Promise<void> {
    const attempt = await this.#send(index);
    this.#attempts[index] = attempt;
    if (attempt.error) await this.#send(index);
  }

  async #send(index: number): Promise<Attempt> {
    const key = `${this.#keyPrefix}.${index}`;
    const request = {
      namespace: "default",
      multiClusterSetting: { enabled: true },
      metadata: { annotations: { match: key } },
    };
    const headers = { "idempotency-key": key, "grpc-timeout": `${DEADLINE_MS}m` };
    const sentAt = clock.monotonic();
    const outcome: Pick<Attempt, "server" | "error"> = await postAllocation(this.#port, request, {
      headers,
      signal: AbortSignal.timeout(DEADLINE_MS),
    }).then(
      ({ status, body }) =>
        status === 200 ? { server: String(body.gameServerName) } : { error: `${status} ${body.message}` },
      (error: Error) => ({ error: error.name === "AbortError" ? "no response within the deadline" : error.message }),
    );
    if (outcome.server) this.received.add(outcome.server);
    return { sentAt, ms: clock.monotonic() - sentAt, ...outcome };
  }
}
