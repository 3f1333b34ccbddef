/** Corrects a remedy with what a fleet's revisions say: how the game was told to stop, and whether an undo can work. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { notationProblem, signalNotationIn } from "#api/core/stop-command.ts";
import type { Ending } from "#api/endings/record.ts";
import { fleetMapping, loadImages } from "#operations/images.ts";
import { listRevisions } from "#operations/rollout.ts";
import { type UndoContext, undoObstacle } from "#operations/undo-problems.ts";
import { templateHash } from "#rules/fleet/rollout.ts";
import { stopCommandsOf } from "#rules/pod/stop-command.ts";
import { adviceFor } from "./advice.ts";
import type { ServerExplanation } from "./explain.ts";
import type { FleetExplanation } from "./explain-fleet.ts";
import type { MatchExplanation } from "./explain-match.ts";

/** What cannot be read leaves the explanation as it is. */
export async function withRevisions<T extends ServerExplanation | FleetExplanation | MatchExplanation>(
  context: UndoContext,
  found: T,
): Promise<T> {
  const ending = found.kind === "Fleet" ? found.failures[0] : found.ending;
  // A bad node or a limit has its own advice.
  const mayBeTooSlow = ending?.stopFailure === "Killed" && ending.gracePeriodEnded !== false;
  const killed = mayBeTooSlow && found.advice === adviceFor(ending) ? ending : undefined;
  const name = found.undoFleet ?? killed?.fleetName;
  const fleet = name && (await context.client.get(FLEETS, found.namespace, name).catch(() => undefined));
  if (!fleet) return found;
  const lines = killed ? await stopCommandOf(context, fleet, killed).catch(() => []) : [];
  return {
    ...found,
    ...(lines.length > 0 && { advice: stopCommandAdvice(lines) }),
    ...(found.undoFleet && (await undoObstacle(context, fleet)) && { undoFleet: undefined }),
  };
}

/** Empty if the server had none, or if its template is no longer kept. */
async function stopCommandOf({ client, isLocal }: UndoContext, fleet: Fleet, ending: Ending): Promise<string[]> {
  const template = [fleet.spec, ...(await listRevisions(client, fleet))].find(
    (each) =>
      templateHash(each.template) === ending.templateHash || ("number" in each && each.number === ending.revision),
  )?.template;
  if (!template) return [];
  const mapped = isLocal ? fleetMapping(await loadImages(client), fleet, template) : undefined;
  const { launch, wrapper } = stopCommandsOf(template.spec, mapped?.command);
  return [...(launch.length > 0 ? launch : wrapper)];
}

function stopCommandAdvice(lines: readonly string[]): string {
  const signal = "--stop-signal SIGINT or launch.stopSignal";
  const notation = signalNotationIn(lines);
  if (notation) return `Replace the stop command ${JSON.stringify(notation)}. It ${notationProblem(signal)}.`;
  return `Check that the game reads the stop command ${lines.map((line) => JSON.stringify(line)).join(", ")} from its standard input, and then exits. It gets no signal. If it needs one, use ${signal} instead. If it needs longer to save, raise terminationGracePeriodSeconds in the Fleet's Pod template.`;
}
