/** Implements `loadSeconds`. It runs outside the pipeline, so a request that waits for its game holds no place there. */
import { randomUUID } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { convertSelectors } from "#api/allocation/defaults.ts";
import type { GameServerAllocation, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_MAX_API_WAITS, MAX_WAIT_SECONDS, MAX_WAITING_REQUESTS } from "#api/allocation/limits.ts";
import { type Match, MatchRequestSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { hasParameters, SUSPECTED_PARAMETERS } from "#rules/allocation/parameters.ts";
import { MATCH_UID_ANNOTATION } from "#rules/match/keys.ts";
import { beganWithLoad, isLoaded } from "#rules/match/read.ts";
import { traceIdOf } from "#rules/match/times.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Logger } from "#runtime/logger.ts";
import { fleetsOf } from "../../admit/job.ts";
import { currentLimit, type Limit, SharedLimit } from "../../admit/request-limits.ts";
import type { Call } from "../../call.ts";
import { failureOf, overloaded, SHUTTING_DOWN, statusFailure } from "../../failure.ts";
import { type Allocate, allocated, failed, type Outcome, refused } from "../../outcome.ts";
import { isForwarded } from "../../protocol/forwarded-request.ts";
import type { FindPlaces } from "../clusters/places.ts";
import { type Input, LOAD_WAIT_MS, type Output, reasonOf, refusal } from "../service.ts";

/** How many servers one request tries, so that a build that never loads does not use up a fleet. */
export const MAX_SERVERS = 3;
/** The same if its parameters may be at fault. A value that crashes the game does so on every server. */
const MAX_FAILED_LAUNCHES = 2;
/** The end reasons that a bad parameter can cause. A crash can show as `Unhealthy`, like a lost node. */
const FAILED_LAUNCHES: readonly string[] = ["Crashed", "Unhealthy", "LaunchFailed"];
/** How long a request without a deadline waits for the controller to end a server that is overdue. */
const OVERDUE_MS = 60_000;
/** The longest call through the API server, which ends a request after 60 seconds. */
const API_SERVER_MS = 58_000;
const RETRY_MS = 500;
/** The least time in which another server is tried. With less, it would only be abandoned. */
const MIN_TRY_MS = 1000;

interface Options {
  readonly maxApiWaits?: Limit | undefined;
  readonly clock: Clock;
  readonly log?: Logger | undefined;
}

/** Wraps `allocate`, so that a request with `loadSeconds` returns once its game has loaded, and tries another server if it does not. */
export function awaitingLoad(allocate: Allocate, placesOf: FindPlaces, options: Options): Allocate {
  const { clock, log, maxApiWaits = DEFAULT_MAX_API_WAITS } = options;
  const direct = new SharedLimit(MAX_WAITING_REQUESTS);
  // With the requests that wait for a server, this still leaves slots of the API server to those that wait for nothing.
  const inApiServer = new SharedLimit(() => Math.ceil(currentLimit(maxApiWaits) / 2));

  /** Calls the cluster that has the allocation. Rejects with `AggregateError` if it was asked and failed. */
  const send = async <M extends "awaitLoad" | "abandonLoad">(
    method: M,
    namespace: string,
    { gameServerName, source, metadata }: GameServerAllocationStatus,
    call: Call,
  ): Promise<Output<M>> => {
    const places = (await placesOf({ namespace, region: "" }, call)).filter(({ sources }) => sources.includes(source));
    if (places.length === 0) throw new Error(`no policy leads to ${source}`);
    const deadline = call.deadline.atMost(2 * LOAD_WAIT_MS);
    const replies = places.map((place) => {
      const fields = {
        namespace: place.namespace,
        gameServerName,
        matchUid: metadata?.annotations?.[MATCH_UID_ANNOTATION],
      };
      const request = create(MatchRequestSchema, fields) as Input<M>;
      return deadline.run(call.signal, (signal) =>
        place.serve(method, request, { ...call, deadline, signal, callerName: "" }),
      );
    });
    return Promise.any(replies);
  };

  /**
   * Waits once for the load, for up to `LOAD_WAIT_MS`. Resolves with null if the match is certainly over, and rejects
   * if its cluster did not say.
   */
  const ask = (namespace: string, status: GameServerAllocationStatus, call: Call): Promise<Match | null> =>
    send("awaitLoad", namespace, status, call).catch((error: unknown) =>
      error instanceof AggregateError && error.errors.every((each) => reasonOf(each) === "MATCH_NOT_FOUND")
        ? null
        : Promise.reject(error),
    );

  /**
   * Labels the server as abandoned, in the background. If a repeat gets that server, the engine removes the label, even
   * one that comes later.
   */
  const abandon = (namespace: string, status: GameServerAllocationStatus, call: Call): void => {
    // Only the request that took the server knows that no caller has it. A stopping replica's caller goes to another.
    if (status.replayed || call.signal.reason === SHUTTING_DOWN) return;
    const own = { ...call, deadline: Deadline.after(clock, 2 * LOAD_WAIT_MS), signal: new AbortController().signal };
    const gsKey = `${namespace}/${status.gameServerName}`;
    const traceId = traceIdOf(call.caller.traceparent);
    send("abandonLoad", namespace, status, own).then(
      () => log?.warn({ gsKey, traceId }, "allocated a game server, but its caller did not wait until it had loaded"),
      (error: unknown) => log?.warn({ error, gsKey }, "cannot label the game server"),
    );
  };

  /**
   * Waits until the match has loaded or ended. Resolves with the request's outcome, or with the end reason of a match
   * that did not load.
   */
  const wait = async (
    request: GameServerAllocation,
    response: GameServerAllocation,
    call: Call,
  ): Promise<Outcome | string> => {
    const status = response.status as GameServerAllocationStatus;
    const finish = (
      loaded: boolean,
      { labels = status.metadata?.labels, annotations }: Partial<Match> = {},
    ): Outcome => {
      // Another request's plugin may have overwritten what this one's wrote.
      const kept = request.spec?.wasm && status.metadata;
      const metadata = {
        labels: kept ? { ...labels, ...kept.labels } : labels,
        annotations: { ...status.metadata?.annotations, ...annotations, ...kept?.annotations },
      };
      return allocated({ ...response, status: { ...status, metadata, loaded } });
    };
    // The request joined a match that was not waited for, or its cluster does not know `loadSeconds`.
    if (!beganWithLoad(status.metadata?.annotations)) return finish(false);
    if (isLoaded(status.metadata?.annotations)) return finish(true);
    const due = Deadline.after(clock, (request.spec?.loadSeconds ?? 0) * 1000);
    const limited = { ...call, deadline: call.deadline.earliest(due.minus(-OVERDUE_MS)) };
    while (!call.signal.aborted && !limited.deadline.hasPassed) {
      const match = await ask(request.metadata.namespace ?? "", status, limited).catch(() =>
        clock.sleep(Math.min(RETRY_MS, limited.deadline.remainingMs), call.signal).catch(() => {}),
      );
      if (match === null || match?.state === "Ended") return match?.endReason ?? "Unknown";
      if (match && isLoaded(match.annotations)) return finish(true, match);
      // Another request has joined without waiting, so the server is not ended.
      if ((match?.state === "Running" || match?.address) && due.hasPassed) return finish(false, match);
    }
    abandon(request.metadata.namespace ?? "", status, call);
    const timeout = statusFailure("Timeout", `game server ${status.gameServerName} has not loaded yet`);
    return failed(call.signal.aborted ? failureOf(call.signal.reason) : timeout, true);
  };

  /** Allocates and waits, on one server after another, until a game loads or the tries run out. */
  const run = async (request: GameServerAllocation, received: Call): Promise<Outcome> => {
    const first: Call = { ...received, caller: { ...received.caller, loadId: randomUUID() } };
    const { waitSeconds = 0, exclusiveKey } = request.spec ?? {};
    // A world opens again only once its game has stopped.
    const waitMs = 1000 * (exclusiveKey ? MAX_WAIT_SECONDS : waitSeconds);
    let timeout: Outcome | undefined;
    for (let tries = 1, call = first; ; tries++) {
      const outcome = await allocate(request, call);
      if (timeout && outcome.type === "refused" && outcome.failure.code === "ResourceExhausted") return timeout;
      if (outcome.type !== "allocated") return outcome;
      const result = await wait(request, outcome.response, call);
      if (typeof result !== "string") return result;
      const server = `game server ${outcome.response.status?.gameServerName}`;
      if (result === "MatchEnded")
        return refused(refusal("Gone", "SERVER_ENDED", `the match was ended while ${server} was loading`).failure);
      timeout = loadTimeout(request, server, result, tries);
      const maxTries = suspectsParameters(request, result) ? MAX_FAILED_LAUNCHES : MAX_SERVERS;
      if (tries >= maxTries || call.deadline.remainingMs < MIN_TRY_MS) return timeout;
      call = { ...first, arrived: clock.monotonic(), waitUntil: first.deadline.minus(MIN_TRY_MS).atMost(waitMs) };
    }
  };

  return async (request, call) => {
    const { spec = {}, metadata } = request;
    // The cluster that forwarded a request waits for its load.
    if (!spec.loadSeconds || spec.confirm || call.dryRun || isForwarded(spec)) return allocate(request, call);
    const { viaApiServer, holdsApiSlot } = call.caller;
    if (viaApiServer && spec.loadSeconds + (spec.waitSeconds ?? 0) > MAX_WAIT_SECONDS) {
      const message = `spec.loadSeconds and spec.waitSeconds must add up to at most ${MAX_WAIT_SECONDS} on the Kubernetes API`;
      return refused(statusFailure("BadRequest", message));
    }
    const limit = holdsApiSlot ? inApiServer : direct;
    const { namespace = "" } = metadata;
    const release = limit.take(namespace, fleetsOf(namespace, convertSelectors(request).spec ?? {}));
    if (!release) return refused(overloaded(`requests with loadSeconds: this replica holds at most ${limit.max}`));
    return run(request, viaApiServer ? { ...call, deadline: call.deadline.atMost(API_SERVER_MS) } : call).finally(
      release,
    );
  };
}

/** Whether the request's launch parameters may have caused this end. */
const suspectsParameters = ({ spec = {} }: GameServerAllocation, endReason: string): boolean =>
  hasParameters(spec) && FAILED_LAUNCHES.includes(endReason);

/** The `LOAD_TIMEOUT` refusal, after `server` was the last of `tries` that did not load. */
function loadTimeout(request: GameServerAllocation, server: string, endReason: string, tries: number): Outcome {
  const limit = endReason === "LoadTimeout" ? ` within ${request.spec?.loadSeconds}s` : "";
  const parameters = suspectsParameters(request, endReason) ? Object.keys(request.spec?.parameters ?? {}).join() : "";
  const hint = parameters && `, so ${SUSPECTED_PARAMETERS} ${parameters}`;
  const message = `no server loaded${limit}: ${tries} tried, and ${server} ended with the reason ${endReason}${hint}`;
  return refused(refusal("Gone", "LOAD_TIMEOUT", message, parameters ? { parameters } : {}).failure);
}
