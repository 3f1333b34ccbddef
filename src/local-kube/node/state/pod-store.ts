/** The store that pod workers use: the state folder, plus what it takes to keep a pod's logs after its removal. */

import { isDeepStrictEqual } from "node:util";
import type { EndedLogs } from "../logs/ended-logs.ts";
import type { MatchLogs } from "../logs/match-logs.ts";
import type { PodRecord, PodStore, ServerFacts } from "./state-folder.ts";

/** Undefined if the pod has no game server, or no longer has one. */
export type DescribeServer = (namespace: string, name: string) => ServerFacts | undefined;

/** The server may be deleted before its pod's files are, so its facts are saved with each record. */
export class LogKeepingStore implements PodStore {
  readonly #store: PodStore;
  readonly #logs: Pick<EndedLogs, "keep">;
  readonly #describe: DescribeServer;
  readonly #matches: MatchLogs | undefined;

  constructor(
    store: PodStore,
    logs: Pick<EndedLogs, "keep">,
    describe: DescribeServer = () => undefined,
    matches?: MatchLogs,
  ) {
    this.#matches = matches;
    this.#store = store;
    this.#logs = logs;
    this.#describe = describe;
  }

  list(): Promise<readonly string[]> {
    return this.#store.list();
  }

  load(uid: string): Promise<PodRecord | undefined> {
    return this.#store.load(uid);
  }

  async save(record: PodRecord): Promise<void> {
    const described = this.#described(record, (await this.load(record.uid))?.server);
    this.#matches?.observePod(described);
    await this.#store.save(described);
  }

  async remove(uid: string): Promise<void> {
    const record = await this.load(uid);
    if (record) await this.#logs.keep(this.#described(record, record.server));
    if (record) await this.#matches?.removePod(record);
    await this.#store.remove(uid);
  }

  /** Call before the workers start: a process that exited while no agent ran causes no save. */
  async refresh(): Promise<void> {
    const refreshOne = async (uid: string): Promise<void> => {
      const record = await this.load(uid);
      const current = record && this.#described(record, record.server);
      if (current) this.#matches?.observePod(current);
      if (current && !isDeepStrictEqual(current.server, record.server)) await this.#store.save(current);
    };
    await Promise.all((await this.list()).map(refreshOne));
  }

  #described(record: PodRecord, saved: ServerFacts | undefined): PodRecord {
    const found = this.#describe(record.namespace, record.name);
    // A new server may have taken the name.
    const server = found && (!saved || saved.uid === found.uid) ? found : saved;
    if (!server) return record;
    return { ...record, server: saved?.failed ? saved : server };
  }
}
