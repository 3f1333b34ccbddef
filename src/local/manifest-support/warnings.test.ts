import { expect, test } from "vitest";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { Launch } from "#api/agones/gameserver/launch.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { kubernetesSchema } from "#api/core/schemas.ts";
import { CONTAINER_FIELDS, LAUNCH_FIELDS, type Machine, POD_FIELDS } from "./field-table.ts";
import { podWarnings, serverWarnings } from "./warnings.ts";

const node = { apiVersion: "v1", kind: "Node", metadata: { name: "here", labels: { pool: "games" } } };
const user: Machine = { nodes: [node], uid: 1000, gid: 1000, platform: "linux", canSwitchUsers: () => false };
const root: Machine = { nodes: [node], uid: 0, gid: 0, platform: "linux", canSwitchUsers: () => true };

const podOf = (pod: object, container: object): PodSpec => ({ ...pod, containers: [{ name: "game", ...container }] });
const warnedFields = (pod: PodSpec, machine: Machine): string =>
  podWarnings(pod, machine)
    .map((text) => text.split(" of ")[0])
    .join("; ");

test.each([
  ["PodSpec", POD_FIELDS, ""],
  ["PodSecurityContext", POD_FIELDS, "securityContext."],
  ["Container", CONTAINER_FIELDS, ""],
  ["SecurityContext", CONTAINER_FIELDS, "securityContext."],
])("the field rules cover exactly the fields of %s", (type, rules, prefix) => {
  const paths = rules.flatMap(({ fields }) => fields).filter((path) => path.startsWith(prefix));
  const { properties } = kubernetesSchema(`io.k8s.api.core.v1.${type}`);
  expect(new Set(paths.map((path) => path.slice(prefix.length).split(".")[0]))).toEqual(
    new Set(Object.keys(properties as object)),
  );
});

test.each<[object, object, string]>([
  [
    { hostAliases: [], dnsConfig: {}, subdomain: "", automountServiceAccountToken: false, hostUsers: true },
    { tty: false },
    "",
  ],
  [{ podNetwork: "Default" }, { hostCgroupNamespace: true }, ""],
  [
    { podNetwork: "Isolated" },
    { securityContext: { cgroupOptions: { mountMode: "ReadWrite" } } },
    "podNetwork; securityContext.cgroupOptions",
  ],
  [{ nodeSelector: { pool: "games" }, nodeName: "here", schedulerName: "default-scheduler" }, {}, ""],
  [
    { nodeSelector: { pool: "gpu" }, nodeName: "there", schedulerName: "own" },
    {},
    "nodeSelector; nodeName; schedulerName",
  ],
  [
    {},
    { resources: { limits: { cpu: "1", memory: "1Gi", "ephemeral-storage": "1Gi", "hugepages-2Mi": "2Mi" } } },
    "resources.limits.hugepages-2Mi",
  ],
  [{ volumes: [{ name: "a", persistentVolumeClaim: { claimName: "a" } }] }, {}, "volumes[0].persistentVolumeClaim"],
  [
    { volumes: [{ name: "a", hostPath: { path: "/a" } }] },
    {
      volumeMounts: [
        { name: "a", mountPath: "/a" },
        { name: "a", mountPath: "/b" },
      ],
    },
    "volumeMounts[1]",
  ],
  [{}, { volumeMounts: [{ name: "empty", mountPath: "/var/run/secrets/kubernetes.io/serviceaccount" }] }, ""],
  [
    {},
    { securityContext: { privileged: false, allowPrivilegeEscalation: false } },
    "securityContext.allowPrivilegeEscalation",
  ],
  [
    { initContainers: [{ name: "side", restartPolicy: "Always" }] },
    {
      restartPolicy: "Never",
      restartPolicyRules: [{ action: "Restart" }, { action: "RestartAllContainers" }],
      startupProbe: { grpc: { port: 1 } },
    },
    "startupProbe.grpc; restartPolicyRules[1].action",
  ],
])("Pod %j with container %j warns about %j", (pod, container, fields) => {
  expect(warnedFields(podOf(pod, container), user)).toBe(fields);
});

test.each([
  [{ runAsUser: 1000, runAsNonRoot: true }, "", ""],
  [{ runAsUser: 2000 }, "securityContext.runAsUser", ""],
  [{ runAsNonRoot: true }, "", "securityContext.runAsNonRoot"],
])("securityContext %j warns about %j as a non-root user and about %j as root", (securityContext, ...expected) => {
  expect([user, root].map((machine) => warnedFields(podOf({ securityContext }, {}), machine))).toEqual(expected);
});

test("portPolicy None warns only for replicated servers", () => {
  const spec: GameServerSpec = {
    ports: [{ portPolicy: "None", containerPort: 7654 }],
    template: { spec: podOf({}, {}) },
  };
  expect(serverWarnings(spec, false, user)).toEqual([]);
  expect(serverWarnings(spec, true, user)).toEqual([expect.stringContaining("only one can listen on port 7654")]);
});

test("the field rules cover exactly the fields of spec.launch", () => {
  const fields = Object.keys(Launch.properties).map((name) => `launch.${name}`);
  expect(new Set(LAUNCH_FIELDS.flatMap((rule) => rule.fields))).toEqual(new Set(fields));
});

test.each([
  ["linux", "UDP", []],
  ["darwin", "TCP", []],
  ["darwin", "UDP", ["launch.readyOnPort"]],
  ["win32", "TCPUDP", ["launch.readyOnPort", "launch.stopSignal"]],
] as const)("spec.launch on %s with a %s port warns about %j", (platform, protocol, fields) => {
  const spec: GameServerSpec = {
    ports: [{ name: "game", protocol }],
    launch: { readyOnPort: "game", stopSignal: "SIGINT" },
    template: { spec: podOf({}, {}) },
  };
  expect(serverWarnings(spec, true, { ...user, platform }).map((text) => text.split(" of ")[0])).toEqual(fields);
});
