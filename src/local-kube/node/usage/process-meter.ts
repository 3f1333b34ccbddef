/**
 * Measures the memory and CPU time of runs on Linux, without root or cgroups.
 *
 * Each sample adds up the kernel's counters, which is cheap but counts shared pages twice. Walking a run's pages gives the exact
 * figure, at a cost that grows with its size. So runs take turns within a budget, and each keeps its last correction.
 */
import { commandLineOf, type ProcessIdentity, readStat, ticksSinceBoot } from "#runtime/proc-files.ts";
import { KEEPER_NAME } from "../process/linux-keeper.ts";
import { countedBytes, walkedBytes } from "./process-memory.ts";
import { RunMembers } from "./run-members.ts";

export interface MeteredRun {
  readonly keeper: ProcessIdentity;
  /** Whether this estimate must be replaced by the exact figure, whatever that costs. */
  readonly needsExact: (memoryBytes: number) => boolean;
}

export interface Reading {
  readonly memoryBytes: number;
  /** Since the run began. It never falls. */
  readonly cpuMs: number;
  /** True if the run is older than the meter. */
  readonly wasAdopted: boolean;
  /** True if the main thread of one of its processes has exited. */
  readonly lacksMainThread: boolean;
  readonly pids: readonly number[];
}

export interface Meter {
  /** One reading for each run, in their order. What is known of other runs is forgotten. */
  sample(runs: readonly MeteredRun[]): Promise<readonly Reading[]>;
}

/** The memory that one sample walks on average, apart from the runs that need an exact figure. */
const WALK_BYTES = 512 * 2 ** 20;
/** A walk of a small process costs about as much as one of this size. */
const MIN_WALK_BYTES = 16 * 2 ** 20;
/** After this many samples, a correction is renewed if the budget allows. */
const RENEW_SAMPLES = 10;
/** A start script beside its game has no more than this. */
const SMALL_BYTES = 4 * 2 ** 20;
const MS_PER_TICK = 10;

interface Member {
  readonly startTime: string;
  readonly stackAddress: number;
  readonly isStadion: boolean;
}

interface Tracked {
  members: ReadonlyMap<number, Member>;
  lastTicks: number;
  totalTicks: number;
  /** `excess` holds for as long as the run has the same processes. */
  walk?: { readonly sample: number; readonly pids: string; readonly excess: number };
}

interface Counted {
  readonly run: MeteredRun;
  readonly tracked: Tracked;
  /** By process ID. */
  readonly bytes: ReadonlyMap<number, number>;
  readonly total: number;
  readonly lacksMainThread: boolean;
  readonly estimate: number;
  /** Higher for a run whose estimate is less certain. */
  readonly doubt: number;
}

const sum = (values: Iterable<number>): number => [...values].reduce((total, each) => total + each, 0);
const keyOf = ({ keeper }: MeteredRun): string => `${keeper.pid}/${keeper.startTime}`;

export class ProcessMeter implements Meter {
  readonly #isWrapper: (commandLine: readonly string[]) => boolean;
  readonly #members = new RunMembers();
  readonly #since = ticksSinceBoot();
  #tracked = new Map<string, Tracked>();
  #samples = 0;
  #budget = 0;

  /** A wrapper's memory and time are left out, as a keeper's are. */
  constructor(isWrapper: (commandLine: readonly string[]) => boolean) {
    this.#isWrapper = isWrapper;
  }

  async sample(runs: readonly MeteredRun[]): Promise<readonly Reading[]> {
    const membersOf = await this.#members.scan();
    this.#samples++;
    const counted = runs.map((run) => this.#count(run, membersOf(run.keeper.pid)));
    this.#tracked = new Map(counted.map(({ run, tracked }) => [keyOf(run), tracked]));
    const exact = new Map<Counted, number>();
    for (const each of this.#toWalk(counted)) exact.set(each, await this.#walk(each));
    return counted.map((each) => ({
      memoryBytes: exact.get(each) ?? each.estimate,
      cpuMs: each.tracked.totalTicks * MS_PER_TICK,
      wasAdopted: Number(each.run.keeper.startTime) < this.#since,
      lacksMainThread: each.lacksMainThread,
      pids: [...each.bytes.keys()],
    }));
  }

  #count(run: MeteredRun, pids: readonly number[]): Counted {
    const tracked: Tracked = this.#tracked.get(keyOf(run)) ?? { members: new Map(), lastTicks: 0, totalTicks: 0 };
    const [members, bytes] = [new Map<number, Member>(), new Map<number, number>()];
    let ticks = 0;
    let lacksMainThread = false;
    for (const pid of pids) {
      const [stat, known] = [readStat(pid), tracked.members.get(pid)];
      if (!stat || (known && known.startTime !== stat.startTime)) {
        this.#members.forget(pid);
        continue;
      }
      const { startTime, stackAddress } = stat;
      const isStadion = known?.stackAddress === stackAddress ? known.isStadion : this.#isStadion(pid);
      members.set(pid, { startTime, stackAddress, isStadion });
      if (isStadion) continue;
      ticks += stat.cpuTicks;
      lacksMainThread ||= stat.state === "Z" && !stat.hasExited;
      bytes.set(pid, countedBytes(pid));
    }
    // The sum falls when a process exits whose parent is not counted.
    tracked.totalTicks += Math.max(0, ticks - tracked.lastTicks);
    tracked.lastTicks = ticks;
    tracked.members = members;
    const total = sum(bytes.values());
    return { run, tracked, bytes, total, lacksMainThread, ...this.#estimate(tracked, bytes, total) };
  }

  #isStadion(pid: number): boolean {
    const words = commandLineOf(pid);
    return words[3] === KEEPER_NAME || this.#isWrapper(words);
  }

  /** Without a correction, only the largest process is certain. */
  #estimate({ walk }: Tracked, bytes: Counted["bytes"], total: number): Pick<Counted, "estimate" | "doubt"> {
    const age = this.#samples - (walk?.sample ?? 0);
    if (walk?.pids === [...bytes.keys()].join()) return { estimate: Math.max(0, total - walk.excess), doubt: age };
    const largest = bytes.values().reduce((most, each) => Math.max(most, each), 0);
    if (total - largest <= SMALL_BYTES) return { estimate: total, doubt: age };
    return { estimate: largest, doubt: 1000 * RENEW_SAMPLES + age };
  }

  #toWalk(counted: readonly Counted[]): Counted[] {
    this.#budget = Math.min(WALK_BYTES, this.#budget + WALK_BYTES);
    return counted
      .toSorted((a, b) => b.doubt - a.doubt)
      .filter(({ run, bytes, total, estimate, doubt }) => {
        if (run.needsExact(estimate)) return true;
        if (doubt < RENEW_SAMPLES || this.#budget <= 0) return false;
        this.#budget -= Math.max(total, bytes.size * MIN_WALK_BYTES);
        return true;
      });
  }

  async #walk({ tracked, bytes, total }: Counted): Promise<number> {
    let [shares, largest] = [0, 0];
    for (const [pid] of bytes) {
      const walked = await walkedBytes(pid);
      shares += walked?.share ?? 0;
      // The shares are too low if a process has forked since the scan, or hides its pages.
      largest = Math.max(largest, walked?.anonymous ?? countedBytes(pid));
    }
    const exact = Math.max(shares, largest);
    tracked.walk = { sample: this.#samples, pids: [...bytes.keys()].join(), excess: Math.max(0, total - exact) };
    return exact;
  }
}
