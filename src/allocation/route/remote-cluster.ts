import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Secret } from "#api/core/resources.ts";
import type { ConnectionInfo } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTER_STATES } from "#api/multicluster/health-report.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Call } from "../call.ts";
import { badPolicy, failure, Refusal } from "../failure.ts";
import { type Outcome, outcomeOfError, refused } from "../outcome.ts";
import { forwardedRequest } from "../protocol/forwarded-request.ts";
import { testAllocation } from "../protocol/test-allocation.ts";
import type { HealthStatus } from "../report/health-reporter.ts";
import { expiryOf, type SecretReader } from "./client-secret.ts";
import type { Cluster, Send, Visit } from "./cluster.ts";
import type { Standing } from "./decide-clusters.ts";
import { MAX_PROBED_ENDPOINTS_PER_POLICY } from "./decide-probed.ts";
import { type RemoteTimeouts, slowMsOf } from "./decide-time.ts";
import { EndpointHealth } from "./endpoint-health.ts";
import { RemoteCall, type Route } from "./remote-call.ts";
import type { Endpoint } from "./remote-endpoint.ts";

/** How old the Secret may be when a request uses it, while the cluster is failing, and otherwise. */
const SECRET_AGE_MS = { inUse: 1000, failing: 5000, idle: 30_000 };
/** A lookup that takes this share of its time counts as unanswered. */
const SILENT_SHARE = 0.8;
const LOOKUP_PAUSE_MS = 10_000;
const STANDINGS: readonly Standing[] = ["available", "reserve", "down"];

export interface RemoteClusterOptions {
  readonly readSecret: SecretReader;
  /** Throws `Refusal` if the Secret or an address is unusable. */
  readonly endpointsOf: (connection: ConnectionInfo, secret: Secret) => readonly Endpoint[];
  readonly timeouts: RemoteTimeouts;
  readonly clock: Clock;
}

/** The cluster of a policy with endpoints. It is as healthy as its best endpoint. */
export class RemoteCluster implements Cluster {
  readonly #namespace: string;
  readonly #connection: ConnectionInfo;
  readonly #options: RemoteClusterOptions;
  /** Empty until the Secret has been read, and while there is a problem. */
  #routes: readonly Route[] = [];
  #secret: Secret | undefined;
  #problem: Required<Pick<HealthStatus, "state" | "lastError">> | undefined;
  #reading: Promise<void> | undefined;
  #readAt = Number.NEGATIVE_INFINITY;
  /** Set while lookups get no response: the monotonic time for the next. */
  #nextLookupAt: number | undefined;
  #isClosed = false;

  /** `namespace` is that of the policy and its Secret. */
  constructor(namespace: string, connection: ConnectionInfo, options: RemoteClusterOptions) {
    this.#namespace = namespace;
    this.#connection = connection;
    this.#options = options;
  }

