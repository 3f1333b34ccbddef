/**
 * Plays the runner's part for one run of a container: it follows the orders of the pod's handler.
 *
 *     [idle ─► Launch] ─► the process ─► [stop] ─► its exit ─► start or hold: the next run; exit: the container ends
 */
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import type { ContainerPort } from "#api/core/pod.ts";
import type { ReportRun, RunOrder, RunReport } from "#api/core/supervision.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ContainerEnd, IdleContainer, LiveContainer } from "../container-runtime.ts";
import type { RunContact } from "../process/process-host.ts";

export interface Supervision {
  /** Counted from 1. A `Launch` gives its own number. */
  readonly run: number;
  readonly graceMs: number;
  /** The ports of all containers of the pod. */
  readonly ports?: readonly ContainerPort[];
  /** The port on which the game listens, unless a `Launch` names a port. */
  readonly gamePort?: number | undefined;
  /** Undefined while the handler is not running. */
  readonly handler: () => ReportRun | undefined;
  /** Says why the game's port does not make it ready. */
  readonly warn?: (message: string) => void;
  /** Aborts when the agent stops managing the pod. */
  readonly detached: AbortSignal;
  readonly clock: Clock;
}

/** How long the handler has to decide after the process has exited. The container then ends. */
const DECISION_MS = 60_000;
/** How long a signal that ends the container can be held back. */
const ANNOUNCE_MS = 500;
/** How long the handler has to say whether the match has ended. */
const ANSWER_MS = 2000;
const FIRST_PAUSE_MS = 5;
const MAX_PAUSE_MS = 1000;

/** The container counts as running while it has no process. If it is stopped then, it ends with code 0. */
export function awaitLaunch(idle: IdleContainer, supervision: Supervision): LiveContainer {
  const halted = new AbortController();
  let live: LiveContainer | undefined;
  let request: "stop" | "kill" | undefined;
  const run = async (): Promise<ContainerEnd> => {
    const order = await orderAfterHolds({}, halted.signal, supervision);
    if (typeof order !== "object") return { exitCode: 0, reason: "Completed", finishedAt: supervision.clock.now() };
    const started = await idle.start(order);
    if ("exitCode" in started) return started;
    live = supervise(started, supervision);
    if (request) live[request]();
    return live.ended;
  };
  const halting = (how: "stop" | "kill") => (): void => {
    halted.abort();
    if (request !== "kill") request = how;
    live?.[how]();
  };
  return {
    ...idle,
    ended: run(),
    stop: halting("stop"),
    kill: halting("kill"),
    write: (line) => live?.write?.(line) ?? Promise.reject(new Error("the line was not written: no game is running")),
    pid: () => live?.pid?.(),
    process: () => live?.process?.(),
    takenPorts: () => live?.takenPorts?.(),
  };
}

/** How the processes of a run reach the handler, until `exited` aborts. */
export function contactOf({ run, handler, clock }: Supervision, exited: AbortSignal): RunContact {
  const tell = async (report: RunReport): Promise<RunOrder> =>
    (await handler()?.({ run, ...report }, exited).catch(() => undefined)) ?? "wait";
  return {
    reportGameExit: () => tell({ gameExited: true }).then((order) => (order === "wait" ? undefined : order === "hold")),
    onWarning: (warning) => void tell({ [warning]: true }),
    hasMatchEnded: () =>
      new Promise((resolve) => {
        const cancel = clock.after(ANSWER_MS, () => resolve(false));
        void tell({ hasEnded: true })
          .then((order) => resolve(order === "stop"))
          .finally(cancel);
      }),
  };
}

/** A container that is being stopped waits only briefly for the order. */
async function reportUnseenCode(run: number, halted: AbortSignal, contact: Contact): Promise<RunOrder | undefined> {
  const late = new AbortController();
  const cancel = contact.clock.after(ANSWER_MS, () => late.abort());
  return orderFor({ run, codeUnseen: true }, halted.aborted ? late.signal : halted, contact).finally(cancel);
}

