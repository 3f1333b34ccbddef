/** What each field of a Pod, and of `spec.launch`, does on the local cluster. This table produces the warnings and docs/reference/local-cluster.md. */

import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import { nodeMatches } from "#api/core/node-affinity.ts";
import { type Container, dataMounts, type PodSpec, volumeVariable } from "#api/core/pod.ts";

export interface Machine {
  /** Empty until the node has registered. */
  readonly nodes: readonly Node[];
  /** Of the node agent. Absent on Windows. */
  readonly uid?: number;
  readonly gid?: number;
  /** As `process.platform`. */
  readonly platform: string;
  canSwitchUsers(): boolean;
}

export interface FieldContext {
  readonly pod: PodSpec;
  readonly container?: Container;
  readonly server?: GameServerSpec;
  readonly machine: Machine;
  /** The last property name in the field's path. */
  readonly name: string;
}

export interface FieldRule {
  /** Dotted paths. `*` stands for every item of a list or entry of a map. */
  readonly fields: readonly string[];
  readonly support: "works" | "harmless" | "warning";
  /** For a warning, this is its text and says what to do. */
  readonly note: string;
  /** Whether a value earns the warning. A string replaces its text. By default, every value other than `false` does. */
  readonly when?: (value: unknown, context: FieldContext) => boolean | string;
}

const rule =
  (support: FieldRule["support"]) =>
  (fields: string, note: string, when?: FieldRule["when"]): FieldRule => ({
    fields: fields.split(" "),
    support,
    note,
    when,
  });
const works = rule("works");
const harmless = rule("harmless");
const warning = rule("warning");

const security = (names: string): string => names.replace(/\w+/g, "securityContext.$&");
const probes = (name: string): string =>
  ["liveness", "readiness", "startup"].map((kind) => `${kind}Probe.${name}`).join(" ");
const noNode = ({ nodes }: Machine, fits: (node: Node) => boolean): boolean => nodes.length > 0 && !nodes.some(fits);

const NOT_ENFORCED = "Not enforced, because containers are ordinary processes. Test this on Kubernetes.";
const PROVIDED_VOLUMES = ["name", "emptyDir", "configMap", "secret", "hostPath"];
const STANDARD_RESOURCES = ["cpu", "memory", "ephemeral-storage"];

const identityRules = (fields: string): readonly FieldRule[] => [
  works(security(fields), "Applied when Stadion runs as root on Linux. See [Users](#users)."),
  warning(
    security(fields),
    "Ignored when Stadion cannot switch users. Run it as root on Linux with `setpriv` installed, or remove the field.",
    (value, { machine, name }) =>
      value !== (name === "runAsUser" ? machine.uid : machine.gid) && !machine.canSwitchUsers(),
  ),
  warning(
    security("runAsNonRoot"),
    "The process runs as root when Stadion does. Set `runAsUser`, or start Stadion as another user.",
    (value, { pod, container, machine }) => {
      const hasUser = (each: Container): boolean =>
        Boolean(each.securityContext?.runAsUser ?? pod.securityContext?.runAsUser);
      const affected = container ? [container] : [...(pod.initContainers ?? []), ...pod.containers];
      return value === true && machine.uid === 0 && !(affected.every(hasUser) && machine.canSwitchUsers());
    },
  ),
];

export const LAUNCH_FIELDS: readonly FieldRule[] = [
  works(
    "launch.when launch.maxLoadSeconds launch.stopTarget launch.stopCommand launch.normalExitCodes",
    "The node agent does the runner's work, so the container needs no `command`.",
  ),
  works(
    "launch.parameters",
    "An image mapping can use `$(NAME)` too. On Windows, the game cannot start through `cmd`.",
  ),
  works("launch.readyOnPort", "The game must listen on the host port. See [Ports](#ports)."),
  works("launch.stopSignal", "Sent to the game in place of SIGTERM."),
  warning(
    "launch.readyOnPort",
    "A UDP port can be checked only on Linux, so elsewhere the game never becomes ready. Use a TCP port, or the wrapper's `--ready-on-log`.",
    (value, { server, machine }) =>
      machine.platform !== "linux" && server?.ports?.find(({ name }) => name === value)?.protocol !== "TCP",
  ),
  warning(
    "launch.stopTarget",
    "Only Linux shows who holds a port, so elsewhere `Game` has no effect, and the target is guessed.",
    (value, { machine }) => value === "Game" && machine.platform !== "linux",
  ),
  warning(
    "launch.stopSignal",
    "Windows has no signals, so the game is killed there. Use `stopCommand`.",
    (_, { machine }) => machine.platform === "win32",
  ),
];

