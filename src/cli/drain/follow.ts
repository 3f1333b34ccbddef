/** Waits until a node has no match and no counted players, and none can be allocated there, and then for the games that are stopping. */

import { FLEET_LABEL, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { isRejected, unlessNotFound } from "#api/meta/status.ts";
import type { Client, Reader } from "#kube/client.ts";
import { endMatches } from "#operations/end-matches.ts";
import { StadionError } from "#operations/errors.ts";
import { Outage } from "#operations/outage.ts";
import { secondsLeft } from "#operations/player-waits.ts";
import { isOpenUntilTermination } from "#rules/gameserver/eligibility.ts";
import { nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import { countedPlayers } from "#rules/gameserver/player-wait.ts";
import { isStopping } from "#rules/gameserver/stopping.ts";
import { readMatch } from "#rules/match/read.ts";
import { formatted, type OutputFormat, textTable } from "../output.ts";
import { awaitExits, type ExitContext } from "./exits.ts";
import { OccupiedServers } from "./occupied-servers.ts";

const POLL_MS = 1000;
/** Listing every server of the cluster is expensive, so it is done less often. */
const FULL_LIST_POLL_MS = 5000;
const MAX_ROWS = 20;

interface Context extends ExitContext {
  readonly client: Reader;
  /** Prints progress. */
  readonly say: (line: string) => void;
  /** Set if the matches that remain at this monotonic time are ended. */
  readonly ending?: { readonly client: Pick<Client, "update">; readonly at: number } | undefined;
}

type Listed = {
  readonly namespace: string;
  readonly name: string;
  readonly fleet: string;
  readonly state: string;
};

type Report = {
  readonly node: string;
  readonly drained: boolean;
  readonly refusesAllocations: boolean;
  /** `ageSeconds` is absent for a Reserved server, and if the start of the match is unknown. */
  readonly matches: (Listed & { readonly ageSeconds?: number })[];
  readonly idle: (Listed & { readonly moving: boolean })[];
  /** The idle servers whose players the drain waits for, if there are any. */
  readonly occupied?: (Listed & { readonly players: number; readonly secondsLeft: number })[];
  readonly stopping: Listed[];
};

interface Snapshot {
  readonly report: Report;
  readonly servers: readonly GameServer[];
}

/**
 * Prints each change. Structured output is printed once, at the end, whether the node was drained or not. `timeout` does not limit
 * the wait for exits.
 */
export async function followDrain(
  context: Context,
  node: string,
  { output, timeout }: { readonly output: OutputFormat; readonly timeout?: number },
): Promise<void> {
  const { client, terminal, clock, say } = context;
  const servers = new ServersOfNode(client, node);
  const endsAt = timeout ? clock.monotonic() + timeout : Number.POSITIVE_INFINITY;
  let last: Snapshot;
  const read = async (): Promise<readonly GameServer[]> => {
    last = await readSnapshot(context, node, servers);
    return last.servers;
  };
  // A game can allocate its own server while others are saving. The node is then not drained after all.
  do {
    last = await awaitMatches(context, node, servers, endsAt);
    if (!last.report.drained) break;
    await awaitExits(context, last.servers, { read, pollMs: () => servers.pollMs, say });
  } while (!last.report.drained);

  const { report } = last;
  if (output !== "table") terminal.out(await formatted(report, output));
  if (report.drained) return say(describeDrained(report));
  throw new StadionError(
    "TimedOut",
    `node ${node} is not drained after ${formatDuration(timeout ?? 0)}, and stays cordoned`,
  );
}

/** Resolves once the node is drained, or at the monotonic time `endsAt`. */
async function awaitMatches(context: Context, node: string, servers: ServersOfNode, endsAt: number): Promise<Snapshot> {
  const { clock, signal, say, ending } = context;
  const outage = new Outage(context);
  let [printed, wasDrained] = ["", false];
  for (;;) {
    signal.throwIfAborted();
    let snapshot: Snapshot;
    try {
      snapshot = await readSnapshot(context, node, servers);
      outage.over();
      if (ending && clock.monotonic() >= ending.at && snapshot.report.matches.length > 0) {
        await endMatches(ending.client, snapshot.servers.filter(hasMatch), context);
        continue;
      }
    } catch (error) {
      await outage.waitToRetry(error);
      continue;
    }
    const { report } = snapshot;
    const left = endsAt - clock.monotonic();
    // An allocation may have been under way when the node was cordoned, so one empty result is not enough.
    const ends = report.drained ? wasDrained : left <= 0;
    wasDrained = report.drained;
    const state = JSON.stringify([
      report.matches.map(({ name }) => name),
      report.occupied?.map(({ name, players }) => [name, players]),
      report.refusesAllocations || report.idle,
    ]);
    if (!report.drained && state !== printed) say(describe(report));
    printed = state;
    if (ends) return snapshot;
    const untilEnding = (ending?.at ?? 0) - clock.monotonic();
    await clock.sleep(
      report.drained ? POLL_MS : Math.min(servers.pollMs, left, untilEnding > 0 ? untilEnding : left),
      signal,
    );
  }
}

/** Lists by field selector, unless the cluster's GameServer definition does not allow that. */
class ServersOfNode {
  readonly occupied: OccupiedServers;
  readonly #client: Reader;
  readonly #node: string;
  #isSelectable = true;

  constructor(client: Reader, node: string) {
    this.#client = client;
    this.#node = node;
    this.occupied = new OccupiedServers(client);
  }

  get pollMs(): number {
    return this.#isSelectable ? POLL_MS : FULL_LIST_POLL_MS;
  }

  async list(): Promise<GameServer[]> {
    try {
      const options = this.#isSelectable ? { fieldSelector: `status.nodeName=${this.#node}` } : {};
      return (await this.#client.list(GAMESERVERS, options)).items.filter(
        ({ status }) => status?.nodeName === this.#node,
      );
    } catch (error) {
      if (!this.#isSelectable || !isRejected(error) || error.status.code !== 400) throw error;
      this.#isSelectable = false;
      return this.list();
    }
  }
}

async function readSnapshot({ client, clock }: Context, name: string, servers: ServersOfNode): Promise<Snapshot> {
  const [node, all] = await Promise.all([unlessNotFound(client.get(NODES, "", name)), servers.list()]);
  const departure = node && nodeDeparture(node);
  if (node && !departure) throw new StadionError("Refused", `node ${name} was returned to service during the drain`);
  const live = all.filter((server) => !isBeingDeleted(server) && !isTerminal(server));
  const matches = all
    .filter(hasMatch)
    .map((server) => {
      const since = readMatch(server).startedAt;
      const isKnown = server.status?.state === "Allocated" && since !== undefined;
      return {
        ...listed(server),
        ...(isKnown && { ageSeconds: Math.max(0, Math.floor((clock.now() - since) / 1000)) }),
      };
    })
    .sort((a, b) => (b.ageSeconds ?? 0) - (a.ageSeconds ?? 0));
  const idle = live
    .filter(isDeletable)
    .map((server) => ({ ...listed(server), moving: server.metadata.annotations?.[REPLACE_ANNOTATION] !== undefined }));
  const refusesAllocations = !departure || (departure.terminating && !live.some(isOpenUntilTermination));
  const now = clock.now();
  const occupied = (await servers.occupied.among(live, node, now)).map(({ server, end }) => ({
    ...listed(server),
    players: countedPlayers(server),
    secondsLeft: secondsLeft(end, now),
  }));
  const drained = matches.length + occupied.length === 0 && (refusesAllocations || idle.length === 0);
  const stopping = all.filter(isStopping).map(listed);
  return {
    report: {
      node: name,
      drained,
      refusesAllocations,
      matches,
      idle,
      ...(occupied.length > 0 && { occupied }),
      stopping,
    },
    servers: all,
  };
}

const hasMatch = (server: GameServer): boolean =>
  !isBeingDeleted(server) && !isTerminal(server) && !isDeletable(server);

const listed = ({ metadata: { namespace = "", name = "", labels }, status }: GameServer): Listed => ({
  namespace,
  name,
  fleet: labels?.[FLEET_LABEL] ?? "",
  state: status?.state ?? "",
});

function describeDrained({ node, idle }: Report): string {
  const drained = `Node ${node} is drained: no match is running, and none can be allocated`;
  if (idle.length === 0) return drained;
  return `${drained}\nIdle servers still running: ${idle.length}. A game can still call Allocate() or Reserve() itself.`;
}

function describe({ matches, idle, occupied = [], refusesAllocations }: Report): string {
  const lines: string[] = [];
  if (matches.length > 0) {
    const rows = matches
      .slice(0, MAX_ROWS)
      .map(({ namespace, name, fleet, state, ageSeconds }) => [
        ...[namespace, name, fleet, state],
        ageSeconds === undefined ? "" : formatDuration(ageSeconds * 1000),
      ]);
    lines.push(`Waiting for ${matches.length} ${matches.length === 1 ? "match" : "matches"}:`);
    lines.push(textTable(["NAMESPACE", "NAME", "FLEET", "STATE", "AGE"], rows));
    if (matches.length > MAX_ROWS) lines.push(`and ${matches.length - MAX_ROWS} more`);
  }
  if (occupied.length > 0) {
    const rows = occupied
      .slice(0, MAX_ROWS)
      .map((each) => [
        each.namespace,
        each.name,
        each.fleet,
        `${each.players}`,
        formatDuration(each.secondsLeft * 1000),
      ]);
    const players = occupied.reduce((sum, each) => sum + each.players, 0);
    lines.push(`Waiting for ${players} ${players === 1 ? "player" : "players"} without a match to leave:`);
    lines.push(textTable(["NAMESPACE", "NAME", "FLEET", "PLAYERS", "TIME LEFT"], rows));
    if (occupied.length > MAX_ROWS) lines.push(`and ${occupied.length - MAX_ROWS} more`);
  }
  if (idle.length > 0 && !refusesAllocations) {
    const moving = idle.filter(({ moving }) => moving).length;
    lines.push(
      `Waiting for ${idle.length} idle ${idle.length === 1 ? "server" : "servers"} that could still be allocated, ` +
        `with ${moving} being replaced. To stop allocating there now, add --refuse-allocations.`,
    );
  }
  return lines.join("\n");
}
