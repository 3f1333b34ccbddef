import { isIPv4 } from "node:net";
import { Call, type CallContext, MAX_LOADS, type Trail } from "./call.ts";
import { type CredentialOptions, Credentials } from "./credentials.ts";
import { EndWatch } from "./end-watch.ts";
import { Endpoint } from "./endpoint.ts";
import { AllocatorError, UnavailableError } from "./errors.ts";
import { join } from "./join-call.ts";
import { type Answer, askClusters, askForMatch, type Question } from "./match-call.ts";
import type { Allocators } from "./match-check.ts";
import { askForPage } from "./match-page.ts";
import { toEndedMatch, toListRequest, toMatch, toMatchRequest } from "./matches.ts";
import { check, checkSeats, identityOf, type Plan, refuseUnknown, toPlan } from "./request.ts";
import { toAllocation } from "./response.ts";
import { RetryBudget } from "./retry-budget.ts";
import { waitForStop } from "./stop-wait.ts";
import type {
  AllocateRequest,
  Allocation,
  CallOptions,
  EndedMatch,
  EndedMatchesOptions,
  EndResult,
  JoinRequest,
  ListMatchesRequest,
  Match,
  MatchName,
  MatchPage,
  MatchPageRequest,
  OpenMatches,
} from "./types.ts";

const MAX_TIMEOUT_MS = 86_400_000;
export const MAX_MATCHES = 10_000;

export interface ClientOptions extends CredentialOptions {
  /** The allocator's URL, or several in order of preference. */
  readonly url: string | readonly string[];
  /** Set it if all URLs are replicas of one cluster. Otherwise, a world without a region uses only the first. */
  readonly sameCluster?: boolean;
  /** Default: `default`. */
  readonly namespace?: string;
  /** The time for a call, not counting its `waitSeconds` and `loadSeconds`. Default: 10,000. */
  readonly timeoutMs?: number;
}

/** Create one and share it, because it holds the connections and remembers which endpoints work. */
export class AllocatorClient {
  readonly #endpoints: readonly Endpoint[];
  readonly #sameCluster: boolean;
  readonly #namespace: string;
  readonly #timeoutMs: number;
  readonly #budget = new RetryBudget();
  /** Calls for the matches of a dead cluster must not use up the retries of allocations. */
  readonly #matchBudget = new RetryBudget();
  /** Where recent matches got their servers, or may have, oldest first. Starting elsewhere, a repeat could take a second one. */
  readonly #matches = new Map<string, Trail>();
  readonly #watches = new Set<EndWatch>();
  #hasWarned = false;
  #isClosed = false;

  /** Throws `InvalidRequestError` for bad options. It does not connect yet. */
  constructor(options: ClientOptions) {
    const { url, sameCluster = false, namespace = "default", timeoutMs = 10_000, ...rest } = options;
    const { token, tokenFile, ca, caFile, certFile, keyFile, ...unknown } = rest;
    refuseUnknown(unknown, "the client's configuration");
    const urls = [url ?? []].flat();
    check(urls.length > 0, "url is required");
    for (const each of urls) checkUrl(each, rest);
    checkTimeout(timeoutMs);
    const credentials = new Credentials({ token, tokenFile, ca, caFile, certFile, keyFile });
    this.#endpoints = urls.map((each) => new Endpoint(each, credentials));
    this.#sameCluster = sameCluster;
    this.#namespace = namespace;
    this.#timeoutMs = timeoutMs;
  }