export const POD_FIELDS: readonly FieldRule[] = [
  works(
    "containers initContainers restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds",
    "As on Kubernetes, including sidecar containers.",
  ),
  works("hostname", "Sets `HOSTNAME`, which defaults to the Pod's name. `gethostname()` returns the machine's name."),
  works("hostNetwork hostPID hostIPC shareProcessNamespace", "Always on: processes share the machine."),
  works(
    "nodeName nodeSelector affinity tolerations schedulingGates",
    "Evaluated against the one node. It runs no images, so it matches any `kubernetes.io/arch` in a `nodeSelector`.",
  ),
  works("volumes", "`emptyDir`, `configMap`, `secret` and `hostPath` are folders. See [Volumes](#volumes)."),
  ...identityRules("runAsUser runAsGroup supplementalGroups"),
  works(security("fsGroup"), "The group of the Pod's volumes, when a container runs as another user."),
  harmless("imagePullSecrets os", "No image is pulled."),
  harmless(
    "priority priorityClassName preemptionPolicy overhead topologySpreadConstraints",
    "There is one node, and no Pod is preempted.",
  ),
  harmless("serviceAccount serviceAccountName", "The SDK server needs no account. No token is mounted."),
  harmless("dnsPolicy enableServiceLinks", "Processes use the machine's resolver and get no Service variables."),
  harmless(
    security("fsGroupChangePolicy seLinuxChangePolicy supplementalGroupsPolicy"),
    "There are no mounts or image users to apply them to.",
  ),
  warning(
    "nodeSelector affinity.nodeAffinity",
    "The Pod stays Pending while the node does not match. Label it with `kubectl label node --all KEY=VALUE`, or remove the field.",
    (_, { pod, machine }) => noNode(machine, (node) => nodeMatches({ spec: pod }, node)),
  ),
  warning("nodeName", "A Pod that names another node never starts. Remove the field.", (value, { machine }) =>
    noNode(machine, ({ metadata }) => metadata.name === value),
  ),
  warning(
    "affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution",
    "There is one node, so Pods that exclude each other stay Pending. Use a preferred rule.",
  ),
  warning(
    "schedulerName",
    "Only `default-scheduler` runs, so the Pod stays Pending. Remove the field.",
    (value) => value !== "default-scheduler",
  ),
  warning(
    "volumes.*.*",
    "A volume type other than `emptyDir`, `configMap`, `secret` or `hostPath` becomes an empty folder that is deleted with the Pod. Use one of those.",
    (_, { name }) => !PROVIDED_VOLUMES.includes(name),
  ),
  warning(
    "automountServiceAccountToken",
    "No token is mounted. To call the API, set `KUBECONFIG` to the cluster's kubeconfig.",
  ),
  warning(
    "hostAliases dnsConfig subdomain setHostnameAsFQDN hostnameOverride",
    "Ignored: there is no cluster DNS. Use 127.0.0.1, or add the names to the machine's hosts file.",
  ),
  warning("podNetwork", NOT_ENFORCED, (value) => value !== "Default"),
  warning("readinessGates", "Ignored: only containers decide the Pod's readiness. Use a readiness probe."),
  warning("resources", "Pod-level resources are ignored. Set them on the containers."),
  warning("evictionResponders", "Ignored. Nothing on this cluster asks them before an eviction."),
  warning(
    "volumes.*.emptyDir.mode volumes.*.*.defaultUser volumes.*.*.items.*.user",
    "Ignored. Use `fsGroup` to give another user access to a volume.",
  ),
  warning("workloadRef schedulingGroup", "Ignored. Pods are scheduled one at a time, not as a group."),
  warning("resourceClaims", "Ignored. Open the machine's devices directly."),
  warning("ephemeralContainers", "Never started. Run the tool directly on the machine."),
  warning(
    `runtimeClassName hostUsers ${security("appArmorProfile seLinuxOptions seccompProfile sysctls windowsOptions")}`,
    NOT_ENFORCED,
    (value) => value !== true,
  ),
];

