/** One allocation's view of the servers that its match ID has, or recently had, in every cluster. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { GameServerAllocation, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { MatchRequestSchema, type MatchServer } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { fleetsNamedBy } from "#rules/allocation/selectors.ts";
import { MATCH_UID_ANNOTATION } from "#rules/match/keys.ts";
import { isUnusedBeside, type MarkChange } from "#rules/match/marks.ts";
import type { Call } from "../../call.ts";
import { isLocal, type Place } from "../clusters/places.ts";
import { byPrecedence } from "../messages.ts";
import type { Input, Output } from "../service.ts";

/** The timeout of a lookup. A cluster that hangs delays a new match by this much, until it counts as down. */
const LOOKUP_MS = 500;
const MARK_MS = 1000;

export type Located = MatchServer & { readonly place: Place };

/**
 * Finds and marks those servers. No method rejects, because the keys still keep a match together while a cluster is
 * silent or has an earlier version.
 */
export class MatchServers {
  /** The servers that `find` has found, the best first. */
  all: readonly Located[] = [];
  readonly places: readonly Place[];
  readonly #matchId: string;
  readonly #fleets: readonly string[] | undefined;
  readonly #isLocalOnly: boolean;
  /**
   * Whether to ask clusters that have lost their API server. Their caches keep a repeat from splitting its match, but
   * must not hold back a replacement or a confirmation.
   */
  readonly #asksFrozenCaches: boolean;
  readonly #call: Call;

  constructor(matchId: string, { spec = {} }: GameServerAllocation, places: readonly Place[], call: Call) {
    this.places = places;
    this.#matchId = matchId;
    this.#fleets = fleetsNamedBy(spec.selectors ?? []);
    this.#asksFrozenCaches = !spec.excludeServers?.length && !spec.confirm;
    this.#isLocalOnly = !spec.multiClusterSetting?.enabled && !spec.excludeServers?.length;
    this.#call = call;
  }

  get running(): Located[] {
    return this.all.filter(({ state }) => state === "Running");
  }

  /** The running servers that a later generation has superseded. */
  get superseded(): Located[] {
    const [best, ...others] = this.running;
    return others.filter(({ fleet, generation }) => fleet === best?.fleet && generation < best.generation);
  }

  /** Whether a server is superseded, and known to have no players. */
  isUnused(server: Located): boolean {
    const [best] = this.running;
    return best !== undefined && this.superseded.includes(server) && isUnusedBeside(server, best);
  }

  /** Asks the clusters for the ID's servers, and updates `all`. A cluster that does not respond keeps its earlier entries. */
  async find(namespace: string, cacheOnly: boolean): Promise<void> {
    const fleet = this.#fleets?.length === 1 ? this.#fleets[0] : "";
    const replies = this.places
      .filter((place) => (this.#isLocalOnly ? isLocal(place) && place.namespace === namespace : this.#asks(place)))
      .map(async (place) => {
        const forwarded = { cacheOnly: cacheOnly || place.lookups === "cache" };
        const reply = await this.#send(place, "resolveMatch", { fleet, forwarded }, LOOKUP_MS);
        return (
          reply?.servers.map((server) => ({ ...server, place })) ?? this.all.filter((each) => each.place === place)
        );
      });
    this.all = (await Promise.all(replies))
      .flat()
      .filter((server) => this.#fleets?.includes(server.fleet) ?? true)
      // The call that took a server just before the outage can still fail over.
      .filter(({ place, nonce }) => !(place.lookups === "cache" && nonce && nonce === this.#call.caller.hint?.nonce))
      .sort(byPrecedence);
  }

  #asks({ lookups }: Place): boolean {
    return lookups === "all" || (lookups === "cache" && this.#asksFrozenCaches);
  }

  /** Marks servers as replaced, in `all` and in their clusters. */
  async replace(servers: readonly Located[]): Promise<void> {
    this.all = this.all.map((each) => (servers.includes(each) ? { ...each, state: "Replaced" } : each));
    await Promise.all(
      servers
        .filter(({ place }) => place.lookups !== "cache")
        .map(({ place, gameServerName, matchUid }) =>
          this.#send(place, "markMatch", { gameServerName, matchUid, replaced: true }, MARK_MS),
        ),
    );
  }

  /** Marks the server of an allocation's result. */
  async mark({ gameServerName, source, metadata }: GameServerAllocationStatus, mark: MarkChange): Promise<void> {
    const fields = { gameServerName, matchUid: metadata?.annotations?.[MATCH_UID_ANNOTATION], ...mark };
    const places = this.places.filter(({ sources }) => sources.includes(source));
    await Promise.all(places.map((place) => this.#send(place, "markMatch", fields, MARK_MS)));
  }

  /** Calls one place, within `limitMs` and a share of the caller's time. Resolves with undefined on any failure. A dry run marks nothing. */
  #send<M extends "resolveMatch" | "markMatch">(
    place: Place,
    method: M,
    fields: Omit<MessageInitShape<typeof MatchRequestSchema>, "$typeName" | "$unknown">,
    limitMs: number,
  ): Promise<Output<M> | undefined> {
    const call = this.#call;
    if (method === "markMatch" && call.dryRun) return Promise.resolve(undefined);
    // A call that has been retrying there must not overlook its match because its time runs short.
    const share = method === "resolveMatch" && place.lookups === "cache" && call.caller.hint?.retryMs ? 1 : 1 / 4;
    const deadline = call.deadline.atMost(Math.min(limitMs, share * call.deadline.remainingMs));
    const named = { namespace: place.namespace, matchId: this.#matchId, forwarded: {}, ...fields };
    const request = create(MatchRequestSchema, named) as Input<M>;
    return deadline
      .run(call.signal, (signal) => place.serve(method, request, { ...call, deadline, signal, callerName: "" }))
      .catch(() => undefined);
  }
}
