/** `rollout status`: follows a rollout, and turns its end into an exit code. */

import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { printGameWarnings } from "#diagnosis/explain/warnings.ts";
import type { Reader } from "#kube/client.ts";
import { StadionError } from "#operations/errors.ts";
import { Outage, type OutageOptions } from "#operations/outage.ts";
import { PlayerWaitReport } from "#operations/player-waits.ts";
import { type UndoContext, undoObstacle } from "#operations/undo-problems.ts";
import {
  canUndo,
  describeFailedStops,
  describeMatches,
  failingRevisions,
  fallbackRevision,
  hasGivenUp,
  isInCanary,
  rolloutState,
} from "#rules/fleet/rollout.ts";
import { describeServing } from "#rules/fleet/serving.ts";
import { retryAdvice } from "../one-world.ts";
import { formatted, type OutputFormat, oneLine } from "../output.ts";

const FIRST_POLL_MS = 100;
const MAX_POLL_MS = 1_000;
/** As often as the wrapper counts them. */
const PLAYERS_POLL_MS = 5_000;
/** Applies only without `--timeout`. A block can clear by itself, for example when a node is added. */
const MAX_BLOCKED_MS = 600_000;

export interface StatusOptions {
  readonly output: OutputFormat;
  /** Milliseconds; 0 for no limit. */
  readonly timeout?: number;
  readonly watch?: boolean;
  /** 0 for any. */
  readonly revision?: number;
}

/** Prints each new state. Structured output is printed once, at the end, whether the rollout succeeded or not. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
export async function followRollout(
  context: OutageOptions & UndoContext & { readonly commandPrefix?: string },
  first: Fleet,
  options: StatusOptions,
): Promise<undefined> {
  const { client, terminal, clock, signal, commandPrefix = "stadion" } = context;
  const { namespace = "", name = "", uid } = first.metadata;
  const outage = new Outage(context);
  const started = clock.monotonic();
  const warned = new Set<string>();
  const say = (line: string): void => terminal[options.output === "table" ? "out" : "err"](line);
  const players = new PlayerWaitReport(say);
  let [fleet, printed, unblockedAt, listAt] = [first, "", started, started];
  for (let pause = FIRST_POLL_MS; ; pause = Math.min(2 * pause, MAX_POLL_MS)) {
    const state = rolloutState(fleet);
    const now = clock.monotonic();
    // Every change of size makes the state Pending for a moment, which does not end a block.
    const isPending = state.reason === "Pending";
    if (state.phase !== "Blocked" && !isPending) unblockedAt = now;
    const end = outcomeOf(fleet, options, { waitedMs: now - started, blockedMs: now - unblockedAt });
    const line = describeRollout(fleet, fallbackRevision(fleet) === undefined ? [] : await setsOf(client, fleet));
    const gist = state.phase === "Blocked" ? line.replace(oneLine(state.message), withoutNumbers) : line;
    if (gist !== printed && (!isPending || printed === "")) {
      say(line);
      printed = gist;
    }
    for (const [key, warning, undo] of isPending ? [] : warningsOf(fleet, commandPrefix)) {
      if (warned.has(key)) continue;
      warned.add(key);
      const obstacle = undo && (await undoObstacle(context, fleet));
      const advice = obstacle ? ` An undo cannot help, because ${obstacle}. Release a fix.` : (undo ?? "");
      terminal.err(`Warning: ${warning}${advice}`);
    }
    if (end || now >= listAt) {
      listAt = now + PLAYERS_POLL_MS;
      players.update(await serversIfWaiting(client, fleet), clock.now());
    }
    if (end) {
      await printGameWarnings(terminal, client, fleet);
      const report = { name, namespace, paused: fleet.spec.paused ?? false, ...fleet.status?.rollout, ...state };
      if (options.output !== "table") terminal.out(await formatted(report, options.output));
      if (end instanceof StadionError) throw end;
      return;
    }
    await clock.sleep(Math.min(pause, options.timeout ? started + options.timeout - now : pause), signal);
    try {
      fleet = await client.get(FLEETS, namespace, name);
      outage.over();
    } catch (error) {
      await outage.waitToRetry(error);
    }
    if (fleet.metadata.uid !== uid) throw new StadionError("Refused", `fleet ${name} was deleted and created again`);
  }
}

/** Empty if they cannot be read, because they only add detail. */
async function setsOf(client: Reader, { metadata: { namespace, name } }: Fleet): Promise<readonly GameServerSet[]> {
  try {
    return (await client.list(GAMESERVERSETS, { namespace, labelSelector: `${FLEET_LABEL}=${name}` })).items;
  } catch {
    return [];
  }
}

