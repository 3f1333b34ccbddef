/** A program built on Agones' Go types, which drop the fields that they do not know. It annotates objects with a Get and an Update. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { isJsonObject } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import { tried } from "#tests/controller-harness/nodes.ts";
import { stateOf } from "../server-oracle.ts";
import type { Simulation } from "../simulation.ts";
import type { Dice } from "../timeline.ts";
import type { Context } from "./context.ts";

/** `true` keeps a field whole. */
type Shape = { readonly [field: string]: Shape | true };

const fields = (names: string, nested: Shape = {}): Shape => ({
  ...Object.fromEntries(names.split(" ").map((name) => [name, true])),
  ...nested,
});

const SERVER = fields("container ports health scheduling template players counters lists eviction", {
  sdkServer: fields("logLevel grpcPort httpPort"),
});
const SET = fields("replicas allocationOverflow scheduling priorities", { template: { metadata: true, spec: SERVER } });
const COUNTS = fields("replicas readyReplicas reservedReplicas allocatedReplicas players counters lists");
const AGONES_TYPES: Readonly<Record<string, Shape>> = {
  GameServer: {
    spec: SERVER,
    status: fields("state ports address addresses nodeName reservedUntil players counters lists eviction"),
  },
  GameServerSet: { spec: SET, status: fields("shutdownReplicas", COUNTS) },
  Fleet: { spec: { ...SET, strategy: fields("type rollingUpdate") }, status: fields("allocations", COUNTS) },
  FleetAutoscaler: {
    spec: fields("fleetName policy sync"),
    status: fields("currentReplicas desiredReplicas lastScaleTime ableToScale scalingLimited lastAppliedPolicy"),
  },
};

function pruned(value: unknown, shape: Shape | true): unknown {
  if (shape === true || !isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(shape).flatMap(([name, inner]) => (name in value ? [[name, pruned(value[name], inner)]] : [])),
  );
}

function lostFields(before: unknown, after: unknown, path: string): string[] {
  if (after === undefined) return before === undefined ? [] : [path];
  if (!isJsonObject(before) || !isJsonObject(after)) return [];
  return Object.keys(before).flatMap((name) => lostFields(before[name], after[name], `${path}.${name}`));
}

type WithSpec = KubeObject & { readonly spec?: unknown };

async function annotate(
  { record, timeline }: Context,
  cluster: Simulation,
  type: ResourceType<WithSpec>,
  dice: Dice,
): Promise<void> {
  const { client } = cluster;
  const live = cluster.stored(`${type.group}/${type.plural}`).filter(({ metadata }) => !metadata.deletionTimestamp);
  const name = dice.pick(live)?.metadata.name;
  if (!name) return;
  const before = await client.get(type, "default", name);
  const annotations = { ...before.metadata.annotations, "example.com/seen": `${timeline.now}` };
  const typed = pruned(before, fields("apiVersion kind", AGONES_TYPES[type.kind])) as KubeObject & { status?: object };
  // Go writes these even when they are not set.
  if (type.kind === GAMESERVERS.kind) typed.status = { reservedUntil: null, players: null, ...typed.status };
  const updated = {
    type: "updated",
    kind: type.kind,
    server: type.kind === GAMESERVERS.kind ? name : undefined,
  } as const;
  try {
    const after = await client.update(type, { ...typed, metadata: { ...before.metadata, annotations } });
    record({ ...updated, lost: lostFields(before.spec, after.spec, "spec") });
  } catch (error) {
    if (!isConflict(error) && !isNotFound(error)) record({ ...updated, lost: [], error: `${error}` });
  }
}

/** Writes a server back unchanged, with the types of a language that omits nulls. It can ruin the server, so call it last. */
export async function updateWithoutNulls({ home, record }: Context): Promise<void> {
  const server = home.stored<GameServer>("agones.dev/gameservers").find((each) => stateOf(each) === "Ready");
  if (!server?.spec.launch) return;
  const typed = pruned(server, fields("apiVersion kind metadata", AGONES_TYPES.GameServer)) as GameServer;
  const { spec } = await home.client.update(GAMESERVERS, typed);
  record({ type: "updated", kind: "GameServer without nulls", lost: spec.launch ? [] : ["spec.launch"] });
}

export function startTypedUpdates(context: Context): void {
  const update = (types: readonly ResourceType<WithSpec>[]) => (dice: Dice) =>
    tried(annotate(context, dice.pick([...context.clusters.values()]), dice.pick(types), dice));
  if (context.has("typed-server-updates")) context.during("server updates", 1500, update([GAMESERVERS]));
  if (context.has("typed-fleet-updates"))
    context.during("fleet updates", 8000, update([FLEETS, GAMESERVERSETS, FLEETAUTOSCALERS]));
}
