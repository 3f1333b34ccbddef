import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import { generic } from "#api/agones/cloud-product/generic.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isGameServerPod } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Node, NodeAddress } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { controllerOf, type KubeObject, objectKey, splitKey } from "#api/meta/object.ts";
import type { Client, Reader } from "#kube/client.ts";
import { type Controller, createController, ExpectedRetry } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { defaultLimiter } from "#kube/runtime/rate-limiter.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import { isUnreachable } from "#rules/gameserver/leaving-node.ts";
import { endTimeByPod, withEndCause, withEndTime } from "#rules/match/end-cause.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import { BY_NODE, type ControllerInformers, surroundingsOf } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import { serversOf, topOwnerOf } from "../server-owners.ts";
import { listsAddress } from "./decide-address.ts";
import { decideHealth, decideSucceeded } from "./decide-health.ts";
import { decideNodeLoss } from "./decide-node-health.ts";
import { decideMigration, decideMissingPod, ownPod, type PodSnapshot, type PodVerdict } from "./decide-pod-health.ts";
import type { PodRules } from "./decide-step.ts";
import { decideWorldEnd } from "./decide-world-end.ts";

export interface PodFollowerOptions extends Pick<PodRules, "addressIsSetting"> {
  readonly client: Client;
  readonly informers: ControllerInformers;
  readonly gates: FeatureGates;
  /** Default `generic`. */
  readonly product?: CloudProduct;
  /** Events name the follower as their source. */
  readonly recorderFor: (component: string) => EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly workers: number;
}

interface Follower {
  readonly name: string;
  readonly component: string;
  readonly decide: (snapshot: PodSnapshot, rules: PodRules) => PodVerdict;
  /** Confirm a missing Pod with the API, because the cache may be stale. */
  readonly asksBeforeAbsence?: boolean;
  /** The decision depends on whether the server's fleet has opted out of moves. */
  readonly readsOwner?: boolean;
  /** Selects the node updates that matter. With it, nodes that are added or deleted are followed too. */
  readonly nodeChanged?: (node: Node, old: Node) => boolean;
}

/** A running kubelet or local node agent may register a deleted Node again, with its games unharmed. */
const NODE_RETURN_MS = 10_000;

const FOLLOWERS: readonly Follower[] = [
  {
    name: "agones.dev.HealthController",
    component: "health-controller",
    decide: decideHealth,
  },
  {
    name: "agones.dev.MigrationController",
    component: "migration-controller",
    decide: decideMigration,
    readsOwner: true,
    nodeChanged: (node, old) => !deepEqual(node.status?.addresses, old.status?.addresses),
  },
  {
    name: "stadion.dev.NodeLossController",
    component: "node-loss-controller",
    decide: decideNodeLoss,
    readsOwner: true,
    nodeChanged: (node, old) => isUnreachable(node) && !isUnreachable(old),
  },
  {
    name: "agones.dev.MissingPodController",
    component: "missing-pod-controller",
    decide: decideMissingPod,
    asksBeforeAbsence: true,
  },
  {
    name: "agones.dev.SucceededController",
    component: "succeeded-controller",
    decide: decideSucceeded,
  },
  {
    name: "stadion.dev.WorldController",
    component: "world-controller",
    decide: decideWorldEnd,
    asksBeforeAbsence: true,
  },
];

/**
 * Creates the controllers that update a GameServer from the state of its Pod and node: health, migration, node loss,
 * missing Pod, success and the end of a named world.
 */
export function createPodFollowers(options: PodFollowerOptions): readonly Controller[] {
  const own = new OwnWrites(options.informers.gameServers);
  return FOLLOWERS.map((follower) => createFollower(follower, options, own));
}

