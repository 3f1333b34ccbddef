import { isIPv4 } from "node:net";
import { Call, type Result } from "./call.ts";
import { type CredentialOptions, Credentials } from "./credentials.ts";
import { Endpoint } from "./endpoint.ts";
import { check, type Plan, refuseUnknown, toPlan } from "./request.ts";
import { toAllocation } from "./response.ts";
import { RetryBudget } from "./retry-budget.ts";
import type { AllocateRequest, Allocation, CallOptions } from "./types.ts";

const MAX_TIMEOUT_MS = 86_400_000;
const MAX_MATCHES = 10_000;

export interface ClientOptions extends CredentialOptions {
  /** The allocator's URL, or several in order of preference. */
  readonly url: string | readonly string[];
  /** Set it if all URLs are replicas of one cluster. Otherwise, a world without a region uses only the first. */
  readonly sameCluster?: boolean;
  /** Default: `default`. */
  readonly namespace?: string;
  /** The time for a call, not counting its `waitSeconds`. Default: 10,000. */
  readonly timeoutMs?: number;
}

/** Create one and share it, because it holds the connections and remembers which endpoints work. */
export class AllocatorClient {
  readonly #endpoints: readonly Endpoint[];
  readonly #sameCluster: boolean;
  readonly #namespace: string;
  readonly #timeoutMs: number;
  readonly #budget = new RetryBudget();
  /** Where recent matches got their servers, oldest first. Starting elsewhere, a repeat could take a second one. */
  readonly #matches = new Map<string, Omit<Result, "body">>();
  #hasWarned = false;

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
    const allowed = request.world && !sameCluster ? this.#firstEndpoint() : this.#endpoints;
    const last = this.#matches.get(plan.identity);
    const endpoints = last ? [...new Set([last.endpoint, ...allowed])] : allowed;
    const resumed = { ...plan, key: last?.key ?? plan.key };
    const { body, endpoint, key } = await this.#call(resumed, endpoints, sameCluster, request);
    if (plan.isMatch && this.#matches.set(plan.identity, { endpoint, key }).size > MAX_MATCHES)
      this.#matches.delete(this.#matches.keys().next().value ?? "");
    return toAllocation(body, endpoint.url, async (options = {}) => {
      if (!plan.needs.includes("claim") || plan.isDryRun) return;
      const confirms = body.gameServerName;
      const confirmation = { ...plan, key, confirms, needs: ["confirm"], replaces: undefined, waitSeconds: 0 };
      await this.#call(confirmation, this.#sameCluster ? this.#endpoints : [endpoint], sameCluster, options);
    });
  }

  /** Closes the connections. Calls in progress finish first. */
  close(): void {
    for (const endpoint of this.#endpoints) endpoint.close();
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

  #call(
    plan: Plan,
    endpoints: readonly Endpoint[],
    sameCluster: boolean,
    { timeoutMs, signal }: CallOptions,
  ): Promise<Result> {
    timeoutMs ??= this.#timeoutMs + plan.waitSeconds * 1000;
    checkTimeout(timeoutMs);
    return new Call(plan, { endpoints, sameCluster, budget: this.#budget, timeoutMs, signal }).run();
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
