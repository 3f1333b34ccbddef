/** A write to an object that is being deleted would be lost with it, so `apply` and `run` wait until it is gone. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { DEFAULT_GRACE_SECONDS } from "#api/core/pod.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { StadionError } from "./errors.ts";

/** Long enough for a game that is killed after the default grace period. */
const WAIT_SECONDS = DEFAULT_GRACE_SECONDS + 5;
const POLL_MS = 200;

const isServer = ({ apiVersion, kind }: KubeObject): boolean =>
  kind === GAMESERVERS.kind && apiVersion.startsWith(`${GAMESERVERS.group}/`);

const isGoing = (object: KubeObject): boolean =>
  isServer(object) ? isBeingDeleted(object as GameServer) : Boolean(object.metadata.deletionTimestamp);

export interface DeletionWaitOptions {
  readonly noted?: (note: string) => void;
  readonly signal?: AbortSignal;
  readonly clock?: Clock;
}

/** For one command, whose objects share the time limit. */
export class DeletionWait {
  readonly #options: DeletionWaitOptions;
  #leftMs = WAIT_SECONDS * 1000;

  constructor(options: DeletionWaitOptions = {}) {
    this.#options = options;
  }

  /** Reads an object until it is missing, or is not being deleted. Rejects with `StadionError` at the time limit. */
  async read<T extends KubeObject>(get: () => Promise<T | undefined>): Promise<T | undefined> {
    const { noted, signal, clock = systemClock } = this.#options;
    let object = await get();
    if (!object || !isGoing(object)) return object;
    const subject = `${object.kind} "${object.metadata.name}"`;
    const deadline = clock.monotonic() + this.#leftMs;
    if (this.#leftMs > 0)
      noted?.(`${subject} is being deleted. Waiting up to ${Math.ceil(this.#leftMs / 1000)} seconds until it is gone.`);
    while (object && isGoing(object)) {
      if (this.#leftMs <= 0)
        throw new StadionError(
          "Refused",
          `${subject} is still being deleted, ${reasonOf(object)}. It was not applied. Try again when it is gone`,
        );
      await clock.sleep(POLL_MS, signal);
      object = await get();
      this.#leftMs = deadline - clock.monotonic();
    }
    return object;
  }
}

function reasonOf(object: KubeObject): string {
  if (isServer(object)) return "because its game has not stopped yet";
  const { finalizers = [] } = object.metadata;
  return finalizers.length > 0 ? `and waits for the finalizer ${finalizers.join(", ")}` : "along with its contents";
}
