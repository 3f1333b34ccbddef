import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { Event } from "#api/core/event.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { EVENTS } from "#api/core/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { Client } from "#kube/client.ts";
import { startProblemWith } from "#rules/fleet/diagnose.ts";
import { hasGivenUp, rolloutState } from "#rules/fleet/rollout.ts";
import { describeCause } from "#rules/fleet/start-messages.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import type { Clock } from "#runtime/clock.ts";
import { StadionError } from "./errors.ts";
import { stadionAt } from "./hints.ts";
import { Outage, type Printer } from "./outage.ts";
import { PlayerWaitReport } from "./player-waits.ts";
import { Silence, type SilenceAdvice } from "./silent-game.ts";

/** Polling interval, in addition to watch events. */
const POLL_MS = 500;
/** Minimum time between progress lines while the Ready count is unchanged. */
const PROGRESS_INTERVAL_MS = 3_000;
/** Interval between checks for Warning events. */
const WARNINGS_MS = 2_000;
/** Delay before troubleshooting hints are printed. */
const SLOW_MS = 15_000;
const GIVE_UP_ATTEMPTS = 4;

export interface FleetTarget {
  /** Selects servers of the awaited version; all by default. Other servers count only while in use. */
  readonly isCurrent?: (server: GameServer) => boolean;
  /** Why the fleet's size is not final yet. */
  readonly pending?: string | undefined;
}

export interface WaitOptions extends FleetTarget {
  readonly client: Client;
  /** The cluster's data folder, for hints. */
  readonly dataDir: string;
  readonly namespace: string;
  readonly fleet: string;
  /** Called before each read of the fleet, for a target that changes during the wait. */
  readonly readTarget?: () => Promise<FleetTarget>;
  /** Why the wait must continue even if enough servers are Ready. It can throw to end the wait. */
  readonly pendingOf?: (fleet: Fleet) => string | undefined;
  readonly terminal: Printer;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The wait fails with `TimedOut` after this long. */
  readonly timeoutMs: number;
  /** Also fail, with `StartsFailError`, once the servers have failed four starts in a row. It also fails once the fleet has given a release up. */
  readonly failFast?: boolean;
  /** Selects the Warning events that the caller prints itself. */
  readonly skipsEvent?: (event: Event) => boolean;
  /** Replaces the advice about a game that runs but has not called Ready. */
  readonly explainSilence?: (server: GameServer) => Promise<SilenceAdvice>;
}

/** Its code is `TimedOut`, which is how the wait would have ended later. */
export class StartsFailError extends StadionError {}

/**
 * Waits until a fleet has its desired number of Ready servers and no surplus, printing progress and warnings. Returns
 * the servers sorted by name.
 */
