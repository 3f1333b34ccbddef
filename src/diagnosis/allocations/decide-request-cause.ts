/** Why a group of requests got no server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { listed, namespaceFlag } from "#api/meta/wording.ts";
import type { ClusterState } from "#api/multicluster/health-report.ts";
import { SUSPECTED_PARAMETERS } from "#rules/allocation/parameters.ts";
import { nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import {
  decideEmptyBuffer,
  decideObstacle,
  drain,
  type Finding,
  type FleetFacts,
  type Hosts,
} from "./decide-fleet-cause.ts";
import { fullAnnotationsCause } from "./decide-full-annotations.ts";
import { loadAdviceFor } from "./decide-match-cause.ts";
import { replacedCause } from "./decide-replaced.ts";
import { matchesAny, type Requests, selectsStandalone } from "./decide-requests.ts";
import { pastStoreFailure } from "./decide-store-failure.ts";
import { hasFullList, listsFull, REPLACE_TOKEN } from "./decide-warnings.ts";

/** The cluster of one multi-cluster policy. */
export interface Region {
  readonly namespace: string;
  readonly cluster: string;
  readonly region: string;
  readonly state: ClusterState;
  readonly lastError?: string | undefined;
  /** Where it allocates, if it is this cluster. */
  readonly localNamespace?: string | undefined;
}

