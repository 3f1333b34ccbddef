/** Reads what the checks need from a cluster. It only gets and lists, and continues past what it may not read. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { type Node, OS_LABEL } from "#api/core/node.ts";
import type { Container } from "#api/core/pod.ts";
import { builtIn, NAMESPACES, NODES, SECRETS, type Secret } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isForbidden, isNotFound, qualify, StatusError } from "#api/meta/status.ts";
import {
  GAMESERVERALLOCATIONPOLICIES,
  type GameServerAllocationPolicy,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Client, ListOptions, Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { StadionError } from "#operations/errors.ts";
import { explainError, isInternalError } from "#runtime/explain-error.ts";
import { decodeRelease, listAt, type Release, settingAt, textAt } from "./helm-values.ts";

interface Deployment extends KubeObject {
  readonly spec?: { readonly replicas?: number };
}

interface ClusterRole extends KubeObject {
  readonly rules?: readonly { readonly resources?: readonly string[]; readonly verbs?: readonly string[] }[];
}

/** The parts that are read separately. A part that could not be read is empty, and has an entry in `gaps`. */
export type Part =
  | "apiService"
  | "namespaces"
  | "deployments"
  | "values"
  | "certificates"
  | "fleets"
  | "servers"
  | "nodes"
  | "autoscalers"
  | "policies"
  | "sdkRole"
  | "applications";

export interface Snapshot {
  readonly namespace: string;
  /** By component, such as `controller`. */
  readonly deployments: ReadonlyMap<string, Deployment>;
  readonly release?: Release;
  /** A later revision that Helm has started and not finished. */
  readonly pending?: Release;
  /** The chart was rendered and applied without a release, as Argo CD does. */
  readonly isRendered?: boolean;
  /** The values for the switch. Absent for Agones' install.yaml, and if they could not be read. */
  readonly values?: JsonObject;
  /** `values` come from the user's files, not from the release. */
  readonly isPlanned: boolean;
  /** The planned game namespaces that do not exist. */
  readonly missingNamespaces: readonly string[];
  readonly certificates: readonly Secret[];
  readonly fleets: readonly Fleet[];
  /** Trimmed to what says where they run. */
  readonly servers: readonly GameServer[];
  readonly windowsNodes: ReadonlySet<string | undefined>;
  /** Absent if the API server does not tell it. */
  readonly kubernetesVersion?: string;
  /** Each version once. */
  readonly kubeletVersions: readonly (string | undefined)[];
  readonly autoscalers: readonly FleetAutoscaler[];
  readonly policies: readonly GameServerAllocationPolicy[];
  readonly sdkRole?: ClusterRole;
  /** The Argo CD Applications that own Agones' controller. No check depends on being allowed to read them. */
  readonly applications: readonly KubeObject[];
  readonly gaps: ReadonlyMap<Part, string>;
}

export interface SnapshotOptions {
  /** Default: the namespace that serves the allocation API. */
  readonly namespace?: string;
  /** Replaces the release's values. */
  readonly values?: JsonObject;
}

const DEPLOYMENTS = builtIn<Deployment>("apps", "Deployment", "deployments", true);
const CLUSTER_ROLES = builtIn<ClusterRole>("rbac.authorization.k8s.io", "ClusterRole", "clusterroles", false);
const API_SERVICES = builtIn<KubeObject>("apiregistration.k8s.io", "APIService", "apiservices", false);
const APPLICATIONS = {
  ...builtIn<KubeObject>("argoproj.io", "Application", "applications", true),
  version: "v1alpha1",
};
const ALLOCATION_API = "v1.allocation.agones.dev";
const COMPONENT = /^agones-(controller|extensions|allocator|processor|ping)$/;
/** A release's Secret can be 1 MiB. */
const RELEASE_PAGE = 10;
const PASS_VALUES = "pass your values with --values FILE";

class Reads {
  readonly gaps = new Map<Part, string>();
  readonly #reader: Pick<Reader, "get" | "list">;

  constructor(reader: Pick<Reader, "get" | "list">) {
    this.#reader = reader;
  }

