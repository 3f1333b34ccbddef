import { type Command, InvalidArgumentError, Option } from "commander";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import { INCLUDE_REASON } from "#api/allocation/error-info.ts";
import type { GameServerAllocation, SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import {
  DEFAULT_SEAT_LIST,
  MAX_CLAIM_TIMEOUT_SECONDS,
  MAX_WAIT_SECONDS,
  RESPONSE_TIMEOUT_MS,
} from "#api/allocation/limits.ts";
import { describeCluster } from "#api/allocation/placement.ts";
import { FIRST_REQUEST, GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import { PLUGIN_NOT_RUN } from "#api/allocation/wasm.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { Labels } from "#api/meta/label-selector.ts";
import { pathOf } from "#kube/resource.ts";
import { errorInfoIn, withPlainMessage } from "#operations/allocation-failure.ts";
import { clusterLinesOf, isEmptyElsewhere } from "#operations/clusters.ts";
import { StadionError } from "#operations/errors.ts";
import { readManifests } from "#operations/manifests.ts";
import { type Match, withMatchId } from "#operations/match-id.ts";
import { addLabel, addRequirements, checkLabelsAreNew, type Requirements, selectorOf } from "../allocation-labels.ts";
import { addLatencies, type ClusterFlags, withClusterFlags } from "../allocation-latencies.ts";
import { holdOption, type SeatFlags, seatListOption, seatOption, withSeatFlags } from "../allocation-seats.ts";
import { FLEET_KINDS, GAME_SERVER_KINDS, notEmpty, seconds, wholeNumber, withoutKind } from "../arguments.ts";
import { formatted, type OutputFormat, oneLine, type Terminal, textTable } from "../output.ts";
import type { Session } from "../session.ts";
import { explainRefusal, storeFailureLine } from "../status/refusal-cause.ts";

interface AllocateOptions extends ClusterFlags, SeatFlags {
  readonly namespace: string;
  readonly filename?: string;
  readonly output: OutputFormat;
  readonly selector?: Requirements;
  readonly label?: Labels;
  readonly parameter?: Readonly<Record<string, string>>;
  readonly matchId?: string;
  readonly key?: string;
  /** How long to wait for a server, in seconds. */
  readonly wait?: number;
  readonly claimTimeout?: number;
  readonly load?: number;
  readonly confirm?: boolean;
  readonly world?: string;
  readonly exclusiveKey?: string;
  readonly exclude?: readonly string[];
  readonly explain?: boolean;
  readonly dryRun?: boolean;
}

/** `allocate`: allocates a Ready server. Exits with code 4 if none is available. */
export function addAllocate(program: Command, session: Session): void {
  program
    .command("allocate")
    .description("allocate a Ready game server and print its address")
    .argument("[fleet]", "the fleet to allocate from; any by default")
    .option("-f, --filename <file>", "read a GameServerAllocation manifest from this file; - for standard input")
    .option(
      "-l, --selector <labels>",
      "choose among the servers that have these labels, such as mode=duel",
      addRequirements,
    )
    .option("--label <key=value>", "set this label on the allocated server; can be repeated", addLabel)
    .option("--parameter <name=value>", "start the game with this launch parameter; can be repeated", addParameter)
    .addOption(seatOption())
    .addOption(seatListOption())
    .addOption(holdOption())
    .option("--backfill", "prefer an Allocated server that has room for the seats")
    .option("--match-id <id>", "name the match: repeating the command returns the same server", notEmpty)
    .addOption(
      new Option("--key <key>", "like --match-id, but send this idempotency key unchanged and set no label")
        .argParser(notEmpty)
        .helpGroup("Advanced:"),
    )
    .option(
      "--wait <duration>",
      `wait for a server if none is available, such as 20 (seconds) or 20s; up to ${MAX_WAIT_SECONDS}s`,
      seconds(MAX_WAIT_SECONDS),
    )
    .option(
      "--load <duration>",
      "print the address once the game has loaded, and try another server if it takes longer",
      seconds(MAX_WAIT_SECONDS),
    )
    .option(
      "--claim-timeout <duration>",
      "shut the server down unless the match is confirmed in this time",
      seconds(MAX_CLAIM_TIMEOUT_SECONDS),
    )
    .option(
      "--confirm",
      "confirm the match of the earlier command with the same fleet and --match-id, or --key, instead of allocating",
    )
    .option("--world <name>", "name a world: the first command takes a server, and later ones join it", notEmpty)
    .addOption(
      new Option("--exclusive-key <key>", "alias of --world")
        .argParser(notEmpty)
        .conflicts("world")
        .helpGroup("Advanced:"),
    )
    .option(
      "--exclude <server>",
      "never choose this server, such as one that the players have lost; can be repeated",
      (name: string, earlier: readonly string[] = []) => [...earlier, withoutKind(notEmpty(name), GAME_SERVER_KINDS)],
    )
    .option("--multi-cluster", "allocate in the clusters that the namespace's policies name")
    .option(
      "--region <region>",
      "allocate only in this region, such as a world's home; implies --multi-cluster",
      notEmpty,
    )
    .option(
      "--latency <player:region=ms>",
      "choose the region by the players' latencies, separated by commas; can be repeated; implies --multi-cluster",
      addLatencies,
    )
    .option("--max-latency <ms>", "leave out regions in which any player's latency is higher", wholeNumber)
    .option("--explain", "show how many servers each selector condition removed, and why a cluster was chosen")
    .option("--dry-run", "select and explain without allocating")
    .addOption(session.namespaceOption())
    .addOption(session.outputOption(["table", "json", "yaml", "name"]))
    .addHelpText(
      "after",
      `
Exit code 4 means that no server was available. Examples:
  npx stadion allocate arena
  npx stadion allocate arena -o json
  npx stadion allocate --selector mode=duel --label map=harbor
  npx stadion allocate arena --match-id match-17 --wait 20s --claim-timeout 60s
  npx stadion allocate arena --match-id match-17 --confirm
  npx stadion allocate worlds --world castle --region eu
  npx stadion allocate lobby --backfill --seat ana --seat ben --hold 30s
  npx stadion allocate arena --latency ana:eu=18,ana:us=110 --max-latency 120
  npx stadion allocate -f allocation.yaml`,
    )
    .action((fleet: string | undefined, options: AllocateOptions) =>
      allocate(session, fleet && withoutKind(fleet, FLEET_KINDS), options),
    );
}

/** An unset shell variable must not silently disable a key. */
function addParameter(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const at = text.indexOf("=");
  if (at < 1) throw new InvalidArgumentError("It must be NAME=VALUE.");
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}

/** Flags override the fields of a manifest. */
function withFlags(
  request: GameServerAllocation,
  { key, wait, claimTimeout, explain, label, ...options }: AllocateOptions,
): GameServerAllocation {
  const metadata = label && { ...request.spec?.metadata, labels: { ...request.spec?.metadata?.labels, ...label } };
  const multiClusterSetting = withClusterFlags(request.spec?.multiClusterSetting, options);
  const flags = {
    idempotencyKey: key,
    waitSeconds: wait,
    claimTimeoutSeconds: claimTimeout,
    loadSeconds: options.load,
    parameters: options.parameter && { ...request.spec?.parameters, ...options.parameter },
    confirm: options.confirm,
    exclusiveKey: options.world ?? options.exclusiveKey,
    excludeServers: options.exclude,
    explain,
    metadata,
    multiClusterSetting,
  };
  const given = Object.entries(flags).filter(([, value]) => value !== undefined);
  // A malformed spec is left for the API to reject.
  if (given.length === 0 || !isJsonObject(request.spec ?? {})) return request;
  return { ...request, spec: { ...request.spec, ...Object.fromEntries(given) } };
}

function withMatchFlag(
  request: GameServerAllocation,
  { matchId, namespace, fleet }: Partial<Match> & Omit<Match, "matchId">,
): GameServerAllocation {
  const spec = request.spec ?? {};
  if (matchId === undefined || !isJsonObject(spec)) return request;
  return { ...request, spec: withMatchId(spec, { namespace, fleet, matchId }) };
}

async function allocate(session: Session, fleet: string | undefined, options: AllocateOptions): Promise<void> {
  if (fleet !== undefined && options.filename !== undefined)
    throw new StadionError("Usage", "specify a fleet or --filename, not both");
  const { selector, label, filename } = options;
  if (selector && filename !== undefined) throw new StadionError("Usage", "specify --selector or --filename, not both");
  const request = filename === undefined ? allocationOf(fleet, selector) : await readAllocation(filename);
  await using connection = session.connect();
  const namespace = request.metadata.namespace ?? options.namespace;
  if (label && filename === undefined)
    await checkLabelsAreNew(connection.client, { namespace, fleet, selector }, label);
  const flagged = withMatchFlag(withSeatFlags(withFlags(request, options), options), { ...options, namespace, fleet });
  const sending = connection.transport.exchange({
    method: "POST",
    path: pathOf(GAMESERVERALLOCATIONS, namespace),
    // A misspelt selector would take a server of any fleet.
    query: { fieldValidation: "Strict", dryRun: options.dryRun ? "All" : undefined, [INCLUDE_REASON]: "true" },
    headers: FIRST_REQUEST,
    timeoutMs: RESPONSE_TIMEOUT_MS,
    signal: session.interrupted,
    body: { ...flagged, metadata: { ...request.metadata, namespace } } as unknown as JsonObject,
  });
  let info: ErrorInfo | undefined;
  const causeLines = (): Promise<string[]> =>
    explainRefusal(session, connection, { namespace, spec: flagged.spec ?? {}, info });
  const state = await sending.then(
    (sent) => {
      info = GAMESERVERALLOCATIONS.decode(sent as JsonObject).status?.errorInfo;
      return printAllocation(session.terminal, sent as JsonObject, options.output);
    },
    async (error: unknown) => {
      info = errorInfoIn(error);
      const storeFailure = storeFailureLine(info);
      if (storeFailure) {
        session.terminal.err(storeFailure);
        throw error;
      }
      for (const line of clusterLinesOf(error)) session.terminal.err(line);
      if (isEmptyElsewhere(error)) return "UnAllocated";
      if (info) for (const line of await causeLines()) session.terminal.err(line);
      throw withPlainMessage(error);
    },
  );
  if (options.dryRun && flagged.spec?.wasm) session.terminal.err(`Warning: ${PLUGIN_NOT_RUN}`);
  if (options.dryRun) session.terminal.err("Dry run: nothing was allocated.");
  if (state === "Allocated") return;
  const servers = fleet === undefined ? "no server" : `no server of fleet ${fleet}`;
  const seated = options.seat
    ? `${servers} with room for the seats in its list ${options.seatList ?? DEFAULT_SEAT_LIST}`
    : servers;
  const failure = notAllocated(state, selector ? `${seated} that matches the selector` : seated, namespace);
  const storeFailure = storeFailureLine(info);
  const lines = storeFailure ? [storeFailure, failure.message] : [failure.message, ...(await causeLines())];
  if (flagged.spec?.multiClusterSetting?.enabled && !flagged.spec.explain && !options.dryRun)
    lines.push("Add --explain to see the reason for each cluster.");
  throw new StadionError("NotAllocated", lines.join("\n"));
}

/** Prints the result of an allocation and returns its state. */
export async function printAllocation(terminal: Terminal, sent: JsonObject, output: OutputFormat): Promise<string> {
  const response = GAMESERVERALLOCATIONS.decode(sent);
  const { state = "", gameServerName = "", address = "", ports = [], nodeName = "", region } = response.status ?? {};
  if (output === "json" || output === "yaml") terminal.out(await formatted(response as unknown as JsonValue, output));
  if (response.status?.ended)
    throw new StadionError(
      "NotAllocated",
      `the match on ${gameServerName} has ended: use a new key or match ID to get another server`,
    );
  if (output === "json" || output === "yaml") return state;
  if (state === "Allocated") {
    const shownPorts = ports.map(({ name, port }) => (name ? `${name}:${port}` : String(port))).join(",");
    terminal.out(
      output === "name"
        ? `gameservers/${gameServerName}`
        : textTable(
            ["NAME", "ADDRESS", "PORTS", "NODE", ...(region ? ["REGION"] : [])],
            [[gameServerName, address, shownPorts, nodeName, ...(region ? [region] : [])]],
          ),
    );
    if (response.status?.loaded === false) terminal.err("The match was not waited for, so it may still be loading.");
    if (response.spec?.confirm) terminal.err("The match is confirmed.");
    else if (response.status?.replayed)
      terminal.err("This key was used before: showing the server that it allocated then.");
  }
  const { explanation, clusters = [] } = response.status ?? {};
  for (const cluster of clusters) terminal.err(oneLine(describeCluster(cluster)));
  if (explanation) terminal.err(explanationTable(explanation));
  return state;
}

function explanationTable(explanation: readonly SelectorExplanation[]): string {
  const rows = explanation.flatMap(({ candidates, clauses }, selector) => {
    let left = candidates;
    return [{ clause: "in the namespace", removed: 0 }, ...clauses].map(({ clause, removed }) => {
      left -= removed;
      return [selector, clause, removed, left].map(String);
    });
  });
  return textTable(["SELECTOR", "CONDITION", "REMOVED", "LEFT"], rows);
}

export const notAllocated = (state: string, what: string, namespace: string): StadionError =>
  new StadionError("NotAllocated", `${state}: ${what} could be allocated in namespace ${namespace}`);

const allocationOf = (fleet: string | undefined, selector?: Requirements): GameServerAllocation => ({
  apiVersion: "allocation.agones.dev/v1",
  kind: "GameServerAllocation",
  metadata: {},
  spec: fleet === undefined && !selector ? {} : { selectors: [selectorOf(fleet, selector)] },
});

async function readAllocation(file: string): Promise<GameServerAllocation> {
  const [manifest, ...more] = await readManifests(file);
  const { apiVersion, kind } = allocationOf(undefined);
  if (!manifest || more.length > 0 || manifest.kind !== kind || manifest.apiVersion !== apiVersion)
    throw new StadionError("Usage", `${file} must contain exactly one ${kind} of ${apiVersion}`);
  return manifest as GameServerAllocation;
}
