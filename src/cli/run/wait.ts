import { isDeepStrictEqual } from "node:util";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import { memoryLimitOf, numberOf } from "#api/core/usage.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { isGameWarning, printGameWarnings } from "#diagnosis/explain/warnings.ts";
import { StadionError } from "#operations/errors.ts";
import { StartsFailError, waitForFleet } from "#operations/fleet-wait/wait-for-fleet.ts";
import { hasGivenUp, rolloutState } from "#rules/fleet/rollout.ts";
import { systemClock } from "#runtime/clock.ts";
import { retryAdvice } from "../one-world.ts";
import { oneLine } from "../output.ts";
import type { Session } from "../session.ts";
import { failedReleaseAdvice, unmetCondition } from "./advice.ts";
import type { RunPlan } from "./options.ts";
import { type Placed, restartTime } from "./release.ts";

/** How long `run` watches a rollout that only has to be verified. The whole probation would slow down every rebuild. */
const VERIFY_MS = 5000;

export interface Started {
  readonly servers: readonly GameServer[];
  /** True for a server of this release. */
  readonly isCurrent: (server: GameServer) => boolean;
  /** The fleet as it was last read. */
  readonly latest: Fleet | undefined;
  /** The build's probation goes on. */
  readonly isVerifying: boolean;
}

/** Waits for the servers of a release of `run`. Throws `StadionError`, with advice. */
export async function awaitRelease(
  session: Session,
  { client, transport }: ReturnType<Session["connect"]>,
  { options, fleet, isWrapped, launch }: RunPlan,
  { image, restartedAt }: Placed,
): Promise<Started> {
  const { terminal, signal } = session;
  let verifyingSince: number | undefined;
  let latest: Fleet | undefined;
  const pendingOf = (current: Fleet): string | undefined => {
    latest = current;
    const now = systemClock.monotonic();
    verifyingSince = rolloutState(current).reason === "Verifying" ? (verifyingSince ?? now) : undefined;
    return now - (verifyingSince ?? now) >= VERIFY_MS ? undefined : pendingRollout(session, current);
  };
  const isCurrent = ({ metadata, spec }: GameServer): boolean =>
    restartTime({ metadata }) === restartedAt &&
    (!options.parameter || isDeepStrictEqual(spec.launch?.parameters, launch?.parameters)) &&
    (!options.stopTarget || spec.launch?.stopTarget === launch?.stopTarget) &&
    isDeepStrictEqual(
      protocolsOf(spec.ports?.map(({ protocol }) => protocol).join() ?? ""),
      protocolsOf(options.protocol),
    ) &&
    spec.template.spec?.containers?.some(
      (container) =>
        container.image === image &&
        (!options.console || container.stdin) &&
        (!options.memory || memoryLimitOf(container) === numberOf(options.memory)) &&
        isDeepStrictEqual(container.env, options.env),
    ) === true;
  const servers = await waitForFleet({
    client,
    dataDir: session.dataDir,
    namespace: options.namespace,
    fleet,
    isCurrent,
    pendingOf,
    terminal,
    clock: systemClock,
    signal,
    timeoutMs: options.timeout,
    failFast: options.failFast,
    skipsEvent: isGameWarning,
    explainSilence: isWrapped ? (server) => unmetCondition(transport, session.agent, server, options) : undefined,
  }).catch(async (error: unknown) => {
    if (latest && !signal.aborted) await printGameWarnings(terminal, client, latest);
    if (!(error instanceof StadionError) || error.code !== "TimedOut") throw error;
    const logs = `${session.commandPrefix} logs fleet/${fleet}${namespaceFlag(options.namespace)}`;
    const undo = `${session.commandPrefix} rollout undo ${fleet}${namespaceFlag(options.namespace)}`;
    const advice = [
      error.message,
      error instanceof StartsFailError && `  The fleet keeps retrying. For the whole log, run: ${logs}`,
      latest && hasGivenUp(latest) && `  Warning: ${retryAdvice(latest, session.commandPrefix)}`,
      await failedReleaseAdvice(client, session.dataDir, options.namespace, fleet, isCurrent, undo).catch(
        () => undefined,
      ),
    ];
    throw new StadionError("TimedOut", advice.filter(Boolean).join("\n"), { cause: error });
  });
  return { servers, isCurrent, latest, isVerifying: verifyingSince !== undefined };
}

/** Why the rollout is unfinished, whatever the servers' states. Throws `StadionError` if it needs a decision. */
function pendingRollout({ commandPrefix }: Session, fleet: Fleet): string | undefined {
  const { name, namespace = "" } = fleet.metadata;
  const { phase, reason, message } = rolloutState(fleet);
  if (phase === "Complete" || !fleet.status?.rollout) return undefined;
  const text = `its rollout is ${phase.toLowerCase()}: ${oneLine(message)}`;
  if (phase !== "Aborted" && phase !== "Paused") return text;
  const next = phase === "Aborted" ? "undo" : reason === "Paused" ? "resume" : "promote";
  const command = `${commandPrefix} rollout ${next} ${name}${namespaceFlag(namespace)}`;
  throw new StadionError("RolloutStopped", `fleet ${name}: ${text}\n  To ${next} it, run: ${command}`);
}
