import { join } from "node:path";
import { type Command, Option } from "commander";
import type { JsonValue } from "#api/meta/json.ts";
import { REQUEST_TIMEOUT_MS } from "#check/matches.ts";
import { reportText } from "#check/report-text.ts";
import { runCheck } from "#check/run-check.ts";
import { createClient } from "#kube/api-client.ts";
import { EXIT_CODES, ProgramEnded } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { SDK_SERVER_KEY, SDK_SERVER_MODES } from "#rules/pod/node-sdk.ts";
import { systemClock } from "#runtime/clock.ts";
import { durationMs, imageName, labelName, readableBy, wholeNumber, within } from "../arguments.ts";
import { type AllocatorFlags, readAllocatorFlags } from "../check/allocator-flags.ts";
import { type PrepareFlags, prepare } from "../check/prepare.ts";
import { formatted, type OutputFormat } from "../output.ts";
import type { Session } from "../session.ts";

interface CheckFlags extends AllocatorFlags, PrepareFlags {
  readonly sample?: boolean;
  readonly for?: number;
  readonly rate: number;
  readonly servers?: number;
  readonly timeout: number;
  readonly allowPrivate?: boolean;
  readonly reuse?: boolean;
  readonly launch?: boolean;
  readonly sdkServer?: string;
  readonly output: OutputFormat;
}

const MAX_SERVERS = 100;
/** About how long a match and the start of its server's replacement take. */
const SECONDS_PER_SERVER = 10;

const HELP = `
It creates servers of its own, and removes them at the end.
Exits with 1 if a check fails, and otherwise with 9 if one could not be made.

Examples:
  npx stadion check --reuse --launch
  npx stadion --context staging check --sample
  npx stadion --context staging check --sample --for 1h --rate 2`;

/** `check`: plays matches from this machine, and reports what players would run into. */
export function addCheck(program: Command, session: Session): void {
  program
    .command("check")
    .description("play test matches from this machine, to see that players can get and reach one on every game node")
    .option("--sample", "play on one node of each pool and zone, for a large or busy cluster")
    .option("--for <duration>", "keep playing this long, as during an upgrade", within(durationMs, "1s", "24h"))
    .option("--rate <number>", "the most matches to start in a second", within(Number, "0.1", "20"), 1)
    .option(
      "--servers <count>",
      `the most servers to run at a time (default: ${SECONDS_PER_SERVER} times the rate)`,
      within(wholeNumber, "1", String(MAX_SERVERS)),
    )
    .addOption(
      new Option("--timeout <duration>", "how long to wait for a server, an allocation or the cleanup")
        .argParser(within(durationMs, "1s", "10m"))
        .default(120_000, "2m"),
    )
    .option("--allow-private", "accept private addresses, because players are on this machine's network")
    .option("--reuse", "also check that servers are reused")
    .option("--launch", "also check that an allocation starts the game with its parameters")
    .addOption(new Option("--sdk-server <kind>", "the SDK server of the check's games").choices(SDK_SERVER_MODES))
    .option("--allocator <url>", "also check the allocator service at this URL")
    .option("--cacert <file>", "the CA of the allocator's certificate")
    .option("--cert <file>", "a client certificate for the allocator")
    .option("--key <file>", "the key of --cert")
    .option("--token-file <file>", "a file with a bearer token for the allocator")
    .option("--image <name>", "the image stadion-simple-game-server (default: the chart's)", readableBy(imageName))
    .option("-y, --yes", "run even if other callers could get the check's servers, as on Agones")
    .addOption(session.namespaceOption().argParser(readableBy(labelName)))
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText("after", HELP)
    .action((flags: CheckFlags) => check(session, flags));
}

async function check(session: Session, flags: CheckFlags): Promise<void> {
  const { namespace, rate, reuse, launch, sdkServer, output } = flags;
  const { servers = Math.min(Math.ceil(rate * SECONDS_PER_SERVER), MAX_SERVERS) } = flags;
  const { terminal, kubernetes, commandPrefix, interrupted } = session;
  const service = readAllocatorFlags(flags);
  await using connection = session.connect();
  const { transport } = connection;
  const image = await prepare(session, connection.client, flags);
  terminal.err(`Checking namespace ${namespace}, within the limits --servers ${servers} and --rate ${rate} a second`);
  const report = await runCheck({
    // A request with a signal of its own outlasts Ctrl-C.
    client: createClient({
      ...transport,
      exchange: (request) =>
        transport.exchange({ ...request, signal: request.signal ?? AbortSignal.timeout(REQUEST_TIMEOUT_MS) }),
    }),
    namespace,
    image,
    key: crypto.randomUUID(),
    reuse,
    launch,
    service,
    rate,
    servers,
    sample: flags.sample ?? false,
    durationMs: flags.for,
    timeoutMs: flags.timeout,
    isLocal: !kubernetes,
    allowPrivate: flags.allowPrivate ?? !kubernetes,
    annotations: sdkServer ? { [SDK_SERVER_KEY]: sdkServer } : {},
    commandPrefix,
    kubectlPrefix:
      kubernetes?.kubectlPrefix ?? `kubectl --kubeconfig ${shellWord(join(session.dataDir, "kubeconfig"))}`,
    clock: systemClock,
    signal: interrupted,
    progress: (line) => terminal.err(line),
  });
  terminal.out(
    output === "table" ? `\n${reportText(report)}` : await formatted(report as unknown as JsonValue, output),
  );
  interrupted.throwIfAborted();
  // Unlike other errors, this one keeps its exit code when standard output is closed.
  if (report.result !== "Passed")
    throw new ProgramEnded(EXIT_CODES[report.result === "Failed" ? "Refused" : "CheckIncomplete"]);
}
