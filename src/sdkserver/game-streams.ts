/**
 * Follows a game's gRPC streams across restarts of a shared SDK server, and publishes whether the game has reopened them.
 * A sidecar outlives upgrades, so it does not load this.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { BoundMethods } from "#net/grpc/handlers.ts";
import { type StreamState, streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { SDK_STREAMS_ANNOTATION } from "#rules/match/keys.ts";
import type { Clock } from "#runtime/clock.ts";
import type { GameServerSession } from "./game-server-session.ts";

export const STREAMS = ["health", "watch"] as const;
export type Stream = (typeof STREAMS)[number];

/** Reads a stored list of streams. */
export const streamsIn = (value: unknown): Stream[] =>
  STREAMS.filter((stream) => Array.isArray(value) && value.includes(stream));

export interface GameStreamsOptions {
  /** `held`, as the previous SDK server saved it. */
  readonly saved: readonly Stream[];
  /** How long the game has to reopen its streams. */
  readonly graceMs: number;
  /** That of the current run. */
  readonly session: () => Pick<GameServerSession, "annotate" | "hasHealthStream">;
  readonly server: () => GameServer | undefined;
  /** Called when `held` has changed. */
  readonly save: () => void;
  readonly clock: Clock;
}

export class GameStreams {
  readonly #options: GameStreamsOptions;
  /** What the game has opened in this run. */
  readonly #used: Set<Stream>;
  readonly #held: Set<Stream>;
  #missing = new Set<Stream>();
  #watches = 0;
  #state: StreamState | undefined;
  #cancelGrace: (() => void) | undefined;
  #isStopped = false;

  constructor(options: GameStreamsOptions) {
    this.#options = options;
    this.#used = new Set(options.saved);
    this.#held = new Set(options.saved);
  }

  /** The streams that the game relies on. A health stream counts after it has closed, because a game may open one for each ping. */
  get held(): Stream[] {
    return [...this.#held];
  }

  /** Wraps the methods of a gRPC listener. */
  readonly follow = (methods: BoundMethods): BoundMethods => ({
    get: (method) => {
      const bound = methods.get(method);
      if (bound?.kind === "client_streaming") this.#onOpen("health");
      if (bound?.kind !== "server_streaming") return bound;
      return {
        kind: bound.kind,
        call: (request, context) => {
          this.#onWatch(context.signal);
          return bound.call(request, context);
        },
      };
    },
  });

  /** Starts the grace period for the streams that are not open. Call it at the start, and when the connection has broken. */
  awaitReconnect(): void {
    const { session, clock, graceMs } = this.#options;
    const isOpen = { health: session().hasHealthStream, watch: this.#watches > 0 };
    this.#missing = new Set([...this.#used].filter((stream) => !isOpen[stream] && this.#matters(stream)));
    for (const stream of this.#missing) this.#hold(stream);
    this.#publish(this.#missing.size > 0 ? "Reconnecting" : "Open");
    if (this.#missing.size > 0) this.#cancelGrace = clock.after(graceMs, () => this.#publish("Lost"));
  }

  /** Keeps the server from being allocated while no SDK server runs. */
  announceRestart(): void {
    if (this.held.some((stream) => this.#matters(stream))) this.#publish("Reconnecting");
  }

  /** Forgets the streams of a process that has exited. */
  reset(): void {
    const wasHeld = this.#held.size > 0;
    for (const streams of [this.#used, this.#held, this.#missing]) streams.clear();
    this.#state = undefined;
    this.#publish("Open");
    if (wasHeld) this.#options.save();
  }

  /** Call before the listeners close, which would look as if the game had cancelled its watch. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelGrace?.();
  }

  #matters(stream: Stream): boolean {
    return stream === "watch" || !this.#options.server()?.spec.health?.disabled;
  }

  #onOpen(stream: Stream): void {
    this.#used.add(stream);
    this.#hold(stream);
    if (this.#missing.delete(stream) && this.#missing.size === 0) this.#publish("Open");
  }

  #onWatch(closed: AbortSignal): void {
    if (closed.aborted) return;
    this.#watches++;
    this.#onOpen("watch");
    closed.addEventListener("abort", () => {
      if (--this.#watches === 0 && !this.#isStopped && this.#held.delete("watch")) this.#options.save();
    });
  }

  #hold(stream: Stream): void {
    if (this.#held.has(stream)) return;
    this.#held.add(stream);
    this.#options.save();
  }

  #publish(state: StreamState): void {
    this.#cancelGrace?.();
    const server = this.#options.server();
    if (this.#isStopped || !server || isTerminal(server) || isBeingDeleted(server)) return;
    if (state !== (this.#state ?? streamStateOf(server)))
      this.#options.session().annotate(SDK_STREAMS_ANNOTATION, state);
    this.#state = state;
  }
}
