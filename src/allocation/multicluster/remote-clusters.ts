/** Sends a request to one other cluster, with retries over its endpoints. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { SECRETS, type Secret } from "#api/core/resources.ts";
import { isForbidden } from "#api/meta/status.ts";
import type { ConnectionInfo } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Reader } from "#kube/client.ts";
import type { AllocationRequest, AllocationResponse } from "#proto/gen/allocation/allocation_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { AllocationError, isOverload } from "../allocation-error.ts";
import { type CallOptions, remainingTime } from "../allocator.ts";
import { toRequest } from "../messages/request.ts";
import { fromResponse } from "../messages/response.ts";
import { type CachedList, cachedList } from "./cached-list.ts";
import { clientContext, RemoteEndpoint } from "./remote-endpoint.ts";

/** A request's own wait is added to both. */
export interface RemoteTimeouts {
  readonly callMs: number;
  /** For all calls to one cluster. */
  readonly totalMs: number;
}

export const DEFAULT_REMOTE_TIMEOUTS: RemoteTimeouts = { callMs: 10_000, totalMs: 30_000 };
/** The pause before each round over a cluster's endpoints. */
const BACKOFF_MS = [0, 100, 200, 400, 800, 1600, 3200];
const MAX_POOLED = 1000;
const SECRET_ACCESS_HINT =
  "; add the namespace to the Helm value gameservers.namespaces, or set stadion.allocator.clusterWideSecrets";

interface RemoteOptions extends CallOptions {
  /** Another cluster follows, so one that is known to be down gets one round. An outage then does not delay every request. */
  readonly hasFallback: boolean;
}

interface Connection {
  readonly endpoints: readonly RemoteEndpoint[];
  /** The last request used up its retries, and the cluster has not responded since. */
  isDown: boolean;
}

export class RemoteClusters implements Runnable {
  readonly name = "remote clusters";
  readonly #clock: Clock;
  readonly #timeouts: RemoteTimeouts;
  readonly #secrets: CachedList<Secret>;
  readonly #reservedSecrets: readonly string[];
  readonly #pool = new Map<string, Connection>();

  constructor(options: {
    readonly client: Reader;
    readonly remoteTimeouts?: RemoteTimeouts;
    readonly reservedSecrets?: readonly string[];
    readonly clock: Clock;
  }) {
    this.#clock = options.clock;
    this.#timeouts = options.remoteTimeouts ?? DEFAULT_REMOTE_TIMEOUTS;
    this.#reservedSecrets = options.reservedSecrets ?? [];
    this.#secrets = cachedList(options.client, SECRETS, options.clock);
  }

