import { type Command, Option } from "commander";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { Client } from "#kube/client.ts";
import { StadionError } from "#operations/errors.ts";
import {
  discardsChange,
  findRevision,
  listRevisions,
  observedFleet,
  requestRollout,
  restartRollout,
  setPaused,
  startsCanary,
  undoRollout,
  undoWarning,
} from "#operations/rollout.ts";
import { isInPlace, type UndoContext, undoProblems } from "#operations/undo-problems.ts";
import { describeMatches, matchesOf, type RolloutRequest, rolloutState, templateHash } from "#rules/fleet/rollout.ts";
import { systemClock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { durationMs, FLEET_KINDS, wholeNumber, withoutKind } from "../arguments.ts";
import { noteWait, undoneWorldWarning } from "../one-world.ts";
import { formatted, type OutputFormat, oneLine } from "../output.ts";
import { type HistoryOptions, printHistory } from "../rollout/history.ts";
import { followRollout, type StatusOptions } from "../rollout/status.ts";
import type { Session } from "../session.ts";

interface CommonOptions {
  readonly namespace: string;
  readonly output: OutputFormat;
}

/** The fleet after a change, and what to say about it. */
type Outcome = readonly [fleet: Fleet, text: string];

const EXAMPLES = `
Examples:
  npx stadion rollout status arena --timeout 10m
  npx stadion rollout history fleet/arena
  npx stadion rollout undo arena --to-revision 3
  npx stadion --context production rollout promote arena`;

/** `rollout`: shows and steers the release of a fleet's template. */
export function addRollout(program: Command, session: Session): void {
  const rollout = program
    .command("rollout")
    .description("show, undo, pause, promote or abort a fleet's rollout")
    .addHelpText("after", EXAMPLES);

  const define = <Options>(
    name: string,
    description: string,
    act: (client: Client, fleet: Fleet, options: Options & CommonOptions) => Promise<Outcome | undefined>,
  ): Command =>
    rollout
      .command(name)
      .description(description)
      .argument("<fleet...>", "one fleet, as NAME, fleet/NAME or fleet NAME")
      .addOption(session.namespaceOption())
      .addOption(session.outputOption(["table", "json", "yaml"]))
      .addHelpText("after", `\nExample:\n  npx stadion rollout ${name} arena`)
      .action(async (words: readonly string[], options: Options & CommonOptions) => {
        const fleetName = parseFleet(words);
        await using connection = session.connect();
        const { client } = connection;
        const outcome = await act(client, await client.get(FLEETS, options.namespace, fleetName), options);
        if (!outcome) return;
        const [fleet, text] = outcome;
        session.terminal.out(
          options.output === "table"
            ? `fleets/${fleetName} ${text}`
            : await formatted(fleet as unknown as JsonObject, options.output),
        );
      });

  define<StatusOptions>("status", "wait until the rollout is complete", (client, fleet, options) =>
    followRollout(
      { ...session, ...undoContext(session, client), commandPrefix: session.commandPrefix, clock: systemClock },
      fleet,
      options,
    ),
  )
    .option("--timeout <duration>", "how long to wait, such as 90 (seconds) or 10m; 0 for no limit", durationMs)
    .option("-w, --watch", "keep waiting, which is the default")
    .addOption(new Option("--watch=true").implies({ watch: true }).hideHelp())
    .addOption(new Option("--watch=false", "print the current state and exit").implies({ watch: false }))
    .option("--revision <number>", "fail if another revision is rolled out instead", wholeNumber)
    .addHelpText(
      "after",
      "\nExit codes: 0 complete; 5 timed out; 7 aborted, or blocked for 10 minutes without a --timeout.\nWith --watch=false: 7 if aborted or blocked, otherwise 0.",
    );
  define<HistoryOptions>("history", "list the fleet's revisions", (client, fleet, options) =>
    printHistory(session, client, fleet, options),
  ).option("--revision <number>", "show this revision with its template", wholeNumber);
  define<UndoOptions>(
    "undo",
    "return to an earlier revision, or discard the change that a pause holds back",
    (client, fleet, options) => undo(session, client, fleet, options),
  )
    .option("--to-revision <number>", "by default the newest stable revision of another build", wholeNumber)
    .option("--force", "proceed even if that revision's files, ConfigMaps or Secrets are gone");
  define("pause", "stop the rollout where it is, and hold back template changes", async (client, fleet) => {
    const changed = await setPaused(client, fleet, true);
    return [changed, changed === fleet ? "is already paused" : "paused"];
  });
  define("resume", "continue a paused rollout", async (client, fleet) => {
    const changed = await setPaused(client, fleet, false);
    return [changed, changed === fleet ? "is not paused" : "resumed"];
  });
  define("restart", "replace every server, letting matches finish", async (client, fleet) => {
    const changed = await restartRollout(client, fleet, systemClock.now());
    await noteWait(session, client, changed);
    return [changed, "restarted"];
  });
  define<{ full?: boolean }>("promote", "end the current canary step, or override an abort", (client, fleet, options) =>
    request(session, client, fleet, options.full ? "promote-full" : "promote"),
  ).option("--full", "skip all remaining steps");
  define("abort", "send new matches back to the last working revision", (client, fleet) =>
    request(session, client, fleet, "abort"),
  );
}

function parseFleet(words: readonly string[]): string {
  const name = withoutKind(words.join("/"), FLEET_KINDS);
  if (name !== "" && !name.includes("/")) return name;
  const found = JSON.stringify(words.join(" "));
  throw new StadionError("Usage", `expected one fleet as NAME, fleet/NAME or fleet NAME, found ${found}`);
}

interface UndoOptions {
  readonly toRevision?: number;
  readonly force?: boolean;
}

const undoContext = ({ kubernetes, dataDir }: Session, client: Client): UndoContext => ({
  client,
  isLocal: !kubernetes,
  dataDir,
});

async function undo(session: Session, client: Client, fleet: Fleet, options: UndoOptions): Promise<Outcome> {
  const revisions = await listRevisions(client, fleet);
  const context = undoContext(session, client);
  const revision = findRevision(fleet, revisions, options.toRevision ?? 0, await isInPlace(context, fleet));
  if (discardsChange(fleet, revision))
    return [
      await undoRollout(client, fleet, revision),
      `stays paused at revision ${revision.number}: the waiting change is discarded`,
    ];
  const problems = await undoProblems(context, fleet, revisions, revision);
  const obstacles = problems.filter(({ needsForce }) => needsForce);
  if (obstacles.length > 0 && !options.force) {
    const lines = obstacles.map(({ message, remedy }) => `${message}. ${remedy}`);
    throw new StadionError("Refused", `${lines.join(".\n  Also, ")}, or add --force to undo anyway`);
  }
  const changed = await undoRollout(client, fleet, revision);
  const { number } = revision;
  const { name, namespace = "" } = fleet.metadata;
  for (const { message } of problems) session.warn(message);
  if (changed === fleet) return [fleet, `is already at revision ${number}`];
  const risk = undoWarning(fleet, revision);
  if (risk) session.terminal.err(`Warning: ${risk}`);
  if (fleet.spec.paused)
    return [changed, `rolls back to revision ${number} when it is resumed: the waiting change is discarded`];
  const world = await undoneWorldWarning(client, fleet, revision, session.commandPrefix);
  if (world) session.terminal.err(`Warning: ${world}`);
  await noteWait(session, client, changed);
  if (startsCanary(fleet, revision))
    session.terminal.err(
      `Revision ${number} goes through the canary steps. To skip them: ${session.commandPrefix} rollout promote ${name}${namespaceFlag(namespace)} --full`,
    );
  // A change that the controller has yet to see would take the next number.
  const { revision: last, templateHash: seen } = fleet.status?.rollout ?? {};
  const renumbered = last && seen === templateHash(fleet.spec.template) ? `, which becomes revision ${last + 1}` : "";
  return [changed, `rolled back to revision ${number}${renumbered}`];
}

/** Waits before the request so that it names the latest step, and after it to report the effect. */
async function request(session: Session, client: Client, fleet: Fleet, kind: RolloutRequest): Promise<Outcome> {
  const observed = (each: Fleet): Promise<Fleet> => observedFleet(client, each, systemClock, session.signal);
  const changed = await observed(await requestRollout(client, await observed(fleet), kind));
  const { reason, message } = rolloutState(changed);
  if (reason === "Pending") return [changed, `${kind} requested; the controller has not acted on it yet`];
  if (kind !== "abort") return [changed, `promoted: ${oneLine(message)}`];
  const { abort, stableRevision } = changed.status?.rollout ?? {};
  if (!abort)
    throw new StadionError("Refused", `fleet ${fleet.metadata.name} moved on before the abort: ${oneLine(message)}`);
  const revisions = await listRevisions(client, changed).catch((error: unknown) => {
    session.warn(`cannot check what revision ${stableRevision} needs: ${messageOf(error)}`);
    return [];
  });
  const stable = revisions.find(({ number }) => number === stableRevision);
  const problems = stable ? await undoProblems(undoContext(session, client), changed, revisions, stable) : [];
  for (const { message } of problems) session.warn(message);
  const matches = matchesOf(changed.status?.rollout ?? {}, stableRevision);
  if (matches?.failing) session.terminal.err(`Warning: revision ${stableRevision} ${describeMatches(matches)}`);
  return [changed, `aborted: new matches go to revision ${stableRevision}`];
}