/** What is known about the place where requests allocate. */
export interface Place extends Hosts {
  readonly fleets: readonly FleetFacts[];
  readonly servers: readonly GameServer[];
  /** Those of the requests' namespace. */
  readonly regions: readonly Region[];
  /** The fleets in which a recent request found no server. */
  readonly exhausted: ReadonlySet<FleetFacts>;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export const isDown = ({ state }: Region): boolean => state === "Down" || state === "Misconfigured";

/** Whatever else is wrong, these keep a fleet from taking over for a region. */
const HARD_OBSTACLES: readonly Finding["reason"][] = ["Drain", "BrokenBuild", "BadNode", "NoNode", "CreationRefused"];

/** `facts` describes the fleet that the requests were for, if there is one. Undefined for requests that were served, or need no new server. */
export function decideRequestCause(
  requests: Requests,
  facts: FleetFacts | undefined,
  place: Place,
): Finding | undefined {
  const { outcome, multiCluster, passedOn, isWaiting } = requests;
  const finding = causeOf(requests, facts, place);
  const hasOthers = place.regions.some((each) => each.localNamespace === undefined && !isDown(each));
  const triedOthers = hasOthers && multiCluster && outcome === "NoServer" && !passedOn && !isWaiting;
  return finding && triedOthers && facts?.allocatable.length === 0
    ? { ...finding, message: `${finding.message} No other cluster that the calls could use had a server either.` }
    : finding;
}

/** Its messages about requests are in the past tense, because they are also shown once the cause is over. */
function causeOf(requests: Requests, facts: FleetFacts | undefined, place: Place): Finding | undefined {
  const { outcome, multiCluster, namespace, selectors } = requests;
  if (outcome === "Served" || outcome === "Forwarded" || outcome === "NoRoom") return undefined;
  const unwritten = pastStoreFailure(requests) ?? fullAnnotationsCause(requests, place.servers);
  if (unwritten) return unwritten;
  if (requests.rejected)
    return {
      reason: "CredentialsRejected",
      subject: namespace,
      message: `The allocator turned away ${requests.message}.`,
      ...(requests.message?.startsWith("token:")
        ? REPLACE_TOKEN
        : { advice: "Give the matchmaker a valid client certificate" }),
    };
  if (requests.reason === "WORLD_UNAVAILABLE")
    return {
      reason: "WorldUnavailable",
      subject: namespace,
      message: `Players could not join their world: ${requests.message}.`,
      advice:
        "A world opens again once its server has gone, so send waitSeconds to wait for that. If this lasts, check the server's node",
      command: "get nodes",
    };
  if (requests.reason === "LOAD_TIMEOUT")
    return {
      reason: "LoadTimeout",
      subject: `${facts?.fleet.metadata.namespace ?? namespace}/${requests.fleet}`,
      message: `Calls waited for the game in vain: ${requests.message}.`,
      advice: loadAdvice(requests, facts),
    };
  if (outcome === "TooFar")
    return {
      reason: "RegionsTooFar",
      subject: namespace,
      message: "No region was within the latency limit. More servers would not help.",
      advice: "Raise the requests' maxLatencyMs, or add a region nearer to the players",
    };
  const isEmpty = facts?.allocatable.length === 0;
  // Callers retry, so an empty fleet causes overload. A fleet of shared servers can serve without a Ready one, though.
  if (outcome === "Overloaded" && !(isEmpty && place.exhausted.has(facts))) return overload(place);
  const obstacle = facts && outcome !== "Failed" ? decideObstacle(facts, place) : undefined;
  if (obstacle && isEmpty && HARD_OBSTACLES.includes(obstacle.reason)) return obstacle;
  const down = multiCluster ? regionDown(place.regions) : undefined;
  if (down) return down;
  if (outcome === "Failed")
    return {
      reason: "RequestsFail",
      subject: namespace,
      message: `Requests ended in an error: ${requests.message}`,
      advice: "Correct the request, or look for this error in the allocator's log",
    };
  const needsSeat = selectors?.every(({ lists }) => Object.values(lists ?? {}).some((each) => each.minAvailable));
  const full = needsSeat && facts?.allocatable.every(hasFullList) ? listsFull(facts) : undefined;
  if (full) return full;
  // The fleet here is not to blame if it has servers: the players may be too far from it.
  if (multiCluster && !isEmpty && place.regions.some(({ localNamespace }) => localNamespace !== namespace))
    return {
      reason: "RegionsEmpty",
      subject: namespace,
      message: "No cluster that the requests could use had a server.",
      advice: "Run the status command on each cluster, and check the requests' latency limit. To list the clusters",
      command: `get clusters${namespaceFlag(namespace)}`,
    };
  return facts ? withFleet(requests, facts, place, obstacle) : withoutFleet(requests, place);
}

function withFleet(requests: Requests, facts: FleetFacts, place: Place, obstacle: Finding | undefined): Finding {
  const { selectors, isWaiting, count } = requests;
  const isEmpty = facts.allocatable.length === 0;
  const createdAt = Date.parse(facts.fleet.metadata.creationTimestamp ?? "");
  // A creation in the future shows only that the clocks differ.
  if (requests.lastAt < createdAt && createdAt <= place.now) return tooEarly(facts);
  if (selectors && !isEmpty && !matchesAny(selectors, facts.allocatable)) return noMatch(requests, place);
  return (
    replacedCause(facts) ?? obstacle ?? removedParameters(facts) ?? decideEmptyBuffer(facts, isWaiting ? count : 0)
  );
}

const tooEarly = ({ fleet: { metadata } }: FleetFacts): Finding => ({
  reason: "NoMatchingServer",
  subject: `${metadata.namespace}/${metadata.name}`,
  message: `Fleet ${metadata.name} did not exist when the requests arrived.`,
  advice: "It exists now, so send them again",
});

/** Requests with such a parameter are called invalid only once the last server that declares it has gone. */
function removedParameters({ fleet, servers, allocatable }: FleetFacts): Finding | undefined {
  const namesIn = (some: readonly Pick<GameServer, "spec">[]): Set<string> =>
    new Set(some.flatMap(({ spec }) => spec.launch?.parameters?.map(({ name }) => name) ?? []));
  const removed = [...namesIn(servers).difference(namesIn([fleet.spec.template, ...allocatable]))];
  if (allocatable.length === 0 || removed.length === 0) return undefined;
  const { namespace, name } = fleet.metadata;
  return {
    reason: "NoMatchingServer",
    subject: `${namespace}/${name}`,
    message: `Fleet ${name} has Ready servers, but they no longer take the launch parameter ${removed.join(" or ")}.`,
    advice: "If the requests set it, remove it from them or declare it again. To see the revisions",
    command: `rollout history ${name}${namespaceFlag(namespace)}`,
  };
}

const overload = ({ isLocal }: Hosts): Finding => ({
  reason: "Overload",
  subject: "",
  message: "Requests arrived faster than servers could be allocated. More Ready servers would not help.",
  advice: `Have matchmakers send fewer requests at once, with longer deadlines, and retry after a random pause. If that load is normal, ${
    isLocal
      ? "give the cluster more CPU or a faster disk"
      : "check the API server's latency, and add allocator replicas"
  }`,
});

export function regionDown(regions: readonly Region[]): Finding | undefined {
  const down = regions.filter(isDown);
  const [first] = down;
  if (!first) return undefined;
  const names = down.map(({ cluster, region }) =>
    region && region !== cluster ? `${cluster} (region ${region})` : cluster,
  );
  const subject = down.length === 1 ? `Cluster ${names[0]} is ${first.state}` : `Clusters ${listed(names)} are Down`;
  const fix = first.state === "Down" ? "Bring the cluster back" : "Correct its policy or Secret";
  return {
    reason: "RegionDown",
    subject: first.namespace,
    message: `${subject}${first.lastError ? `: ${first.lastError.replace(/\.$/, "")}` : ""}.`,
    advice: `${fix}, or add servers in another region. To see every cluster`,
    command: `get clusters${namespaceFlag(first.namespace)}`,
  };
}

function withoutFleet(requests: Requests, place: Place): Finding | undefined {
  const { namespace, fleet, selectors } = requests;
  // The report had no room for what these requests selected.
  if (!fleet && !selectors) return undefined;
  if (!selectsStandalone(requests, place.servers)) return noMatch(requests, place);
  if (place.nodes.length > 0 && place.nodes.every((node) => nodeDeparture(node)))
    return drain(place.nodes, place.isLocal);
  return {
    reason: "EmptyBuffer",
    subject: namespace,
    message: "The requests select servers that have no fleet, and none was Ready.",
    advice: "Create more, or use a fleet. To see them",
    command: `get gameservers${namespaceFlag(namespace)}`,
  };
}

function noMatch({ namespace, fleet, selectors = [] }: Requests, { fleets, servers }: Place): Finding {
  const names = fleets.map((each) => each.fleet.metadata.name ?? "");
  const finding = { reason: "NoMatchingServer", subject: `${namespace}/${fleet}` } as const;
  if (fleets.length + servers.length === 0)
    return {
      ...finding,
      subject: namespace,
      message: namespace ? `Namespace ${namespace} has no fleet or server.` : "Requests name no namespace.",
      advice: "Correct the namespace in the request, or create the fleet. To see the fleets",
      command: "get fleets -A",
    };
  if (fleet && !names.includes(fleet))
    return {
      ...finding,
      message: `Namespace ${namespace} has no fleet ${fleet}.${names.length > 0 ? ` It has ${listed(names)}.` : ""}`,
      advice: "Correct the name in the request, or create the fleet. To see the fleets",
      command: `get fleets${namespaceFlag(namespace)}`,
    };
  return {
    ...finding,
    message: `No server in namespace ${namespace} meets the conditions ${selectors.map(describeSelector).join(" or ")}.`,
    advice: "Correct the selector or the fleet's template. To see which condition fails",
    command: `allocate -f REQUEST.yaml --dry-run${namespaceFlag(namespace)}`,
  };
}

const describeSelector = ({ matchLabels, matchExpressions, counters, lists }: GameServerSelector): string =>
  [
    ...Object.entries(matchLabels ?? {}).map((label) => label.join("=")),
    ...(matchExpressions ?? []).map(({ key, operator, values }) => [key, operator, ...(values ?? [])].join(" ")),
    ...Object.entries({ counter: counters, list: lists }).flatMap(([kind, conditions]) =>
      Object.entries(conditions ?? {}).map(
        ([name, { minAvailable }]) => `${kind} ${name}${minAvailable ? ` with ${minAvailable} free` : ""}`,
      ),
    ),
  ].join(", ");

const loadAdvice = ({ message }: Requests, facts: FleetFacts | undefined): string =>
  message?.includes(SUSPECTED_PARAMETERS)
    ? "Check the values that callers send. More servers would not help"
    : loadAdviceFor(facts?.fleet);
