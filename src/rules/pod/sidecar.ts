/** The container that runs the SDK server beside the game. */

import { LIST_MAX_ITEMS, SIDECAR_NAME } from "#api/agones/constants.ts";
import { encodeFeatureGates, type FeatureGates, NOT_FOR_SIDECARS } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Container, ResourceList, ResourceRequirements } from "#api/core/pod.ts";
import { parseQuantity } from "#api/meta/quantity.ts";

export interface SidecarOptions {
  readonly image: string;
  /** Always pull the image. Otherwise the cluster's default policy applies. */
  readonly alwaysPull?: boolean;
  /** Zero quantities count as unset. */
  readonly resources?: ResourceRequirements;
  /** Default 1000. */
  readonly runAsUser?: number;
  /** Replaces the default security context, including `runAsUser`. */
  readonly securityContext?: Container["securityContext"];
  /** Gives the sidecar a volume on which acknowledged calls survive a restart of its container. */
  readonly stateVolume?: boolean;
  /** The largest capacity that a list may be given. Default 1000. */
  readonly maxListItems?: number;
  /** A Go duration (`500ms`): the pause between two writes of one server. */
  readonly requestsRateLimit: string;
}

/** Port of its health endpoints `/healthz` and `/gshealthz`. */
export const SIDECAR_HEALTH_PORT = 8080;

export const SIDECAR_STATE_VOLUME = { name: "stadion-sdk-state", emptyDir: {} };
const STATE_FOLDER = "/var/run/stadion";

export function buildSidecar(gameServer: GameServer, gates: FeatureGates, options: SidecarOptions): Container {
  const { grpcPort, httpPort, logLevel = "" } = gameServer.spec.sdkServer ?? {};
  const { maxListItems = LIST_MAX_ITEMS } = options;
  const resources = nonZero(options.resources);
  return {
    name: SIDECAR_NAME,
    image: options.image,
    ...(options.alwaysPull && { imagePullPolicy: "Always" }),
    args: [...(grpcPort ? [`--grpc-port=${grpcPort}`] : []), ...(httpPort ? [`--http-port=${httpPort}`] : [])],
    env: [
      { name: "GAMESERVER_NAME", value: gameServer.metadata.name ?? "" },
      { name: "POD_NAMESPACE", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } },
      { name: "FEATURE_GATES", value: encodeFeatureGates(gates, NOT_FOR_SIDECARS) },
      { name: "LOG_LEVEL", value: logLevel },
      { name: "REQUESTS_RATE_LIMIT", value: options.requestsRateLimit },
      // A variable rather than a flag, so that an Agones sidecar image still starts.
      ...(options.stateVolume ? [{ name: "STATE_FILE", value: `${STATE_FOLDER}/state.json` }] : []),
      ...(maxListItems === LIST_MAX_ITEMS ? [] : [{ name: "MAX_LIST_ITEMS", value: String(maxListItems) }]),
    ],
    ...(options.stateVolume && { volumeMounts: [{ name: SIDECAR_STATE_VOLUME.name, mountPath: STATE_FOLDER }] }),
    ...(resources && { resources }),
    livenessProbe: {
      httpGet: { path: "/healthz", port: SIDECAR_HEALTH_PORT },
      // When many Pods start at once, a busy node needs longer than the 3 seconds that Agones allows.
      initialDelaySeconds: 30,
      periodSeconds: 3,
    },
    securityContext: securityContextOf(gameServer, options),
    ...(gates.SidecarContainers && { restartPolicy: "Always" }),
  };
}

/** The settings of the runner's init container. It follows the sidecar's. */
export function runnerContainer(
  gameServer: GameServer,
  image: string,
  options: SidecarOptions,
): Omit<Container, "name"> {
  return {
    image,
    ...(options.alwaysPull && { imagePullPolicy: "Always" }),
    securityContext: securityContextOf(gameServer, options),
  };
}

function securityContextOf({ spec }: GameServer, options: SidecarOptions): Container["securityContext"] {
  const { securityContext: given, runAsUser = 1000 } = options;
  if (given) {
    // The kubelet would not start a non-root container that inherits the root user from its Pod.
    const inheritsRoot = given.runAsUser === undefined && spec.template.spec?.securityContext?.runAsUser === 0;
    return given.runAsNonRoot && inheritsRoot ? { ...given, runAsUser } : given;
  }
  // The default meets the `restricted` Pod Security Standard.
  return {
    allowPrivilegeEscalation: false,
    runAsNonRoot: true,
    runAsUser,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ["ALL"] },
    seccompProfile: { type: "RuntimeDefault" },
  };
}

export function nonZero({ limits, requests }: ResourceRequirements = {}): ResourceRequirements | undefined {
  const kept = Object.entries({ limits: withoutZeros(limits), requests: withoutZeros(requests) }).filter(
    ([, list]) => Object.keys(list).length > 0,
  );
  return kept.length > 0 ? Object.fromEntries(kept) : undefined;
}

const withoutZeros = (list: ResourceList = {}): ResourceList =>
  Object.fromEntries(Object.entries(list).filter(([, quantity]) => parseQuantity(quantity).nano !== 0n));
