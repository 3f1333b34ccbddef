/** Watches one GameServer from creation to deletion. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeReady } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { objectKey } from "#api/meta/object.ts";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";

export class ServerLifecycle {
  readonly server: GameServer;
  readonly #client: Client;
  readonly #stop = new AbortController();
  readonly #up = Promise.withResolvers<void>();
  readonly #allocated = Promise.withResolvers<GameServer>();
  readonly #going = Promise.withResolvers<void>();
  readonly #gone = Promise.withResolvers<void>();
  #state: string | undefined;

  /** `report` is called with each new state. */
  constructor(client: Client, server: GameServer, report: (state: string) => void) {
    this.server = server;
    this.#client = client;
    this.#state = server.status?.state;
    const { namespace, name, uid } = server.metadata;
    const informer = createInformer(client, GAMESERVERS, {
      namespace,
      fieldSelector: `metadata.name=${name}`,
      clock,
      log: silentLogger,
    });
    const see = (server: GameServer): void => {
      const { metadata, status } = server;
      if (metadata.uid !== uid) return;
      const state = status?.state;
      // RequestReady is too brief to be worth reporting.
      if (state !== undefined && state !== this.#state && state !== "RequestReady") report(state);
      this.#state = state;
      if (!isBeforeReady(server)) this.#up.resolve();
      if (state === "Allocated") this.#allocated.resolve(server);
      if (metadata.deletionTimestamp !== undefined || status?.state === "Shutdown") this.#going.resolve();
    };
    informer.addHandler({ add: see, update: see, delete: ({ metadata }) => metadata.uid === uid && this.#end() });
    informer.run(this.#stop.signal).catch(() => {});
    void informer.ready().then(() => {
      if (informer.lister.get(objectKey(server))?.metadata.uid !== uid) this.#end();
    });
  }

  /** Resolves once its game has called Ready. */
  get up(): Promise<void> {
    return this.#up.promise;
  }

  /** Resolves with the server as its first match found it. */
  get allocated(): Promise<GameServer> {
    return this.#allocated.promise;
  }

  /** Resolves when the game has called Shutdown or deletion has begun. */
  get going(): Promise<void> {
    return this.#going.promise;
  }

  /** Resolves when the object has been deleted. */
  get gone(): Promise<void> {
    return this.#gone.promise;
  }

  /** Aborted by `close`. */
  get closed(): AbortSignal {
    return this.#stop.signal;
  }

  /** Does nothing if the game has already reported a state. */
  async requestReady(): Promise<void> {
    const { namespace = "", name = "", uid } = this.server.metadata;
    const server = await this.#client.get(GAMESERVERS, namespace, name);
    if (server.metadata.uid !== uid || server.status?.state !== "Scheduled") return;
    await this.#client
      .update(GAMESERVERS, { ...server, status: { ...server.status, state: "RequestReady" } })
      .catch((error: unknown) => (isConflict(error) ? this.requestReady() : Promise.reject(error)));
  }

  /** Stops watching. */
  close(): void {
    this.#stop.abort();
  }

  #end(): void {
    this.#going.resolve();
    this.#gone.resolve();
  }
}

/** Deletes the object if it still exists. */
export async function removeServer(client: Client, { metadata }: GameServer): Promise<void> {
  const { namespace = "", name = "", uid } = metadata;
  await client.delete(GAMESERVERS, namespace, name, { preconditions: { uid } }).catch((error: unknown) => {
    // Already deleted, or replaced by another object with the same name.
    if (!isNotFound(error) && !isConflict(error)) throw error;
  });
}