export async function waitForFleet(options: WaitOptions): Promise<readonly GameServer[]> {
  const { client, namespace, fleet, terminal, clock, signal, timeoutMs } = options;
  const started = clock.monotonic();
  let helped = false;
  const look = async () =>
    Promise.all([
      (await options.readTarget?.()) ?? options,
      client.get(FLEETS, namespace, fleet),
      client.list(GAMESERVERS, { namespace, labelSelector: `${FLEET_LABEL}=${fleet}`, signal }),
    ]);
  const outage = new Outage(options);
  const about = new Subjects(options);
  const [progress, failures] = [new Progress(options), new StartFailures(options, about)];
  const silence = new Silence(client, terminal, options.explainSilence);
  const players = new PlayerWaitReport((line) => terminal.err(line));
  using changes = new FleetChanges(options);
  for (;;) {
    const changed = changes.next();
    let seen: Awaited<ReturnType<typeof look>>;
    try {
      seen = await look();
      outage.over();
    } catch (error) {
      if (clock.monotonic() - started >= timeoutMs) throw error;
      await outage.waitToRetry(error);
      signal.throwIfAborted();
      continue;
    }
    const [target, current, { items }] = seen;
    about.see(items);
    const wanted = sizeOf(current);
    // A development server can have the fleet's label without belonging to the fleet.
    const existing = items.filter((server) => !server.metadata.deletionTimestamp && !isDevelopment(server));
    const living = withoutReplacedWaits(existing, current, target);
    const ready = living.filter((server) => isReady(server, target.isCurrent));
    players.update(existing, clock.now());
    const pending = options.pendingOf?.(current) ?? pendingChange(target, living);
    const waited = clock.monotonic() - started;
    const done = ready.length >= wanted && surplusOf(ready, wanted) === 0 && !pending;
    progress.print(living, ready, wanted, waited, done);
    if (done) return ready.toSorted(byName);

    const standing = `${standingOf(fleet, ready, wanted)} after ${Math.round(waited / 1000)} s`;
    const isFailing = await failures.look(current, items, target, waited);
    const { cause } = failures;
    if (options.failFast && isFailing)
      throw new StartsFailError("TimedOut", `${standing}, and its game keeps failing: ${cause}`);
    if (options.failFast && hasGivenUp(current))
      throw new StadionError("TimedOut", `${standing}, and its new build has failed: ${rolloutState(current).message}`);
    const awaited = living.filter((server) => target.isCurrent?.(server) !== false);
    const isOver = waited >= timeoutMs;
    const notReady = await silence.look(awaited, { waited, isOver, startsFail: cause !== undefined });
    if (isOver) throw new StadionError("TimedOut", [standing, cause ?? notReady ?? pending].filter(Boolean).join("; "));
    if (waited > SLOW_MS && !helped) {
      helped = true;
      terminal.err(stillWaiting(options));
    }
    await changed;
    signal.throwIfAborted();
  }
}

/** With the feature gate RollingUpdateSurge, a fleet that is up to date can stay above its replicas while old matches last. */
function sizeOf({ metadata, spec, status }: Fleet): number {
  const { reason, observedGeneration } = conditionOf(status?.conditions, "Progressing") ?? {};
  const isSettled = reason === "UpToDate" && observedGeneration === metadata.generation;
  return Math.max(spec.replicas ?? 0, (isSettled && status?.readyReplicas && status.replicas) || 0);
}

function stillWaiting({ dataDir, fleet, namespace }: WaitOptions): string {
  const stadion = stadionAt(dataDir);
  return [
    `  Still waiting. For the likely cause, run: ${stadion} why fleet/${fleet} -n ${namespace}`,
    `  For details, run: ${stadion} get events -n ${namespace}   and: ${stadion} logs fleet/${fleet} -n ${namespace}`,
  ].join("\n");
}

function standingOf(fleet: string, ready: readonly GameServer[], wanted: number): string {
  const [busy, surplus] = [ready.filter(isBusy).length, surplusOf(ready, wanted)];
  return `fleet ${fleet} has ${idleOf(ready, wanted)} of ${wanted} servers Ready${busy > 0 ? ` and ${busy} in use` : ""}${surplus > 0 ? `, and ${surplus} too many,` : ""}`;
}

/** Prints the fleet's counts when they change. */
class Progress {
  readonly #options: WaitOptions;
  #printed = { line: "", count: "", at: 0 };

  constructor(options: WaitOptions) {
    this.#options = options;
  }

