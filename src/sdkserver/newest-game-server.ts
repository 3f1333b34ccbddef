/** Tracks the newest version of a GameServer across watch events and write responses. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import type { GameServerListener } from "./game-server-source.ts";

export class NewestGameServer {
  #current: GameServer | undefined;
  #gone = false;
  #listeners: readonly GameServerListener[] = [];

  /** `undefined` until first seen. After deletion, the last known version. */
  get current(): GameServer | undefined {
    return this.#current;
  }

  get gone(): boolean {
    return this.#gone;
  }

  /** Accepts a version from either source and ignores older ones. `undefined` or a different UID means it was deleted. */
  offer(offered: GameServer | undefined): void {
    if (this.#gone) return;
    const current = this.#current;
    if (!offered || (current && offered.metadata.uid !== current.metadata.uid)) {
      this.lose();
      return;
    }
    if (current && isNewerVersion(current, offered)) return;
    this.#current = offered;
    // For the same version, prefer the watch's copy to the write response, to share memory with the cache.
    if (offered.metadata.resourceVersion === current?.metadata.resourceVersion) return;
    this.#notify(offered);
  }

  /** The object does not exist any more. */
  lose(): void {
    if (this.#gone) return;
    this.#gone = true;
    this.#notify(undefined);
  }

  subscribe(listener: GameServerListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  #notify(value: GameServer | undefined): void {
    for (const listener of this.#listeners) listener(value);
  }
}
