/**
 * Several candidates, wired as the controller program is, under slow, lost and late requests, pauses, restarts and clocks that
 * disagree. The judge sees only requests and responses. `STADION_CASES=120 npm test -- fault-simulation/leader-election` tries more cases.
 */
import { expect, test } from "vitest";
import type { Lease } from "#api/core/resources.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { createClient } from "#kube/api-client.ts";
import { createLeaderElector } from "#kube/runtime/leader-election.ts";
import { untilDeposed, WriteFence } from "#kube/runtime/write-fence.ts";
import { retryingTransport } from "#kube/transport/retrying-transport.ts";
import { type Transport, TransportError, type TransportRequest } from "#kube/transport/transport.ts";
import type { HttpTransport } from "#kube/transport/transport-http.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { cases } from "#tests/random-cases.ts";
import { apiTransports } from "../../src/bin/wiring/kubernetes-surface.ts";
import { Process, Timeline } from "./timeline.ts";

const RUNS = cases(16);
const FIRST_SEED = Number(process.env.STADION_SEED || 1);

/** The documented times. */
const RENEW_DEADLINE_MS = 10_000;
const LEASE_MS = 15_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** Times are floating-point numbers. */
const ROUNDING_MS = 0.001;

const FAULTS = [
  "slow request",
  "slow response",
  "lost request",
  "lost response",
  "late",
  "silence",
  "throttled",
] as const;
type Fault = (typeof FAULTS)[number];

class Candidate extends Process {
  readonly stop = new AbortController();
  /** When it sent the last claim to the Lease that it knows to have succeeded. */
  renewedAt = -Infinity;
  jumpMs = 0;
  /** What happens to a share of its requests for the Lease. */
  trouble: { readonly faults: readonly Fault[]; readonly share: number } = { faults: [], share: 0 };
  /** Set while its controllers run. */
  write: (() => void) | undefined;

  override now(): number {
    return super.now() + this.jumpMs;
  }
}

class Election {
  readonly timeline: Timeline;
  readonly violations = new Set<string>();
  readonly candidates = new Set<Candidate>();
  /** The authors of the controllers' writes, without repetitions. */
  readonly leaders: string[] = [];
  lastWriteAt = -Infinity;
  restarts = 0;
  lease: Lease | undefined;
  #version = 0;
  /** When the stored Lease's holder sent its claim. */
  #claimedAt = 0;

  constructor(seed: number) {
    this.timeline = new Timeline(seed);
    for (let count = 2 + (seed % 3); count > 0; count--) this.#start();
  }

  get holder(): Candidate | undefined {
    return [...this.candidates].find(({ name }) => name === this.lease?.spec?.holderIdentity);
  }

  /** Someone else changes the Lease's labels, so that its holder's next update conflicts. */
  label(): void {
    if (this.lease) this.#store(this.lease);
  }