/** The fleet's servers if some wait for their players. Empty if they cannot be read. */
async function serversIfWaiting(client: Reader, { metadata, status }: Fleet): Promise<readonly GameServer[]> {
  if (!conditionOf(status?.conditions, "WaitingForPlayers")) return [];
  const options = { namespace: metadata.namespace, labelSelector: `${FLEET_LABEL}=${metadata.name}` };
  return (await client.list(GAMESERVERS, options).catch(() => undefined))?.items ?? [];
}

/** The message of a blocked rollout quotes the game, whose times and IDs differ at each retry. */
const withoutNumbers = (message: string): string => message.replace(/[\w-]+/g, (word) => (/\d/.test(word) ? "" : word));

/** `key` stays the same while the counts change. `undo` is advice that holds only if the default undo can work. */
type Warning = readonly [key: string, warning: string, undo?: string];

function* warningsOf(fleet: Fleet, commandPrefix: string): Generator<Warning> {
  const rollout = fleet.status?.rollout;
  for (const { revision, ...matches } of failingRevisions(fleet)) {
    const warning = `revision ${revision} ${describeMatches(matches)}, and still takes new ones.`;
    yield revision === rollout?.revision
      ? [`matches ${revision}`, warning, " Undo it, or release a fix."]
      : [`matches ${revision}`, `${warning}${adviceOnEarlier(fleet)}`];
  }
  const isUntried = rollout?.updatedReplicas === 0 && rollout.revision !== rollout.stableRevision;
  if (isUntried && rollout.phase === "Complete" && fleet.status?.replicas)
    yield [
      "untried",
      `no server runs revision ${rollout.revision} yet, because all are in use. It may still fail to start.`,
    ];
  // A rolling update keeps its stable revision, so there is no hurry.
  if (rollout?.phase === "Blocked" && fleet.spec.strategy?.type === "Recreate" && canUndo(fleet, rollout.gameServerSet))
    yield [
      `blocked ${rollout.revision}`,
      "with Recreate, no other revision takes over.",
      ` To roll back, run: ${commandPrefix} rollout undo ${fleet.metadata.name}${namespaceFlag(fleet.metadata.namespace ?? "")}`,
    ];
  if (hasGivenUp(fleet)) yield [`alone ${rollout?.revision}`, retryAdvice(fleet, commandPrefix)];
  const stops = describeFailedStops(rollout);
  if (stops) yield [`stops ${rollout?.revision}`, `${stops}. If a script calls Shutdown, it may be hiding crashes.`];
}

/** What to do about an earlier revision that fails, unless a rolling update is already replacing it. */
function adviceOnEarlier({ status }: Fleet): string {
  const rollout = status?.rollout ?? {};
  if (rollout.phase === "Blocked" || rollout.phase === "Aborted") return " Undo to an earlier one, or release a fix.";
  return isInCanary(rollout) ? " To replace it without the canary, use rollout promote --full." : "";
}

/** `undefined` while the wait continues. */
function outcomeOf(
  fleet: Fleet,
  { watch = true, timeout, revision }: StatusOptions,
  { waitedMs, blockedMs }: { readonly waitedMs: number; readonly blockedMs: number },
): "success" | StadionError | undefined {
  const { phase, reason } = rolloutState(fleet);
  const subject = `the rollout of fleet ${fleet.metadata.name}`;
  const current = fleet.status?.rollout?.revision;
  if (revision && reason !== "Pending" && current !== revision)
    return new StadionError("Refused", `${subject} is at revision ${current}, not ${revision}`);
  if (phase === "Complete") return "success";
  if (phase === "Aborted") return new StadionError("RolloutStopped", `${subject} was aborted`);
  if (phase === "Blocked" && (!watch || (timeout === undefined && blockedMs >= MAX_BLOCKED_MS)))
    return new StadionError("RolloutStopped", `${subject} is blocked`);
  if (!watch) return "success";
  if (!timeout || waitedMs < timeout) return undefined;
  return new StadionError("TimedOut", `${subject} is still ${phase.toLowerCase()} after ${formatDuration(timeout)}`);
}

/** One line, such as `Fleet arena, revision 2: Paused: …`. */
function describeRollout(fleet: Fleet, sets: readonly GameServerSet[]): string {
  const { phase, reason, message } = rolloutState(fleet);
  const { name } = fleet.metadata;
  const rollout = fleet.status?.rollout;
  if (fleet.status && !rollout)
    return `Fleet ${name}: no rollout status yet. A controller that is older than this command reports none.`;
  const revision = reason === "Pending" ? "" : `, revision ${rollout?.revision}`;
  const serving = reason === "Pending" ? undefined : describeServing(fleet, sets);
  return `Fleet ${name}${revision}: ${phase}: ${oneLine(message)}${serving ? `. ${serving}` : ""}`;
}