/** The container counts as running until the handler has decided. One that the agent stops does not start again. */
export function supervise(live: LiveContainer, supervision: Supervision): LiveContainer {
  const { ports = [], clock } = supervision;
  const { run = supervision.run, graceSeconds, port } = live.launch ?? {};
  const graceMs = graceSeconds === undefined ? supervision.graceMs : graceSeconds * 1000;
  const gamePort = ports.find(({ containerPort }) => containerPort === port)?.hostPort || port || supervision.gamePort;
  const declaredPorts = ports.map(({ hostPort, containerPort }) => hostPort || containerPort);
  const [stopping, exited, halted] = [new AbortController(), new AbortController(), new AbortController()];
  live.setContact?.(contactOf({ ...supervision, run }, exited.signal));
  if (gamePort) live.followGame?.(gamePort);
  // Many games take a second signal as an order to quit without saving.
  const stop = (): void => {
    if (!stopping.signal.aborted) live.stop({ port: gamePort, declaredPorts, graceMs });
    stopping.abort();
  };
  // A game may finish loading before it stops. It must not be offered to players.
  if (port)
    reportPort(live, { run, port }, AbortSignal.any([stopping.signal, halted.signal, exited.signal]), supervision);
  let cancelKill = (): void => {};
  let isTerminating = false;
  void orderAfterHolds({ run }, exited.signal, supervision).then((order) => {
    if (order !== "stop") return;
    stop();
    cancelKill = clock.after(graceMs, () => live.kill());
  });
  const decide = async ({ isCodeUnseen, ...own }: ContainerEnd): Promise<ContainerEnd> => {
    exited.abort();
    cancelKill();
    await live.killStrays?.();
    const cancel = clock.after(DECISION_MS, () => halted.abort());
    const answer = isCodeUnseen ? await reportUnseenCode(run, halted.signal, supervision) : "hold";
    // After a request to stop, the code 0 would count as a clean stop. So a silent handler does not leave it in place.
    const isLost = answer === "stop" || (answer === undefined && (isTerminating || stopping.signal.aborted));
    const end = isLost ? { ...own, exitCode: EXIT_CODE_LOST, reason: "Error" } : own;
    const order = await orderFor({ run, exitCode: end.exitCode }, halted.signal, supervision);
    cancel();
    return order === "start" || order === "hold"
      ? { exitCode: 0, reason: "Completed", finishedAt: end.finishedAt, startsAgain: true }
      : end;
  };
  // Many games then call Shutdown, which would look like the end of a match.
  const terminate = (): void => {
    isTerminating = true;
    const announced = new AbortController();
    announced.signal.addEventListener("abort", stop);
    const cancel = clock.after(ANNOUNCE_MS, () => announced.abort());
    void Promise.allSettled([supervision.handler()?.({ run, isTerminating: true }, announced.signal)]).then(() => {
      cancel();
      announced.abort();
    });
  };
  const halting = (signal: () => void) => (): void => {
    halted.abort();
    signal();
  };
  return { ...live, ended: live.ended.then(decide), stop: halting(terminate), kill: halting(() => live.kill()) };
}

/** Nothing forwards to the container port here, so it counts as listening once the game has opened its host port. */
function reportPort(
  live: LiveContainer,
  { run, port }: { readonly run: number; readonly port: number },
  until: AbortSignal,
  { ports = [], warn = () => {}, ...supervision }: Supervision,
): void {
  const accepted = new AbortController();
  const signal = AbortSignal.any([until, accepted.signal, supervision.detached]);
  const listening: string[] = [];
  const watch = async (protocol: string, hostPort: number): Promise<void> => {
    const socket = await live.waitForPort?.({ port: hostPort, protocol, log: warn, signal });
    await live.watchGame?.(hostPort, supervision.graceMs);
    listening.push(`${protocol}/${port}`);
    await orderFor(
      { run, listening, ...(socket?.isLoopback && { loopback: [`${protocol}/${port}`] }) },
      signal,
      supervision,
    );
    accepted.abort();
  };
  for (const { containerPort, hostPort, protocol = "TCP" } of ports)
    if (containerPort === port)
      watch(protocol, hostPort || port).catch((error: Error) => signal.aborted || warn(error.message));
}

type Contact = Pick<Supervision, "handler" | "detached" | "clock">;

async function orderAfterHolds(report: RunReport, until: AbortSignal, contact: Contact): Promise<RunOrder | undefined> {
  for (;;) {
    const order = await orderFor(report, until, contact);
    if (order !== "hold") return order;
  }
}

/** Undefined if `until` aborts first. */
async function orderFor(
  report: RunReport,
  until: AbortSignal,
  { handler, detached, clock }: Contact,
): Promise<RunOrder | undefined> {
  const signal = AbortSignal.any([until, detached]);
  for (let pauseMs = FIRST_PAUSE_MS; !signal.aborted; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
    const order = await handler()?.(report, signal).catch(() => undefined);
    if (order && order !== "wait" && !signal.aborted) return order;
    await clock.sleep(pauseMs, signal).catch(() => {});
  }
  return undefined;
}