  async list<T extends KubeObject>(
    part: Part,
    type: ResourceType<T>,
    options: ListOptions = {},
    trim?: (object: T) => T,
  ): Promise<readonly T[]> {
    const where = options.namespace
      ? ` in namespace ${options.namespace}`
      : type.namespaced
        ? " in all namespaces"
        : "";
    const what = `list ${qualify(type.group, type.plural)}${where}`;
    return (await this.#attempt(part, what, listAll(this.#reader, type, options, trim)))?.items ?? [];
  }

  get<T extends KubeObject>(
    part: Part,
    type: ResourceType<T>,
    namespace: string,
    name: string,
  ): Promise<T | undefined> {
    const what = `get ${qualify(type.group, type.plural)}${namespace && ` in namespace ${namespace}`}`;
    return this.#attempt(part, what, this.#reader.get(type, namespace, name));
  }

  /** Missing objects and kinds are no gap. Bad credentials and a lost connection end the check. */
  async #attempt<T>(part: Part, what: string, request: Promise<T>): Promise<T | undefined> {
    try {
      return await request;
    } catch (error) {
      if (isInternalError(error)) {
        this.gaps.set(part, `cannot ${what}: ${explainError(error)}`);
        return undefined;
      }
      if (!(error instanceof StatusError) || error.status.code === 401) throw error;
      const { message } = error;
      if (!isNotFound(error))
        this.gaps.set(part, isForbidden(error) ? `needs permission to ${what}` : `cannot ${what}: ${message}`);
      return undefined;
    }
  }
}

/** Rejects with `StadionError` if Agones is not there. */
export async function readSnapshot(
  reader: Pick<Client, "get" | "list" | "raw">,
  options: SnapshotOptions,
): Promise<Snapshot> {
  const reads = new Reads(reader);
  const { gaps } = reads;
  const named =
    options.namespace ??
    textAt(await reads.get("apiService", API_SERVICES, "", ALLOCATION_API), "spec.service.namespace");
  const namespace = named ?? "agones-system";
  const deployments = new Map<string, Deployment>();
  for (const deployment of await reads.list("deployments", DEPLOYMENTS, { namespace })) {
    const component = COMPONENT.exec(textAt(deployment, "metadata.name") ?? "")?.[1];
    if (component) deployments.set(component, deployment);
  }
  const controller = deployments.get("controller");
  if (!controller && !gaps.has("deployments"))
    throw new StadionError(
      "Refused",
      named || gaps.has("apiService")
        ? `found no Deployment agones-controller in namespace ${namespace}; if Agones is in another namespace, pass it with --namespace`
        : `found no Agones in this cluster: it has no APIService ${ALLOCATION_API}, and no Deployment agones-controller in ${namespace}. Check the kubeconfig context, or pass --namespace`,
    );
  const helm = await readHelm(reads, namespace, controller);
  if (helm.release?.chartName === "stadion" || textAt(controller, "metadata.labels.chart")?.startsWith("stadion-"))
    throw new StadionError("Refused", `namespace ${namespace} already runs Stadion`);
  if (options.values) gaps.delete("values");
  const values = options.values ?? helm.values;

  const certificates: Secret[] = [];
  for (const name of new Set([...webhookSecrets(deployments), "allocator-tls", "allocator-client-ca"])) {
    const secret = await reads.get("certificates", SECRETS, namespace, name);
    if (secret) certificates.push(secret);
  }
  const nodes = await reads.list("nodes", NODES, {}, trimNode);
  const windows = nodes.filter(({ metadata }) => metadata.labels?.[OS_LABEL] === "windows");
  const sdkRole = controllerVariable(deployments, "SDK_SERVICE_ACCOUNT") ?? "agones-sdk";
  return {
    ...helm,
    namespace,
    deployments,
    values,
    isPlanned: options.values !== undefined,
    missingNamespaces: options.values ? await missingNamespaces(reads, options.values, namespace) : [],
    certificates,
    fleets: await reads.list("fleets", FLEETS),
    servers: await reads.list("servers", GAMESERVERS, {}, trimServer),
    windowsNodes: new Set(windows.map(({ metadata }) => metadata.name)),
    kubernetesVersion: textAt(await reader.raw("GET", "/version").catch(() => undefined), "gitVersion"),
    kubeletVersions: [...new Set(nodes.map((node) => textAt(node, "status.nodeInfo.kubeletVersion")))],
    autoscalers: await reads.list("autoscalers", FLEETAUTOSCALERS),
    policies: await reads.list("policies", GAMESERVERALLOCATIONPOLICIES),
    sdkRole: await reads.get("sdkRole", CLUSTER_ROLES, "", sdkRole),
    applications: await owningApplications(reads, namespace),
    gaps,
  };
}

/** A user who may not list them in all namespaces may still do so in Argo CD's default one. */
async function owningApplications(reads: Reads, namespace: string): Promise<KubeObject[]> {
  const isController = (resource: unknown): boolean =>
    ["kind", "namespace", "name"].map((field) => textAt(resource, field)).join("/") ===
    `Deployment/${namespace}/agones-controller`;
  const unlessOwner = (application: KubeObject): KubeObject =>
    listAt(application, "status.resources").some(isController) ? application : ({ metadata: {} } as KubeObject);
  let found = await reads.list("applications", APPLICATIONS, {}, unlessOwner);
  if (reads.gaps.has("applications"))
    found = await reads.list("applications", APPLICATIONS, { namespace: "argocd" }, unlessOwner);
  return found.filter(({ metadata }) => metadata.name);
}

