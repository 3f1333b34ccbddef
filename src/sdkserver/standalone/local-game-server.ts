/**
 * The in-memory GameServer of local mode. It emulates the API server's patching and the controller's transition from
 * RequestReady to Ready.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { JsonValue } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { applyJsonPatch, JsonPatchError } from "#api/meta/patch/json-patch.ts";
import { statusError } from "#api/meta/status.ts";
import type { Patch, Writer } from "#kube/client.ts";
import type { GameServerListener, GameServerSource } from "../game-server-source.ts";

export class LocalGameServer implements GameServerSource, Pick<Writer, "patch"> {
  readonly synced = Promise.resolve();
  #version = 0;
  #current: GameServer;
  #listeners: readonly GameServerListener[] = [];

  constructor(first: GameServer) {
    this.#current = this.#numbered(first);
  }

  /** Versions are `v1`, `v2`, …; the generation grows with each change of the spec or the status. */
  get current(): GameServer {
    return this.#current;
  }

  /** Returns the only GameServer, regardless of the name. */
  get(): GameServer {
    return this.#current;
  }

  subscribe(_namespace: string, _name: string, listener: GameServerListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  /** Takes effect at once. Rejects with Conflict when a `test` of the patch fails. */
  async patch<T extends KubeObject>(_type: ResourceType<T>, _namespace: string, _name: string, patch: Patch) {
    if (patch.type !== "json") throw new TypeError("only JSON patches are supported in local mode");
    this.#store(withController(patched(this.#current, patch.operations), this.#current));
    return this.#current as unknown as T;
  }

  /** Replaces the object and discards its changes. The UID is preserved, so the game sees the same server. */
  replace(other: GameServer): void {
    const { uid } = this.#current.metadata;
    this.#store({ ...other, metadata: { ...other.metadata, uid } });
  }

  #store(gameServer: GameServer): void {
    this.#current = this.#numbered(gameServer);
    for (const listener of this.#listeners) listener(this.#current);
  }

  #numbered(gameServer: GameServer): GameServer {
    this.#version++;
    return { ...gameServer, metadata: { ...gameServer.metadata, resourceVersion: `v${this.#version}` } };
  }
}

function patched(gameServer: GameServer, operations: Extract<Patch, { type: "json" }>["operations"]): GameServer {
  try {
    return applyJsonPatch(gameServer as unknown as JsonValue, operations) as unknown as GameServer;
  } catch (error) {
    if (error instanceof JsonPatchError) throw statusError("Conflict", error.message);
    throw error;
  }
}

/** Emulates the controller's reaction to a write. */
function withController(gameServer: GameServer, before: GameServer): GameServer {
  const { metadata, spec, status } = gameServer;
  const changed = spec !== before.spec || status !== before.status;
  return {
    ...gameServer,
    metadata: { ...metadata, generation: (metadata.generation ?? 0) + (changed ? 1 : 0) },
    ...(status && { status: status.state === "RequestReady" ? { ...status, state: "Ready" } : status }),
  };
}
