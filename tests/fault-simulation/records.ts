/** What really happened in a run, in true time, and the violations found. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Process, Timeline } from "./timeline.ts";

/** The initial `score` counter of every game. A double cannot represent it. */
export const INITIAL_SCORE = 2n ** 53n + 1n;
const HISTORY_LINES = 25;

/** One allocation request, which a caller with a key may send several times. */
export interface RequestRecord {
  readonly id: string;
  readonly fleet: string;
  readonly keyed: boolean;
  readonly multiCluster: boolean;
  readonly claimTimeoutMs: number;
  readonly firstSentAt: number;
  /** When an allocator last finished one of its calls. */
  lastFinishedAt?: number;
  /** The delay that its last refusal asked for. */
  retryAfterMs?: number;
  /** Its calls, apart from those that an allocator has reported as refused. Without any, it must have no server. */
  unrefusedCalls: number;
  /** The commits that applied it. */
  readonly allocations: Allocation[];
  /** The servers named in responses that a caller received. */
  readonly received: Set<string>;
  /** The same, including responses that were lost without the allocator's knowledge. */
  readonly sent: Set<string>;
}

/** One request applied to one server. */
export interface Allocation {
  readonly request: RequestRecord;
  readonly server: ServerRecord;
  readonly allocator: Process;
  readonly revision: number;
  readonly committedAt: number;
  readonly fromReady: boolean;
  /** The game called Ready() or Reserve() after it had seen this allocation. */
  release?: "called" | "acknowledged";
  /** The game or the caller has tried to confirm it. */
  isConfirming?: true;
  confirmedAt?: number;
  /** When the last call that returned it was sent. */
  returnedAt?: number;
  reclaimedAt?: number;
  endedAt?: number;
  /** The revision at which the server gave up the request's world. Infinite until then, and absent without a world. */
  worldClosedAt?: number;
}

/** A call that was not acknowledged may or may not take effect. */
const noCalls = () => ({ called: 0, acknowledged: 0 });

/** What one game process has done, and what its server has been given for it. */
export class RunRecord {
  /** Counted from 1. */
  readonly number: number;
  readonly allocations: Allocation[] = [];
  /** The revisions of the resets before and after it. */
  readonly firstRevision: number;
  lastRevision = Number.POSITIVE_INFINITY;
  process: "awaited" | "running" | "exited" = "awaited";
  readyCalled = false;
  /** The revision that the game had seen when it last called Shutdown(). Infinite after an exit with code 0. */
  endedHavingSeen: number | undefined;
  /** The highest values passed to SetLabel. */
  readonly label = noCalls();
  readonly counterCalls = { score: noCalls(), rooms: noCalls() };
  readonly removedPlayers = new Set<string>();

  constructor(number: number, firstRevision: number) {
    this.number = number;
    this.firstRevision = firstRevision;
  }
}

export class ServerRecord {
  readonly name: string;
  /** Undefined once deleted. */
  stored: GameServer | undefined;
  readonly allocations: Allocation[] = [];
  /** The revision since which it has matched its fleet's requests without interruption. */
  availableSince: number | undefined;
  /** When it last became Allocated, even by its game's own call. Undefined in any other state. */
  allocatedSince: number | undefined;
  /** The game's container has ended. */
  exited = false;
  /** The run that the stored version belongs to. The process of the one before may still be stopping. */
  run = new RunRecord(1, 0);
  readonly history: string[] = [];
  readonly #timeline: Timeline;

  constructor(name: string, timeline: Timeline) {
    this.name = name;
    this.#timeline = timeline;
  }

  /** The allocation that is in effect. */
  get allocation(): Allocation | undefined {
    const last = this.allocations.at(-1);
    return last?.endedAt ? undefined : last;
  }

  /** The last allocation that a reader of this revision knows of. */
  allocationAt(revision: number): Allocation | undefined {
    return this.allocations.findLast((allocation) => allocation.revision <= revision);
  }

  note(event: string): void {
    this.history.push(`${seconds(this.#timeline.now)}  ${event}`);
  }
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;

export class Records {
  readonly requests: Map<string, RequestRecord>;
  readonly servers = new Map<string, ServerRecord>();
  cordonedNode: string | undefined;
  /** How often each kind of event occurred, so that a test can check that a run exercised what it should. */
  readonly totals: Record<string, number>;
  /** The first violation of each rule, and the number of violations. */
  readonly violations: Map<string, { readonly first: string; count: number }>;
  readonly #timeline: Timeline;

  /** The records of one run's clusters share everything but their servers. */
  constructor(timeline: Timeline, shared?: Records) {
    this.#timeline = timeline;
    this.requests = shared?.requests ?? new Map();
    this.totals = shared?.totals ?? {};
    this.violations = shared?.violations ?? new Map();
  }

  server(name: string): ServerRecord {
    return this.servers.getOrInsertComputed(name, () => new ServerRecord(name, this.#timeline));
  }

  count(event: string): void {
    this.totals[event] = (this.totals[event] ?? 0) + 1;
  }

  /** `rule` states what should have held. The report includes the recent history of `servers`. */
  violation(rule: string, detail: string, ...servers: readonly ServerRecord[]): void {
    const histories = servers.flatMap(({ name, history }) => [
      `  ${name}:`,
      ...history.slice(-HISTORY_LINES).map((line) => `    ${line}`),
    ]);
    const first = [`  at ${seconds(this.#timeline.now)}: ${detail}`, ...histories].join("\n");
    this.violations.getOrInsert(rule, { first, count: 0 }).count++;
  }
}
