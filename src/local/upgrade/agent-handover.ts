/**
 * Finds a moment at which replacing the node agent ends no match. The agent is every game's SDK server, and many games do not
 * survive the end of a gRPC stream.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isStarting } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { objectKey } from "#api/meta/object.ts";
import type { JsonPatchOperation } from "#api/meta/patch/json-patch.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { launchesOnAllocation } from "#rules/gameserver/launch.ts";
import { type StreamState, streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { SDK_STREAMS_ANNOTATION } from "#rules/match/keys.ts";
import type { AgentIdentity } from "../agent.ts";
import type { Connection } from "../connection.ts";
import { describeNode, type NodeSettings } from "../node-agent/node-settings.ts";
import { readNodeName } from "../node-name.ts";
import { type Blocker, findBlockers } from "./blockers.ts";
import { type AgentChange, readPendingUpgrade, removePendingUpgrade, writePendingUpgrade } from "./pending-upgrade.ts";
import { type ServedGames, servedGames } from "./served-games.ts";

export interface HandoverOptions {
  readonly dataDir: string;
  /** The new settings. */
  readonly node: () => NodeSettings;
  readonly connect: () => Pick<Connection, "client" | "close">;
}

export type Handover = Pick<AgentHandover, keyof AgentHandover>;

export class AgentHandover {
  readonly #options: HandoverOptions;
  #blocker: Blocker | undefined;

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  /** False if no game holds a stream, so that the agent can be replaced at once. It needs no control plane. */
  async hasStreams(): Promise<boolean> {
    return (await this.#scan()).values().some(({ holdsStream }) => holdsStream);
  }

  /** Records that this agent stays for now, and applies the settings that do not need a new one. */
  async postpone({ pid, version }: AgentIdentity, changed: AgentChange): Promise<void> {
    await writePendingUpgrade(this.#options.dataDir, { pid, version, changed, nodePatch: this.#nodePatch() });
    await this.#connected((client) => this.#patchNode(client));
  }

  /** Resolves with true if the agent can be replaced now. No server that could lose a stream is allocated from then on. */
  tryClose(): Promise<boolean> {
    return this.#connected(async (client) => {
      if (await this.#isStillBlocked(client)) return false;
      // The marks conflict with any allocation in progress, and the next list shows those that came first.
      for (;;) {
        const { items } = await client.list(GAMESERVERS);
        const games = await this.#scan();
        const [blocker] = await findBlockers(client, items, games);
        if (blocker) {
          await mark(client, items.filter(isClosing), "Open");
          this.#blocker = blocker;
          return false;
        }
        const open = items.filter((server) => streamStateOf(server) === "Open" && isAtRisk(server, games));
        if (open.length === 0) return true;
        await mark(client, open, "Closing");
      }
    });
  }

  /** Call before a new agent starts, while none runs. */
  finish(): Promise<void> {
    return removePendingUpgrade(this.#options.dataDir);
  }

  /** Undoes what an earlier supervisor began, because the running agent is the wanted one again. */
  async cancel(serving: Promise<unknown>): Promise<void> {
    const { dataDir } = this.#options;
    const pending = await readPendingUpgrade(dataDir);
    if (!pending) return;
    await writePendingUpgrade(dataDir, { ...pending, nodePatch: [] });
    await serving;
    await this.#connected(async (client) => {
      await this.#patchNode(client);
      await mark(client, (await client.list(GAMESERVERS)).items.filter(isClosing), "Open");
    });
    await removePendingUpgrade(dataDir);
  }

  /** Saves listing every server for as long as the same match runs. */
  async #isStillBlocked(client: Client): Promise<boolean> {
    const last = this.#blocker;
    const server = last && (await unlessNotFound(client.get(GAMESERVERS, last.namespace, last.name)));
    [this.#blocker] = server ? await findBlockers(client, [server], await this.#scan()) : [];
    return this.#blocker !== undefined;
  }

  #scan(): Promise<ServedGames> {
    return servedGames(this.#options.dataDir);
  }

  #nodePatch(): JsonPatchOperation[] {
    const { addresses, capacity } = describeNode(this.#options.node());
    return Object.entries({ addresses, capacity, allocatable: capacity }).map(([field, value]) => ({
      op: "add",
      path: `/status/${field}`,
      value: value as JsonValue,
    }));
  }

  async #patchNode(client: Client): Promise<void> {
    const name = await readNodeName(this.#options.dataDir);
    await client.patch(NODES, "", name, { type: "json", operations: this.#nodePatch() }, "status");
  }

  async #connected<T>(work: (client: Client) => Promise<T>): Promise<T> {
    const { client, close } = this.#options.connect();
    return work(client).finally(close);
  }
}

const isClosing = (server: GameServer): boolean => streamStateOf(server) === "Closing";

/** True if the server's game holds a stream, or could open one before the agent has stopped. */
function isAtRisk(server: GameServer, games: ServedGames): boolean {
  const game = games.get(objectKey(server));
  const isReady = server.status?.state === "Ready";
  return !!game && (isStarting(server) || (isReady && (game.holdsStream || launchesOnAllocation(server.spec))));
}

async function mark(client: Client, servers: readonly GameServer[], state: StreamState): Promise<void> {
  const patch = { metadata: { annotations: { [SDK_STREAMS_ANNOTATION]: state } } };
  await Promise.all(
    servers.map(({ metadata: { namespace = "", name = "" } }) =>
      unlessNotFound(client.patch(GAMESERVERS, namespace, name, { type: "merge", patch })),
    ),
  );
}