  get status(): HealthStatus {
    if (this.#problem) return this.#problem;
    const all = this.#routes.map(({ health }) => health.status);
    const [best = { state: "Unknown" as const }] = all.toSorted(
      (a, b) => CLUSTER_STATES.indexOf(a.state) - CLUSTER_STATES.indexOf(b.state),
    );
    const [lastError] = all.flatMap((each) => each.lastError ?? []).sort((a, b) => b.at - a.at);
    const expiry = best.state === "Down" && this.#secret && expiryOf(this.#secret, this.#options.clock.now());
    if (!lastError || !expiry) return { ...best, lastError };
    return { ...best, lastError: { ...lastError, message: `${lastError.message}; ${expiry}` } };
  }

  standing(): Standing {
    if (!this.#problem) return this.#bestFirst()[0]?.health.standing ?? "available";
    void this.#readSecret(SECRET_AGE_MS.inUse);
    return "down";
  }

  get isDark(): boolean {
    const isPaused = this.#nextLookupAt !== undefined && this.#options.clock.monotonic() < this.#nextLookupAt;
    return this.standing() === "down" && (isPaused || this.#routes.every(({ health }) => health.failsProbes));
  }

  /** It is dark, but an allocator still responds without its API server. */
  get hasOnlyCache(): boolean {
    const all = this.#routes.map(({ health }) => health);
    return this.isDark && all.every((each) => each.failsProbes) && all.some((each) => each.isNotServing);
  }

  /** Runs a lookup of a match, and learns whether the cluster responds to them. */
  observeLookup<T>(limitMs: number, lookUp: () => Promise<T>): Promise<T> {
    const { clock } = this.#options;
    const started = clock.monotonic();
    // After a pause, only one request waits to find out.
    this.#nextLookupAt &&= started + LOOKUP_PAUSE_MS;
    return lookUp().finally(() => {
      const isSilent = clock.monotonic() - started >= SILENT_SHARE * limitMs;
      this.#nextLookupAt = isSilent ? started + LOOKUP_PAUSE_MS : undefined;
    });
  }

  choose(): Send {
    const routes = this.#bestFirst();
    // An endpoint that is down only delays a request, unless they all are.
    const working = routes.filter(({ health }) => health.standing !== "down");
    routes[0]?.health.choose();
    return (allocation, visit) =>
      this.#allocate(visit.isOptional && working.length > 0 ? working : routes, allocation, visit);
  }

  async finds(search: GameServerAllocation, { deadline, signal }: Call): Promise<boolean> {
    if (this.#routes.length === 0) await this.#readSecret(SECRET_AGE_MS.inUse);
    const endpoint = this.#bestFirst()[0]?.endpoint;
    if (!endpoint) return false;
    const request = forwardedRequest(search, this.#connection.namespace);
    const ask = () =>
      endpoint
        .connect(deadline.remainingMs, signal)
        .then(() => endpoint.allocate(request, deadline.remainingMs, signal, true))
        .catch(outcomeOfError);
    const outcome = await this.observeLookup(deadline.remainingMs, ask);
    if (outcome.type === "allocated") return true;
    // A missed match would start again elsewhere.
    const mayPass = outcome.type === "unknown" || outcome.failure.code === "Unavailable";
    return mayPass && !signal.aborted && (await ask()).type === "allocated";
  }

  /** Its endpoints, best first, for the calls of other services. Rejects if the policy's Secret is unusable. */
  async endpoints(): Promise<readonly Endpoint[]> {
    const reading = this.#readSecret(this.#routes.length > 0 ? SECRET_AGE_MS.idle : SECRET_AGE_MS.inUse);
    if (this.#routes.length === 0) await reading;
    if (this.#problem) throw new Error(this.#problem.lastError?.message);
    const routes = this.hasOnlyCache ? this.#routes.filter(({ health }) => health.isNotServing) : this.#bestFirst();
    return routes.map(({ endpoint }) => endpoint);
  }

  probe(): void {
    const isFailing = this.#problem || this.#routes.some(({ health }) => health.standing === "down");
    const reading = this.#readSecret(isFailing ? SECRET_AGE_MS.failing : SECRET_AGE_MS.idle);
    if (this.#routes.length > 0) this.#probeRoutes();
    else void reading?.then(() => this.#probeRoutes());
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #probeRoutes(): void {
    if (this.#isClosed) return;
    for (const { endpoint, health } of this.#routes.slice(0, MAX_PROBED_ENDPOINTS_PER_POLICY))
      void health.probe(() => endpoint.probe());
  }

  #disconnect(): void {
    for (const { endpoint } of this.#routes) endpoint.disconnect();
  }

  #bestFirst(): Route[] {
    return this.#routes.toSorted((a, b) => STANDINGS.indexOf(a.health.standing) - STANDINGS.indexOf(b.health.standing));
  }

  async #allocate(routes: readonly Route[], allocation: GameServerAllocation, visit: Visit): Promise<Outcome> {
    const { timeouts, clock } = this.#options;
    const call = new RemoteCall(allocation, visit, timeouts, clock);
    // A request does not wait for this cluster's API server, which may be the one that failed, unless it has no Secret yet.
    const reading = this.#readSecret(routes.length > 0 ? SECRET_AGE_MS.inUse : 0);
    if (routes.length > 0) return call.send(routes, this.#connection.namespace);
    await (visit.isOptional ? call.turn : visit.deadline).run(undefined, async () => reading).catch(() => {});
    if (this.#routes.length > 0) return call.send(this.#routes, this.#connection.namespace);
    const message = this.#problem?.lastError?.message ?? "timed out reading the policy's secret";
    return refused(this.#problem?.state === "Misconfigured" ? badPolicy(message).failure : failure("Unknown", message));
  }

  /** Undefined if the last read is recent enough. Never rejects. */
  #readSecret(maxAgeMs: number): Promise<void> | undefined {
    const { readSecret, clock } = this.#options;
    if (this.#reading || clock.monotonic() - this.#readAt < maxAgeMs) return this.#reading;
    this.#reading = readSecret(this.#namespace, this.#connection.secretName ?? "")
      .then((secret) => this.#use(secret))
      .catch((error: unknown) => {
        const lastError = { message: messageOf(error), at: clock.now() };
        this.#problem = { state: error instanceof Refusal ? "Misconfigured" : "Down", lastError };
        this.#disconnect();
        this.#routes = [];
        this.#secret = undefined;
      })
      .finally(() => {
        this.#reading = undefined;
        this.#readAt = clock.monotonic();
      });
    return this.#reading;
  }

  #use(secret: Secret): void {
    const { endpointsOf, timeouts, clock } = this.#options;
    if (this.#secret && JSON.stringify(secret.data) === JSON.stringify(this.#secret.data)) return;
    const routes = endpointsOf(this.#connection, secret).map((endpoint) => {
      // A load balancer may lead a new connection to a replica that works. After NOT_SERVING, each probe opens one.
      const onDown = (): void => {
        if (!health.isNotServing) endpoint.disconnect();
      };
      const test = (timeoutMs: number, signal: AbortSignal) => endpoint.allocate(testAllocation(), timeoutMs, signal);
      const health = new EndpointHealth({ clock, slowMs: slowMsOf(timeouts), onDown, test });
      return { endpoint, health };
    });
    this.#disconnect();
    this.#routes = routes;
    this.#secret = secret;
    this.#problem = undefined;
  }
}