  #start(): void {
    const { timeline } = this;
    const clock = new Candidate(timeline, "controller", `c${this.restarts + this.candidates.size}`);
    this.candidates.add(clock);
    const fence = new WriteFence(clock);
    const rate = { apiServerQps: 2, apiServerQpsBurst: 2 };
    const connect = (connections: number) => this.#connect(clock, connections);
    const { main, leases } = apiTransports(connect, rate, { connections: 2, fence, clock });
    const options = { namespace: "system", name: "lock", identity: clock.name, fence, clock, log };
    const elector = createLeaderElector(createClient(leases), { ...options, random: timeline.random });
    const running = runGroups([[elector], [this.#controllers(clock, main)]], clock.stop.signal, log);
    // A deposed process takes a while to exit, and its controllers continue meanwhile.
    void untilDeposed(fence, running)
      .catch((error) => error.name === "LeadershipLost" || this.#violate(`${clock.name} failed: ${error}`))
      .then(() => clock.after(timeline.between(0, 8000), () => clock.kill()));
    void aborted(clock.killed).then(() => {
      this.candidates.delete(clock);
      this.restarts++;
      this.#start();
    });
  }

  /** Writes at random times, sometimes more than the rate limit and the connections allow. Finishes its writes when it stops. */
  #controllers(candidate: Candidate, transport: Transport): Runnable {
    const { timeline } = this;
    const request = { method: "PUT", path: "/api/v1/namespaces/default/configmaps/work", body: {} } as const;
    const writes = new Set<Promise<unknown>>();
    const write = () => {
      const options = timeline.chance(0.5) ? { signal: new AbortController().signal } : {};
      const sent: Promise<unknown> = Promise.allSettled([transport.exchange({ ...request, ...options })]).then(() =>
        writes.delete(sent),
      );
      writes.add(sent);
    };
    const run = async (signal: AbortSignal) => {
      candidate.write = write;
      while (!(signal.aborted && candidate.stop.signal.aborted)) {
        for (let count = timeline.pick([1, 1, 1, 5]); count > 0 && writes.size < 6; count--) write();
        await candidate.sleep(timeline.between(0, 3000));
      }
      candidate.write = undefined;
      await Promise.all(writes);
    };
    return { name: "controllers", run };
  }

  /** Stands in for a pool of HTTPS connections. */
  #connect(sender: Candidate, connections: number): HttpTransport {
    const pool = new Semaphore(connections);
    const unused = () => Promise.reject(new Error("not simulated"));
    const send = async (request: TransportRequest) => {
      request.beforeSend?.();
      request.signal?.throwIfAborted();
      if (request.path.includes("/leases")) return await this.#sendForLease(sender, request);
      this.#judgeWrite(sender);
      await sender.sleep(this.timeline.pick([5, 5, 5, 1500]), request.signal);
      if (this.timeline.chance(0.1)) throw statusError("TooManyRequests", "slow down");
      return request.body as JsonValue;
    };
    const exchange = (request: TransportRequest) => pool.run(() => send(request), request.signal);
    return retryingTransport({ exchange, watch: unused, text: unused, close: async () => {} }, sender);
  }

  #sendForLease(sender: Candidate, request: TransportRequest): Promise<JsonValue> {
    const { timeline } = this;
    const sentAt = timeline.now;
    const fault = timeline.chance(sender.trouble.share) ? timeline.pick(sender.trouble.faults) : undefined;
    const delay = (...slow: Fault[]) => timeline.between(1, fault && slow.includes(fault) ? 18_000 : 40);
    const { promise, resolve, reject } = Promise.withResolvers<Lease>();
    const fail = (error: unknown) => sender.after(delay("slow response"), () => reject(error));
    const arrive = () => {
      const result = this.#serve(request, sentAt);
      if (fault === "lost response" || fault === "late") fail(new TransportError("connection reset"));
      else if (result instanceof Error) fail(result);
      else sender.after(delay("slow response"), () => resolve(result));
    };
    if (fault === "throttled") fail(statusError("TooManyRequests", "slow down"));
    else if (fault === "lost request" || fault === "late") fail(new TransportError("connection reset"));
    if (fault !== "throttled" && fault !== "lost request" && fault !== "silence")
      timeline.after(delay("slow request", "late"), arrive);
    const cancelTimeout = sender.after(REQUEST_TIMEOUT_MS, () => reject(new TransportError("timed out")));
    return promise.finally(cancelTimeout).then((lease) => {
      this.#heard(sender, lease, request.method === "GET" ? undefined : sentAt);
      return lease as unknown as JsonValue;
    });
  }