  /** Gets a game server. Rejects with an `AllocatorError`, or with the reason of the request's signal. */
  async allocate(request: AllocateRequest): Promise<Allocation> {
    const plan = toPlan(request, this.#namespace);
    // Every URL forwards a world to the one cluster of its region.
    const sameCluster = this.#sameCluster || Boolean(request.world && request.region);
    const endpoints = request.world && !sameCluster ? this.#firstEndpoint() : this.#endpoints;
    const extraMs = (plan.waitSeconds + MAX_LOADS * plan.loadSeconds) * 1000;
    const call = new Call(
      plan,
      { ...this.#context(endpoints, sameCluster, request, extraMs), budget: this.#budget },
      this.#matches.get(plan.identity),
    );
    const { body, endpoint, key } = await call.run().catch((error: unknown) => {
      this.#remember(plan, call.trail);
      throw error;
    });
    const server = { name: body.gameServerName, endpoint, region: body.region, followsFailover: Boolean(call.trail) };
    this.#remember(plan, { endpoints: [endpoint], key, isUnknown: false, server });
    const result: Allocation = toAllocation(body, endpoint.url, plan, async (options = {}) => {
      if (!plan.needs.includes("claim") || plan.isDryRun) return;
      // The key may by now belong to a rematch on the same server.
      if (result.matchUid && endpoint.features.includes("matches")) return this.confirm(result, options);
      const changes = {
        key,
        confirms: body.gameServerName,
        needs: ["confirm"],
        replaces: [],
        waitSeconds: 0,
        loadSeconds: 0,
      };
      const context = this.#context(this.#sameCluster ? this.#endpoints : [endpoint], sameCluster, options);
      await new Call({ ...plan, ...changes }, context).run();
    });
    return result;
  }

  /** Stops a match's claim timeout, from any process. Rejects with `ServerEndedError` or `MatchNotFoundError` if it is too late. */
  async confirm(match: MatchName, options: CallOptions = {}): Promise<void> {
    await this.#ask("confirm", match, options);
  }

  /** Where a match runs, or how it ended. Rejects with `MatchNotFoundError`. Needs the permission `read`. */
  async getMatch(match: MatchName, options: CallOptions = {}): Promise<Match> {
    const { body, endpoint } = await this.#ask("get", match, options);
    return toMatch(body, match.namespace || this.#namespace, endpoint.url);
  }

  /**
   * Holds seats in one running match, for all the players or none. Rejects with `NoServerError` if it cannot take them, and
   * otherwise like `confirm`.
   */
  async joinMatch(match: MatchName, request: JoinRequest): Promise<Match> {
    const { timeoutMs, signal, ...seats } = request ?? {};
    const { body, endpoint } = await this.#ask("join", match, { timeoutMs, signal }, checkSeats(seats));
    return toMatch(body, match.namespace || this.#namespace, endpoint.url);
  }

  /** Shuts a match's server down, unless it hosts other matches too. Needs the permission `end`. */
  async endMatch(match: MatchName, options: CallOptions = {}): Promise<EndResult> {
    return (await this.#ask("end", match, options)).body.result ?? "NotFound";
  }

  /**
   * Waits until a match has ended and its `stopResult` is no longer `Stopping`. `timeoutMs` is for each lookup. It rejects like
   * `getMatch`, but a forgotten match that is named by a result gets `Unknown`.
   */
  waitForStop(match: MatchName, options: CallOptions = {}): Promise<Match> {
    const named = { ...match, namespace: match?.namespace || this.#namespace };
    return waitForStop((each) => this.getMatch(each, options), named, options.signal);
  }

  /** The matches that have not ended. If a cluster fails, it throws after the matches of the others. Needs the permission `read`. */
  async *listMatches(request: ListMatchesRequest = {}): AsyncGenerator<Match, void, undefined> {
    const filter = toListRequest(request, this.#namespace);
    const clusters = this.#clusters;
    // Clusters with policies also list each other's matches.
    const seen = new Set<string>();
    let failure: AllocatorError | undefined;
    for (const endpoints of clusters) {
      const context = this.#context(endpoints, true, request);
      let pageToken: string | undefined;
      do {
        const question = {
          method: "list",
          body: { ...filter, pageToken },
          retriesUnavailable: clusters.length === 1,
        } as const;
        const page = await askClusters(question, context).catch((error: unknown) => {
          if (!(error instanceof AllocatorError)) throw error;
          failure ??= error;
        });
        if (!page) break;
        const { body, endpoint } = page[0];
        const [cluster] = body.unreachable ?? [];
        if (cluster)
          failure ??= new UnavailableError(`the list lacks the matches of cluster ${cluster}`, {
            reason: "UNAVAILABLE",
            endpoint: endpoint.url,
            cluster,
          });
        for (const each of body.matches ?? []) {
          const match = toMatch(each, request.namespace ?? this.#namespace, endpoint.url);
          if (seen.has(match.matchUid)) continue;
          seen.add(match.matchUid);
          yield match;
        }
        pageToken = body.nextPageToken;
      } while (pageToken);
    }
    if (failure) throw failure;
  }

  /** One page of `listMatches`. It rejects only if no cluster responds. */
  async listMatchesPage(request: MatchPageRequest = {}): Promise<MatchPage> {
    const { pageToken, ...filter } = request;
    return askForPage(
      { ...toListRequest(filter, this.#namespace), pageToken },
      this.#clusters.map((endpoints) => this.#context(endpoints, true, request)),
    );
  }

  /**
   * The ends of the matches that `open` returns. It calls `open` twice a second, and repeats an end until its match is left out.
   * It throws only if every URL refuses the credentials, or has lacked this call for five minutes. Needs the permission `read`.
   */
  async *endedMatches(
    open: OpenMatches,
    options: EndedMatchesOptions = {},
  ): AsyncGenerator<EndedMatch, void, undefined> {
    const { onError, timeoutMs: _timeoutMs, signal: _signal, ...unknown } = options;
    refuseUnknown(unknown, "the options");
    check(typeof open === "function", "endedMatches needs a function that returns the open matches");
    if (this.#isClosed) return;
    const context = this.#context(this.#endpoints, this.#sameCluster, options);
    // Its retries must not use up those of confirmations.
    const budget = new RetryBudget();
    const ask: Allocators["ask"] = async (method, body, targets, signal) => {
      const question = { method, body, isExact: true, retriesUnavailable: false };
      const endpoints = this.#endpoints.filter((each) => targets.includes(each));
      return (await askClusters(question, { ...context, endpoints, budget, signal }))[0].body;
    };
    const watch = new EndWatch(open, this.#namespace, { ...context, ask }, { ...context, onError });
    this.#watches.add(watch);
    try {
      for await (const end of watch.run()) yield toEndedMatch(end);
    } finally {
      this.#watches.delete(watch);
    }
  }

  /** Closes the connections, and ends the loops of `endedMatches`. Other calls in progress finish first. */
  close(): void {
    this.#isClosed = true;
    for (const watch of this.#watches) watch.stop();
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  /** The endpoints of each cluster. */
  get #clusters(): readonly (readonly Endpoint[])[] {
    return this.#sameCluster ? [this.#endpoints] : this.#endpoints.map((each) => [each]);
  }

  /** For a world without a region, to which another cluster would give a second server. */
  #firstEndpoint(): readonly Endpoint[] {
    if (this.#endpoints.length > 1 && !this.#hasWarned) {
      this.#hasWarned = true;
      process.emitWarning(
        `a world without a region uses only the first URL, ${this.#endpoints[0]?.url}, so a client with another order would split it: ` +
          "set region in the request, or sameCluster if the URLs are replicas of one cluster",
        { code: "STADION_WORLD_WITHOUT_REGION" },
      );
    }
    return this.#endpoints.slice(0, 1);
  }

  #remember({ isMatch, isDryRun, identity }: Plan, trail: Trail | undefined): void {
    if (isMatch && !isDryRun && trail && this.#matches.set(identity, trail).size > MAX_MATCHES)
      this.#matches.delete(this.#matches.keys().next().value ?? "");
  }

  #ask(method: Question["method"], match: MatchName, options: CallOptions, seats?: object): Promise<Answer> {
    const body = toMatchRequest(match, this.#namespace);
    const isExact = Boolean(match.matchUid);
    const sameCluster = this.#sameCluster || Boolean(match.world && match.region);
    const allowed = match.world && !sameCluster && !isExact ? this.#firstEndpoint() : this.#endpoints;
    const isAmbiguous = !sameCluster && allowed.length > 1 && !isExact && match.matchId && !match.fleet;
    check(method !== "end" || !isAmbiguous, "with several clusters, ending a match by its ID needs its fleet");
    const endpoints = [...new Set([...allowed.filter(({ url }) => url === match.endpoint), ...allowed])];
    const namesServer = isExact || Boolean(match.name);
    const identity = identityOf(match.namespace || this.#namespace, match.fleet, match.matchId);
    const own = namesServer || match.world || match.region ? undefined : this.#matches.get(identity)?.server;
    const question = { method, body, isExact: namesServer };
    const context = this.#context(endpoints, sameCluster, options);
    return seats ? join(question, seats, context, own) : askForMatch(question, context, own);
  }

  #context(endpoints: readonly Endpoint[], sameCluster: boolean, options: CallOptions, extraMs = 0): CallContext {
    const timeoutMs = options.timeoutMs ?? this.#timeoutMs + extraMs;
    checkTimeout(timeoutMs);
    return { endpoints, sameCluster, budget: this.#matchBudget, timeoutMs, signal: options.signal };
  }
}

function checkTimeout(ms: number): void {
  check(typeof ms === "number" && ms > 0 && ms <= MAX_TIMEOUT_MS, `timeoutMs must be above 0, up to a day: ${ms}`);
}

/** The errors quote no more of a URL than its host, because the rest may hold a secret. */
function checkUrl(text: string, { token, tokenFile, ca, caFile, certFile }: CredentialOptions): void {
  check(
    /^https?:\/\//.test(text) && URL.canParse(text),
    "url must be a valid URL that starts with http:// or https://",
  );
  const { protocol, hostname, host, username, password, search, hash } = new URL(text);
  check(!(username || password || search || hash), `the URL of ${host} must have no user, query or fragment`);
  if (protocol === "https:") return;
  check(!(ca || caFile || certFile), `certificates need an https URL for ${host}`);
  const isLoopback = ["localhost", "[::1]"].includes(hostname) || (isIPv4(hostname) && hostname.startsWith("127."));
  check(isLoopback || !(token || tokenFile), `a token needs an https URL for ${host}, which is not loopback`);
}
