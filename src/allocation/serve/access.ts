/** Admits the requests of the allocator service, and keeps each within its token's namespaces. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { ClientPermissions, Permission } from "#api/allocation/permissions.ts";
import { isReadOnly } from "#api/allocation/token.ts";
import { isDns1123Label } from "#api/meta/names.ts";
import { CHECK_USER_AGENT } from "#api/stadion/check.ts";
import type { HttpRequest, HttpResponse } from "#net/connect/dual-protocol-server.ts";
import type { Peer } from "#net/connect/peer.ts";
import type { ServerTls } from "#net/tls/tls-server.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { ACCESS_ENDED, type Call } from "../call.ts";
import { type Failure, failureOf, Refusal, statusFailure } from "../failure.ts";
import { type Allocate, type Outcome, refused } from "../outcome.ts";
import { fromRequest } from "../protocol/request.ts";
import { TEST_NAMESPACE, testAllocation } from "../protocol/test-allocation.ts";
import { AccessReport, type Rejection, type Sender } from "./access-report.ts";
import { authenticate, type Caller, callerOfHash, type TokenOptions } from "./authenticate.ts";

export interface AccessOptions {
  /** When present, every request needs a token or a trusted client certificate. */
  readonly tokens?: TokenOptions | undefined;
  readonly clientPermissions?: ClientPermissions | undefined;
  readonly tls?: ServerTls;
  readonly report?: AccessReport;
  readonly gates: FeatureGates;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Who sent a request, as far as its headers and connection tell. */
