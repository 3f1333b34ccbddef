import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Applied } from "#rules/allocation/apply.ts";
import { notUpdated, Refusal } from "../failure.ts";
import type { AllocationCache, Entry } from "../select/allocation-cache.ts";
import { mayReach } from "../select/precedence.ts";
import {
  type ApplyOptions,
  applyTicket,
  awaitsPlugin,
  isWanted,
  matchesTicket,
  type Ticket,
} from "../select/ticket.ts";
import { retryDelayMs, type WriteContext, type WriteOutcome, writeServer } from "./guarded-write.ts";
import { liveAttempts, withMarks } from "./write-marks.ts";

export interface CommitterOptions extends WriteContext, ApplyOptions {
  readonly cache: AllocationCache;
  readonly recorder: EventRecorder;
  /** Returns a value that no other write has used. */
  readonly nextMark: () => string;
}

/** A request, and the server just after its changes. */
type Step = Applied & { readonly ticket: Ticket };

/** After this many consecutive failed writes, other servers are preferred for a while. */
const FAILURES_BEFORE_AVOIDING = 3;
const AVOID_MS = 1000;
/** The same, after a write whose outcome stayed unknown. */
const AVOID_UNKNOWN_MS = 60_000;

/** Commits a batch of requests to one server in one write. */
export class Committer {
  readonly #options: CommitterOptions;

  constructor(options: CommitterOptions) {
    this.#options = options;
  }

  /** Settles the requests that succeeded or failed for good, and returns those that must select again. */
  async commit(entry: Entry, tickets: readonly Ticket[]): Promise<Ticket[]> {
    const { cache, clock } = this.#options;
    const base = entry.server;
    const eligibility = cache.eligibilityOf(base);
    const attempts = await prepare(tickets, base, this.#options);
    const isOutdated = entry.server !== base || cache.eligibilityOf(base) !== eligibility;
    const retry: Ticket[] = [];
    const steps: Step[] = [];
    for (const ticket of tickets) {
      if (!attempts.has(ticket)) continue;
      const server = steps.at(-1)?.gameServer ?? base;
      if (
        !isWanted(ticket) ||
        isOutdated ||
        awaitsPlugin(ticket, server) ||
        !matchesTicket(ticket, server, clock.now()) ||
        !mayReach(ticket, base, cache)
      )
        retry.push(ticket);
      else steps.push({ ticket, ...applyTicket(ticket, server, this.#options) });
    }
    if (entry.server !== base) this.#countFailure(entry);
    if (steps.length === 0) return retry;
    const outcome = await this.#write(
      entry,
      steps,
      steps.flatMap(({ ticket }) => attempts.get(ticket) ?? []),
    );
    if (outcome.type !== "applied")
      return retry.concat(
        await this.#failed(
          entry,
          base,
          steps.map(({ ticket }) => ticket),
          outcome,
        ),
      );
    entry.failures = 0;
    // After a lost response, the current version may have what another request's plugin wrote.
    for (const step of steps)
      this.#succeeded(step, step === steps.at(-1) && !step.ticket.plugin ? outcome.current : step.gameServer);
    return retry;
  }

  async #write(entry: Entry, steps: readonly Step[], attempts: readonly string[]): Promise<WriteOutcome> {
    const { cache, clock, nextMark, recorder } = this.#options;
    recorder.postpone?.();
    const base = entry.server;
    const mark = nextMark();
    const live = liveAttempts(base, clock.now());
    entry.recorded &&= entry.recorded.intersection(new Set(live));
    const kept = live.filter((id) => !entry.recorded?.has(id));
    const wanted = withMarks(base, steps.at(-1)?.gameServer ?? base, mark, [...kept, ...attempts]);
    const outcome = await writeServer(
      {
        base,
        wanted,
        mark,
        // After repeated conflicts the watch is too far behind to be of use.
        newer: () => (entry.failures === 0 && entry.server !== base ? entry.server : undefined),
        needed: () => steps.some(({ ticket }) => isWanted(ticket)),
      },
      this.#options,
    );
    if (outcome.type === "gone") cache.delete(base);
    else if ("current" in outcome && cache.entryOf(base)) cache.observe(outcome.current);
    if (outcome.type === "applied" || outcome.type === "unknown") {
      const taken = base.status?.state === "Ready" ? { server: wanted, callers: steps.length } : undefined;
      for (const { ticket } of steps) Object.assign(ticket, { taken, isInDoubt: true });
    }
    return outcome;
  }

  #succeeded({ ticket, errors }: Step, gameServer: GameServer): void {
    const { recorder } = this.#options;
    recorder.event(gameServer, "Normal", "Allocated", "Allocated");
    if (errors.counters.length > 0)
      recorder.event(gameServer, "Warning", "CounterActionError", errors.counters.join("\n"));
    if (errors.lists.length > 0) recorder.event(gameServer, "Warning", "ListActionError", errors.lists.join("\n"));
    ticket.outcome.resolve({ state: "Allocated", gameServer });
  }

  async #failed(entry: Entry, base: GameServer, tickets: Ticket[], outcome: WriteOutcome): Promise<Ticket[]> {
    const { clock } = this.#options;
    if (outcome.type === "unknown" || outcome.type === "denied") {
      if (outcome.type === "unknown") entry.avoidUntil = clock.monotonic() + AVOID_UNKNOWN_MS;
      for (const ticket of tickets) ticket.outcome.reject(new Refusal(notUpdated(outcome.error)));
      return [];
    }
    for (const ticket of tickets) noteFailure(ticket, base, outcome, tickets.length > 1);
    if (outcome.type === "unfit" || outcome.type === "gone") return tickets;
    this.#countFailure(entry);
    // A conflict that revealed a newer version is progress, and is retried at once.
    const stuck = entry.failures > FAILURES_BEFORE_AVOIDING && !isNewerVersion(entry.server, base);
    if (stuck || outcome.type === "transient") await clock.sleep(retryDelayMs(entry.failures));
    return tickets;
  }

  #countFailure(entry: Entry): void {
    if (++entry.failures >= FAILURES_BEFORE_AVOIDING) entry.avoidUntil = this.#options.clock.monotonic() + AVOID_MS;
  }
}

function noteFailure(ticket: Ticket, server: GameServer, outcome: WriteOutcome, merged: boolean): void {
  if ("error" in outcome) ticket.error = outcome.error;
  else ticket.lostRace = true;
  if (outcome.type !== "unfit") return;
  if (merged) ticket.alone = true;
  else ticket.unfit = (ticket.unfit ?? new Set()).add(server.metadata.uid);
}

/** Records the requests' keys, and returns their attempt marks. A request for which that fails is rejected and left out. */
async function prepare(
  tickets: readonly Ticket[],
  server: GameServer,
  options: ApplyOptions,
): Promise<Map<Ticket, string | undefined>> {
  const attempts = new Map<Ticket, string | undefined>();
  const record = async (ticket: Ticket): Promise<void> => {
    let id: string | undefined;
    const result = ticket.plugin && applyTicket(ticket, server, options).gameServer;
    for (const key of ticket.keys) id = (await key.record(server, result)) ?? id;
    attempts.set(ticket, id);
  };
  const recording: Promise<void>[] = [];
  for (const ticket of tickets)
    if (ticket.keys.some(({ calls }) => calls > 0)) recording.push(record(ticket).catch(ticket.outcome.reject));
    else attempts.set(ticket, undefined);
  if (recording.length > 0) await Promise.all(recording);
  return attempts;
}
