/**
 * What one run sees of its GameServer. Once the server has been reset for the next run, this one sees itself as Shutdown for
 * good, and its writes are dropped. To its session, the reset therefore looks like the Shutdown that the game asked for.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Writer } from "#kube/client.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import type { GameServerSource } from "../game-server-source.ts";
import type { RecoveringGameServer } from "../lost-writes.ts";
import type { LookAhead, SessionOptions } from "../session-options.ts";
import { readGameServer } from "../writes/read-first.ts";

type Options = Pick<SessionOptions, "namespace" | "name" | "source" | "writer" | "uid">;

export class RunView {
  readonly source: GameServerSource;
  readonly writer: Pick<Writer, "patch">;
  readonly lookAhead: LookAhead;
  readonly #uid: string | undefined;
  readonly #stored: RecoveringGameServer;
  readonly #whenOver = new Set<() => void>();
  /** The number of the run that this view belongs to. */
  #run: number | undefined;
  #last: GameServer | undefined;
  /** The Shutdown copy of the server that this run sees after the reset. */
  #frozen: GameServer | undefined;
  #reuse: GameServer["spec"]["reuse"];

  /**
   * Wraps a source and a writer for one run. `run` defaults to the server's run when it is first seen. All runs of a
   * server share `stored`.
   */
  constructor(options: Options, stored: RecoveringGameServer, run: number | undefined) {
    const { source, writer, uid } = options;
    this.#uid = uid;
    this.#stored = stored;
    this.#run = run;
    this.source = {
      synced: source.synced,
      ...(source.load && { load: async () => source.load?.() }),
      get: (namespace, name) => {
        const cached = source.get(namespace, name);
        return cached && this.#observe(cached);
      },
      subscribe: (namespace, name, listener) => {
        const leave = stored.subscribe((server) => listener(server && this.#viewOf(server)));
        const unsubscribe = source.subscribe(namespace, name, (server, isListed) =>
          listener(this.#observe(server, isListed)),
        );
        return () => {
          leave();
          unsubscribe();
        };
      },
    };
    const patch = async (...request: Parameters<Writer["patch"]>): Promise<GameServer | undefined> =>
      this.#frozen ?? this.#observe((await writer.patch(...request)) as GameServer);
    this.writer = { patch: patch as Writer["patch"] };
    this.lookAhead = {
      read: () => readGameServer(options),
      accept: (server) => void this.#observe(server),
      watched: () => source.get(options.namespace, options.name),
    };
  }

  /** The run's number. If none was given, it is undefined until the server has been seen. */
  get run(): number | undefined {
    return this.#run;
  }

  /** True once the server has been reset for a later run. */
  get isOver(): boolean {
    return this.#frozen !== undefined;
  }

  /** Resolves once the server has been reset, or `signal` aborts. */
  whenOver(signal: AbortSignal): Promise<void> {
    if (this.isOver || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.#whenOver.delete(done);
        signal.removeEventListener("abort", done);
        resolve();
      };
      this.#whenOver.add(done);
      signal.addEventListener("abort", done);
    });
  }

  /**
   * Records a version of the server, and returns this run's view of it. Another object of the same name is returned
   * unchanged.
   */
  #observe(server: GameServer | undefined, isListed?: boolean): GameServer | undefined {
    const stored = this.#stored;
    if (!stored.current && (!server || server.metadata.uid !== (this.#uid ?? server.metadata.uid))) return server;
    stored.offer(server, isListed);
    return stored.gone ? server : this.#viewOf(stored.current as GameServer);
  }

  /** Returns the server as this run should see it, and freezes the view when a later run appears. */
  #viewOf(server: GameServer): GameServer {
    // Remember `spec.reuse`, because the response to a reset can lack it: Agones' CRD hides the field
    // without changing the resource version.
    this.#reuse ??= server.spec.reuse;
    const run = runOf({ ...server, spec: { ...server.spec, reuse: this.#reuse } });
    this.#run ??= run;
    if (!this.#frozen && run > this.#run) {
      this.#frozen = asShutDown(this.#last ?? server, server);
      for (const done of this.#whenOver) done();
    }
    this.#last = server;
    if (this.#frozen || run === this.#run) return this.#frozen ?? server;
    // Hide `spec.reuse`, so that this run is the last. A restore from a backup has lowered the stored run number, so a
    // reset would not exceed this run's number and its process would never be stopped.
    const { reuse: _, ...spec } = server.spec;
    return { ...server, spec };
  }
}

/**
 * Returns `last` in the state Shutdown. It takes the reset's resource version and SDK write annotation, from which the
 * session learns that its last write was stored.
 */
function asShutDown(last: GameServer, { metadata: { resourceVersion, annotations } }: GameServer): GameServer {
  const mark = annotations?.[SDK_WRITE_ANNOTATION];
  const { metadata } = mark ? transition(last, { type: "MarkSdkWrite", mark }) : last;
  return { ...last, metadata: { ...metadata, resourceVersion }, status: { ...last.status, state: "Shutdown" } };
}
