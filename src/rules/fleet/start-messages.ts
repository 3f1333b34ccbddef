/** The sentences about a start problem, and the way back from them for a set that has only conditions. */

import type { GameServerSet, StartProblem } from "#api/agones/fleet/fleet.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { describeObstacle, UNSCHEDULABLE } from "../gameserver/why-not-ready.ts";
import { byUrgency, STUCK_MS } from "./start-problems.ts";

const FAILS = {
  StartsFail: "servers are failing before becoming Ready",
  FailsAfterReady: "servers are failing shortly after becoming Ready",
} as const;

export const isFailedStart = ({ reason }: StartProblem): boolean => Object.hasOwn(FAILS, reason);

/** The cause and its effect, without the server's name or the delay. */
export function describeCause({ reason, detail }: StartProblem): string {
  if (reason === "StartsFail" || reason === "FailsAfterReady") return `${detail}; ${FAILS[reason]}`;
  return reason === "ServersUnschedulable" ? describeObstacle({ reason, detail }) : detail;
}

const withServer = (problem: StartProblem): string =>
  `${problem.gameServerName ? `${problem.gameServerName}: ` : ""}${describeCause(problem)}`;

const TOO_SLOW = `servers are taking longer than ${STUCK_MS / 1000} s to become Ready`;

/** Stays true for as long as the problem lasts, so it suits events and the fleet's status. */
export function describeProblem(problem: StartProblem): string {
  if (problem.reason === "ServersStuck") return `${withServer(problem)}; ${TOO_SLOW}`;
  if (!isFailedStart(problem)) return withServer(problem);
  return `${withServer(problem)}; retrying ${problem.retrySeconds === 0 ? "at once" : "with back-off"}`;
}

/** A message of `describeProblem`, for servers that are no longer tried. */
export const withoutRetry = (message: string): string => message.replace(/; retrying (at once|with back-off)$/, "");

/** Has the current delay, if there is one. */
export const describeRetry = (problem: StartProblem): string =>
  problem.retrySeconds ? `${withServer(problem)}; retrying every ${problem.retrySeconds} s` : describeProblem(problem);

export interface StartCounts {
  readonly wanted: number;
  readonly started: number;
  readonly stuck: number;
}

export const describeStarted = ({ started, wanted }: StartCounts): string =>
  `${started} of ${wanted} servers have become Ready`;

/** The message of a set's `Available` condition. */
export function describeUnavailable(problem: StartProblem, counts: StartCounts): string {
  if (problem.reason === "CreationRefused") return problem.detail;
  const effect =
    problem.reason === "ServersStuck" ? `${counts.stuck} of ${counts.wanted} ${TOO_SLOW}` : describeStarted(counts);
  return `${withServer(problem)}; ${effect}`;
}

const COUNTS = /; \d+ of \d+ servers [^;]*$/;
const RETRY = /; servers are failing [^;]*; retrying (?:at once|(?:one server )?every (\d+) s)$/;

/** A status that was stored up to 0.3 has no `startProblems`, and an outdated CRD drops them. A message in another form is kept whole. */
export function problemsInConditions({ metadata, status }: GameServerSet): StartProblem[] {
  const problems: StartProblem[] = [];
  const backingOff = conditionOf(status?.conditions, "BackingOff");
  if (backingOff?.status === "True") {
    const [retry, seconds = 0] = RETRY.exec(backingOff.message) ?? [];
    problems.push({
      reason: backingOff.reason === "FailsAfterReady" ? "FailsAfterReady" : "StartsFail",
      detail: backingOff.message.replace(RETRY, ""),
      ...(retry && { retrySeconds: Number(seconds) }),
    });
  }
  const { reason, message = "" } = conditionOf(status?.conditions, "Available") ?? {};
  if (reason === "CreationRefused") problems.push({ reason, detail: message });
  if (reason === "ServersStuck" || reason === "ServersUnschedulable" || reason === "ContainersWaiting") {
    // The API server shortens a long prefix of a generated name.
    const [prefix = "", gameServerName] = /^([a-z0-9.-]+): /.exec(message) ?? [];
    const isServer = gameServerName?.startsWith((metadata.name ?? "").slice(0, 50));
    const server = isServer && { gameServerName };
    const detail = message.slice(isServer ? prefix.length : 0).replace(COUNTS, "");
    if (reason !== "ServersUnschedulable") problems.push({ reason, detail, ...server });
    if (reason === "ServersUnschedulable" || conditionOf(status?.conditions, "Unschedulable"))
      problems.push({ reason: "ServersUnschedulable", detail: detail.replace(UNSCHEDULABLE, ""), ...server });
  }
  return problems.sort(byUrgency);
}
