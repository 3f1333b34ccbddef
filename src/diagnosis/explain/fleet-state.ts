/** What holds a fleet back now. */

import { FLEET_LABEL, GAMESERVERSET_LABEL, ROLE_GAMESERVER, ROLE_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet, StartProblem } from "#api/agones/fleet/fleet.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { Condition } from "#api/meta/conditions.ts";
import { byAge } from "#api/meta/object-order.ts";
import { listAll } from "#kube/list-all.ts";
import { diagnoseFleet, type Observed, reportsProblems } from "#rules/fleet/diagnose.ts";
import { isBeingDrained } from "#rules/fleet/draining.ts";
import { describeServing } from "#rules/fleet/serving.ts";
import { describeRetry } from "#rules/fleet/start-messages.ts";
import { startingServers } from "#rules/fleet/start-problems.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { systemClock } from "#runtime/clock.ts";
import { portAdvice } from "../host/game-ports.ts";
import { optional, type Source } from "../source.ts";
import { queryProblem } from "./players.ts";

export interface FleetState {
  /** The reason and message of each of the fleet's conditions, except those that report normal operation. */
  readonly conditions: readonly string[];
  /** Set while its rollout is blocked or aborted, or while it is being deleted with `--drain`. */
  readonly state?: string | undefined;
  /** Why its servers do not start, if they do not. */
  readonly startProblem?: StartProblem | undefined;
  /** All of these as text, with each cause once. */
  readonly findings: readonly string[];
}

const NORMAL_REASONS: ReadonlySet<string> = new Set(["ServersReady", "NoServersWanted", "UpToDate", "NotBlocked"]);
/** The reasons of the conditions that only repeat a fleet's `state`, in other words. */
const RESTATED: ReadonlySet<string> = new Set(["Stalled", "NewServersNotReady", "Aborted"]);

const lineOf = ({ reason, message }: Pick<Condition, "reason" | "message">): string => `${reason}: ${message}`;

export async function explainFleetState(source: Source, fleet: Fleet): Promise<FleetState> {
  const notable = (fleet.status?.conditions ?? []).filter(({ reason }) => !NORMAL_REASONS.has(reason));
  const own = { namespace: fleet.metadata.namespace, labelSelector: `${FLEET_LABEL}=${fleet.metadata.name}` };
  const sets = await optional(source, "GameServerSets", listAll(source.client, GAMESERVERSETS, own));
  const state = describeState(fleet, sets);
  const observed = sets.every(reportsProblems) ? undefined : await observe(source, own);
  const startProblem = diagnoseFleet(fleet, sets, observed)?.problem;
  const quotesProblem = (text: string | undefined): boolean => !!startProblem && !!text?.includes(startProblem.detail);
  const others = notable.filter(({ reason, message }) => !(state && RESTATED.has(reason)) && !quotesProblem(message));
  // A condition can quote another and add its own consequence.
  const distinct = others.filter(
    (each) => !others.some(({ message }) => message && message !== each.message && each.message.startsWith(message)),
  );
  const problem =
    startProblem && !quotesProblem(state)
      ? [{ reason: startProblem.reason, message: describeRetry(startProblem) }]
      : [];
  const starting =
    !startProblem || startProblem.reason === "ServersStuck" ? await describeStart(source, fleet, sets) : [];
  const findings = [...(state ? [state] : []), ...[...problem, ...distinct].map(lineOf), ...starting];
  return { conditions: notable.map(lineOf), state, startProblem, findings };
}

/** Says what the current revision is waiting for, if it has no working server. Its set reports that only after two minutes. */
async function describeStart(source: Source, fleet: Fleet, sets: readonly GameServerSet[]): Promise<string[]> {
  const { gameServerSet, revision } = fleet.status?.rollout ?? {};
  const { status } = sets.find(({ metadata }) => metadata.name === gameServerSet) ?? {};
  if (!status?.replicas || status.readyReplicas || status.allocatedReplicas || status.reservedReplicas) return [];
  const { namespace = "" } = fleet.metadata;
  const list = listAll(source.client, GAMESERVERS, {
    namespace,
    labelSelector: `${GAMESERVERSET_LABEL}=${gameServerSet}`,
  });
  const [server] = startingServers(await optional(source, "GameServers", list)).toSorted(byAge);
  if (!server) return [];
  const { name } = server.metadata;
  const [pod] = await optional(
    source,
    "Pods",
    source.client.list(PODS, { namespace, fieldSelector: `metadata.name=${name}` }),
  );
  const [{ hostPort, protocol = "UDP" } = {}] = server.spec.ports ?? [];
  const advice = hostPort && portAdvice(await source.openPorts(server), hostPort, { protocol });
  const cause = advice
    ? `nothing listens on ${protocol} port ${hostPort}, so the game is still loading or uses the wrong port. ${advice}`
    : ((await queryProblem(source, server)) ?? whyNotReady(server, pod));
  return [`Revision ${revision} is not Ready yet: ${name}: ${cause}`];
}

async function observe(source: Source, own: { namespace?: string; labelSelector: string }): Promise<Observed> {
  const { client } = source;
  const games = { namespace: own.namespace, labelSelector: `${ROLE_LABEL}=${ROLE_GAMESERVER}` };
  const [servers, pods] = await Promise.all([
    optional(source, "GameServers", listAll(client, GAMESERVERS, own)),
    optional(source, "Pods", listAll(client, PODS, games)),
  ]);
  const byName = new Map(pods.map((pod) => [pod.metadata.name, pod]));
  return { servers, podOf: ({ metadata }) => byName.get(metadata.name), now: systemClock.now() };
}

function describeState(fleet: Fleet, sets: readonly GameServerSet[]): string | undefined {
  if (isBeingDrained(fleet)) return "Deleting: a delete --drain has not finished";
  const { phase, revision, message } = fleet.status?.rollout ?? {};
  if (phase !== "Blocked" && phase !== "Aborted") return undefined;
  return [describeServing(fleet, sets), `Revision ${revision} is ${phase.toLowerCase()}: ${message}`]
    .filter(Boolean)
    .join(" ");
}