function createFollower(
  { name, component, decide, asksBeforeAbsence, readsOwner, nodeChanged }: Follower,
  options: PodFollowerOptions,
  own: OwnWrites<GameServer>,
): Controller {
  const { client, informers, gates, product = generic, clock, log, metrics, workers } = options;
  const rules: PodRules = { gates, product, addressIsSetting: options.addressIsSetting };
  const recorder = options.recorderFor(component);
  const caches = Object.values(informers);

  /** By name, until when a deleted node may return. */
  const returnsBy = new Map<string | undefined, number>();
  /** By server UID, the monotonic time since which a tolerated cause has lasted. A restart only prolongs the tolerance. */
  const toleratedSince = new Map<string | undefined, number>();
  /** By server UID. */
  const formerAddresses = new Map<string | undefined, readonly NodeAddress[]>();

  const snapshot = (gameServer: GameServer): PodSnapshot => {
    const pod = informers.pods.lister.get(objectKey(gameServer));
    const node = pod?.spec.nodeName ? informers.nodes.lister.get(pod.spec.nodeName) : undefined;
    const owner = readsOwner ? topOwnerOf(gameServer, informers) : undefined;
    return { gameServer, pod, node, owner, formerAddresses: formerAddresses.get(gameServer.metadata.uid) };
  };

  /** Decides, and keeps track of how long the cause has lasted. */
  const judge = (seen: PodSnapshot): PodVerdict => {
    const verdict = decide(seen, rules);
    const { uid } = seen.gameServer.metadata;
    if (!verdict?.toleranceMs) toleratedSince.delete(uid);
    else if (!toleratedSince.has(uid)) toleratedSince.set(uid, clock.monotonic());
    return verdict;
  };

  const toleranceLeft = ({ metadata }: GameServer, toleranceMs: number = 0): number =>
    (toleratedSince.get(metadata.uid) ?? -Infinity) + toleranceMs - clock.monotonic();

  const controller = createController({
    name,
    logKey: "gsKey",
    workers,
    limiter: defaultLimiter(clock),
    clock,
    log,
    ...(metrics && { metrics }),
    reconcile: async (key) => {
      const gameServer = own.get(key);
      if (!gameServer) return;
      let seen = snapshot(gameServer);
      let verdict = judge(seen);
      if (!verdict) return;
      const nodeWait = seen.node ? undefined : returnsBy.get(seen.pod?.spec.nodeName);
      const notBefore = Math.max(verdict.notBefore ?? 0, nodeWait ?? 0);
      const waitMs = Math.max(notBefore - clock.now(), toleranceLeft(gameServer, verdict.toleranceMs));
      if (waitMs > 0) return { requeueAfterMs: Math.ceil(waitMs) };
      if (verdict.toleranceMs || asksBeforeAbsence) {
        const isOfNode = verdict.toleranceMs && nodeChanged;
        seen = {
          ...seen,
          ...(isOfNode ? { node: await liveNode(client, seen.node) } : { pod: await livePod(client, key) }),
        };
        verdict = judge(seen);
      }
      // Retry, because a Pod that never reaches the cache can be deleted without an event.
      if (!verdict) throw new ExpectedRetry("waiting for the cache");
      const pod = ownPod(seen);
      const explained = withEndCause(gameServer, verdict.gameServer, { ...surroundingsOf(informers, gameServer), pod });
      const next = withEndTime(gameServer, explained, endTimeByPod(gameServer, pod, clock.now()));
      const written = own.wrote(await client.update(GAMESERVERS, next));
      recorder.event(written, verdict.note.type, verdict.note.reason, verdict.note.message);
    },
  });

  // Filter before queueing, since most events need no action. The filter is unreliable until the caches have synced.
  const consider = (gameServer: GameServer | undefined): void => {
    if (!gameServer) return;
    const filling = caches.some(({ synced }) => !synced);
    if (filling || judge(snapshot(own.newest(gameServer)))) controller.enqueue(objectKey(gameServer));
  };
  const considerOwner = (pod: Pod): void => {
    if (isGameServerPod(pod))
      consider(informers.gameServers.lister.get(`${pod.metadata.namespace}/${controllerOf(pod)?.name}`));
  };
  informers.pods.addHandler({ add: considerOwner, update: considerOwner, delete: considerOwner });
  informers.gameServers.addHandler({
    add: consider,
    update: consider,
    delete: ({ metadata }) => {
      for (const records of [toleratedSince, formerAddresses]) records.delete(metadata.uid);
    },
  });
  if (readsOwner) {
    const update = (owner: KubeObject, old: KubeObject): void => {
      if (allowsMoves(owner) && !allowsMoves(old)) for (const server of serversOf(owner, informers)) consider(server);
    };
    for (const owners of [informers.fleets, informers.gameServerSets]) owners.addHandler({ update });
  }
  if (nodeChanged) {
    const considerServersOn = ({ metadata }: Node): void => {
      for (const pod of informers.pods.lister.byIndex(BY_NODE, metadata.name ?? "")) considerOwner(pod);
    };
    informers.nodes.addHandler({
      add: considerServersOn,
      update: (node, old) => {
        if (!nodeChanged(node, old)) return;
        const addresses = old.status?.addresses ?? [];
        for (const { metadata, status } of informers.gameServers.lister.byIndex(BY_NODE, old.metadata.name ?? ""))
          if (listsAddress(addresses, status?.address)) formerAddresses.set(metadata.uid, addresses);
        considerServersOn(node);
      },
      delete: (node) => {
        const [{ name }, until] = [node.metadata, clock.now() + NODE_RETURN_MS];
        returnsBy.set(name, until);
        clock.after(NODE_RETURN_MS, () => returnsBy.get(name) === until && returnsBy.delete(name));
        considerServersOn(node);
      },
    });
  }
  return controller;
}

/** Reads a server's Pod from the API, bypassing the cache. Lists by name, because Agones' controller role may not `get` Pods. */
export async function livePod(client: Pick<Reader, "list">, key: string): Promise<Pod | undefined> {
  const { namespace, name } = splitKey(key);
  const { items } = await client.list(PODS, { namespace, fieldSelector: `metadata.name=${name}` });
  return items[0];
}

/** Like `livePod`, for a cached node. */
async function liveNode(client: Pick<Reader, "list">, cached: Node | undefined): Promise<Node | undefined> {
  const { items } = await client.list(NODES, { fieldSelector: `metadata.name=${cached?.metadata.name}` });
  return items[0];
}
