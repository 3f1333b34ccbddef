/** Admits the requests of the allocator service, and keeps each within its token's namespaces. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { isDns1123Label } from "#api/meta/names.ts";
import type { HttpHandler, HttpRequest } from "#net/connect/dual-protocol-server.ts";
import type { Peer } from "#net/connect/peer.ts";
import type { ServerTls } from "#net/tls/tls-server.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { ACCESS_ENDED, AllocationError, refusal, toAllocationError } from "../allocation-error.ts";
import type { Allocate, CallOptions } from "../allocator.ts";
import { fromRequest } from "../protocol/request.ts";
import { TEST_NAMESPACE, testAllocation } from "../protocol/test-allocation.ts";
import { AccessReport, type Rejection } from "./access-report.ts";
import { authenticate, type Caller, callerOfHash, type TokenOptions } from "./authenticate.ts";

export interface AccessOptions {
  /** When present, every request needs a token or a trusted client certificate. */
  readonly tokens?: TokenOptions | undefined;
  readonly tls?: ServerTls;
  readonly report?: AccessReport;
  readonly gates: FeatureGates;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The `WWW-Authenticate` header of a request that is refused unread. */
export const CHALLENGE = 'Bearer realm="stadion"';
/** How often the token of a waiting request or a stream is checked again. */
export const RECHECK_MS = 1000;
/** The gRPC methods that last for as long as their caller likes. */
const STREAMS = /\/(?:Watch|ServerReflectionInfo)$/;

export class Access {
  readonly #options: AccessOptions;
  readonly #report: AccessReport;
  readonly #current = new AsyncLocalStorage<{ readonly caller: Caller; readonly address: string }>();

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#report = options.report ?? new AccessReport(options);
  }

  /** For the listener. With tokens, a client without a trusted certificate passes the handshake. */
  get tls(): ServerTls | undefined {
    const { tls, tokens } = this.#options;
    const onRejected: ServerTls["onRejected"] = (address, { isPresent, problem }) =>
      this.#report.rejected(address, { reason: isPresent ? "BadCertificate" : "NoCredentials", message: problem });
    return tls && { ...tls, isCertificateOptional: tokens !== undefined, onRejected };
  }

  connected(peer: Peer): void {
    if (this.#options.tokens && !peer.certificate?.isTrusted) peer.expectCredentials();
  }

  /** Reads only the headers. Returns the error to send, or `handler` running on behalf of the caller. */
  admit(request: HttpRequest, peer: Peer, handler: HttpHandler): HttpHandler | AllocationError {
    const { tokens, tls, clock } = this.#options;
    const caller = authenticate(request, peer, { tokens, isEncrypted: tls !== undefined, now: clock.now() });
    if ("reason" in caller) {
      peer.rejected();
      return this.#reject(peer.address, caller);
    }
    peer.accepted();
    return (request, response) => {
      if (caller.token && STREAMS.test(request.url ?? ""))
        response.once(
          "close",
          this.#whenInvalid(caller.token.sha256, undefined, () => response.destroy()),
        );
      this.#current.run({ caller, address: peer.address }, handler, request, response);
    };
  }

  /** The result must be called by a handler that `admit` returned. */
  authorizing(next: Allocate): Allocate {
    return async (allocation, options) => {
      const current = this.#current.getStore();
      if (!current) throw new AllocationError("Internal", "the request has no caller");
      const { caller, address } = current;
      try {
        const response = await (caller.token
          ? this.#allocateWithToken(next, caller.token.sha256, address, allocation, options)
          : next(allocation, options));
        this.#report.requested(caller.name, response.status?.state ?? "Unknown");
        return response;
      } catch (error) {
        this.#report.requested(caller.name, toAllocationError(error).code);
        throw error;
      }
    };
  }

  async #allocateWithToken(
    next: Allocate,
    sha256: string,
    address: string,
    allocation: GameServerAllocation,
    options: CallOptions,
  ): Promise<GameServerAllocation> {
    const { namespace = "" } = allocation.metadata;
    // The body may have arrived long after the headers.
    const caller = this.#check(sha256, namespace);
    if ("reason" in caller) {
      // Another cluster's test needs no scope, because nothing of its request is used.
      if (caller.reason === "Namespace" && namespace === TEST_NAMESPACE)
        return next(fromRequest(testAllocation(), this.#options.gates), options);
      throw this.#reject(address, caller);
    }
    const scoped = { ...options, namespaces: caller.token?.namespaces ?? [] };
    if (!allocation.spec?.waitSeconds) return next(allocation, scoped);
    const ended = new AbortController();
    let rejection: AllocationError | undefined;
    const cancel = this.#whenInvalid(sha256, namespace, (why) => {
      rejection = this.#reject(address, why);
      ended.abort(ACCESS_ENDED);
    });
    return next(allocation, { ...scoped, signal: AbortSignal.any([options.signal, ended.signal]) })
      .catch((error: unknown) =>
        Promise.reject(rejection && !toAllocationError(error).outcomeUnknown ? rejection : error),
      )
      .finally(cancel);
  }

  #check(sha256: string, namespace: string | undefined): Caller | Rejection {
    const { tokens, clock } = this.#options;
    const caller = callerOfHash(sha256, tokens as TokenOptions, clock.now());
    if ("reason" in caller || namespace === undefined || caller.token?.namespaces.includes(namespace)) return caller;
    const allowed = caller.token?.namespaces.join(", ");
    // Any other text could be large, or a token.
    const asked = isDns1123Label(namespace).length === 0 ? `in namespace ${namespace}` : "without a valid namespace";
    const message = `the token may not allocate ${asked}, only in ${allowed}`;
    return { reason: "Namespace", message, caller: caller.name };
  }

  /** Returns a function that cancels. */
  #whenInvalid(sha256: string, namespace: string | undefined, end: (why: Rejection) => void): () => void {
    const schedule = (): (() => void) =>
      this.#options.clock.after(RECHECK_MS, () => {
        const caller = this.#check(sha256, namespace);
        if ("reason" in caller) end(caller);
        else cancel = schedule();
      });
    let cancel = schedule();
    return () => cancel();
  }

  #reject(address: string, rejection: Rejection): AllocationError {
    const { reason, message } = rejection;
    this.#report.rejected(address, rejection);
    if (reason === "TokensNotLoaded") return refusal("ServiceUnavailable", message, { retryAfterSeconds: 1 });
    return refusal(reason === "Namespace" ? "Forbidden" : "Unauthorized", message);
  }
}
