/** The fleets, matches and text that the set-ups share. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { stringifyJson } from "#api/meta/json.ts";
import type { AllocateRequest, Allocation } from "../../clients/node/src/index.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { until } from "../cluster.ts";
import type { Stage } from "./stage.ts";

const TIMEOUT_MS = 240_000;

export const range = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

export const record = <T>(count: number, prefix: string, make: (index: number) => T): Record<string, T> =>
  Object.fromEntries(range(count, (index) => [`${prefix}-${index}`, make(index)]));

export const inParallel = (count: number, work: (index: number) => Promise<unknown>): Promise<unknown> =>
  msPerOperation(count, 8, work);

/** A name with wide, combining and right-to-left characters. */
export const wideName = (index: number): string => `${["勇者", "Zoe\u0308", "🧑‍🚀", "لاعب"][index % 4]}-${index}`;

export interface FleetParts {
  readonly image?: string;
  /** Its games are real processes. By default, they run on the simulated nodes. */
  readonly isReal?: boolean;
  readonly metadata?: object;
  readonly fleet?: object;
  readonly serverMetadata?: object;
  readonly server?: object;
  readonly container?: object;
}

export function fleetOf(name: string, replicas: number, parts: FleetParts = {}): Fleet {
  const pod = {
    containers: [{ name: "game", image: parts.image ?? "game:1", ...parts.container }],
    ...(!parts.isReal && { nodeSelector: { simulated: "true" } }),
  };
  const server = {
    ports: [{ name: "game", containerPort: 7777 }],
    health: { disabled: true },
    lists: { players: { capacity: 100n } },
    template: { spec: pod },
    ...parts.server,
  };
  return {
    ...{ apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name, namespace: "default", ...parts.metadata } },
    spec: { replicas, template: { metadata: parts.serverMetadata ?? {}, spec: server }, ...parts.fleet },
  };
}

export const manifestOf = (objects: readonly object[]): string =>
  objects.map((each) => stringifyJson(each)).join("\n---\n");

export const untilFleet = (stage: Stage, name: string, holds: (fleet: Fleet) => boolean): Promise<void> =>
  until(async () => holds(await stage.api.get(FLEETS, "default", name)), TIMEOUT_MS);

/** Waits until each of the fleet's servers is Ready or Allocated. */
export const untilFull = (stage: Stage, name: string): Promise<void> =>
  untilFleet(
    stage,
    name,
    ({ spec, status }) => (status?.readyReplicas ?? 0) + (status?.allocatedReplicas ?? 0) === spec.replicas,
  );

export async function addFleet(stage: Stage, fleet: Fleet): Promise<void> {
  await stage.api.create(FLEETS, fleet);
  await untilFull(stage, fleet.metadata.name ?? "");
}

/** Starts a match with a new ID. */
export async function startMatch(stage: Stage, request: AllocateRequest): Promise<Allocation> {
  const matchId = `${wideName(stage.matches.length)}-${crypto.randomUUID()}`;
  const match = await stage.allocator.allocate({ matchId, waitSeconds: 50, ...request });
  stage.matches.push(match);
  return match;
}

/** Sets `{match}`, `{server}` and `{uid}`. */
export function nameMatch(stage: Stage, { matchId = "", name, matchUid = "" }: Allocation): void {
  Object.assign(stage.names, { match: matchId, server: name, uid: matchUid });
}

/** A match as a gRPC request names it. */
export const byId = ({ matchId = "" }: Allocation) => ({ matchId });
export const byUid = ({ name, matchUid = "" }: Allocation) => ({ gameServerName: name, matchUid });

/** A game in one small process: it calls Ready, and then runs `rest`. */
export const gameScript = (rest: string): string => `#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/$AGONES_SDK_HTTP_PORT
printf 'POST /ready HTTP/1.1\\r\\nHost: localhost\\r\\nContent-Length: 2\\r\\n\\r\\n{}' >&3
read -r <&3
exec 3<&-
${rest}
`;
