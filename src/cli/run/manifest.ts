/** The Fleet that `run` applies. */
import { defaultStrategy } from "#api/agones/defaults.ts";
import type { FleetStrategy } from "#api/agones/fleet/fleet.ts";
import type { Launch } from "#api/agones/gameserver/launch.ts";
import { CONTAINER_PORT, countersFor, MAX_MATCHES, memorySettings } from "../game-options.ts";
import type { RunOptions } from "./options.ts";

/** An update gets no defaults for part of a strategy, so this states all of it. */
export function strategyFor({ strategy }: RunOptions, stored: FleetStrategy | undefined): FleetStrategy | undefined {
  const type = strategy ?? (stored?.type === "Recreate" ? "Recreate" : undefined);
  return type && defaultStrategy({ type, ...(stored?.rollingUpdate && { rollingUpdate: stored.rollingUpdate }) });
}

export function manifest(
  fleet: string,
  image: string,
  {
    replicas,
    protocol,
    minReadySeconds,
    strategy,
    env,
    reuse,
    launch,
    ...options
  }: Partial<Omit<RunOptions, "strategy">> & { strategy?: FleetStrategy; launch?: Launch },
) {
  const counters = countersFor(options);
  const memory = memorySettings(options);
  const container = {
    name: "game-server",
    image,
    ...(env && { env }),
    ...(options.console && { stdin: true }),
    ...(memory && { resources: memory.resources }),
  };
  return {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name: fleet },
    spec: {
      replicas,
      minReadySeconds,
      ...(strategy && { strategy }),
      template: {
        spec: {
          ports: [{ name: "default", portPolicy: "Dynamic", containerPort: CONTAINER_PORT, protocol }],
          ...(counters && { counters }),
          ...(reuse && { reuse: { maxMatches: MAX_MATCHES } }),
          ...(launch && { launch }),
          template: { ...(memory && { metadata: memory.metadata }), spec: { containers: [container] } },
        },
      },
    },
  };
}
