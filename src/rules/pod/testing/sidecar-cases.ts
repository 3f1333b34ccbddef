/** The SDK server's container in the Pod of a GameServer called `duel.1`. */
import type { PodCase } from "./pod-cases.ts";

const SDK = "spec.initContainers.0";

export const sdkServers: readonly PodCase[] = [
  {
    name: "has the default image, arguments, probe and security context",
    expectedFields: {
      [`${SDK}.image`]: "registry.example.net/sdk:1",
      [`${SDK}.imagePullPolicy`]: undefined,
      [`${SDK}.args`]: ["--grpc-port=9357", "--http-port=9358"],
      [`${SDK}.livenessProbe`]: {
        httpGet: { path: "/healthz", port: 8080 },
        initialDelaySeconds: 30,
        periodSeconds: 3,
      },
      [`${SDK}.resources`]: undefined,
      [`${SDK}.securityContext`]: {
        allowPrivilegeEscalation: false,
        runAsNonRoot: true,
        runAsUser: 1000,
        readOnlyRootFilesystem: true,
        capabilities: { drop: ["ALL"] },
        seccompProfile: { type: "RuntimeDefault" },
      },
    },
  },
  {
    name: "a configured security context replaces the default",
    sidecar: { runAsUser: 7, securityContext: { runAsGroup: 3000 } },
    expectedFields: { [`${SDK}.securityContext`]: { runAsGroup: 3000 } },
  },
  {
    name: "gets MAX_LIST_ITEMS when maxListItems is not the default",
    sidecar: { maxListItems: 5000 },
    expectedFields: { [`${SDK}.env.5`]: { name: "MAX_LIST_ITEMS", value: "5000" } },
  },
  {
    name: "a non-root SDK server does not inherit the root user from its Pod",
    spec: { template: { spec: { securityContext: { runAsUser: 0 }, containers: [{ name: "game", image: "game" }] } } },
    sidecar: { securityContext: { runAsNonRoot: true } },
    expectedFields: { [`${SDK}.securityContext`]: { runAsNonRoot: true, runAsUser: 1000 } },
  },
  {
    name: "the SDK server's state file is on a volume of the Pod",
    sidecar: { stateVolume: true },
    expectedFields: {
      [`${SDK}.env.5`]: { name: "STATE_FILE", value: "/var/run/stadion/state.json" },
      [`${SDK}.volumeMounts`]: [{ name: "stadion-sdk-state", mountPath: "/var/run/stadion" }],
      "spec.volumes.1": { name: "stadion-sdk-state", emptyDir: {} },
    },
  },
  {
    name: "applies the installation's options and omits zero resource quantities",
    sidecar: {
      alwaysPull: true,
      runAsUser: 7,
      resources: { requests: { cpu: "30m", memory: "0" }, limits: { cpu: "0", memory: "0Mi" } },
    },
    expectedFields: {
      [`${SDK}.imagePullPolicy`]: "Always",
      [`${SDK}.resources`]: { requests: { cpu: "30m" } },
      [`${SDK}.securityContext.runAsUser`]: 7,
    },
  },
  {
    name: "sets its environment variables in order",
    spec: { sdkServer: { logLevel: "Debug" } },
    gates: { PlayerTracking: true },
    expectedFields: {
      [`${SDK}.env`]: [
        { name: "GAMESERVER_NAME", value: "duel.1" },
        { name: "POD_NAMESPACE", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } },
        {
          name: "FEATURE_GATES",
          value:
            "AutopilotPassthroughPort=true&CountsAndLists=true&DisableResyncOnSDKServer=true&Example=false&" +
            "FleetAutoscaleRequestMetaData=true&GKEAutopilotExtendedDurationPods=true&PlayerAllocationFilter=false&" +
            "PlayerTracking=true&PortPolicyNone=true&PortRanges=true&ProcessorAllocator=false&RollingUpdateFix=true&" +
            "ScheduledAutoscaler=true&SidecarContainers=true&WasmAutoscaler=false",
        },
        { name: "LOG_LEVEL", value: "Debug" },
        { name: "REQUESTS_RATE_LIMIT", value: "500ms" },
      ],
    },
  },
];
