/**
 * A fake API with one GameServer. It applies JSON patches as Kubernetes does, and the test controls watch delivery and
 * failures. It does not validate objects or support other calls.
 */
import type { GameServer, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { applyJsonPatch } from "#api/meta/patch/json-patch.ts";
import { notFound, statusError } from "#api/meta/status.ts";
import type { Patch, Writer } from "#kube/client.ts";
import { TransportError } from "#kube/transport/transport.ts";
import type { GameServerListener, GameServerSource } from "../game-server-source.ts";

/**
 * The fault injected into a patch. `lost-response`: it takes effect, but the response is lost. `unreachable`: it never
 * arrives. `overtaken`: another write lands just before it. `held`: it stays in flight until `arrive`. An Error: it is
 * rejected with that error.
 */
export type Fault = "lost-response" | "unreachable" | "overtaken" | "held" | Error;

export const NAMESPACE = "default";
export const NAME = "simple";

export function gameServer(status: GameServerStatus = { state: "Scheduled" }, spec: object = {}): GameServer {
  return {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name: NAME, namespace: NAMESPACE, uid: "uid-1", resourceVersion: "100", generation: 1 },
    spec: { health: { periodSeconds: 5, failureThreshold: 3 }, template: {}, ...spec } as GameServer["spec"],
    status,
  };
}

export class FakeGameServerApi implements GameServerSource, Pick<Writer, "patch"> {
  readonly synced = Promise.resolve();
  /** Faults for the next patches, in order. */
  readonly faults: (Fault | undefined)[] = [];
  /** Every patch that arrived. */
  readonly patches: Patch[] = [];
  /** Every patch of the session that took effect. */
  readonly effects: { readonly before: GameServer; readonly after: GameServer }[] = [];
  /** Called with the result of each patch, before its response. */
  onPatched = (_stored: GameServer): void => {};
  /** While true, new versions reach subscribers at once; otherwise with `show`. */
  live = true;
  stored: GameServer | undefined;
  #shown: GameServer | undefined;
  #version = 100;
  #listeners: readonly GameServerListener[] = [];
  #held: (() => void)[] = [];

  constructor(stored: GameServer | undefined = gameServer()) {
    this.stored = stored;
    this.#shown = stored;
  }

  get(): GameServer | undefined {
    return this.#shown;
  }

  subscribe(_namespace: string, _name: string, listener: GameServerListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  get listeners(): number {
    return this.#listeners.length;
  }

  /** Merges another writer's change into the object. `undefined` deletes it. */
  write(change: { metadata?: object; status?: GameServerStatus } | undefined): void {
    const { stored } = this;
    if (!change) this.#store(undefined);
    else if (stored)
      this.#store({
        ...stored,
        metadata: { ...stored.metadata, ...change.metadata },
        status: { ...stored.status, ...change.status },
      });
  }

  /** Stores the object, replacing any existing one. */
  create(object: GameServer): void {
    this.#store(object);
  }

  /** Empties the cache until the next `show`, as before a new process has listed the object. */
  hide(): void {
    this.live = false;
    this.#shown = undefined;
  }

  /** Delivers the newest version to subscribers. */
  show(): void {
    if (this.#shown === this.stored) return;
    this.#shown = this.stored;
    for (const listener of this.#listeners) listener(this.stored);
  }

  /** Goes back to an earlier version, as in an etcd restore. `early` is written before subscribers have listed again. */
  restore(snapshot: GameServer | undefined, early?: Parameters<FakeGameServerApi["write"]>[0]): void {
    const { live } = this;
    this.live = false;
    this.stored = snapshot;
    if (early) this.write(early);
    this.live = live;
    if (live) this.relist();
  }

  /** Delivers the stored version as the result of a list, even if it has not changed. */
  relist(): void {
    this.#shown = this.stored;
    for (const listener of this.#listeners) listener(this.stored, true);
  }

  /** Releases the held patches. */
  arrive(): void {
    for (const release of this.#held.splice(0)) release();
  }

  async patch<T>(_type: unknown, _namespace: string, _name: string, patch: Patch): Promise<T> {
    this.patches.push(patch);
    const fault = this.faults.shift();
    // Responds asynchronously, as over a network.
    await Promise.resolve();
    if (fault === "held") await new Promise<void>((resolve) => this.#held.push(resolve));
    if (fault instanceof Error) throw fault;
    if (fault === "unreachable") throw new TransportError("connect ECONNREFUSED");
    if (fault === "overtaken") this.write({ metadata: { generation: 2 } });
    const { stored } = this;
    if (!stored) throw notFound("agones.dev", "gameservers", NAME);
    const changed = apply(stored, patch);
    this.#store(changed);
    const after = this.stored as unknown as GameServer;
    this.effects.push({ before: stored, after });
    this.onPatched(after);
    if (fault === "lost-response") throw new TransportError("socket hang up");
    return after as T;
  }

  #store(object: GameServer | undefined): void {
    const resourceVersion = String(++this.#version);
    this.stored = object && { ...object, metadata: { ...object.metadata, resourceVersion } };
    if (this.live) this.show();
  }
}

function apply(stored: GameServer, patch: Patch): GameServer {
  if (patch.type !== "json") throw new TypeError("only JSON patches are understood");
  try {
    return applyJsonPatch(stored as unknown as JsonValue, patch.operations) as unknown as GameServer;
  } catch {
    // The error that a Kubernetes API server returns when a patch's `test` operation fails.
    throw statusError("Invalid", "the server rejected our request due to an error in our request");
  }
}