  print(
    living: readonly GameServer[],
    ready: readonly GameServer[],
    wanted: number,
    waited: number,
    done: boolean,
  ): void {
    const line = progressLine(this.#options.fleet, living, ready, wanted);
    // Changes between states before Ready are printed less often.
    const count = `${ready.length} ${surplusOf(ready, wanted)} ${wanted}`;
    const isDue = done || count !== this.#printed.count || waited - this.#printed.at >= PROGRESS_INTERVAL_MS;
    if (line === this.#printed.line || !isDue) return;
    this.#options.terminal.err(line);
    this.#printed = { line, count, at: waited };
  }
}

/** Follows the fleet's failed starts, and prints its warnings. */
class StartFailures {
  readonly #options: WaitOptions;
  readonly #about: Subjects;
  readonly #warned = new Set<string>();
  #nextLook = WARNINGS_MS;
  #failure: StartFailure | undefined;
  #earlier: { failure?: StartFailure } | undefined;

  constructor(options: WaitOptions, about: Subjects) {
    this.#options = options;
    this.#about = about;
  }

  get cause(): string | undefined {
    return this.#failure?.cause;
  }

  /** Returns true if the game keeps failing. */
  async look(
    fleet: Fleet,
    servers: readonly GameServer[],
    { isCurrent }: FleetTarget,
    waited: number,
  ): Promise<boolean> {
    const isDue = waited >= Math.min(this.#nextLook, this.#options.timeoutMs);
    // If the cluster is unreachable, the next poll reports it.
    const sets = isDue || !this.#earlier ? await this.#about.sets().catch(() => undefined) : undefined;
    if (sets) {
      const failure = startFailureOf(fleet, sets);
      // With a short delay, the warnings of the next attempt say the same.
      if (failure && !this.#earlier && failure.delaySeconds * 1000 > WARNINGS_MS)
        this.#options.terminal.err(earlierFailure(failure, this.#options));
      // An old server that is still saving may hold a lock that the new ones need.
      const isReplacing = servers.some((server) => server.metadata.deletionTimestamp && isCurrent?.(server) === false);
      if (!this.#earlier || !failure || isReplacing) this.#earlier = { failure };
      this.#failure = failure;
    }
    if (isDue) {
      this.#nextLook = waited + WARNINGS_MS;
      await this.#printWarnings(sets ?? []);
    }
    return !!sets && !!this.#failure && keepsFailing(this.#failure, this.#earlier?.failure);
  }

  async #printWarnings(sets: readonly GameServerSet[]): Promise<void> {
    for (const warning of await this.#about.warnings(sets).catch(() => [])) {
      const kind = kindOf(warning);
      if (!this.#warned.has(kind)) this.#options.terminal.err(`  Warning: ${warning.replaceAll("\n", "\n    ")}`);
      this.#warned.add(kind);
    }
  }
}

interface StartFailure {
  readonly cause: string;
  /** Between attempts. */
  readonly delaySeconds: number;
  readonly attempts: number;
}

/** Of the fleet's current template. */
function startFailureOf(fleet: Fleet, sets: readonly GameServerSet[]): StartFailure | undefined {
  const current = sets.find(
    ({ spec, metadata }) => !metadata.deletionTimestamp && semanticEqual(spec.template, fleet.spec.template),
  );
  const problem = startProblemWith(current, "StartsFail", "FailsAfterReady");
  if (!problem) return undefined;
  // Controllers up to 0.5 report only the delay, which starts at 1 s and doubles with each attempt.
  const { retrySeconds = 0, failedAttempts = Math.log2(retrySeconds) + 1 } = problem;
  return { cause: describeCause(problem), delaySeconds: retrySeconds, attempts: failedAttempts };
}

/** `atStart` is the failure from before the wait. Its cause may have been fixed since, so one more attempt must fail. */
const keepsFailing = (now: StartFailure, atStart: StartFailure | undefined): boolean =>
  now.attempts >= GIVE_UP_ATTEMPTS && now.attempts > (atStart?.attempts ?? 0);

function earlierFailure({ cause, delaySeconds }: StartFailure, { dataDir, fleet, namespace }: WaitOptions): string {
  const restart = `${stadionAt(dataDir)} rollout restart ${fleet}${namespaceFlag(namespace)}`;
  return `  Earlier starts failed: ${cause}\n  The next attempt is within ${delaySeconds} s. To try now, run: ${restart}`;
}

/** Watches a fleet for changes to its servers or their states. */
class FleetChanges implements Disposable {
  readonly #options: WaitOptions;
  readonly #end = new AbortController();
  #change = Promise.withResolvers<void>();
  #counts: string | undefined;

  constructor(options: WaitOptions) {
    this.#options = options;
    // If the watch fails, polling takes over.
    this.#watchOn(AbortSignal.any([options.signal, this.#end.signal])).catch(() => {});
  }

  /** Resolves at the next change, after `POLL_MS`, or on abort, whichever comes first. */
  async next(): Promise<void> {
    this.#change = Promise.withResolvers();
    const { clock, signal } = this.#options;
    const over = AbortSignal.any([signal, this.#end.signal]);
    await Promise.race([this.#change.promise, clock.sleep(POLL_MS, over).catch(() => {})]);
  }

  /** Opens the watch again whenever it ends. Rejects when the signal aborts. */
  async #watchOn(signal: AbortSignal): Promise<never> {
    for (;;) {
      await this.#watch(signal).catch(() => {});
      await this.#options.clock.sleep(POLL_MS, signal);
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { client, namespace, fleet } = this.#options;
    const events = await client.watch(FLEETS, { namespace, fieldSelector: `metadata.name=${fleet}`, signal });
    for await (const batch of events) {
      for (const { object } of batch) {
        const counts = countsOf(object);
        if (counts !== this.#counts) this.#change.resolve();
        this.#counts = counts;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#end.abort();
  }
}

/** The fields that affect the progress output. */
function countsOf({ spec, status }: Fleet): string {
  const { replicas, readyReplicas, reservedReplicas, allocatedReplicas } = status ?? {};
  return [spec.replicas, replicas, readyReplicas, reservedReplicas, allocatedReplicas].join(" ");
}

const BUSY = new Set<string | undefined>(["Allocated", "Reserved"]);

/** A rollout removes its last outdated servers after the new ones are Ready. Until then, an allocation could get one. */
function pendingChange({ isCurrent, pending }: FleetTarget, living: readonly GameServer[]): string | undefined {
  const rollingOut = living.some((server) => !isBusy(server) && isCurrent?.(server) === false);
  return rollingOut ? "its rollout has not finished" : pending;
}

function isReady(server: GameServer, isCurrent: WaitOptions["isCurrent"]): boolean {
  return isBusy(server) || (server.status?.state === "Ready" && isCurrent?.(server) !== false);
}

const isBusy = (server: GameServer): boolean => BUSY.has(server.status?.state) || waitsForPlayers(server);

/** A server that waits for its players counts as in use only where it keeps its place. */
function withoutReplacedWaits(
  servers: readonly GameServer[],
  { spec, status }: Fleet,
  { isCurrent }: FleetTarget,
): readonly GameServer[] {
  const others = servers.filter((server) => !waitsForPlayers(server));
  const keepsPlaces = spec.strategy?.type === "Recreate" || status?.rollout?.alone;
  const vacant = keepsPlaces ? Math.max(0, (spec.replicas ?? 0) - others.length) : 0;
  const outdated = servers.filter((server) => waitsForPlayers(server) && isCurrent?.(server) === false);
  return [...others, ...outdated.slice(0, vacant)];
}

/** The number of servers that the fleet has yet to remove, excluding those in use. */
function surplusOf(ready: readonly GameServer[], wanted: number): number {
  const busy = ready.filter(isBusy).length;
  return Math.max(0, ready.length - Math.max(wanted, busy));
}

/** The number of servers that are in the state Ready, and will stay. */
const idleOf = (ready: readonly GameServer[], wanted: number): number =>
  ready.filter((server) => !isBusy(server)).length - surplusOf(ready, wanted);

function progressLine(
  fleet: string,
  living: readonly GameServer[],
  ready: readonly GameServer[],
  wanted: number,
): string {
  const others = new Map<string, number>();
  for (const server of living) {
    if (ready.includes(server)) continue;
    const { state = "new" } = server.status ?? {};
    const shown = state === "Ready" ? "on the previous version" : state;
    others.set(shown, (others.get(shown) ?? 0) + 1);
  }
  const surplus = surplusOf(ready, wanted);
  const inUse = ready.filter(isBusy).length;
  if (inUse > 0) others.set("in use", inUse);
  if (surplus > 0) others.set("to be removed", surplus);
  const rest = [...others].map(([state, count]) => `${count} ${state}`).join(", ");
  return `Fleet ${fleet}: ${idleOf(ready, wanted)} of ${wanted} game servers Ready${rest ? ` (${rest})` : ""}`;
}

/** The objects whose warnings are relevant: the fleet, its sets and servers, and any server created during the wait. */
class Subjects {
  readonly #options: WaitOptions;
  /** Unix time in whole seconds, as in Events. Slightly early, to include the action that preceded the wait. */
  readonly #since: number;
  /** Existing servers and those created during the wait. */
  #servers: ReadonlySet<string> = new Set();
  readonly #made = new Set<string>();

  constructor(options: WaitOptions) {
    this.#options = options;
    this.#since = Math.floor(options.clock.now() / 1000) - 1;
  }

  see(servers: readonly GameServer[]): void {
    this.#servers = new Set(servers.map(nameOf));
    for (const server of servers) if (this.#isSince(server.metadata.creationTimestamp)) this.#made.add(nameOf(server));
  }

  async sets(): Promise<readonly GameServerSet[]> {
    const { client, namespace, fleet, signal } = this.#options;
    return (await client.list(GAMESERVERSETS, { namespace, labelSelector: `${FLEET_LABEL}=${fleet}`, signal })).items;
  }

  /** Warning messages since the wait began, without duplicates or messages contained in another. */
  async warnings(sets: readonly GameServerSet[]): Promise<readonly string[]> {
    const { client, namespace, fleet, signal } = this.#options;
    const events = await client.list<Event>(EVENTS, { namespace, fieldSelector: "type=Warning", signal });
    // A pod has its server's name.
    const subjects = new Set([fleet, ...sets.map(nameOf), ...this.#servers, ...this.#made]);
    const printed = events.items.filter(
      (event) => subjects.has(event.involvedObject.name ?? "") && timesOf(event).some((time) => this.#isSince(time)),
    );
    const texts = printed.flatMap((event) =>
      event.message && !this.#options.skipsEvent?.(event) ? [event.message] : [],
    );
    const byCore = new Map(texts.map((text) => [coreOf(text), text]));
    const isPart = (core: string) => byCore.keys().some((other) => other !== core && other.includes(core));
    const distinct = [...byCore].flatMap(([core, text]) => (isPart(core) ? [] : [text]));
    // The node's report of an exit has the game's output, and the others quote one line of it.
    return distinct.sort((a, b) => Number(b.includes("\n")) - Number(a.includes("\n")));
  }

  #isSince(time: string | null | undefined): boolean {
    return typeof time === "string" && Math.floor(Date.parse(time) / 1000) >= this.#since;
  }
}

/** The part of a warning that is the same whether the node, the server or its set reports it. */
const coreOf = (warning: string): string => warning.replace(/^Issue with Gameserver pod: /, "").toLowerCase();

/** Only one warning of each kind is printed. The node, the server and its set report the same exit in different words. */
function kindOf(warning: string): string {
  const exit = /container \S+ exited with code \d+:?(.*)/is.exec(warning);
  return (exit ? `exit ${failureLine(exit[1] ?? "").split("; ")[0]}` : coreOf(warning)).replace(/\d+/g, "0");
}

const timesOf = ({ lastTimestamp, eventTime, series, metadata }: Event) => [
  lastTimestamp,
  eventTime,
  series?.lastObservedTime,
  metadata.creationTimestamp,
];

const nameOf = ({ metadata }: KubeObject): string => metadata.name ?? "";
