import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { isNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { type Transport, TransportError } from "#kube/transport/transport.ts";
import { createMissing } from "#operations/apply.ts";
import { StadionError } from "#operations/errors.ts";
import { waitForFleet } from "#operations/fleet-wait/wait-for-fleet.ts";
import { readManifests } from "#operations/manifests.ts";
import { Outage } from "#operations/outage.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Terminal } from "../output.ts";

export const QUICK_START_FLEET = "simple-game-server";

/** The fleet used in example commands. */
export interface ExampleFleet {
  readonly name: string;
  readonly replicas: number;
}

/** Prefers a fleet that has replicas, and among those the quick-start fleet. */
export function exampleOf(fleets: readonly Fleet[]): ExampleFleet | undefined {
  const examples = fleets.map(({ metadata, spec }) => ({ name: metadata.name ?? "", replicas: spec.replicas ?? 0 }));
  const wanted = examples.filter(({ replicas }) => replicas > 0);
  return wanted.find(({ name }) => name === QUICK_START_FLEET) ?? wanted[0] ?? examples[0];
}

const NAMESPACE = "default";
const TIMEOUT_MS = 120_000;

export interface QuickStartOptions {
  /** Path of the fleet's manifest. */
  readonly manifest: string;
  readonly dataDir: string;
  readonly transport: Transport;
  readonly client: Client;
  /** Called once the fleet exists. */
  readonly made: () => void;
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Creates the quick-start fleet unless it exists, and waits until it is Ready or deleted. After two minutes it only
 * warns: a failed start would stop the cluster, which may have players by then.
 */
export async function quickStart(options: QuickStartOptions): Promise<void> {
  const { manifest, transport, made, terminal } = options;
  const manifests = await readManifests(manifest);
  const outage = new Outage(options);
  for (;;) {
    options.signal.throwIfAborted();
    try {
      await createMissing(transport, manifests);
      break;
    } catch (error) {
      await outage.waitToRetry(error);
    }
  }
  made();
  const waiting = waitForFleet({ ...options, namespace: NAMESPACE, fleet: QUICK_START_FLEET, timeoutMs: TIMEOUT_MS });
  await waiting.catch((error: unknown) => {
    if (error instanceof TransportError || (error instanceof StadionError && error.code === "TimedOut"))
      terminal.err(`Warning: ${error.message}; the cluster is still running.`);
    else if (!isNotFound(error)) throw error;
  });
}
