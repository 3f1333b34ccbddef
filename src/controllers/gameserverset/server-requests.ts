import { END_REASON_ANNOTATION, REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { generatedName, randomSuffix } from "#api/meta/names.ts";
import { objectKey } from "#api/meta/object.ts";
import { isAlreadyExists, isRejected, isThrottled, unlessDeleted } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { gameServerFromSet } from "#rules/fleet/children.ts";
import { restartsSlowly, SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import { withEndCause } from "#rules/match/end-cause.ts";
import { AVOIDED_NODES_ANNOTATION, TEST_RUN_ANNOTATION, TEST_SERVER_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";
import { type ControllerInformers, surroundingsOf } from "../informers.ts";
import type { OwnWrites } from "../own-writes.ts";
import type { PortAllocator } from "../ports/port-allocator.ts";
import { endReasonOf } from "./decide-replacements.ts";

interface RequestOptions {
  readonly client: Pick<Client, "create" | "get" | "update">;
  readonly informers: ControllerInformers;
  readonly ports: Pick<PortAllocator, "reserve" | "cancel" | "cancelAll">;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly random?: () => number;
}

/** How long servers are created without ports after admission refused them, as Agones' does during a switch. */
const WITHOUT_PORTS_MS = 60_000;
/** The API server ends a request after this long. */
const LATE_CREATION_MS = 60_000;

/** Creates and shuts down one set's servers. All methods reject with the API's error. */
export class ServerRequests {
  readonly #options: RequestOptions;
  readonly #own: OwnWrites<GameServer>;
  /** Names whose creation got no response, until `settle` has looked for them. */
  readonly #lost = new Set<string>();
  /** Names that `settle` did not find. The lost request may still arrive, so the next creation reuses its name and ports. */
  readonly #reusable: string[] = [];
  #withoutPortsUntil = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(options: RequestOptions, own: OwnWrites<GameServer>) {
    this.#options = options;
    this.#own = own;
  }

  /** The name is generated here, so that a retry cannot create a second server. */
  async create(
    set: GameServerSet,
    testSeconds: number | undefined,
    replaced: GameServer | undefined,
    avoidedNodes: readonly string[],
  ): Promise<void> {
    const { ports, recorder, random } = this.#options;
    const reused = this.#reusable.pop();
    const name = reused ?? generatedName(`${set.metadata.name}-`, randomSuffix(random));
    const plain = withTestRun(gameServerFromSet(set, name), testSeconds);
    const server = restartsSlowly(set) ? transition(plain, { type: "MarkLastRun", reason: SLOW_RESTART }) : plain;
    const linked = annotated(server, REPLACES_ANNOTATION, replaced?.metadata.name);
    const wanted = annotated(linked, AVOIDED_NODES_ANNOTATION, avoidedNodes.join() || undefined);
    try {
      await this.#own.create(wanted, () => this.#post(set, wanted));
    } catch (error) {
      // An earlier request may have created it. `settle` finds out.
      if (isAlreadyExists(error)) return;
      if (!isRejected(error)) this.#lost.add(name);
      else if (reused) this.#reusable.push(reused);
      else ports.cancel(objectKey(wanted));
      throw error;
    }
    recorder.event(set, "Normal", "SuccessfulCreate", `Created gameserver: ${name}`);
  }

  /** Uses a conditional update instead of a delete, so that it fails if the server was allocated first. */
  async remove(set: GameServerSet, server: GameServer, reason = endReasonOf(server)): Promise<void> {
    const { client, recorder, informers } = this.#options;
    // This write hides that the server was Unhealthy. An SDK server that made it so may not have stored why.
    const explained = withEndCause(server, server, surroundingsOf(informers, server));
    const ended = annotated(explained, END_REASON_ANNOTATION, reason);
    const send = () => client.update(GAMESERVERS, { ...ended, status: { ...server.status, state: "Shutdown" } });
    if (!(await unlessDeleted(this.#own.update(server, send)))) return;
    const state = server.status?.state ?? "";
    recorder.event(set, "Normal", "SuccessfulDelete", `Deleted gameserver in state ${state}: ${server.metadata.name}`);
  }

  /** Resolves requests whose response was lost. Must complete before any scaling decision. */
  async settle(set: GameServerSet): Promise<void> {
    const { client, ports, clock } = this.#options;
    const { namespace = "" } = set.metadata;
    await this.#own.settle(set, clock.monotonic(), {
      read: (name) => client.get(GAMESERVERS, namespace, name),
      onMissing: (name) => {
        if (this.#lost.has(name)) this.#reusable.push(name);
        else ports.cancel(`${namespace}/${name}`);
      },
    });
    this.#lost.clear();
  }

  /** Call when the set has been deleted. Its reserved ports are kept until no creation that has them can arrive. */
  close(set: GameServerSet): void {
    const { ports, clock } = this.#options;
    this.#isClosed = true;
    clock.after(LATE_CREATION_MS, () => ports.cancelAll(set.metadata.uid ?? ""));
  }

  /** Creates the server with its host ports if possible, which saves the write that would assign them. */
  async #post(set: GameServerSet, server: GameServer): Promise<GameServer> {
    const { client, ports, clock } = this.#options;
    const mayReserve = !this.#isClosed && clock.monotonic() >= this.#withoutPortsUntil;
    const withPorts = mayReserve && ports.reserve(server, set.metadata.uid ?? "");
    if (!withPorts) return client.create(GAMESERVERS, server);
    try {
      return await client.create(GAMESERVERS, withPorts);
    } catch (error) {
      if (!mayBeAboutPorts(error)) throw error;
    }
    ports.cancel(objectKey(server));
    const created = await client.create(GAMESERVERS, server);
    this.#withoutPortsUntil = clock.monotonic() + WITHOUT_PORTS_MS;
    return created;
  }
}

/** Admission webhooks and policies choose their own status code and message, so only other causes can be ruled out. */
const mayBeAboutPorts = (error: unknown): boolean =>
  isRejected(error) && !error.message.includes("exceeded quota") && !isAlreadyExists(error) && !isThrottled(error);

const annotated = (server: GameServer, name: string, value: string | undefined): GameServer =>
  value === undefined
    ? server
    : { ...server, metadata: { ...server.metadata, annotations: { ...server.metadata.annotations, [name]: value } } };

const withTestRun = (server: GameServer, seconds: number | undefined): GameServer =>
  seconds ? annotated(annotated(server, TEST_RUN_ANNOTATION, `${seconds}`), TEST_SERVER_ANNOTATION, "true") : server;
