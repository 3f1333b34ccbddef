/** Gives a request with a match ID its current server, or a replacement. maintainers/adr/0027-a-match-id-has-one-current-server.md has the rules. */

import type { GameServerAllocation, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { MAX_EXCLUDED_SERVERS } from "#api/allocation/limits.ts";
import { chainsOf, type KeyChain, type Link } from "#rules/allocation/key-chain.ts";
import { searchOf } from "#rules/allocation/named-match.ts";
import { MATCH_UID_ANNOTATION } from "#rules/match/keys.ts";
import { isDelivered, isReplacedBy } from "#rules/match/marks.ts";
import { MATCH_LABEL, matchIdIn } from "#rules/match/names.ts";
import type { Call } from "../../call.ts";
import { failureOf } from "../../failure.ts";
import { endedServerIn } from "../../keys/confirm-claim.ts";
import { type Allocate, type Outcome, refused, type Step } from "../../outcome.ts";
import { hasForwardedLabel, isForwarded } from "../../protocol/forwarded-request.ts";
import type { FindPlaces } from "../clusters/places.ts";
import { refusal } from "../service.ts";
import {
  decideConfirmed,
  decideCurrent,
  decideKeyWithoutServer,
  decideRepeatedKey,
  decideUnusedKey,
  generationAfter,
  type Snapshot,
} from "./decide-server.ts";
import { type Located, MatchServers } from "./match-servers.ts";

const ENDED = refused(refusal("Gone", "SERVER_ENDED", "the match was ended during this call").failure);
const NOT_CACHED = refused(
  refusal("ServiceUnavailable", "UNAVAILABLE", "the match is running, but an allocator's cache does not show it yet")
    .failure,
);
/** How long a selector waits for a cache to show a match that the API server has. */
const CACHE_WAIT_MS = 1000;

/** The step that looks up a match ID's servers, and chooses the idempotency key and the cluster for the rest of the pipeline. */
export const currentServer =
  (placesOf: FindPlaces): Step =>
  async (request, call, next) => {
    const {
      spec = {},
      metadata: { namespace = "" },
    } = request;
    // A confirmation that is forwarded without a mark looks like a caller's own, and is treated alike.
    if (hasForwardedLabel(spec)) return next(request, call);
    const chains = chainsOf(request);
    const matchId = chains.length > 0 ? matchIdIn(spec.metadata) : searchOf(spec)[0]?.matchLabels?.[MATCH_LABEL];
    if (!matchId) return next(request, call);
    const places = await placesOf({ namespace, region: "" }, call).catch(() => []);
    const servers = new MatchServers(matchId, request, places, call);
    await servers.find(namespace, true);
    for (const chain of chainsOf(request, servers.all)) {
      const lost = lostServers(chain, request, call, servers);
      if (lost) return new MatchAllocation({ request, call, next, chain, servers, lost }).run();
    }
    // A caller with a key of its own manages its servers itself.
    return chains.length > 0 ? next(request, call) : selectByLabel(request, call, next, servers);
  };

/**
 * Runs a request that selects the match by its label. If it takes only running matches and no cache has this one, its refusal is
 * checked with the API servers. A request that also takes Ready servers is not checked, so that an empty fleet costs no reads.
 */
async function selectByLabel(
  request: GameServerAllocation,
  call: Call,
  next: Allocate,
  servers: MatchServers,
): Promise<Outcome> {
  const { spec = {}, metadata } = request;
  const send = (each: Call): Promise<Outcome> => next(excluding(request, servers.superseded), each);
  const isMiss = (outcome: Outcome): boolean =>
    outcome.type === "refused" && outcome.failure.info.reason === "NO_SERVER";
  const outcome = await send(call);
  const onlyJoins = spec.selectors?.every(({ gameServerState }) => gameServerState === "Allocated");
  if (!isMiss(outcome) || !onlyJoins || isForwarded(spec) || servers.running.length > 0) return outcome;
  await servers.find(metadata.namespace ?? "", false);
  if (servers.running.length === 0) return outcome;
  const waitUntil = call.deadline.atMost(Math.min(CACHE_WAIT_MS, call.deadline.remainingMs / 2));
  const second = await send({ ...call, waitUntil });
  return isMiss(second) ? NOT_CACHED : second;
}

/** The names of the servers that the caller has lost, sorted. Undefined if its key is not of this chain. */
function lostServers(
  chain: KeyChain,
  { spec = {} }: GameServerAllocation,
  { caller }: Call,
  { all }: MatchServers,
): string[] | undefined {
  const lost = [...new Set(spec.excludeServers)].sort();
  const keys = [chain.first, chain.avoiding(lost.join())];
  if (keys.includes(spec.idempotencyKey ?? "") || caller.hint?.id === chain.first) return lost;
  // A caller such as the Java snippet names the server only through its key.
  const named = all.find(({ gameServerName }) => chain.avoiding(gameServerName) === spec.idempotencyKey);
  if (!named) return undefined;
  return named.state === "Ended" || all.some(({ key }) => key === spec.idempotencyKey) ? lost : [named.gameServerName];
}

/** Adds servers to the request's `excludeServers`. */
function excluding(request: GameServerAllocation, servers: readonly Link[]): GameServerAllocation {
  if (servers.length === 0) return request;
  const names = new Set([...(request.spec?.excludeServers ?? []), ...servers.map((each) => each.gameServerName)]);
  return { ...request, spec: { ...request.spec, excludeServers: [...names].slice(0, MAX_EXCLUDED_SERVERS) } };
}

interface Context {
  readonly request: GameServerAllocation;
  readonly call: Call;
  readonly next: Allocate;
  readonly chain: KeyChain;
  readonly servers: MatchServers;
  readonly lost: readonly string[];
}

/**
 * One request with a match ID. It tries the ID's keys in order, until one leads to a running server or takes a new one.
 * It owns what the request has learned about the ID's servers, and decide-server.ts chooses each key from that.
 * A lookup or a mark that fails never fails the request.
 */
class MatchAllocation {
  readonly #context: Context;
  readonly #givenKey: string;
  /** The servers that keys have led to, and that no longer count. A cache may still show them as running. */
  readonly #skipped: Link[] = [];
  /** The cluster on which the client has given up, if its key shows one. Its players must get a game elsewhere. */
  readonly #avoidedCluster: string | undefined;
  #isFresh = false;

  constructor(context: Context) {
    const { request, chain, servers } = context;
    const key = request.spec?.idempotencyKey ?? "";
    this.#context = context;
    this.#givenKey = key;
    this.#avoidedCluster = servers.all.some((each) => each.key === key)
      ? undefined
      : servers.places.find(({ cluster }) => [0, 1, 2].some((times) => chain.avoiding(cluster, times) === key))
          ?.cluster;
  }

  /** Marks lost servers as replaced, and then allocates with the current server's key, or else with an unused one. */
  async run(): Promise<Outcome> {
    const { request, call, chain, servers, lost } = this.#context;
    if (request.spec?.confirm) return this.#confirm();
    while (!call.signal.aborted) {
      await servers.replace(servers.running.filter(({ gameServerName }) => lost.includes(gameServerName)));
      const highest = servers.running[0]?.generation ?? 0;
      await servers.replace(servers.superseded.filter(({ generation }) => isReplacedBy(generation, highest)));
      const current = decideCurrent(this.#now);
      if (!current && this.#wasEndedDuringCall) return ENDED;
      const key = current ? chain.keyOf(current) : decideKeyWithoutServer(this.#now);
      const outcome = await this.#send(key, current);
      if (await this.#isFinal(outcome, key, current)) return outcome;
      if (outcome.type === "allocated" && !decideCurrent(this.#now) && key === decideRepeatedKey(this.#now))
        return this.#replay(key);
    }
    return refused(failureOf(call.signal.reason));
  }

  /** Whether `outcome` goes to the caller, or another key must be tried. It also marks the server that the outcome names. */
  async #isFinal(outcome: Outcome, key: string, current: Located | undefined): Promise<boolean> {
    const { request, call, chain, servers, lost } = this.#context;
    if (outcome.type !== "allocated") {
      // The key belongs to an earlier request or another region, whose server the caches may not show yet.
      const { code, info, isPinnedElsewhere } = outcome.failure;
      const isTaken = code === "AlreadyExists" || info.reason === "BAD_POLICY" || isPinnedElsewhere;
      if (!isTaken || !(await this.#refresh())) return true;
      const found = decideCurrent(this.#now);
      return found ? found.matchUid === current?.matchUid : decideKeyWithoutServer(this.#now) === key;
    }
    const status = outcome.response.status as GameServerAllocationStatus;
    const { gameServerName, ended, replayed, metadata } = status;
    const mark = { key: key === chain.first ? "" : key, generation: generationAfter(lost) };
    if (ended || (replayed && lost.includes(gameServerName))) {
      if (!ended) await servers.mark(status, { key: mark.key, replaced: true });
      this.#skipped.push({ gameServerName, key: mark.key });
      await this.#refresh();
      return false;
    }
    const known = current?.matchUid === metadata?.annotations?.[MATCH_UID_ANNOTATION] ? current : undefined;
    // The call that took the server may still fail over, and would then let it time out.
    const isRepeat =
      Boolean(request.spec?.claimTimeoutSeconds && known?.nonce && known.nonce !== call.caller.hint?.nonce) &&
      !isDelivered(known?.generation ?? 0);
    if (isRepeat || mark.key !== (known?.key ?? "") || mark.generation > (known?.generation ?? 0))
      await servers.mark(status, { ...mark, replayed: isRepeat });
    return true;
  }

  /** Repeats the request as an ordinary one with this key. The response then says `ended`, unless the claim has timed out. */
  async #replay(idempotencyKey: string): Promise<Outcome> {
    const { request, call, next } = this.#context;
    const outcome = await next({ ...request, spec: { ...request.spec, idempotencyKey } }, call);
    // This marks a new server.
    await this.#isFinal(outcome, idempotencyKey, undefined);
    return outcome;
  }

  /** Confirms the caller's server. If that has ended, it follows the keys to the replacement. */
  async #confirm(): Promise<Outcome> {
    const { call, chain, servers } = this.#context;
    let server = decideConfirmed(this.#now, call.caller.hint?.server, (each) => servers.isUnused(each));
    let key = server ? chain.keyOf(server) : this.#givenKey;
    let ended: Outcome | undefined;
    for (const tried = new Set<string>(); ;) {
      const outcome = await this.#send(key, server);
      if (outcome.type === "allocated" || !["SERVER_ENDED", "UNKNOWN_KEY"].includes(outcome.failure.info.reason))
        return outcome;
      // The lookup misses the key's server if its cluster is silent, or has no lookup.
      const gameServerName = endedServerIn(outcome.failure.message);
      if (gameServerName) {
        ended ??= outcome;
        this.#skipped.push({ gameServerName, key: key === chain.first ? "" : key });
      }
      tried.add(key);
      await this.#refresh();
      server = decideCurrent(this.#now);
      key = server ? chain.keyOf(server) : decideUnusedKey(this.#now);
      if (tried.has(key)) return ended ?? outcome;
    }
  }

  /** Runs the rest of the pipeline with this key, in the cluster of `current` if there is one. */
  #send(idempotencyKey: string, current: Located | undefined): Promise<Outcome> {
    const { request, call, next, servers, lost } = this.#context;
    const replaced = request.spec?.confirm ? [] : servers.all.filter(({ state }) => state === "Replaced");
    const keyed = { ...request, spec: { ...request.spec, idempotencyKey } };
    const following = { followsMatch: true, nonce: call.caller.hint?.nonce, generation: generationAfter(lost) };
    return next(excluding(keyed, replaced), { ...call, ...following, home: current?.place });
  }

  /** Looks up the servers again, without the caches. It does so only once, and resolves with false after that. */
  async #refresh(): Promise<boolean> {
    if (this.#isFresh) return false;
    this.#isFresh = true;
    await this.#context.servers.find(this.#context.request.metadata.namespace ?? "", false);
    return true;
  }

  /** What the request knows at this moment. Any `await` can outdate it. */
  get #now(): Snapshot<Located> {
    const { request, call, chain, servers, lost } = this.#context;
    return {
      chain,
      lost,
      givenKey: this.#givenKey,
      servers: servers.all,
      skipped: this.#skipped,
      avoidedCluster: this.#avoidedCluster,
      mayRestart: call.caller.hint?.id === chain.first || Boolean(request.spec?.loadSeconds),
    };
  }

  /** Whether `EndMatch` ended the match after the client's first attempt. A retry must not start it again. */
  get #wasEndedDuringCall(): boolean {
    const { call, servers } = this.#context;
    const ageMs = call.caller.hint?.retryMs ?? 0;
    return servers.all.some(({ endReason, endedMsAgo }) => endReason === "MatchEnded" && endedMsAgo < ageMs);
  }
}
