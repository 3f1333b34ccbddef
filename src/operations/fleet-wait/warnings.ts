import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import type { Event } from "#api/core/event.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { EVENTS } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { WaitOptions } from "./options.ts";

/** The objects whose warnings are relevant: the fleet, its sets and servers, and any server created during the wait. */
export class Subjects {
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
export function kindOf(warning: string): string {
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
