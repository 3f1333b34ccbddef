import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { isConflict, isObjectNotFound, isRejected, type StatusError, unlessDeleted } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { includesWrite } from "./write-marks.ts";

export type WriteOutcome =
  /** `current` is the server as the API has it. */
  | { readonly type: "applied" | "conflict"; readonly current: GameServer }
  | { readonly type: "gone" }
  /**
   * `unfit`: this server cannot accept the change, but another may. `transient`: not applied, and worth retrying.
   * `denied`: this process may not update servers. `unknown`: the write may have been applied.
   */
  | { readonly type: "unfit" | "transient" | "denied" | "unknown"; readonly error: unknown };

export interface GuardedWrite {
  readonly base: GameServer;
  /** Has the resource version of `base`, and carries `mark`. */
  readonly wanted: GameServer;
  readonly mark: string;
  /** A newer version than `base` that makes a read unnecessary, if one is known. */
  readonly newer: () => GameServer | undefined;
  /** Whether any caller can still use the outcome. */
  readonly needed: () => boolean;
}

export interface WriteContext {
  readonly client: Pick<Client, "get" | "update">;
  readonly clock: Clock;
}

/** The delay before the next try, after this many consecutive failures. */
export const retryDelayMs = (failures: number): number => Math.min(1000, 5 * 2 ** failures);

/**
 * Replaces one version of a server and determines what happened. After a lost response the same write is sent again, which the
 * resource version makes safe, until it succeeds or a newer version shows whether it was applied. Never rejects.
 */
export async function writeServer(write: GuardedWrite, { client, clock }: WriteContext): Promise<WriteOutcome> {
  let inDoubt = false;
  for (let failures = 0; ; failures++) {
    try {
      return { type: "applied", current: await client.update(GAMESERVERS, write.wanted, { isWanted: write.needed }) };
    } catch (error) {
      if (isObjectNotFound(error)) return { type: "gone" };
      if (!isRejected(error)) inDoubt = true;
      else if (!inDoubt && !isConflict(error)) return { type: classify(error), error };
      const outcome = await inspect(write, client, inDoubt, error);
      if (outcome) return outcome;
      if (failures > 0) await clock.sleep(retryDelayMs(failures));
      if (!write.needed()) return { type: "unknown", error };
    }
  }
}

/** Reads the server after a failed write. Returns undefined while the write could still be applied. */
async function inspect(
  { base, mark, newer }: GuardedWrite,
  client: WriteContext["client"],
  inDoubt: boolean,
  cause: unknown,
): Promise<WriteOutcome | undefined> {
  const { namespace = "", name = "", uid } = base.metadata;
  try {
    const current = newer() ?? (await unlessDeleted(client.get(GAMESERVERS, namespace, name)));
    if (!current || current.metadata.uid !== uid) return { type: "gone" };
    if (!isNewerVersion(current, base)) return inDoubt ? undefined : { type: "conflict", current };
    const applied = includesWrite(current, base, mark);
    if (applied === undefined && inDoubt) return { type: "unknown", error: cause };
    return { type: applied ? "applied" : "conflict", current };
  } catch (error) {
    return inDoubt ? undefined : { type: "transient", error };
  }
}

function classify({ status: { code }, message }: StatusError): "unfit" | "transient" | "denied" {
  if (code === 404 || code === 408 || code === 429) return "transient";
  // An admission policy may forbid a change to one server only. RBAC forbids it for all.
  return code === 401 || (code === 403 && message.includes("cannot update resource")) ? "denied" : "unfit";
}