export const CONTAINER_FIELDS: readonly FieldRule[] = [
  works("name args env envFrom", "As on Kubernetes. A missing ConfigMap or Secret is retried every 2 seconds."),
  works("image", "Stands for a local command: `stadion images add IMAGE -- COMMAND`."),
  works(
    "command workingDir",
    "Paths on this machine. The image mapping [replaces a path that does not exist](#images-and-commands).",
  ),
  works("ports", "The process must listen on the host port. See [Ports](#ports)."),
  works("livenessProbe readinessProbe startupProbe lifecycle", "See [Probes and hooks](#probes-and-hooks)."),
  works("hostCgroupNamespace", "Always on: processes share the machine."),
  works("stdin", "Gives the game a [console](game-processes.md#input)."),
  warning(
    "stdinOnce",
    "The input stays open here, but Kubernetes closes it when the first client leaves. Remove the field.",
  ),
  works("restartPolicy restartPolicyRules", "As on Kubernetes. `Always` makes an init container a sidecar."),
  works("resources.requests.cpu resources.requests.memory", "Counted against the node's capacity."),
  ...identityRules("runAsUser runAsGroup"),
  works(
    "resources.limits.memory",
    "Defaults the request. A game above it gets a warning, or [is stopped](memory-and-cpu.md#memory-limits) if its Pod has `stadion.dev/enforce-memory-limit`.",
  ),
  harmless(
    "resources.limits.cpu",
    "Defaults the request, but does not cap the process. The Node's `stadion.dev/not-enforced` annotation says so.",
  ),
  harmless("resources.*.ephemeral-storage", "Disk use is not counted."),
  harmless("imagePullPolicy resizePolicy", "Nothing is pulled or resized."),
  harmless(
    "terminationMessagePath terminationMessagePolicy",
    "A failed container's message is the tail of its log. The policy File keeps it out of records.",
  ),
  warning(
    "volumeMounts.*",
    "`mountPath` cannot be provided. Use the folder in `$(STADION_VOLUME_<NAME>)`.",
    mountWarning,
  ),
  warning(
    "resources.requests.* resources.limits.*",
    "The node has no huge pages or extended resources such as GPUs, so the Pod stays Pending. Remove the entry.",
    (value, { name, machine }) =>
      !STANDARD_RESOURCES.includes(name) &&
      String(value) !== "0" &&
      noNode(machine, ({ status }) => Boolean(status?.allocatable?.[name])),
  ),
  warning("resources.claims volumeDevices", "Ignored. Open the machine's devices directly."),
  warning(
    "tty",
    "Standard input stays open but is not a terminal. If the game needs one, start it with `script -e -qfc COMMAND /dev/null`. Without `-e`, a crash looks like a normal exit.",
  ),
  warning("ports.*.hostIP", "Ignored. Make the process bind that address itself."),
  warning("env.*.valueFrom.fileKeyRef", "Not supported, so the container does not start. Use a ConfigMap."),
  warning(probes("grpc"), "gRPC probes always pass. Use `tcpSocket` or `exec`."),
  warning(
    `${probes("httpGet.protocol")} lifecycle.*.httpGet.protocol`,
    "Requests always use HTTP/1.1. Serve that too, or use `tcpSocket` or `exec`.",
    (value) => value !== "HTTP1",
  ),
  warning("volumeMounts.*.bindMountOptions", NOT_ENFORCED),
  warning(probes("terminationGracePeriodSeconds"), "Ignored. Set it on the Pod."),
  warning(
    "lifecycle.stopSignal",
    "Processes always get SIGTERM. Handle it, or use a `preStop` hook.",
    (value) => value !== "SIGTERM",
  ),
  warning("lifecycle.*.tcpSocket", "Not a valid hook, here or on Kubernetes. Use `exec`, `httpGet` or `sleep`."),
  warning(
    "restartPolicyRules.*.action",
    "`RestartAllContainers` restarts only this container. Test this on Kubernetes.",
    (value) => value === "RestartAllContainers",
  ),
  warning(
    security(
      "allowPrivilegeEscalation appArmorProfile capabilities cgroupOptions privileged procMount readOnlyRootFilesystem seLinuxOptions seccompProfile windowsOptions",
    ),
    NOT_ENFORCED,
    (value, { name }) => value !== (name === "allowPrivilegeEscalation"),
  ),
];

/** No warning if the path is the volume's own, or if the container already uses the variable. */
function mountWarning(value: unknown, { pod, container }: FieldContext): string | false {
  const mount = container && dataMounts(container).find((each) => each === value);
  if (!mount) return false;
  const { name, mountPath, subPath } = mount;
  const variable = volumeVariable(name);
  const { command = [], args = [], env = [] } = container;
  const isUsed = [...command, ...args, ...env.map((each) => each.value)].join(" ").split(/\W/).includes(variable);
  const isInPlace = !subPath && pod.volumes?.find((volume) => volume.name === name)?.hostPath?.path === mountPath;
  return (
    !isUsed &&
    !isInPlace &&
    `Nothing is mounted at ${mountPath}. Pass $(${variable})${subPath ? `/${subPath}` : ""} to the process in args or env.`
  );
}
