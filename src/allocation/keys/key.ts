import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";

/** One key of a request. Each method can throw `StaleRecord`, which starts the request over. */
export interface Key {
  /** The API calls that `record` makes. */
  readonly calls: number;
  /** Runs before a server is selected. Resolves with the result of an earlier request, if there is one. */
  check?(isRetry: boolean): Promise<AllocationResult | undefined>;
  /** Runs before each write, with the version to be replaced. Resolves with a mark that the write must carry. */
  record(server: GameServer): Promise<string | undefined>;
  finish(result: AllocationResult): Promise<void>;
  /** The request was refused, and no write of it was applied. */
  withdraw?(): Promise<void>;
  /** Some request may have written a server for the key. */
  readonly mayHoldServer?: boolean;
}
