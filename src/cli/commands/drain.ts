import { type Command, Option } from "commander";
import { NODES } from "#api/core/resources.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { timeText } from "#api/meta/time.ts";
import type { Reader } from "#kube/client.ts";
import { StadionError } from "#operations/errors.ts";
import { nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { durationMs, notEmpty, withoutKind } from "../arguments.ts";
import { cordon, uncordon } from "../drain/cordon.ts";
import { cancellingClient, readClusterTime } from "../drain/exits.ts";
import { followDrain } from "../drain/follow.ts";
import { formatted, type OutputFormat } from "../output.ts";
import type { Session } from "../session.ts";

interface DrainOptions {
  readonly output: OutputFormat;
  readonly refuseAllocations?: boolean;
  /** Milliseconds, as is `timeout`. */
  readonly deadline?: number;
  readonly timeout?: number;
  readonly endMatches?: boolean;
  readonly undo?: boolean;
}

/** `drain`: takes a node out of service and waits for its matches to end. */
export function addDrain(program: Command, session: Session): void {
  program
    .command("drain")
    .description("cordon a node and wait for its matches to end and their games to exit")
    .argument("[node]", "node name; optional on the local cluster", notEmpty)
    .option(
      "--refuse-allocations",
      "allocate nothing there, even if no other server matches; implied on the local cluster",
    )
    .option(
      "--deadline <duration>",
      "tell games that the node stops after this long; implies --refuse-allocations",
      durationMs,
    )
    .option(
      "--end-matches",
      "end the matches that remain at the --deadline; their games get their grace period to save",
    )
    .option(
      "--timeout <duration>",
      "how long to wait for matches, such as 90 (seconds) or 10m; no limit by default",
      durationMs,
    )
    .addOption(
      new Option("--undo", "return the node to service").conflicts([
        "refuseAllocations",
        "deadline",
        "endMatches",
        "timeout",
      ]),
    )
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText(
      "after",
      `
Examples:
  npx stadion drain --deadline 15m --timeout 15m
  npx stadion drain --deadline 15m --end-matches
  npx stadion drain --undo
  npx stadion --context production drain node-7

Without --end-matches, no match is ended. No Pod is evicted. The node stays out of service until --undo, even after Ctrl-C or a reboot.
Games that are still saving then get their grace period plus 30 seconds, even after --timeout.
Exit codes: 0 drained; 5 timed out.`,
    )
    .action((word: string | undefined, options: DrainOptions) => drain(session, word, options));
}

async function drain(session: Session, word: string | undefined, options: DrainOptions): Promise<void> {
  const { terminal, kubernetes, commandPrefix, interrupted } = session;
  const { output, deadline } = options;
  if (word === undefined && kubernetes) throw new StadionError("Usage", "specify the node to drain");
  if (deadline === 0) throw new StadionError("Usage", "--deadline must be greater than 0");
  if (options.endMatches && deadline === undefined) throw new StadionError("Usage", "--end-matches needs --deadline");
  if (options.endMatches && deadline && options.timeout && options.timeout < deadline)
    throw new StadionError(
      "Usage",
      `with --end-matches, --timeout must be at least the --deadline of ${formatDuration(deadline)}, but is ${formatDuration(options.timeout)}`,
    );
  await using connection = session.connect();
  const { client, transport } = connection;
  const name = word === undefined ? await onlyNode(client) : withoutKind(word, ["node", "nodes", "no"]);
  const say = (line: string): void => terminal[output === "table" ? "out" : "err"](line);

  if (options.undo) {
    const leaving = nodeDeparture(await uncordon(client, name))?.cause;
    say(leaving ? `Node ${name} is uncordoned, but still leaving: ${leaving}` : `Node ${name} is back in service`);
    if (output !== "table")
      terminal.out(await formatted({ node: name, inService: !leaving, ...(leaving && { leaving }) }, output));
    return;
  }
  // A single host has no other node, so its last resort would keep starting matches.
  const refuses = !kubernetes || !!options.refuseAllocations || deadline !== undefined;
  const wanted = deadline && clock.now() + deadline;
  const ending = options.endMatches && deadline ? { client, at: clock.monotonic() + deadline } : undefined;
  const inEffect = nodeDeparture(await cordon(client, name, refuses ? { deadline: wanted } : undefined))?.deadline;
  say(
    `Node ${name} is cordoned${refuses ? " and refuses allocations" : ""}. To undo: ${commandPrefix} drain ${name} --undo`,
  );
  if (inEffect !== undefined) {
    const isEarlier = wanted !== undefined && inEffect < wanted - 1000;
    say(
      `Games are told to finish by ${timeText(inEffect)}${isEarlier ? ". To postpone that, undo the drain first." : ""}`,
    );
  }
  const clusterTime = () => readClusterTime(transport);
  using reads = cancellingClient(transport, interrupted);
  // Closing the output must not look like a finished drain, so only Ctrl-C ends the wait.
  await followDrain(
    { client: reads.client, terminal, clock, clusterTime, signal: interrupted, say, ending },
    name,
    options,
  );
}

async function onlyNode(client: Reader): Promise<string> {
  const names = (await client.list(NODES)).items.map(({ metadata }) => metadata.name ?? "");
  const [name, other] = names;
  if (name === undefined) throw new StadionError("Refused", "the cluster has no node");
  if (other !== undefined) throw new StadionError("Usage", `specify the node to drain: ${names.join(", ")}`);
  return name;
}