  async run(signal: AbortSignal): Promise<void> {
    await aborted(signal);
    for (const { endpoints } of this.#pool.values()) for (const endpoint of endpoints) endpoint.close();
  }

  /**
   * Resolves only with an Allocated result, and rejects with `AllocationError`. Calls are retried, so a request without an
   * idempotency key is sent with `fallbackKey`.
   */
  async allocate(
    cluster: ConnectionInfo,
    allocation: GameServerAllocation,
    options: RemoteOptions & { readonly fallbackKey: string },
  ): Promise<GameServerAllocation> {
    const request = forwardedRequest(allocation, cluster.namespace);
    const callerMs = remainingTime(options, this.#clock);
    const connection = await this.#connect(allocation.metadata.namespace ?? "", cluster);
    const send = (idempotencyKey: string): Promise<AllocationResponse> =>
      this.#send(connection, { ...request, idempotencyKey }, { ...options, timeoutMs: callerMs() });
    if (request.idempotencyKey) return fromResponse(allocation, await send(request.idempotencyKey));
    const response = await send(options.fallbackKey).catch((error: AllocationError) =>
      refusesKeys(error) && !error.outcomeUnknown ? send("") : Promise.reject(error),
    );
    return fromResponse(allocation, { ...response, replayed: undefined });
  }

  async #send(connection: Connection, request: AllocationRequest, options: RemoteOptions): Promise<AllocationResponse> {
    const { signal, hasFallback } = options;
    const clock = this.#clock;
    const waitEnds = clock.monotonic() + request.waitSeconds * 1000;
    const ends = Math.min(
      waitEnds + this.#timeouts.totalMs,
      clock.monotonic() + (options.timeoutMs ?? Number.POSITIVE_INFINITY),
    );
    const remainingMs = (): number => Math.max(0, Math.ceil(ends - clock.monotonic()));
    const calls = BACKOFF_MS.slice(0, connection.isDown && hasFallback ? 1 : undefined).flatMap((pauseMs) =>
      connection.endpoints.map((endpoint, position) => ({ endpoint, pauseMs: position === 0 ? pauseMs : 0 })),
    );
    let failure: AllocationError | undefined;
    let outcomeUnknown = false;
    for (const { endpoint, pauseMs } of calls) {
      // After an unknown outcome, an overloaded cluster may still hold a server for the key.
      if (pauseMs > 0 && failure && isResponding(failure) && !(outcomeUnknown && isOverload(failure))) break;
      if (pauseMs > 0) await clock.sleep(Math.min(pauseMs, remainingMs()), signal).catch(() => {});
      if (signal.aborted)
        throw new AllocationError("Unavailable", "the remote allocation was interrupted", { outcomeUnknown });
      if (remainingMs() === 0) {
        failure = undefined;
        break;
      }
      const waitSeconds = Math.max(0, Math.ceil((waitEnds - clock.monotonic()) / 1000));
      const timeoutMs = Math.min(remainingMs(), Math.ceil(this.#timeouts.callMs) + waitSeconds * 1000);
      try {
        const response = await endpoint.allocate({ ...request, waitSeconds }, timeoutMs, signal);
        connection.isDown = false;
        return response;
      } catch (error) {
        if (!(error instanceof AllocationError) || error.status) throw error;
        if (refusesKeys(error)) throw new AllocationError(error.code, error.message, { outcomeUnknown });
        failure = error;
        outcomeUnknown ||= error.outcomeUnknown;
        // Without a key, a retry could take a second server.
        if (outcomeUnknown && !request.idempotencyKey) break;
      }
    }
    const { code = "DeadlineExceeded", message = "remote allocation total timeout exceeded" } = failure ?? {};
    connection.isDown = !isResponding({ code, message });
    throw new AllocationError(code, message, { outcomeUnknown });
  }

  async #connect(namespace: string, cluster: ConnectionInfo): Promise<Connection> {
    const { secretName = "", serverCa, allocationEndpoints = [] } = cluster;
    if (this.#reservedSecrets.includes(`${namespace}/${secretName}`))
      throw new AllocationError(
        "Unknown",
        `secret ${secretName} holds a key of this installation and cannot be used as a client certificate`,
      );
    const [secret] = await this.#secrets(namespace, secretName).catch((error: unknown) => {
      throw new AllocationError("Unknown", messageOf(error) + (isForbidden(error) ? SECRET_ACCESS_HINT : ""));
    });
    if (!secret) throw new AllocationError("Unknown", `secret ${JSON.stringify(secretName)} not found`);
    const key = [secret.metadata.uid, secret.metadata.resourceVersion, serverCa, ...allocationEndpoints].join(" ");
    const pooled = this.#pool.get(key);
    if (pooled) return pooled;
    const context = clientContext(secret, serverCa);
    const endpoints = allocationEndpoints.map((endpoint) => new RemoteEndpoint(endpoint, context));
    // Dropped connections close themselves once they are idle.
    if (this.#pool.size >= MAX_POOLED) this.#pool.clear();
    const connection = { endpoints, isDown: false };
    this.#pool.set(key, connection);
    return connection;
  }
}

/** The cluster works, but has no server or no time. A retry would only add to its load. */
const isResponding = (error: Pick<AllocationError, "code" | "message">): boolean =>
  error.code === "ResourceExhausted" || isOverload(error);

/** The cluster cannot store AllocationKeys, as under Agones' roles, or has reached its limit. It allocated nothing. */
const refusesKeys = ({ message }: AllocationError): boolean =>
  /^(too many new idempotency keys|could not record the idempotency key: .*(cannot (create|get) resource|could not find the requested resource))/.test(
    message,
  );

/** Without the multi-cluster setting, which prevents loops, and with the deprecated fields, which old Agones versions read. */
function forwardedRequest(allocation: GameServerAllocation, namespace: string): AllocationRequest {
  const request = toRequest(allocation);
  return {
    ...request,
    namespace,
    multiClusterSetting: undefined,
    preferredGameServerSelectors: request.gameServerSelectors.slice(0, -1),
    requiredGameServerSelector: request.gameServerSelectors.at(-1),
    metaPatch: request.metadata,
  };
}
