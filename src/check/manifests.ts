/** The servers that the check creates. */
import { hash } from "node:crypto";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { OS_LABEL } from "#api/core/node.ts";
import type { Container } from "#api/core/pod.ts";
import { CHECK_PARAMETER } from "#api/stadion/check.ts";
import { type Placement, podFields } from "./decide-placement.ts";

type Labels = Readonly<Record<string, string>>;

export interface Game {
  readonly image: string;
  /** The game answers only datagrams that have it. Its Pod holds only the hash. */
  readonly key: string;
  readonly isLocal: boolean;
  readonly reuse?: boolean | undefined;
  readonly launch?: boolean | undefined;
}

/** A server that meets the `restricted` Pod Security level. */
export function serverSpec(
  container: Omit<Container, "name">,
  placement: Placement = {},
  podLabels: Labels = {},
): GameServerSpec {
  const securityContext = {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ["ALL"] },
    seccompProfile: { type: "RuntimeDefault" },
  };
  return {
    ports: [{ name: "default", containerPort: 7654 }],
    health: { initialDelaySeconds: 30 },
    template: {
      metadata: { labels: podLabels },
      spec: { ...podFields(placement), containers: [{ name: "game", securityContext, ...container }] },
    },
  };
}

export function gameSpec(
  { image, key, isLocal, reuse, launch }: Game,
  placement: Placement,
  podLabels: Labels,
): GameServerSpec {
  const container = {
    image,
    ...((reuse || launch) && !isLocal && { command: ["node", "/app/simple-game-server.mjs"] }),
    // An older game exits at this flag. It would ignore a variable, and take commands from anyone.
    args: [`-checkKeyHash=${hash("sha256", key)}`],
    // A namespace's quota can require all four.
    resources: { requests: { cpu: "20m", memory: "64Mi" }, limits: { cpu: "500m", memory: "128Mi" } },
  };
  const nodeSelector = { ...placement.nodeSelector, [OS_LABEL]: "linux" };
  return {
    ...serverSpec(container, isLocal ? placement : { ...placement, nodeSelector }, podLabels),
    ...(reuse && { reuse: { maxMatches: 100 } }),
    ...(launch && { launch: { when: "Allocated", parameters: [{ name: CHECK_PARAMETER, default: "none" }] } }),
  };
}