  #serve({ method, body }: TransportRequest, sentAt: number): Lease | Error {
    const [stored, sent] = [this.lease, body as unknown as Lease];
    if (method === "GET") return stored ?? statusError("NotFound", "no such Lease");
    if (method === "POST" && stored) return statusError("AlreadyExists", "the Lease exists");
    // As in Kubernetes, an update without a resource version is unconditional.
    const { resourceVersion = stored?.metadata.resourceVersion } = sent.metadata;
    if (resourceVersion !== stored?.metadata.resourceVersion) return statusError("Conflict", "the Lease has changed");
    const [from, to] = [stored?.spec?.holderIdentity, sent.spec?.holderIdentity];
    const age = this.timeline.now - this.#claimedAt;
    if (from && to && from !== to && age < LEASE_MS)
      this.#violate(`${to} took a Lease that ${from} renewed ${age} ms ago`);
    this.#claimedAt = sentAt;
    return this.#store(sent);
  }

  #store(lease: Lease): Lease {
    this.lease = { ...lease, metadata: { ...lease.metadata, resourceVersion: `${++this.#version}` } };
    return this.lease;
  }

  #heard(candidate: Candidate, lease: Lease, claimedAt: number | undefined): void {
    if (lease.spec?.holderIdentity !== candidate.name || claimedAt === undefined) return;
    candidate.renewedAt = claimedAt;
    // Try the first moment that is too late, besides the random ones.
    const untilDeadline = claimedAt + RENEW_DEADLINE_MS + 2 * ROUNDING_MS - this.timeline.now;
    candidate.after(untilDeadline, () => candidate.renewedAt === claimedAt && candidate.write?.());
  }

  /** Called as a controller's write leaves its process. */
  #judgeWrite({ name, renewedAt }: Candidate): void {
    const { now } = this.timeline;
    if (now - renewedAt > RENEW_DEADLINE_MS + ROUNDING_MS)
      this.#violate(`${name} wrote ${now - renewedAt} ms after its renewal`);
    const holder = this.lease?.spec?.holderIdentity;
    if (holder !== name) this.#violate(`${name} wrote while the Lease's holder was "${holder}"`);
    if (this.leaders.at(-1) !== name) this.leaders.push(name);
    this.lastWriteAt = now;
  }

  #violate(message: string): void {
    this.violations.add(`at ${Math.round(this.timeline.now)} ms, ${message}`);
  }
}

function disturb(election: Election): void {
  const { timeline, holder, candidates } = election;
  const victim = holder && timeline.chance(0.6) ? holder : timeline.pick([...candidates]);
  const trouble = { faults: [timeline.pick(FAULTS), timeline.pick(FAULTS)], share: timeline.pick([0.5, 1]) };
  const troubleOne = () => Object.assign(victim, { trouble });
  timeline.pick([
    troubleOne,
    troubleOne,
    troubleOne,
    () => [...candidates].map((each) => Object.assign(each, { trouble })),
    () => heal(election),
    () => Object.assign(victim, { pausedUntil: timeline.now + timeline.between(0, 25_000) }),
    () => Object.assign(victim, { jumpMs: timeline.pick([-3_600_000, -8000, 8000, 3_600_000]) }),
    () => victim.stop.abort(),
    () => victim.kill(),
    () => election.label(),
  ])();
}

function heal({ candidates }: Election): void {
  for (const candidate of candidates) candidate.trouble = { faults: [], share: 0 };
}

test("only the Lease's holder writes, never after its renew deadline, and one leader remains once the faults end", {
  timeout: 60_000 + RUNS * 1000,
}, async () => {
  let leaders = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed++) {
    const election = new Election(seed);
    const { timeline } = election;
    const wait = (ms: number) => timeline.run(timeline.sleep(ms));
    disturb(election);
    const endFaults = timeline.repeat(6000, () => disturb(election));
    await wait(300_000);
    endFaults();
    heal(election);
    // Long enough for a request to time out, its process to exit, and a Lease that it took late to expire.
    await wait(80_000);
    const settled = [election.leaders.length, election.restarts];
    await wait(20_000);
    expect([...election.violations], `seed ${seed}`).toEqual([]);
    expect([election.leaders.length, election.restarts], `seed ${seed}`).toEqual(settled);
    expect(timeline.now - election.lastWriteAt, `seed ${seed}`).toBeLessThan(5000);
    leaders += election.leaders.length;
  }
  expect(leaders / RUNS).toBeGreaterThan(3);
});
