import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import type { RunReport } from "#api/core/supervision.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { transition } from "#rules/match/transition.ts";
import type { SessionOptions } from "../session-options.ts";
import type { RunExit } from "../writes/decide-types.ts";
import { TEST_RUN } from "./decide-launch.ts";

type Options = Pick<SessionOptions, "namespace" | "name" | "writer" | "clock" | "log">;

/**
 * Stores how a reused server's last process exited, because no Pod status shows that. The next run's first change of state
 * carries it. Only a server that ends before then, or loads for long, needs a write of its own.
 */
export class RunExits {
  readonly #options: Options;
  /** The exits of the last two runs, because a process can exit before it has stored the exit of the one before. */
  #exits: readonly RunExit[] = [];
  #lastWrite: Promise<unknown> | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  onReport({ run, exitCode }: RunReport): void {
    if (run === undefined || run === TEST_RUN || exitCode === undefined) return;
    this.#exits = [...this.#exits.filter((each) => each.run === run - 1), { run, exitCode }];
  }

  /** The exit of the process before that of `run`, if it was reported. */
  before(run: number): RunExit | undefined {
    return this.#exits.find((each) => each.run === run - 1);
  }

  addTo(server: GameServer): GameServer {
    const exit = this.before(runOf(server));
    return exit ? transition(server, { type: "MarkRunExit", ...exit }) : server;
  }

  /** Takes each version of the server. `running` is the run of the container's latest process. */
  onChange(server: GameServer, running: number | undefined): void {
    if (this.#lastWrite || !hasEnded(server)) return;
    const run = runOf(server) - 1;
    // No process starts on a server that has ended, so one that is still stopping is the container's last.
    const exit = this.before(run + 1) ?? (running === run ? { run } : undefined);
    const marked = exit ? transition(server, { type: "MarkRunExit", ...exit }) : server;
    if (marked !== server) this.#lastWrite = this.#write(server, marked);
  }

  /** Stores that a script has hidden the exit code of the run's game. Resolves with whether that has worked. */
  storeUnseen(server: GameServer, run: number): Promise<boolean> {
    return this.#write(server, transition(server, { type: "MarkRunExit", run, exitCode: EXIT_CODE_LOST }));
  }

  async #write(server: GameServer, marked: GameServer): Promise<boolean> {
    const { namespace, name, writer, log } = this.#options;
    const guard = { op: "test", path: "/metadata/uid", value: server.metadata.uid ?? "" } as const;
    const changes = diffJson(server as unknown as JsonValue, marked as unknown as JsonValue);
    try {
      await writer.patch(GAMESERVERS, namespace, name, { type: "json", operations: [guard, ...changes] });
      return true;
    } catch (error) {
      log.warn({ error }, "cannot store how the last run exited");
      return false;
    }
  }

  /** Waits at most `ms` for that write. */
  async settle(ms: number): Promise<void> {
    if (!this.#lastWrite) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#options.clock.after(ms, resolve);
    await Promise.race([this.#lastWrite, promise]);
    cancel();
  }
}
