import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS, RECLAIMED_ANNOTATION } from "#api/allocation/coordination.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { objectKey } from "#api/meta/object.ts";
import { isForbidden, isRejected, unlessNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastLimiter } from "#kube/runtime/rate-limiter.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import { CLAIM_KEY_ANNOTATION } from "#rules/match/keys.ts";
import { isSameMatch, type PendingClaim, readMatch } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import { SdkCheck } from "../sdk-check.ts";

export interface ClaimControllerOptions {
  readonly client: Pick<Client, "get" | "update">;
  readonly informers: { readonly gameServers: Pick<Informer<GameServer>, "addHandler"> };
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly workers: number;
}

/** While any claim is pending, the API is probed at this interval. */
const PROBE_MS = 1000;
/** No response for this long counts as an outage. */
const MAX_SILENCE_MS = 3000;
/** The time that a matchmaker gets to repeat its confirmation after an outage. */
export const OUTAGE_GRACE_MS = 30_000;
/** The queue key of the probe. It is not a valid object key. */
const PROBE_KEY = "(api probe)";

interface Tracked extends PendingClaim {
  server: GameServer;
  /** The deadline, extended by outages. It is in monotonic time, so that setting the clock ends no match early. */
  dueAt: number;
  readonly check: SdkCheck;
}

/**
 * Shuts down servers whose match was not confirmed within the allocation's claim timeout. A confirmation can be delayed in two places:
 * in the SDK server, which therefore has to reply to a check first; and in the matchmaker, which gets extra time after an API outage.
 */
export function createClaimController(options: ClaimControllerOptions): Controller {
  const claims = new ClaimReconciler(options);
  const controller = createController({
    ...options,
    name: "stadion.dev.ClaimController",
    logKey: "gsKey",
    reconcile: (key) => (key === PROBE_KEY ? claims.probe() : claims.reconcile(key)),
    limiter: fastLimiter(),
  });
  const observe = (server: GameServer, old?: GameServer): void => {
    if (!claims.observe(server, old !== undefined)) return;
    controller.enqueue(objectKey(server));
    controller.enqueueAfter(PROBE_KEY, PROBE_MS);
  };
  options.informers.gameServers.addHandler({
    add: observe,
    update: observe,
    delete: (server) => claims.forget(server),
  });
  return controller;
}

class ClaimReconciler {
  readonly #options: ClaimControllerOptions;
  readonly #claims = new Map<string, Tracked>();
  #lastResponse = 0;

  constructor(options: ClaimControllerOptions) {
    this.#options = options;
  }

  /** Returns true if the server has a pending claim. `isChange`: an earlier version of the server was known. */
  observe(server: GameServer, isChange: boolean): boolean {
    const claim = readMatch(server).pendingClaim;
    if (!claim) {
      this.forget(server);
      return false;
    }
    const { clock } = this.#options;
    const now = clock.monotonic();
    if (this.#claims.size === 0) this.#lastResponse = now;
    const known = this.#claims.get(objectKey(server));
    if (known?.window === claim.window) known.server = server;
    else if (known?.start === claim.start) this.#track(server, claim, known.dueAt + claim.deadline - known.deadline);
    else {
      // A claim that is seen late, for example after a restart, may have been through an outage.
      const grace = clock.now() - claim.start > MAX_SILENCE_MS ? OUTAGE_GRACE_MS : 0;
      // The allocator's clock may differ, so a claim that was seen to begin gets its full length from now.
      const dueAt = now + claim.deadline - (isChange ? claim.start : clock.now());
      // A join starts a new window, which must not take back the time that an outage has added.
      const promised = known && isSameMatch(known.server, server) ? known.dueAt : 0;
      this.#track(server, claim, Math.max(dueAt, now + grace, promised));
    }
    return true;
  }

  #track(server: GameServer, claim: PendingClaim, dueAt: number): void {
    // One attempt is enough, because silence does not end the server.
    this.#claims.set(objectKey(server), { ...claim, server, dueAt, check: new SdkCheck(this.#options.clock, 1) });
  }

  forget(server: GameServer): void {
    this.#claims.delete(objectKey(server));
  }

  async probe(): Promise<Outcome> {
    const [claim] = this.#claims.values();
    if (!claim) return;
    const { namespace = "", name = "" } = claim.server.metadata;
    await this.#call(this.#options.client.get(GAMESERVERS, namespace, name)).catch(() => {});
    return { requeueAfterMs: PROBE_MS };
  }

  async reconcile(key: string): Promise<Outcome> {
    const { client, clock, recorder } = this.#options;
    const claim = this.#claims.get(key);
    if (!claim) return;
    const now = clock.monotonic();
    if (now < claim.dueAt) return { requeueAfterMs: claim.dueAt - now };
    if (now - this.#lastResponse > MAX_SILENCE_MS) return { requeueAfterMs: PROBE_MS };
    const { server, check } = claim;
    const result = await check.poll(server, (asking) => this.#call(client.update(GAMESERVERS, asking)));
    if (typeof result === "object") return result;
    // A development server may have no SDK server at all.
    if (result === "replied" || isDevelopment(server)) return this.#shutDown(claim);
    recorder.event(
      server,
      "Warning",
      "ClaimUnverified",
      "The claim timeout has passed, but the SDK server has not replied; keeping the server",
    );
  }

  /** The update is conditional on the unconfirmed version, so a concurrent confirmation or allocation wins. */
  async #shutDown({ server, deadline }: Tracked): Promise<void> {
    const { client, recorder, clock } = this.#options;
    const start = readMatch(server).startedAt ?? deadline;
    await this.#markKey(server);
    const ended = withEndTime(server, endedBy(server, "Shutdown", "ClaimTimeout"), clock.now());
    const stored = await this.#call(client.update(GAMESERVERS, ended));
    if (stored)
      recorder.event(
        stored,
        "Warning",
        "ClaimTimeout",
        `The match was not confirmed within ${Math.round((deadline - start) / 1000)}s; shutting down`,
      );
  }

  /** Lets a repeat of the allocation get a new server. Afterwards, nothing would show why the server has gone. */
  async #markKey({ metadata: { namespace = "", uid = "", annotations } }: GameServer): Promise<void> {
    const { client, log } = this.#options;
    const name = annotations?.[CLAIM_KEY_ANNOTATION];
    if (!name) return;
    try {
      const key = await this.#call(client.get(ALLOCATIONKEYS, namespace, name));
      if (!key || key.metadata.annotations?.[RECLAIMED_ANNOTATION] === uid) return;
      const metadata = { ...key.metadata, annotations: { ...key.metadata.annotations, [RECLAIMED_ANNOTATION]: uid } };
      await this.#call(client.update(ALLOCATIONKEYS, { ...key, metadata }));
    } catch (error) {
      if (!isForbidden(error)) throw error;
      log.warn({ error }, "cannot release the idempotency key of a claim that timed out");
    }
  }

  /** Awaits an API call. If it fails or ends a long silence, every pending claim is extended. */
  async #call<T>(request: Promise<T>): Promise<T | undefined> {
    let failed = false;
    try {
      return await unlessNotFound(request);
    } catch (error) {
      failed = !isRejected(error) || error.status.code === 429;
      throw error;
    } finally {
      const now = this.#options.clock.monotonic();
      if (failed || now - this.#lastResponse > MAX_SILENCE_MS)
        for (const claim of this.#claims.values()) claim.dueAt = Math.max(claim.dueAt, now + OUTAGE_GRACE_MS);
      this.#lastResponse = now;
    }
  }
}
