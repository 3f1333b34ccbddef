/** Follows the servers and Pods of one check, and remembers what first took each match's server away. */
import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { CHECK_MATCH_ANNOTATION } from "#api/stadion/check.ts";
import type { Reader } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";

export interface Selection {
  readonly namespace: string;
  readonly labelSelector: string;
}

/** The match that an Allocated server hosts. */
export const matchOn = (server: GameServer | undefined): string | undefined =>
  server?.status?.state === "Allocated" ? server.metadata.annotations?.[CHECK_MATCH_ANNOTATION] : undefined;

export class Watch {
  readonly servers: Informer<GameServer>;
  readonly #pods: Informer<Pod>;
  readonly #namespace: string;
  readonly #deleted = new LRUCache<string, GameServer>({ max: 500 });
  readonly #endings = new LRUCache<string, string>({ max: 2000 });

  constructor(client: Reader, selection: Selection, clock: Clock) {
    this.#namespace = selection.namespace;
    this.servers = createInformer(client, GAMESERVERS, { ...selection, clock, log });
    this.#pods = createInformer(client, PODS, { ...selection, clock, log });
    this.servers.addHandler({
      update: (server, old) => {
        const reason = storedEndReason(server);
        if (server.metadata.deletionTimestamp) this.#noteEnding(old, "the server was deleted");
        else if (matchOn(server) !== matchOn(old))
          this.#noteEnding(old, `the server became ${server.status?.state}${reason ? ` (${reason})` : ""}`);
      },
      delete: (server) => {
        this.#noteEnding(server, "the server was deleted");
        this.#deleted.set(server.metadata.name ?? "", server);
      },
    });
    const onDeleted = ({ metadata }: Pod): void =>
      this.#noteEnding(this.server(metadata.name ?? ""), "the Pod was deleted or evicted");
    this.#pods.addHandler({ update: (pod) => pod.metadata.deletionTimestamp && onDeleted(pod), delete: onDeleted });
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this.servers.run(signal), this.#pods.run(signal)]);
  }

  /** The last known version, also of a server that was deleted recently. */
  server(name: string): GameServer | undefined {
    return this.servers.lister.get(`${this.#namespace}/${name}`) ?? this.#deleted.get(name);
  }

  /** Always undefined if the user may not list Pods. */
  pod(name: string): Pod | undefined {
    return this.#pods.lister.get(`${this.#namespace}/${name}`);
  }

  /** Undefined while the cluster takes the match to be running. */
  endingOf(match: string): string | undefined {
    return this.#endings.get(match);
  }

  #noteEnding(server: GameServer | undefined, cause: string): void {
    const match = matchOn(server);
    if (match && !this.#endings.has(match)) this.#endings.set(match, cause);
  }
}
