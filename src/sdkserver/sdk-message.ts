/** Converts a GameServer to its SDK protocol message. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { mapValues } from "#api/meta/json.ts";
import type { GameServerSchema } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { isTestServer } from "#rules/gameserver/launch.ts";
import { annotationsForGame } from "#rules/match/game-view.ts";

export type SdkGameServer = MessageInitShape<typeof GameServerSchema>;

/** Go's zero time in Unix seconds, which clients see if the creation time is unset. */
const ZERO_TIME = -62135596800n;

/** Players only with PlayerTracking, counters and lists only with CountsAndLists. */
export function toSdkGameServer(server: GameServer, gates: FeatureGates): SdkGameServer {
  const { metadata, spec, status } = server;
  const { health } = spec;
  const players = gates.PlayerTracking ? status?.players : undefined;
  return {
    objectMeta: {
      name: metadata.name,
      namespace: metadata.namespace,
      uid: metadata.uid,
      resourceVersion: metadata.resourceVersion,
      generation: BigInt(metadata.generation ?? 0),
      creationTimestamp: seconds(metadata.creationTimestamp) ?? ZERO_TIME,
      deletionTimestamp: seconds(metadata.deletionTimestamp) ?? 0n,
      annotations: annotationsForGame(server),
      labels: { ...metadata.labels },
    },
    spec: {
      health: {
        disabled: health?.disabled,
        periodSeconds: health?.periodSeconds,
        failureThreshold: health?.failureThreshold,
        initialDelaySeconds: health?.initialDelaySeconds,
      },
    },
    status: {
      // A test server never becomes Ready, but its game may wait for that before it pings.
      state: status?.state === "RequestReady" && isTestServer(server) ? "Ready" : status?.state,
      address: status?.address,
      addresses: (status?.addresses ?? []).map(({ type, address }) => ({ type, address })),
      ports: (status?.ports ?? []).map(({ name, port }) => ({ name, port })),
      ...(players && { players: { count: players.count, capacity: players.capacity, ids: [...(players.ids ?? [])] } }),
      ...(gates.CountsAndLists && countsAndLists(status)),
    },
  };
}

const countsAndLists = (status: GameServer["status"]) => ({
  counters: mapValues(status?.counters, ({ count, capacity }) => ({ count, capacity })),
  lists: mapValues(status?.lists, ({ capacity, values }) => ({ capacity, values: [...(values ?? [])] })),
});

function seconds(timestamp: string | null | undefined): bigint | undefined {
  const ms = Date.parse(timestamp ?? "");
  return Number.isNaN(ms) ? undefined : BigInt(Math.floor(ms / 1000));
}
