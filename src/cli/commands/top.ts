import { Argument, type Command, Option } from "commander";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { mebibytes, millicores, POD_METRICS } from "#api/core/usage.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { order } from "#api/meta/object-order.ts";
import { isForbidden, isNotFound, isUnavailable } from "#api/meta/status.ts";
import { namesOf } from "#dashboard/match-names.ts";
import { listAll } from "#kube/list-all.ts";
import { StadionError } from "#operations/errors.ts";
import { readUsage, type ServerUsage, weightOf } from "#operations/server-usage.ts";
import { isInMatch } from "#rules/match/read.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { FLEET_KINDS, GAME_SERVER_KINDS, labelName, readableBy } from "../arguments.ts";
import { formatted, type OutputFormat, oneLine, textTable } from "../output.ts";
import { playerCount } from "../own-columns.ts";
import type { Session } from "../session.ts";

interface TopOptions {
  readonly namespace: string;
  readonly allNamespaces?: boolean;
  readonly fleet?: string;
  readonly sortBy: "memory" | "cpu" | "name";
  readonly output: OutputFormat;
}

/** A figure is absent if nobody knows it. */
interface Row {
  readonly namespace: string;
  readonly name: string;
  readonly players: number | undefined;
  readonly cpuCores: number | undefined;
  readonly memoryBytes: number | undefined;
}

interface ServerRow extends Row {
  readonly fleet: string | undefined;
  readonly state: string | undefined;
  readonly inMatch: boolean;
  readonly matchId: string | undefined;
  readonly memoryLimitBytes: number | undefined;
}

interface FleetRow extends Row {
  readonly servers: number;
  readonly matches: number;
  readonly largestMemoryBytes: number | undefined;
}

type Columns<T> = Readonly<Record<string, (row: T) => string | number | undefined>>;

const size = (bytes: number | undefined) => (bytes === undefined ? undefined : mebibytes(bytes));

const USAGE_COLUMNS: Columns<Row> = {
  PLAYERS: ({ players }) => players,
  CPU: ({ cpuCores }) => (cpuCores === undefined ? undefined : millicores(cpuCores)),
  MEMORY: ({ memoryBytes }) => size(memoryBytes),
};

const SERVER_COLUMNS: Columns<ServerRow> = {
  NAME: ({ name }) => name,
  STATE: ({ state }) => state,
  MATCH: ({ matchId }) => matchId,
  ...USAGE_COLUMNS,
  LIMIT: ({ memoryLimitBytes }) => size(memoryLimitBytes),
};

const FLEET_COLUMNS: Columns<FleetRow> = {
  FLEET: ({ name }) => name,
  SERVERS: ({ servers }) => servers,
  MATCHES: ({ matches }) => matches,
  ...USAGE_COLUMNS,
  LARGEST: ({ largestMemoryBytes }) => size(largestMemoryBytes),
};

/** `top`: shows the games' CPU and memory, from `metrics.k8s.io`. */
export function addTop(program: Command, session: Session): void {
  program
    .command("top")
    .description("show the CPU and memory of each game, or the totals of each fleet")
    .addArgument(
      new Argument("[kind]", "gameservers or fleets").argParser(readableBy(knownKind)).default("gameservers"),
    )
    .addOption(session.namespaceOption())
    .option("-A, --all-namespaces", "show all namespaces")
    .option("--fleet <name>", "show only this fleet", readableBy(labelName))
    .addOption(
      new Option("--sort-by <column>", "order of the rows").choices(["memory", "cpu", "name"]).default("memory"),
    )
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText(
      "after",
      `
A CPU of 1000m is one core. On Kubernetes, this needs metrics-server. Examples:
  npx stadion top
  npx stadion top --fleet arena --sort-by cpu
  npx stadion top fleets`,
    )
    .action((kind: string, options: TopOptions) => top(session, kind, options));
}

