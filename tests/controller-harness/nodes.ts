/** Simulated nodes that start every bound Pod instantly, and the games on them. */
import { SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod, PodStatus } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";

export class Nodes {
  readonly #client: Client;
  /** Whether games call Ready once they run. */
  gamesBecomeReady = true;
  /** Whether the SDK servers of running Pods reply to the controller's checks. */
  sdkServersReply = true;
  /** How games exit as soon as they run or become Ready. Undefined if they keep running. */
  gamesEnd: "Failed" | "Succeeded" | "FailedWhenReady" | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  async add(name: string): Promise<void> {
    const amounts = { cpu: "64", memory: "64Gi", pods: "500", "ephemeral-storage": "100Gi" };
    const node: Node = {
      apiVersion: "v1",
      kind: "Node",
      metadata: { name, labels: { "kubernetes.io/hostname": name } },
      status: {
        capacity: amounts,
        allocatable: amounts,
        addresses: [{ type: "InternalIP", address: `10.0.0.${Number(name.replace(/\D/g, "")) + 1}` }],
        conditions: [{ type: "Ready", status: "True" }],
      },
    };
    const made = await this.#client.create(NODES, node);
    await this.#client.updateStatus(NODES, { ...made, status: node.status });
  }

  /** Deletes the node and its Pods immediately. */
  async remove(name: string): Promise<void> {
    await this.#client.delete(NODES, "", name);
    for (const pod of await this.pods()) if (pod.spec.nodeName === name) await this.#end(pod);
  }

  async pods(): Promise<readonly Pod[]> {
    return (await this.#client.list(PODS)).items;
  }

  /**
   * One turn: starts bound Pods, removes terminating Pods, makes the games' SDK calls and collects orphaned servers.
   */
  async play(): Promise<void> {
    const running = new Set<string>();
    for (const pod of await this.pods()) {
      if (!pod.spec.nodeName) continue;
      if (pod.metadata.deletionTimestamp) await this.#end(pod);
      else if (pod.status?.phase === "Pending" || !pod.status?.phase) await this.#start(pod);
      else if (pod.status.phase === "Running") running.add(objectKey(pod));
    }
    const sets = new Set((await this.#client.list(GAMESERVERSETS)).items.map(({ metadata }) => metadata.uid));
    for (const server of (await this.#client.list(GAMESERVERS)).items) {
      const owner = controllerOf(server);
      const { name = "", deletionTimestamp } = server.metadata;
      if (owner && !sets.has(owner.uid) && !deletionTimestamp)
        await tried(this.#client.delete(GAMESERVERS, "default", name));
      else if (this.gamesBecomeReady && server.status?.state === "Scheduled" && running.has(objectKey(server)))
        await this.setState(server, "RequestReady");
      else if (this.gamesEnd === "FailedWhenReady" && server.status?.state === "Ready") await tried(this.#crash(name));
      else if (this.sdkServersReply && running.has(objectKey(server))) await this.#reply(server);
    }
  }

  async #reply({ metadata, ...server }: GameServer): Promise<void> {
    const check = metadata.annotations?.[SDK_CHECK_ANNOTATION];
    if (!check || check === metadata.annotations?.[SDK_REPLY_ANNOTATION]) return;
    const annotations = { ...metadata.annotations, [SDK_REPLY_ANNOTATION]: check };
    await tried(this.#client.update(GAMESERVERS, { ...server, metadata: { ...metadata, annotations } }));
  }

  async #start(pod: Pod): Promise<void> {
    await this.setStatus(pod, { phase: "Running", podIPs: [{ ip: "10.8.0.1" }] });
    if (this.gamesEnd === "Failed" || this.gamesEnd === "Succeeded")
      await this.endGame(await this.#client.get(PODS, "default", pod.metadata.name ?? ""), this.gamesEnd);
  }

  /** A kubelet never changes the phase of a Pod that has succeeded. */
  async #crash(name: string): Promise<void> {
    const pod = await this.#client.get(PODS, "default", name);
    if (pod.status?.phase !== "Succeeded") await this.endGame(pod, "Failed");
  }

  endGame(pod: Pod, phase: "Failed" | "Succeeded"): Promise<boolean> {
    const terminated = { exitCode: phase === "Failed" ? 1 : 0 };
    const game = { name: "game", image: "", imageID: "", ready: false, restartCount: 0, state: { terminated } };
    return this.setStatus(pod, { phase, containerStatuses: [game] });
  }

  /** Requests a state as a game does through the SDK. Returns false on a conflict. */
  async setState(server: GameServer, state: GameServerState): Promise<boolean> {
    return tried(this.#client.update(GAMESERVERS, { ...server, status: { ...server.status, state } }));
  }

  async setStatus(pod: Pod, status: PodStatus): Promise<boolean> {
    return tried(this.#client.updateStatus(PODS, { ...pod, status: { ...pod.status, ...status } }));
  }

  async #end({ metadata: { namespace = "", name = "" } }: Pod): Promise<void> {
    await tried(this.#client.delete(PODS, namespace, name, { gracePeriodSeconds: 0 }));
  }
}

/** Returns false if the object was changed or deleted concurrently. */
export async function tried(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (isConflict(error) || isNotFound(error)) return false;
    throw error;
  }
}
