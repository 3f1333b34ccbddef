import { randomUUID } from "node:crypto";
import type { MatchHistory, StoredEnd } from "#api/endings/history.ts";
import { DEFAULT_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { viewOf } from "#rules/match/history.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { HistoryKeeper, type HistoryKeeperOptions } from "../history-keeper.ts";

/** Runs keepers on pages in memory, and counts what they write. */
export class HistoryRig {
  readonly clock = new FakeClock();
  readonly pages = new Map<string, MatchHistory>();
  readonly sent = { writes: 0, deletions: 0, bytes: 0 };
  /** `before` refuses each write, and `after` loses its response. */
  fails: "before" | "after" | undefined;
  keeper!: HistoryKeeper;
  #handlers: InformerHandler<never>[] = [];

  /** The previous leader's writes stop at once. */
  elect(limit = DEFAULT_HISTORY_LIMIT, logUrl?: string): void {
    const write = async (_: unknown, page: MatchHistory): Promise<MatchHistory> => {
      if (keeper !== this.keeper || this.fails === "before") throw new Error("refused");
      this.pages.set(page.metadata.name ?? "", page);
      this.sent.writes++;
      this.sent.bytes += JSON.stringify(page).length;
      if (this.fails) throw new Error("timed out");
      return page;
    };
    const client = {
      ...{ create: write, update: write, list: async () => ({ metadata: {}, items: [...this.pages.values()] }) },
      delete: async (_: unknown, __: string, name: string) =>
        void (keeper === this.keeper && this.pages.delete(name) && this.sent.deletions++),
    };
    const informer = {
      lister: { list: () => [] },
      addHandler: (handler: InformerHandler<never>) => this.#handlers.push(handler),
    };
    const options = {
      client,
      informers: { gameServers: informer, pods: informer },
      clock: this.clock,
      limit,
      logUrl,
      log: silentLogger,
    };
    const keeper = new HistoryKeeper(options as unknown as HistoryKeeperOptions);
    this.keeper = keeper;
    void keeper.run(new AbortController().signal);
  }

  relist(): void {
    for (const handler of this.#handlers) handler.relisted?.();
  }

  /** Ends matches whose IDs are UUIDs, and lets time pass. */
  async end(count: number, seconds = 1, namespace = "default"): Promise<void> {
    const time = new Date(this.clock.now()).toISOString();
    for (let at = 0; at < count; at++) {
      const server = `battle-royale-x7k2p-${randomUUID().slice(0, 5)}`;
      const names = { matchUid: `${randomUUID()}/1234567890`, server, fleet: "battle-royale", match: randomUUID() };
      const entry: StoredEnd = { ...names, startedAt: time, endedAt: time, cause: "Completed", stop: "Clean" };
      this.keeper.add(namespace, entry);
    }
    for (let at = 0; at < seconds; at++) await this.clock.advance(1000);
  }

  /** The gaps include the history's beginning. */
  get counts(): { ends: number; gaps: number } {
    const { ends, gaps } = viewOf([...this.pages.values()], 0);
    return { ends: ends.length, gaps: gaps.length };
  }
}