function knownKind(text: string): void {
  if (![...GAME_SERVER_KINDS, ...FLEET_KINDS].includes(text))
    throw new RangeError("It must be gameservers or fleets. For one fleet, use --fleet.");
}

async function top(session: Session, kind: string, options: TopOptions): Promise<void> {
  await using connection = session.connect();
  const { client } = connection;
  const namespace = options.allNamespaces ? undefined : options.namespace;
  const [servers, usageOf] = await Promise.all([
    listAll(client, GAMESERVERS, { namespace, labelSelector: options.fleet && `${FLEET_LABEL}=${options.fleet}` }),
    readUsage(client, namespace).catch((error: unknown) => {
      throw explained(error, session);
    }),
  ]);
  const rows = servers.items.map((server) => rowOf(server, usageOf(server)));
  if (FLEET_KINDS.includes(kind)) await print(session, totalsOf(rows), FLEET_COLUMNS, options);
  else await print(session, rows, SERVER_COLUMNS, options);
}

function explained(cause: unknown, { kubernetes }: Session): unknown {
  const refusal = (message: string) => new StadionError("Refused", message, { cause });
  const api = POD_METRICS.group;
  if (isForbidden(cause)) return refusal(`top needs the permission to list pods.${api}: ${messageOf(cause)}`);
  if (kubernetes && isUnavailable(cause))
    return refusal(`the API ${api} is not available: check the Pods of metrics-server, usually in kube-system`);
  if (!kubernetes || !isNotFound(cause)) return cause;
  return refusal(
    `this cluster does not serve the API ${api}: install metrics-server (https://github.com/kubernetes-sigs/metrics-server)`,
  );
}

function rowOf(server: GameServer, usage: ServerUsage): ServerRow {
  const { namespace = "", name = "", labels } = server.metadata;
  const players = playerCount(server);
  return {
    namespace,
    name,
    fleet: labels?.[FLEET_LABEL],
    state: server.status?.state,
    inMatch: isInMatch(server),
    matchId: namesOf(server).matchId,
    players: players === undefined ? undefined : Number(players),
    ...usage,
  };
}

/** The servers without a fleet have a row with an empty name. */
function totalsOf(rows: readonly ServerRow[]): FleetRow[] {
  return [...Map.groupBy(rows, ({ namespace, fleet = "" }) => `${namespace}/${fleet}`)].map(([key, servers]) => {
    const [namespace = "", name = ""] = key.split("/");
    const combined = (figure: "players" | "cpuCores" | "memoryBytes", add = (a: number, b: number) => a + b) => {
      const known = servers.flatMap((each) => each[figure] ?? []);
      return known.length > 0 ? known.reduce((a, b) => add(a, b)) : undefined;
    };
    return {
      namespace,
      name,
      servers: servers.length,
      matches: servers.filter(({ inMatch }) => inMatch).length,
      players: combined("players"),
      cpuCores: combined("cpuCores"),
      memoryBytes: combined("memoryBytes"),
      largestMemoryBytes: combined("memoryBytes", Math.max),
    };
  });
}

async function print<T extends Row>(
  { terminal }: Session,
  rows: readonly T[],
  own: Columns<T>,
  { sortBy, output, allNamespaces, namespace }: TopOptions,
): Promise<void> {
  const items = rows.toSorted(
    (a, b) => weightOf(b, sortBy) - weightOf(a, sortBy) || order(a.namespace, b.namespace) || order(a.name, b.name),
  );
  if (output !== "table") return terminal.out(await formatted({ items } as unknown as JsonValue, output));
  if (items.length === 0)
    return terminal.err(`No game servers found${allNamespaces ? "" : ` in namespace ${namespace}`}.`);
  const columns: Columns<T> = { ...(allNamespaces && { NAMESPACE: (row) => row.namespace }), ...own };
  const cellsOf = (row: T) => Object.values(columns).map((cell) => oneLine(`${cell(row) ?? ""}`) || "<none>");
  terminal.out(textTable(Object.keys(columns), items.map(cellsOf)));
}