/** The value `gameservers.namespaces`, whose default is the same in both charts. */
export function gameNamespaces(values: JsonObject | undefined): string[] {
  const listed = settingAt(values, "gameservers.namespaces") ?? ["default"];
  return Array.isArray(listed) ? listed.filter((name) => typeof name === "string") : [];
}

async function missingNamespaces(reads: Reads, values: JsonObject, own: string): Promise<string[]> {
  const uncertain = gameNamespaces(values).filter((name) => name !== "default" && name !== own);
  if (uncertain.length === 0) return [];
  const existing = new Set((await reads.list("namespaces", NAMESPACES)).map(({ metadata }) => metadata.name));
  return reads.gaps.has("namespaces") ? [] : uncertain.filter((name) => !existing.has(name));
}

async function readHelm(
  reads: Reads,
  namespace: string,
  controller: Deployment | undefined,
): Promise<Pick<Snapshot, "release" | "pending" | "isRendered" | "values">> {
  const { annotations, labels } = controller?.metadata ?? {};
  const name = annotations?.["meta.helm.sh/release-name"];
  const lacksValues = (why: string): void => void reads.gaps.set("values", `${why}; ${PASS_VALUES}`);
  if (controller && !name) {
    // Agones' install.yaml is its chart, rendered under this release name.
    if (labels?.release === "agones-manual") return {};
    lacksValues("Agones has no Helm release, as with Argo CD or helm template");
    return { isRendered: true };
  }
  const labelSelector = `owner=helm,status!=superseded${name ? `,name=${name}` : ""}`;
  const secrets = await reads.list("values", SECRETS, { namespace, labelSelector, limit: RELEASE_PAGE });
  const denied = reads.gaps.get("values");
  const revisions = secrets
    .map(decodeRelease)
    .filter(({ chartName }) => name || chartName === "agones" || chartName === "stadion")
    .sort((a, b) => b.revision - a.revision);
  const [latest] = revisions;
  const release = revisions.find(({ status }) => status === "deployed") ?? latest;
  const pending = latest?.status.startsWith("pending-") ? latest : undefined;
  if (denied) reads.gaps.set("values", `${denied}, or ${PASS_VALUES}`);
  else if (!release) lacksValues(`found no Secret of Agones' Helm release in namespace ${namespace}`);
  else if (!release.chartName)
    lacksValues(`cannot decode revision ${release.revision} of the Helm release ${release.name}`);
  else if (release.chartName !== "agones") lacksValues(`Agones is part of the chart ${release.chartName}`);
  else return { release, pending, values: release.values };
  return { release: release?.chartName ? release : undefined, pending };
}

/** By name, because a mesh or an agent may have put its own container first. */
export function containerOf(deployments: Snapshot["deployments"], component: string): Container | undefined {
  const containers = listAt(deployments.get(component), "spec.template.spec.containers");
  const own = containers.find((each) => textAt(each, "name") === `agones-${component}`) ?? containers[0];
  return own as Container | undefined;
}

export function controllerVariable(deployments: Snapshot["deployments"], variable: string): string | undefined {
  const entry = listAt(containerOf(deployments, "controller"), "env").findLast(
    (each) => textAt(each, "name") === variable,
  );
  return textAt(entry, "value");
}

/** The name of the webhooks' Secret depends on the release, so it is read from the Deployments that mount it. */
export const webhookSecrets = (deployments: Snapshot["deployments"]): string[] =>
  [...deployments.values()]
    .flatMap((deployment) => listAt(deployment, "spec.template.spec.volumes"))
    .filter((volume) => textAt(volume, "name") === "certs")
    .flatMap((volume) => textAt(volume, "secret.secretName") ?? []);

export const sidecarsMay = ({ sdkRole }: Snapshot, verb: string): boolean =>
  sdkRole?.rules?.some(({ resources, verbs }) => resources?.includes("gameservers") && verbs?.includes(verb)) ?? false;

const trimNode = ({ metadata: { name, labels }, status }: Node): Node =>
  ({ metadata: { name, labels }, status: { nodeInfo: status?.nodeInfo } }) as Node;

function trimServer({ metadata: { name, namespace, labels }, status }: GameServer): GameServer {
  const fleet = labels?.[FLEET_LABEL];
  const metadata = { name, namespace, labels: fleet ? { [FLEET_LABEL]: fleet } : undefined };
  return { metadata, status: { nodeName: status?.nodeName } } as GameServer;
}
