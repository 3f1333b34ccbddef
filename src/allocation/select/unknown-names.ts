/** Tells a request that found no server if its namespace or fleet does not exist, or if its seats or parameters fit no server. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import { type GameServerAllocation, GROUP } from "#api/allocation/gameserverallocation.ts";
import { NAMESPACES } from "#api/core/resources.ts";
import { isDns1123Label } from "#api/meta/names.ts";
import { shown } from "#api/meta/quote.ts";
import { invalidObject } from "#api/meta/status.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { hasParameters, parameterErrors, templateMatcher } from "#rules/allocation/parameters.ts";
import { fleetsNamedBy } from "#rules/allocation/selectors.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import { isInMatch } from "#rules/match/read.ts";
import type { Runnable } from "#runtime/runnable.ts";
import type { Step } from "../outcome.ts";
import { misspelled } from "../protocol/mistakes.ts";
import { TEST_NAMESPACE } from "../protocol/test-allocation.ts";
import { Existence, type ExistenceOptions } from "./existence.ts";
import { whySeatsNeverFit } from "./seat-capacity.ts";

/** A request that names more is not looked into. */
const MAX_FLEETS = 10;
const MAX_COMPARED_FLEETS = 100;
const UNEXPLAINED: readonly Reason[] = ["NO_SERVER", "WORLD_NOT_FOUND"];

export interface UnknownNamesOptions extends ExistenceOptions {
  /** Without it, only Fleet objects count, and not servers that merely have a fleet's label. */
  readonly gameServers?: Pick<Informer<GameServer>, "addHandler">;
}

export class UnknownNames {
  readonly runnables: readonly Runnable[];
  readonly #fleets: Existence;
  readonly #namespaces: Existence;
  /** By namespace, fleet label and name. A name that has servers needs no lookup, so a full fleet costs nothing. */
  readonly #servers = new Map<string, Map<string, Map<string | undefined, GameServer>>>();

  constructor(options: UnknownNamesOptions) {
    this.#fleets = new Existence(FLEETS, options);
    this.#namespaces = new Existence(NAMESPACES, options);
    this.runnables = [this.#fleets, this.#namespaces];
    options.gameServers?.addHandler({
      add: (server) => this.#set(server),
      update: (server, old) => {
        if (fleetOf(server) !== fleetOf(old)) this.#delete(old);
        this.#set(server);
      },
      delete: (server) => this.#delete(server),
    });
  }

  /** Parameters that no template takes are refused at once, so that they neither wait nor make an autoscaler add servers. */
  readonly checkParameters: Step = async (request, call, next) => {
    if (request.spec?.confirm || !hasParameters(request.spec ?? {})) return next(request, call);
    this.#refuseParameters(request);
    const outcome = await next(request, call);
    // A fleet that had no server may have one now.
    if (outcome.type === "refused" && outcome.failure.state === "UnAllocated") this.#refuseParameters(request);
    return outcome;
  };

  #refuseParameters({
    metadata: { name = "", namespace = "" },
    spec: { selectors = [], parameters = {} } = {},
  }: GameServerAllocation): void {
    const byFleet = this.#servers.get(namespace);
    const groups = fleetsNamedBy(selectors)?.map((fleet) => byFleet?.get(fleet)) ?? [...(byFleet?.values() ?? [])];
    const isTaken = templateMatcher(parameters);
    let refusing: GameServer | undefined;
    for (const servers of groups) {
      // A fleet without servers may start one that takes them.
      if (!servers) return;
      for (const server of servers.values()) {
        if (isTaken(server)) return;
        // A running match may be all that is left of an old template.
        if (!isInMatch(server) && (server.spec.launch || !refusing?.spec.launch)) refusing = server;
      }
    }
    if (refusing)
      throw invalidObject(GROUP, "GameServerAllocation", name, parameterErrors(refusing.spec.launch, parameters));
  }

  /** A request waits first if it asks to, because its fleet may be about to be created. */
  readonly explainRefusal: Step = async (request, call, next) => {
    const outcome = await next(request, call);
    if (outcome.type === "allocated") return outcome;
    const { failure } = outcome;
    if (failure.state !== "UnAllocated" || !UNEXPLAINED.includes(failure.info.reason) || call.isSearch) return outcome;
    const info = await this.#find(request, () => call.deadline.remainingMs / 2);
    return info ? { ...outcome, failure: { ...failure, info } } : outcome;
  };

  async #find({ metadata, spec }: GameServerAllocation, limitMs: () => number): Promise<ErrorInfo | undefined> {
    const { namespace = "" } = metadata;
    if (namespace === TEST_NAMESPACE) return undefined;
    if (isDns1123Label(namespace).length > 0) return unknownNamespace(namespace);
    const named = fleetsNamedBy(spec?.selectors ?? []) ?? [];
    const fleets = named.length > MAX_FLEETS ? [] : named;
    const hasServers = (): boolean => fleets.some((fleet) => this.#servers.get(namespace)?.has(fleet));
    if (hasServers()) return whySeatsNeverFit(spec ?? {}, fleets, this.#servers.get(namespace));
    const missing = await Promise.all(fleets.map((fleet) => this.#fleets.isMissing(namespace, fleet, limitMs())));
    if (missing.includes(false)) return undefined;
    if (!this.#servers.has(namespace) && (await this.#namespaces.isMissing("", namespace, limitMs())))
      return unknownNamespace(namespace);
    const [fleet] = fleets;
    if (fleet === undefined || hasServers()) return undefined;
    const what = `fleet ${shown(fleet)} not found in namespace ${shown(namespace)}`;
    const { message } = misspelled("UnknownValue", what, fleet, this.#fleets.namesIn(namespace, MAX_COMPARED_FLEETS));
    return { reason: "UNKNOWN_FLEET", metadata: { namespace, fleet, message } };
  }

  #set(server: GameServer): void {
    const { namespace = "", name } = server.metadata;
    const fleets = this.#servers.getOrInsertComputed(namespace, () => new Map());
    fleets.getOrInsertComputed(fleetOf(server), () => new Map()).set(name, server);
  }

  #delete(server: GameServer): void {
    const { namespace = "", name } = server.metadata;
    const fleets = this.#servers.get(namespace);
    const servers = fleets?.get(fleetOf(server));
    if (servers?.delete(name) && servers.size === 0) fleets?.delete(fleetOf(server));
    if (fleets?.size === 0) this.#servers.delete(namespace);
  }
}

/** No other name is suggested, because the caller may have no access to it. */
const unknownNamespace = (namespace: string): ErrorInfo => ({
  reason: "UNKNOWN_NAMESPACE",
  metadata: {
    namespace: namespace.slice(0, 63).toWellFormed(),
    message: namespace ? `namespace ${shown(namespace)} not found` : "the request has no namespace",
  },
});
