/** Records what each GameServer holds for its players, and which build is rolled out, whenever that changes. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { versionOf } from "#tests/controller-harness/changes.ts";
import type { Settings } from "../judge/history.ts";
import { INITIAL_SCORE } from "../records.ts";
import { countOf, stateOf } from "../server-oracle.ts";
import type { Workload } from "../simulation.ts";
import { LAST_ALLOCATED, LOCK, MATCH_UID, REQUEST, TICKET } from "./awkward-game.ts";
import type { Context } from "./context.ts";

function valuesOf(server: GameServer | undefined): Settings {
  const { labels = {}, annotations = {} } = server?.metadata ?? {};
  const values = {
    locked: labels[LOCK] === "true",
    rooms: countOf(server, "rooms"),
    score: server?.status?.counters?.score && countOf(server, "score") - INITIAL_SCORE,
    teams: server?.status?.lists?.teams?.values?.join(),
    claimed: annotations["agones.dev/sdk-claimed"],
    loaded: annotations["agones.dev/sdk-loaded"],
    result: annotations["agones.dev/sdk-result"],
  };
  return Object.fromEntries(Object.entries(values).flatMap(([key, value]) => (value ? [[key, `${value}`]] : [])));
}

export function recordRollouts({ record }: Context, region: string): (fleet: Fleet) => void {
  let last: string | undefined;
  return ({ metadata, spec, status }) => {
    const { phase, observedGeneration } = status?.rollout ?? {};
    const build = versionOf(spec.template);
    // A change of the replicas leaves a complete rollout complete until the controller says otherwise.
    const isSeen = observedGeneration === metadata.generation || build === last;
    const complete = phase === "Complete" && isSeen ? build : undefined;
    if (complete !== last) record({ type: "rolled", region, complete });
    last = complete;
  };
}

export function recordVersions({ record }: Context, region: string): Workload["observe"] {
  const [states, contents] = [new Map<string, string>(), new Map<string, string>()];
  return (server, stored, by) => {
    const state = stateOf(stored) ?? "";
    if (/^(PortAllocation|Creating|Starting)$/.test(state)) return;
    const { [REQUEST]: request, [TICKET]: ticket, [LAST_ALLOCATED]: allocation } = stored?.metadata.annotations ?? {};
    const content = {
      state,
      build: stored && versionOf(stored),
      request,
      allocation,
      uid: stored?.metadata.annotations?.[MATCH_UID],
      seats: stored?.status?.lists?.players?.values ?? [],
      values: valuesOf(stored),
    };
    const text = JSON.stringify(content);
    if (text !== contents.get(server)) record({ type: "stored", server, by, ...content });
    contents.set(server, text);
    if (state === states.get(server) || state === "RequestReady") return;
    states.set(server, state);
    record({
      type: "became",
      server,
      state,
      region,
      match: state === "Allocated" && ticket === request ? ticket : undefined,
    });
  };
}
