import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import {
  FINALIZER,
  LAST_ALLOCATED_ANNOTATION,
  LEGACY_FINALIZER,
  READY_CONTAINER_ID_ANNOTATION,
} from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { applyAddressAndPorts, developmentReady, withPodAddresses } from "#api/agones/gameserver/address.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { withStaticPortsExpanded } from "#api/agones/gameserver/port-policy.ts";
import { isDevelopment, isInSet } from "#api/agones/gameserver/predicates.ts";
import type { EventType } from "#api/core/event.ts";
import type { Node, NodeAddress } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { isTestServer } from "#rules/gameserver/launch.ts";
import { withoutRefusal } from "#rules/gameserver/pod-refusal.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { transition } from "#rules/match/transition.ts";
import { hasGainedExternalAddress, hasLostAddress, withAddresses } from "./decide-address.ts";
import { hasLostGame, usesSidecarContainers } from "./decide-restart.ts";

/** An event to record on the GameServer once its write succeeded. */
export interface Note {
  readonly type: EventType;
  readonly reason: string;
  readonly message: string;
}

/** What a GameServer needs next. Each step is a write, or ends the pass. */
export type Step =
  | { readonly type: "done" }
  /** Wait for the named object or state. Its watch event requeues the server. */
  | { readonly type: "wait"; readonly for: string }
  /** Like `wait`, but no event will requeue the server, so check again soon. */
  | { readonly type: "poll"; readonly for: string }
  /** The game is ready, but its node omits its external address. Decide again when it returns or the gap has ended. */
  | { readonly type: "awaitAddress" }
  /** The step cannot succeed now. Retry with back-off. */
  | { readonly type: "fail"; readonly error: unknown }
  | { readonly type: "allocatePorts" }
  | { readonly type: "createPod" }
  /** Annotate the Pod with the ID of the container that became Ready, then decide again. */
  | { readonly type: "markPod"; readonly pod: Pod; readonly containerId: string }
  | { readonly type: "write"; readonly gameServer: GameServer; readonly notes: readonly Note[] }
  | { readonly type: "deletePod"; readonly pod: Pod }
  /** The Pod is not in the cache. Remove our finalizers once the API confirms that it is gone. */
  | { readonly type: "release"; readonly gameServer: GameServer }
  | { readonly type: "deleteGameServer" };

export interface StepSnapshot {
  readonly gameServer: GameServer;
  /** The Pod that this GameServer owns, if cached. */
  readonly pod: Pod | undefined;
  /** The node the Pod is on, if the cache has it. */
  readonly node: Node | undefined;
  /** While the node omits its external address: its last list that had it. */
  readonly expectedAddresses?: readonly NodeAddress[] | undefined;
  /** Set if the server is known to have had a Pod. An `expected` one is so new that the cache may not show it yet. */
  readonly createdPod?: "expected" | "lost" | undefined;
}

/** Installation-wide Pod settings. */
export interface PodRules {
  readonly gates: Pick<FeatureGates, "SidecarContainers">;
  readonly product: CloudProduct;
  /** True on the local cluster, where a new node address does not mean that a game has moved. */
  readonly addressIsSetting?: boolean | undefined;
}

const normal = (reason: string, message: string): Note => ({ type: "Normal", reason, message });
const done: Step = { type: "done" };
const waitFor = (what: string): Step => ({ type: "wait", for: what });
const write = (gameServer: GameServer, ...notes: Note[]): Step => ({ type: "write", gameServer, notes });

export const withState = (gameServer: GameServer, state: GameServerState): GameServer => ({
  ...gameServer,
  status: { ...gameServer.status, state },
});

/** Agones' SDK server leaves the keys of the last match in place. */
const asReady = (gameServer: GameServer): GameServer => transition(gameServer, { type: "End", state: "Ready" });

/**
 * Decides the next step in a GameServer's lifecycle: ports, Pod, address, Ready, deletion. The caller writes the result
 * and decides again, so one pass can cover several states.
 */
export function decideStep(snapshot: StepSnapshot, rules: PodRules): Step {
  const { gameServer } = snapshot;
  if (gameServer.metadata.deletionTimestamp) return decideDeletion(snapshot);
  const development = isDevelopment(gameServer);
  switch (gameServer.status?.state) {
    case "PortAllocation":
      return { type: "allocatePorts" };
    case "Creating":
      return development ? write(developmentReady(gameServer)) : decideCreating(snapshot, rules);
    case "Starting":
      return development ? done : decideScheduled(snapshot, rules);
    case "RequestReady":
      if (isTestServer(gameServer)) return decideTestServer(snapshot, rules);
      return development ? write(asReady(gameServer)) : decideReady(snapshot, rules);
    case "Ready":
    case "Reserved":
    case "Allocated":
      return development ? done : decideLateAddress(snapshot);
    case "Shutdown":
      return { type: "deleteGameServer" };
    default:
      return done;
  }
}

/** The Pod is deleted first. The finalizer keeps the GameServer until the Pod is gone. */
function decideDeletion({ gameServer, pod }: StepSnapshot): Step {
  if (pod && !isDevelopment(gameServer))
    return pod.metadata.deletionTimestamp ? waitFor("Pod to end") : { type: "deletePod", pod };
  const finalizers = gameServer.metadata.finalizers ?? [];
  const left = finalizers.filter((each) => each !== FINALIZER && each !== LEGACY_FINALIZER);
  const released = { ...gameServer, metadata: { ...gameServer.metadata, finalizers: left } };
  return left.length === finalizers.length ? done : { type: "release", gameServer: released };
}

/**
 * True if the server stays Creating after its Pod is created, which saves one write. Static TCPUDP ports need that write
 * to be split.
 */
