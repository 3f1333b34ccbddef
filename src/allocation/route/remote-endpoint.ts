/** The gRPC calls to one allocator of another cluster. */
import { isIPv6 } from "node:net";
import { Code, ConnectError, createClient } from "@connectrpc/connect";
import {
  type AllocationRequest,
  type AllocationResponse,
  AllocationService,
} from "#proto/gen/allocation/allocation_pb.ts";
import { ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { Health, HealthCheckResponse_ServingStatus as Serving } from "#proto/gen/grpc/health/v1/health_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { aborted } from "#runtime/runnable.ts";
import {
  AllocationError,
  badPolicy,
  fromReported,
  isOverload,
  refusal,
  toAllocationError,
} from "../allocation-error.ts";
import { fromErrorInfos } from "../protocol/details.ts";
import { CONTENTION, codeName, INVALID_REQUEST, NO_SERVER } from "../protocol/failure.ts";
import { testAllocation } from "../protocol/test-allocation.ts";
import { type Connection, NOT_SENT } from "./remote-connection.ts";
import { TIMED_OUT, within } from "./time-limit.ts";

const PROBE_TIMEOUT_MS = 1000;
/** A new connection takes three round trips. */
const PROBE_CONNECT_MS = 2000;
/** A proxy or server sends these without running the method. */
const NOT_HANDLED: readonly Code[] = [Code.Unimplemented, Code.Unauthenticated, Code.PermissionDenied];

export interface Endpoint {
  /** `host:port`. */
  readonly address: string;
  /** False if probes show that it is not Stadion, so that a repeat could take a second server. */
  readonly honorsKeys: boolean;
  /** Resolves with the round-trip time, and rejects if the allocator is not serving. */
  probe(): Promise<number>;
  /** Sends no request, so a failure proves that nothing was allocated. */
  connect(timeoutMs: number, signal: AbortSignal): Promise<void>;
  /**
   * Tells the allocator that it has `timeoutMs`, but waits until `signal` aborts. Rejects with `AllocationError`, which has a
   * `status` if the request itself is wrong.
   */
  allocate(request: AllocationRequest, timeoutMs: number, signal: AbortSignal): Promise<AllocationResponse>;
  /** Running calls finish. Later ones use a new connection. */
  disconnect(): void;
}

export class RemoteEndpoint implements Endpoint {
  readonly address: string;
  honorsKeys = true;
  readonly #open: () => Connection;
  readonly #clock: Clock;
  #connection: Connection | undefined;
  /** The connection on which the last probe passed. */
  #proven: Connection | undefined;
  /** The connection on which health checks get an error although allocations work. */
  #unrouted: Connection | undefined;

  constructor(endpoint: string, open: (url: URL) => Connection, clock: Clock) {
    this.address = withPort(endpoint);
    const url = URL.parse(`https://${this.address}`);
    if (!url || /[/@?#]/.test(endpoint))
      throw badPolicy(`allocationEndpoints: ${JSON.stringify(endpoint)} must be a host or host:port`);
    this.#open = () => open(url);
    this.#clock = clock;
  }

  async connect(timeoutMs: number, caller?: AbortSignal): Promise<void> {
    try {
      if (!this.#connection?.isUsable) this.#connection = this.#open();
      const { ready } = this.#connection;
      await within(this.#clock, timeoutMs, caller, (signal) => Promise.race([ready, aborted(signal)]));
    } catch (error) {
      const reason = error === TIMED_OUT ? "timed out" : reasonOf(error);
      throw new AllocationError("Unavailable", `cannot connect to ${this.address}: ${reason}`);
    }
  }

  async probe(): Promise<number> {
    await this.connect(PROBE_CONNECT_MS);
    const connection = this.#connection as Connection;
    const service = connection === this.#proven && !this.honorsKeys ? "" : AllocationService.typeName;
    try {
      const roundTripMs = await within(this.#clock, PROBE_TIMEOUT_MS, undefined, (signal) =>
        this.#check(connection, service, signal),
      );
      this.#proven = connection;
      return roundTripMs;
    } catch (error) {
      connection.retire();
      // A replica that shuts down says so first. A new connection reaches another.
      if (error !== TIMED_OUT && connection === this.#proven) return this.probe();
      const reason = error === TIMED_OUT ? `no response within ${PROBE_TIMEOUT_MS} ms` : reasonOf(error);
      throw new Error(`the health check of ${this.address} failed: ${reason}`);
    }
  }

  /** Stadion reports the allocation service's health, which includes its API server. Agones only knows the empty name. */
  async #check(connection: Connection, service: string, signal: AbortSignal): Promise<number> {
    const started = this.#clock.monotonic();
    const status = await createClient(Health, connection.transport)
      .check({ service }, { signal })
      .then(
        ({ status }) => status,
        (error: unknown) => ConnectError.from(error),
      );
    if (!(status instanceof ConnectError)) {
      this.honorsKeys = service !== "";
      this.#unrouted = undefined;
      if (status !== Serving.SERVING) throw new Error("it is shutting down, or cannot reach its API server");
    } else if (status.code === Code.NotFound && service) return this.#check(connection, "", signal);
    else if (refusesCredentials(status)) throw classify(status);
    else if (status.code === Code.NotFound || NOT_HANDLED.includes(status.code)) this.honorsKeys = false;
    else if (!isOverload(classify(status))) {
      if (!(await this.#isUnrouted(connection, status, signal))) throw status;
      this.honorsKeys = false;
    }
    return this.#clock.monotonic() - started;
  }

  /** A proxy that routes only allocations sends the health check to its default backend, which may respond with anything. */
  async #isUnrouted(connection: Connection, { metadata }: ConnectError, signal: AbortSignal): Promise<boolean> {
    if (!connection.isUsable || metadata.has("grpc-status")) return false;
    if (connection !== this.#unrouted) {
      const outcome = await this.allocate(testAllocation(), PROBE_TIMEOUT_MS, signal).catch(toAllocationError);
      if (outcome instanceof AllocationError && outcome.message === NO_SERVER) this.#unrouted = connection;
    }
    return connection === this.#unrouted;
  }

  async allocate(request: AllocationRequest, timeoutMs: number, signal: AbortSignal): Promise<AllocationResponse> {
    if (!this.#connection || signal.aborted) throw new AllocationError("Unavailable", NOT_SENT);
    const headers = { "grpc-timeout": `${Math.min(Math.ceil(timeoutMs), 99_999_999)}m` };
    const response = await createClient(AllocationService, this.#connection.transport)
      .allocate(request, { signal, headers })
      .catch((error: unknown) => {
        throw classify(ConnectError.from(error));
      });
    // With --http-unallocated-status-code=200, "no server" is an empty response.
    if (!response.gameServerName) throw new AllocationError("ResourceExhausted", NO_SERVER);
    return { ...response, source: this.address };
  }

  disconnect(): void {
    this.#connection?.retire();
  }
}

/** Without OpenSSL's error number and source file. A host with several addresses fails with an error that has only a code. */
function reasonOf(error: unknown): string {
  if (error instanceof ConnectError) return error.rawMessage;
  const { reason, library, code } = error as Partial<Record<"reason" | "library" | "code", string>>;
  return (library && reason) || messageOf(error) || String(code);
}

/** Stadion itself does. A proxy may refuse only the health check. */
function refusesCredentials(error: ConnectError): boolean {
  const reason = fromErrorInfos(error.findDetails(ErrorInfoSchema))?.reason;
  return reason === "UNAUTHENTICATED" || reason === "PERMISSION_DENIED";
}

function classify(error: ConnectError): AllocationError {
  // With the same code, the caller would take this for a refusal of its own token.
  if (refusesCredentials(error)) return badPolicy(`the policy's credentials were refused: ${error.rawMessage}`);
  const classified = byCodeAndText(error).with(fromReported(fromErrorInfos(error.findDetails(ErrorInfoSchema))));
  // The credentials and the address are the policy's, not the caller's.
  const isPolicy = NOT_HANDLED.includes(error.code) && classified.code !== "ResourceExhausted";
  return isPolicy ? classified.with({ info: { reason: "BAD_POLICY" } }) : classified;
}

/** This is all that Agones, earlier releases and proxies tell. */
function byCodeAndText({ code, rawMessage, metadata }: ConnectError): AllocationError {
  // The code for "no server" is configurable, but its text is not.
  if (rawMessage === NO_SERVER) return new AllocationError("ResourceExhausted", rawMessage);
  if (metadata.get("grpc-status") === String(INVALID_REQUEST))
    return refusal("Invalid", decodeURIComponent(metadata.get("grpc-message") ?? ""));
  if (code === Code.AlreadyExists) return refusal("Conflict", rawMessage);
  if (code === Code.InvalidArgument) return refusal("BadRequest", rawMessage);
  if (code === Code.FailedPrecondition) return refusal("Gone", rawMessage);
  const error = new AllocationError(codeName(code), rawMessage);
  // A shutdown proves nothing: it also ends a wait that was queued again after its processor died.
  const isRefused =
    [NOT_SENT, CONTENTION].includes(rawMessage) ||
    isOverload(error) ||
    // Connect also reports a malformed response as Unimplemented.
    (NOT_HANDLED.includes(code) && (metadata.has("grpc-status") || /^HTTP 40[134]$/.test(rawMessage))) ||
    (!metadata.has("grpc-status") && rawMessage.includes("REFUSED_STREAM"));
  return error.with({ outcomeUnknown: !isRefused });
}

export function withPort(endpoint: string): string {
  if (isIPv6(endpoint)) return `[${endpoint}]:443`;
  return endpoint.includes(":") && !endpoint.endsWith("]") ? endpoint : `${endpoint}:443`;
}
