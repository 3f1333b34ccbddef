/** When a game process must send health pings. Every run has the rules that the kubelet's probes give a container's first process. */
import { podSpecOf, portContainers } from "#api/agones/gameserver/containers.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";

/** Times count from the start of the process. */
export interface HealthRules {
  /** False if the game's own liveness probe takes their place. */
  readonly needsPings: boolean;
  /** One of them may ping for the game. */
  readonly hasOtherContainers: boolean;
  readonly delayMs: number;
  /** The delay for a game that uses all the time that its startup probe allows. */
  readonly startupMs: number;
}

export function healthRulesOf(spec: GameServerSpec): HealthRules {
  const game = podSpecOf(spec).containers.find(({ name }) => name === spec.container);
  const { livenessProbe: liveness, startupProbe: startup } = game ?? {};
  const { initialDelaySeconds = 0, periodSeconds = 10 } = liveness ?? spec.health ?? {};
  const allowance = startup
    ? (startup.initialDelaySeconds ?? 0) + (startup.periodSeconds || 10) * (startup.failureThreshold || 3)
    : 0;
  return {
    needsPings: !liveness || liveness.httpGet?.path === "/gshealthz",
    hasOtherContainers: portContainers(podSpecOf(spec)).length > 1,
    // The kubelet's first probe can come up to one period late.
    delayMs: (initialDelaySeconds + periodSeconds) * 1000,
    startupMs: (Math.max(initialDelaySeconds, allowance) + periodSeconds) * 1000,
  };
}