export const maySkipStarting = (gameServer: GameServer): boolean =>
  isInSet(gameServer) && withStaticPortsExpanded(gameServer) === gameServer;

/** A server that may skip Starting enters it only if its Pod is unschedulable or lost. */
function decideCreating(snapshot: StepSnapshot, rules: PodRules): Step {
  const { gameServer, pod, createdPod } = snapshot;
  if (!maySkipStarting(gameServer) || !(pod || createdPod)) return { type: "createPod" };
  // A lost Pod is not created again. In Starting, the server becomes Unhealthy once the API confirms the loss.
  if (pod ? isUnschedulable(pod) : createdPod === "lost") return write(withState(gameServer, "Starting"));
  return decideScheduled(snapshot, rules);
}

export const isUnschedulable = ({ status }: Pod): boolean =>
  status?.conditions?.some(({ reason }) => reason === "Unschedulable") ?? false;

/** During a gap, a new server gets the address that its node is expected to list again. */
const expectedNode = ({ node, expectedAddresses }: StepSnapshot): Node | undefined =>
  node && expectedAddresses ? withAddresses(node, expectedAddresses) : node;

function decideScheduled(snapshot: StepSnapshot, rules: PodRules): Step {
  const { gameServer, pod } = snapshot;
  if (!pod) return waitFor("Pod in the cache");
  if (pod.spec.nodeName && !pod.status?.podIPs?.length) return waitFor("Pod IPs");
  return placed(gameServer, pod, expectedNode(snapshot), rules, (there) =>
    write(withState(there, "Scheduled"), normal("Scheduled", "Address and port populated")),
  );
}

/** The SDK may ask for Ready before the address is known: whichever step comes first fills it. */
function decideReady(snapshot: StepSnapshot, rules: PodRules): Step {
  const { gameServer, pod, node, expectedAddresses } = snapshot;
  if (!pod) return waitFor("Pod in the cache");
  // A server that returns from a match keeps its address, like the node's other idle servers.
  const isNew = gameServer.metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] === undefined;
  if (isNew && expectedAddresses)
    return gameServer.status?.nodeName
      ? { type: "awaitAddress" }
      : placed(gameServer, pod, expectedNode(snapshot), rules, write);
  const become = (there: GameServer, ...notes: Note[]): Step => {
    const marked = usesSidecarContainers(pod, rules.gates) ? there : withReadyContainer(there, pod, rules);
    if ("type" in marked) return marked;
    // An event for each run would add a fifth to a match's API requests.
    if (runOf(marked) > 1) return write(asReady(marked), ...notes);
    return write(asReady(marked), ...notes, normal("Ready", "SDK.Ready() complete"));
  };
  // A new external address goes into this write, because the server can be allocated as soon as it is Ready.
  if (gameServer.status?.nodeName && node && hasGainedExternalAddress(gameServer, node))
    return become(applyAddressAndPorts(gameServer, pod, node));
  if (gameServer.status?.nodeName && !(isNew && node && hasLostAddress(gameServer, node)))
    return become(withPodAddresses(gameServer, pod));
  return placed(gameServer, pod, node, rules, (there) => become(there, normal("Ready", "Address and port populated")));
}

/** It never becomes Ready, but drains and the node SDK server need to know its node. */
function decideTestServer({ gameServer, pod, node }: StepSnapshot, rules: PodRules): Step {
  if (gameServer.status?.nodeName) return done;
  return pod ? placed(gameServer, pod, node, rules, write) : waitFor("Pod in the cache");
}

/** Stores Pod IPs that were assigned after the server became Ready. */
function decideLateAddress({ gameServer, pod }: StepSnapshot): Step {
  if (!pod || pod.spec.nodeName !== gameServer.status?.nodeName) return done;
  const complete = withPodAddresses(gameServer, pod);
  return complete === gameServer ? done : write(complete);
}

/** Once the Pod is scheduled, applies its node's address to the server and continues. */
function placed(
  gameServer: GameServer,
  pod: Pod,
  node: Node | undefined,
  { product }: PodRules,
  goOn: (there: GameServer) => Step,
): Step {
  if (!pod.spec.nodeName) return waitFor("Pod to be scheduled");
  if (!node) return { type: "poll", for: "Node in the cache" };
  let there: GameServer;
  try {
    there = applyAddressAndPorts(withoutRefusal(gameServer), pod, node, product);
  } catch (error) {
    return { type: "fail", error };
  }
  return goOn(there);
}

/**
 * Without sidecar containers, the kubelet restarts the game container. The ID of the container that became Ready is
 * recorded once, on the Pod and then on the server. A different ID later means that the match was lost.
 */
function withReadyContainer(gameServer: GameServer, pod: Pod, { gates }: PodRules): GameServer | Step {
  if (hasLostGame(gameServer, pod, gates)) return waitFor("server to be marked Unhealthy");
  const { annotations } = gameServer.metadata;
  const game = pod.status?.containerStatuses?.find(({ name }) => name === gameServer.spec.container);
  const containerId = annotations?.[READY_CONTAINER_ID_ANNOTATION] ?? (game?.state?.running && game.containerID);
  if (!containerId) return waitFor("game container to run");
  if (pod.metadata.annotations?.[READY_CONTAINER_ID_ANNOTATION] !== containerId)
    return { type: "markPod", pod, containerId };
  if (annotations?.[READY_CONTAINER_ID_ANNOTATION]) return gameServer;
  const marked = { ...annotations, [READY_CONTAINER_ID_ANNOTATION]: containerId };
  return { ...gameServer, metadata: { ...gameServer.metadata, annotations: marked } };
}