export interface Identity {
  readonly caller: Caller;
  readonly sender: Sender;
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

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#report = options.report ?? new AccessReport(options);
  }

  /** For the listener. With tokens, a client without a trusted certificate passes the handshake. */
  get tls(): ServerTls | undefined {
    const { tls, tokens } = this.#options;
    const onRejected: ServerTls["onRejected"] = (address, { isPresent, problem, leaf }) =>
      this.#report.rejected(
        { address },
        {
          reason: isPresent ? "BadCertificate" : "NoCredentials",
          message: problem,
          fingerprint: leaf?.fingerprint256,
        },
      );
    return tls && { ...tls, isCertificateOptional: tokens !== undefined, onRejected };
  }

  connected(peer: Peer): void {
    if (this.#options.tokens && !peer.certificate?.isTrusted) peer.expectCredentials();
  }

  /** Reads only the headers. */
  identify(request: HttpRequest, response: HttpResponse, peer: Peer): Identity | Failure {
    const { tokens, tls, clock } = this.#options;
    const caller = authenticate(request, peer, { tokens, isEncrypted: tls !== undefined, now: clock.now() });
    // A lookup precedes an allocation, which counts as the call.
    const isUncounted = request.headers["user-agent"] === CHECK_USER_AGENT || request.url === "/matches/resolve";
    const sender = { address: peer.address, isUncounted };
    if ("reason" in caller) {
      peer.rejected();
      return this.#reject(sender, caller);
    }
    peer.accepted();
    this.#report.accepted(caller);
    if (caller.token && STREAMS.test(request.url ?? ""))
      response.once(
        "close",
        this.#whenInvalid(caller.token.sha256, undefined, () => response.destroy()),
      );
    return { caller, sender };
  }

  /** Calls `next` if the caller may allocate in the request's namespace. */
  async authorize(
    { caller, sender }: Identity,
    request: GameServerAllocation,
    call: Call,
    next: Allocate,
  ): Promise<Outcome> {
    const outcome = await (caller.token
      ? this.#allocateWithToken(next, caller.token.sha256, sender, request, call)
      : next(request, call));
    const result = outcome.type === "allocated" ? "Allocated" : (outcome.failure.state ?? outcome.failure.code);
    this.#report.requested(caller.name, result);
    return outcome;
  }

  /** For a call of the match service. Returns the caller's scope, or why it may not make the call. */
  permit({ caller, sender }: Identity, namespace: string, needed: Permission | undefined): Call["caller"] | Failure {
    const current = caller.token ? this.#check(caller.token.sha256, namespace) : caller;
    if ("reason" in current) return this.#reject(sender, current);
    const { token, name } = current;
    if (isReadOnly(token))
      return needed === "read" ? { namespaces: token?.namespaces } : this.#refuseReader(sender, current);
    const names = ["*", ...(name.startsWith("certificate:") ? [name.slice("certificate:".length)] : [])];
    const granted = token
      ? token.permissions
      : names.flatMap((each) => this.#options.clientPermissions?.get(each) ?? []);
    if (!needed || granted?.includes(needed)) return { namespaces: token?.namespaces };
    const remedy = token
      ? `create a token with --allow ${needed}`
      : "an operator can grant it in the allocator's client permissions";
    const message = `${name} lacks the permission "${needed}": ${remedy}`;
    this.#report.rejected(sender, { reason: "Permission", message, caller: name });
    return statusFailure("Forbidden", message);
  }

  /** For a call of the match service that waits. The signal aborts once the caller's token is no longer valid. */
  whileValid(
    { caller, sender }: Identity,
    namespace: string,
  ): (Disposable & { readonly signal: AbortSignal }) | undefined {
    if (!caller.token) return undefined;
    const ended = new AbortController();
    const end = (why: Rejection): void => ended.abort(new Refusal(this.#reject(sender, why)));
    return { signal: ended.signal, [Symbol.dispose]: this.#whenInvalid(caller.token.sha256, namespace, end) };
  }

  /** Counts a call of the match service. */
  async counted<T>(method: string, reply: Promise<T>, left: AbortSignal): Promise<T> {
    try {
      const response = await reply;
      this.#report.matchCalled(method, "OK");
      return response;
    } catch (error) {
      const { info, status } = failureOf(error);
      this.#report.matchCalled(method, info.reason);
      if (!status && !left.aborted) this.#options.log.error({ error, method }, "a call of the match service failed");
      throw error;
    }
  }

  async #allocateWithToken(
    next: Allocate,
    sha256: string,
    sender: Sender,
    request: GameServerAllocation,
    call: Call,
  ): Promise<Outcome> {
    const { namespace = "" } = request.metadata;
    // The body may have arrived long after the headers.
    const caller = this.#check(sha256, namespace);
    if ("reason" in caller) {
      // Another cluster's test needs no scope, because nothing of its request is used.
      if (caller.reason === "Namespace" && namespace === TEST_NAMESPACE)
        return next(fromRequest(testAllocation(), this.#options.gates), {
          ...call,
          waitUntil: call.waitUntil.atMost(0),
        });
      return refused(this.#reject(sender, caller));
    }
    if (isReadOnly(caller.token)) return refused(this.#refuseReader(sender, caller));
    const scoped = { ...call, caller: { ...call.caller, namespaces: caller.token?.namespaces ?? [] } };
    if (call.waitUntil.hasPassed && !request.spec?.loadSeconds) return next(request, scoped);
    const ended = new AbortController();
    let rejection: Failure | undefined;
    const cancel = this.#whenInvalid(sha256, namespace, (why) => {
      rejection = this.#reject(sender, why);
      ended.abort(ACCESS_ENDED);
    });
    const outcome = await next(request, { ...scoped, signal: AbortSignal.any([call.signal, ended.signal]) });
    cancel();
    return rejection && outcome.type === "refused" ? refused(rejection) : outcome;
  }

  #refuseReader(sender: Sender, { name }: Caller): Failure {
    const message = `${name} may only read matches: create a token without --read-only`;
    this.#report.rejected(sender, { reason: "Permission", message, caller: name });
    return statusFailure("Forbidden", message);
  }

  #check(sha256: string, namespace: string | undefined): Caller | Rejection {
    const { tokens, clock } = this.#options;
    const caller = callerOfHash(sha256, tokens as TokenOptions, clock.now());
    if ("reason" in caller || namespace === undefined || caller.token?.namespaces.includes(namespace)) return caller;
    const allowed = caller.token?.namespaces.join(", ");
    // Any other text could be large, or a token.
    const asked = isDns1123Label(namespace).length === 0 ? `in namespace ${namespace}` : "without a valid namespace";
    const message = `the token may not allocate ${asked}, only in ${allowed}`;
    return { reason: "Namespace", message, caller: caller.name, namespace: caller.token?.namespaces[0] };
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

  #reject(sender: Sender, rejection: Rejection): Failure {
    const { reason, message } = rejection;
    this.#report.rejected(sender, rejection);
    if (reason === "TokensNotLoaded") return statusFailure("ServiceUnavailable", message, { retryAfterSeconds: 1 });
    return statusFailure(reason === "Namespace" ? "Forbidden" : "Unauthorized", message);
  }
}
