/** Plays the runner's part for one run of a container: it follows the orders of the pod's handler. */
import type { ReportRun, RunOrder, RunReport } from "#api/core/supervision.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ContainerEnd, LiveContainer } from "../container-runtime.ts";

export interface Supervision {
  /** Counted from 1. */
  readonly run: number;
  readonly graceMs: number;
  /** Undefined while the handler is not running. */
  readonly handler: () => ReportRun | undefined;
  /** Aborts when the agent stops managing the pod. */
  readonly detached: AbortSignal;
  readonly clock: Clock;
}

/** How long the handler has to decide after the process has exited. The container then ends. */
const DECISION_MS = 60_000;
const FIRST_PAUSE_MS = 5;
const MAX_PAUSE_MS = 1000;

/** The container counts as running until the handler has decided. One that the agent stops does not start again. */
export function supervise(live: LiveContainer, supervision: Supervision): LiveContainer {
  const { run, graceMs, clock } = supervision;
  const [exited, halted] = [new AbortController(), new AbortController()];
  let cancelKill = (): void => {};
  void orderFor({ run }, exited.signal, supervision).then((order) => {
    if (order !== "stop") return;
    live.stop();
    cancelKill = clock.after(graceMs, () => live.kill());
  });
  const decide = async (end: ContainerEnd): Promise<ContainerEnd> => {
    exited.abort();
    cancelKill();
    await live.killStrays?.();
    const cancel = clock.after(DECISION_MS, () => halted.abort());
    const order = await orderFor({ run, exitCode: end.exitCode }, halted.signal, supervision);
    cancel();
    return order === "start"
      ? { exitCode: 0, reason: "Completed", finishedAt: end.finishedAt, startsAgain: true }
      : end;
  };
  const halting = (signal: () => void) => (): void => {
    halted.abort();
    signal();
  };
  return {
    ...live,
    ended: live.ended.then(decide),
    stop: halting(() => live.stop()),
    kill: halting(() => live.kill()),
  };
}

/** Undefined if `until` aborts first. */
async function orderFor(
  report: RunReport,
  until: AbortSignal,
  { handler, detached, clock }: Supervision,
): Promise<RunOrder | undefined> {
  const signal = AbortSignal.any([until, detached]);
  for (let pauseMs = FIRST_PAUSE_MS; !signal.aborted; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
    const order = await handler()?.(report, signal).catch(() => undefined);
    if (order && order !== "wait" && !signal.aborted) return order;
    await clock.sleep(pauseMs, signal).catch(() => {});
  }
  return undefined;
}
