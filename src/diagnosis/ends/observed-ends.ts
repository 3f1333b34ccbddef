/** The ended servers and matches of a cluster that is being watched. A record wins over what the watch has shown. */
import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { Ending, GameServerRecord } from "#api/endings/record.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { MATCH_LABEL } from "#rules/match/names.ts";
import type { Clock } from "#runtime/clock.ts";
import { decideMatchEnd, hasMatchFailed, type MatchEnd } from "./decide-match-end.ts";
import { describeMatchEnd, knownReason } from "./describe-end.ts";
import { type KnownMatch, matchKey, type ObservedMatch, ObservedMatches } from "./observed-matches.ts";
import { type Informers, type ObservedServer, ObservedServers, rankOf } from "./observed-servers.ts";

export interface ServerEnd {
  readonly namespace: string;
  readonly ending: Ending;
  /** The end of the match in which it ended. */
  readonly match: MatchEnd | undefined;
  readonly isFailedMatch: boolean;
  readonly observed: ObservedServer | undefined;
  readonly record: GameServerRecord | undefined;
}

export interface EndedMatch {
  readonly match: KnownMatch;
  readonly end: MatchEnd;
  readonly summary: string;
  readonly hasFailed: boolean;
}

const startOf = ({ matchStartedAt = "" }: Ending): number | undefined => Date.parse(matchStartedAt) || undefined;
const keyOf = (ending: Ending): string => matchKey(ending.gameServerUID, startOf(ending));

export class ObservedEnds {
  readonly servers: ObservedServers;
  readonly matches: ObservedMatches = new ObservedMatches();
  readonly #records: Informer<GameServerRecord>["lister"];

  constructor(
    informers: Informers & { readonly records: Informer<GameServerRecord> },
    clock: Clock,
    signal: AbortSignal,
  ) {
    informers.records.addIndex("uid", ({ spec }) => [spec.gameServerUID]);
    this.#records = informers.records.lister;
    this.servers = new ObservedServers(informers, clock, signal);
    informers.gameServers.addHandler({
      update: (server, old) => this.matches.observe(old, server, clock.now()),
      delete: (server) => this.matches.observe(server, undefined, clock.now()),
    });
  }

  /** Undefined if the server is still running, or unknown. */
  serverEnd(uid: string): ServerEnd | undefined {
    const observed = this.servers.get(uid);
    const seen = observed && this.servers.reportOf(observed);
    const [record] = this.#records.byIndex("uid", uid);
    const { exitCode, signal, output } = seen?.ending ?? {};
    const known = record ? { exitCode, signal, output, ...record.spec } : seen?.ending;
    if (!known) return undefined;
    const { answer, match: own } = (known.inMatch && this.matches.get(keyOf(known))) || {};
    // The match service may have seen what this watch has missed.
    const reason = !record && answer?.outcome && (knownReason(answer.endReason) ?? knownReason(answer.endCause));
    const ending = reason ? { ...known, reason, stopFailure: answer.stopFailure || known.stopFailure } : known;
    const match = ending.inMatch ? decideMatchEnd({ answer, ending, seen: own?.end }) : undefined;
    const namespace = record?.metadata.namespace ?? seen?.namespace ?? "";
    return { namespace, ending, match, isFailedMatch: !!match && hasMatchFailed(match, ending), observed, record };
  }

  /** Of a namespace, or of all: failures during a match, then other failures, then the rest, each newest first. */
  serverEnds(namespace: string): ServerEnd[] {
    const uids = new Set([
      ...this.#records.list().map(({ spec }) => spec.gameServerUID),
      ...this.servers.gone.map(({ server }) => server.metadata.uid ?? ""),
    ]);
    return [...uids]
      .flatMap((uid) => this.serverEnd(uid) ?? [])
      .filter((each) => !namespace || each.namespace === namespace)
      .sort(({ ending: a }, { ending: b }) => rankOf(a) - rankOf(b) || Date.parse(b.endedAt) - Date.parse(a.endedAt));
  }

  endedMatches(namespace: string): EndedMatch[] {
    const recorded = this.#records.list().filter(({ spec }) => spec.inMatch);
    const distinct = new Map<string, Pick<ObservedMatch, "match" | "answer">>([
      ...recorded.map((record) => [keyOf(record.spec), { match: recordedMatch(record) }] as const),
      ...this.matches.all,
    ]);
    return [...distinct].flatMap(([key, { match, answer }]) => {
      if (namespace && match.namespace !== namespace) return [];
      const last = this.serverEnd(serverUidOf(match.matchUid))?.ending;
      // A server's ending is only about its last match. A reused server's failed stop is recorded after that match.
      const ending = last && (last.inMatch ? keyOf(last) === key : last.matchUid === match.matchUid) ? last : undefined;
      const end = decideMatchEnd({ answer, ending, seen: match.end });
      // Only a watch sees the exit after a normal end, so `why` would not show it.
      const shown = end.outcome !== "Failed" && ending?.exitCode === 0 ? { ...ending, exitCode: undefined } : ending;
      return { match, end, summary: describeMatchEnd(end, shown), hasFailed: hasMatchFailed(end, ending) };
    });
  }
}

/** A record has only labels, which hold a digest in place of a name that is no label value. */
function recordedMatch({ metadata: { namespace = "" }, spec }: GameServerRecord): KnownMatch {
  const { [MATCH_LABEL]: matchId = "", [WORLD_LABEL]: world } = spec.labels ?? {};
  return {
    namespace,
    gameServerName: spec.gameServerName,
    fleet: spec.fleetName ?? "",
    matchUid: spec.matchUid ?? spec.gameServerUID,
    matchId,
    matchLabels: [matchId],
    world,
    run: spec.run,
    sharesOutput: !spec.onlyMatch,
    startedAt: startOf(spec),
  };
}
