/** Finds the processes of every run on Linux, with one listing of /proc. Only new processes are read. */
import { readStat, variableOfAll } from "#runtime/proc-files.ts";
import { RUN_VARIABLE } from "../process/linux-keeper.ts";

interface Known {
  /** Empty for a process outside every run. */
  readonly run: string;
  /** A process is read twice before it counts as foreign, because it gets its variables only with its program. */
  readonly isSettled: boolean;
}

export class RunMembers {
  readonly #known = new Map<number, Known>();

  /** Resolves with a function that gives the processes of a keeper's run, without the keeper. */
  async scan(): Promise<(keeper: number) => readonly number[]> {
    const known = this.#known;
    const present = new Set<number>();
    const isSettled = (pid: number): boolean => known.get(pid)?.isSettled === true;
    const found = await variableOfAll(RUN_VARIABLE, (pid) => present.add(pid) && isSettled(pid));
    for (const pid of known.keys()) if (!present.has(pid)) known.delete(pid);
    const values = new Map(found.map(({ pid, value }) => [pid, value]));
    const fresh = [...present].filter((pid) => !isSettled(pid)).map((pid) => ({ pid, value: values.get(pid) ?? "" }));
    for (const { pid, value } of fresh) known.set(pid, { run: value, isSettled: value !== "" || known.has(pid) });
    // A process may have cleared its environment, or may hide it.
    for (const { pid } of fresh.filter(({ value }) => !value)) {
      const { parent = 0, session = 0 } = readStat(pid) ?? {};
      const run = known.get(parent)?.run || known.get(session)?.run;
      if (run) known.set(pid, { run, isSettled: true });
    }
    const byRun = new Map<string | undefined, number[]>();
    for (const [pid, { run }] of known) if (run) byRun.getOrInsertComputed(run, () => []).push(pid);
    return (keeper) => byRun.get(known.get(keeper)?.run)?.filter((pid) => pid !== keeper) ?? [];
  }

  /** For a process whose ID now belongs to another. */
  forget(pid: number): void {
    this.#known.delete(pid);
  }
}
