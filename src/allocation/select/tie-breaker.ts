import { hash } from "node:crypto";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";

/** A replica that has not allocated for this long no longer has a share. */
const PEER_TIMEOUT_MS = 300_000;
/** Peers count as competing for this long after one of them has allocated. */
const COMPETING_MS = 2000;
/** A peer's allocation counts as recent for about this long, which covers its next write and the watch's delay. */
const RECENT_MS = 500;
/** Bounds the search, and how far one replica can run ahead of the others' packing. */
const MAX_CONTESTED = 128;
/** Ranks from this value up are in the shares of other replicas. */
const FOREIGN = 2 ** 29;

/**
 * Makes replicas prefer different servers among equally good ones. The replicas seen allocating divide the servers into shares by
 * name. Each takes its own share first, and uses its own pseudo-random order within and beyond it.
 */
export class TieBreaker {
  readonly #replica: string;
  readonly #salt: number;
  readonly #lastSeen = new Map<string, number>();
  /** A search asks about the same servers again and again, and a hash costs more than the rest of it. */
  readonly #nameHashes = new WeakMap<GameServer, number>();
  #share = 0;
  #competingUntil = 0;
  /** The peers' allocations, decaying exponentially since `at`. */
  #recent = { count: 0, at: 0 };

  constructor(replica: string) {
    this.#replica = replica;
    this.#salt = hash32(replica);
  }

  readonly rank = (server: GameServer): number => {
    const name = this.#nameHashes.getOrInsertComputed(server, hashOfName);
    const isOwn = name % (this.#lastSeen.size + 1) === this.#share;
    return (Math.imul(name ^ this.#salt, 0x9e3779b1) >>> 3) + (isOwn ? 0 : FOREIGN);
  };

  isOwn(server: GameServer): boolean {
    return this.rank(server) < FOREIGN;
  }

  hasCompetition(now: number): boolean {
    return now < this.#competingUntil;
  }

  /** How many of the best servers in other shares to leave alone. Peers are assumed to be at least as busy as this replica. */
  contested(now: number, ownWrites: number): number {
    return Math.min(MAX_CONTESTED, Math.round(2 * Math.max(this.#recentAt(now), ownWrites * this.#lastSeen.size)));
  }

  #recentAt(now: number): number {
    return this.#recent.count * Math.exp((this.#recent.at - now) / RECENT_MS);
  }

  /** Records an allocation by `replica`. Returns true if the ranks changed. */
  observe(replica: string, now: number): boolean {
    const [peers, share] = [this.#lastSeen.size, this.#share];
    if (replica !== this.#replica) {
      this.#lastSeen.set(replica, now);
      this.#competingUntil = now + COMPETING_MS;
      this.#recent = { count: this.#recentAt(now) + 1, at: now };
    }
    this.#share = 0;
    for (const [peer, seen] of this.#lastSeen) {
      if (now - seen > PEER_TIMEOUT_MS) this.#lastSeen.delete(peer);
      else if (peer < this.#replica) this.#share++;
    }
    return peers !== this.#lastSeen.size || share !== this.#share;
  }
}

const hash32 = (text: string): number => Number.parseInt(hash("sha256", text).slice(0, 8), 16);
const hashOfName = ({ metadata }: GameServer): number => hash32(metadata.name ?? "");
