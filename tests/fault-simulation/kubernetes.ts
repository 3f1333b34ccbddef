/** The parts of Kubernetes around the API server: the embedded scheduler, and stand-ins for the kubelets and the garbage collector. */
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { controllerOf, type KubeObject, type ResourceType } from "#api/meta/object.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { createScheduler } from "#local-kube/scheduler/scheduler.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { Nodes, tried } from "#tests/controller-harness/nodes.ts";
import { GamePod } from "./game-pod.ts";
import type { Simulation } from "./simulation.ts";

const NODE_COUNT = 4;
const COLLECTION_INTERVAL_MS = 5000;

export async function startKubernetes(simulation: Simulation): Promise<void> {
  const { client, clock, timeline, games } = simulation;
  for (let node = 0; node < NODE_COUNT; node++) await new Nodes(client).add(`node-${node}`);
  const pods = createInformer(client, PODS, { clock, log });
  const nodes = createInformer(client, NODES, { clock, log });
  const scheduler = createScheduler({ client, informers: { pods, nodes }, recorder: { event: () => {} }, clock, log });
  simulation.supervise("scheduler", runGroups([[pods, nodes], [scheduler]], new AbortController().signal, log));

  const started = new Set<string | undefined>();
  const stopped = new Set<string | undefined>();
  const sync = ({ metadata: { name = "", uid, deletionTimestamp }, spec, status }: Pod): void => {
    if (!spec.nodeName || stopped.has(uid)) return;
    if (deletionTimestamp) {
      stopped.add(uid);
      timeline.after(timeline.around(200), async () => {
        await games.get(name)?.terminate();
        void tried(client.delete(PODS, "default", name, { gracePeriodSeconds: 0, preconditions: { uid } }));
      });
    } else if (!started.has(uid) && status?.phase === "Pending") {
      started.add(uid);
      timeline.after(timeline.around(300), () => {
        const stored = simulation.api.objects.get("/pods", `default/${name}`)?.object as unknown as Pod | undefined;
        if (stopped.has(uid) || stored?.status?.phase !== "Pending" || games.has(name)) return;
        new GamePod(simulation, name).boot();
      });
    }
  };
  // A restore can bring the Pod back.
  const forget = ({ metadata: { name = "", uid } }: Pod): void => {
    games.get(name)?.exit();
    started.delete(uid);
    stopped.delete(uid);
  };
  pods.addHandler({ add: sync, update: sync, delete: forget });
  timeline.repeat(COLLECTION_INTERVAL_MS, () => {
    deleteOrphans(simulation, GAMESERVERS, "agones.dev/gameservers", "agones.dev/gameserversets");
    deleteOrphans(simulation, PODS, "/pods", "agones.dev/gameservers");
  });
}

/** After a restore, the kubelets report what really runs. A game that exits during these reports keeps its exit code. */
export async function reportPods(simulation: Simulation): Promise<void> {
  const running = new Map(simulation.games);
  const report = (name: string): Promise<boolean> =>
    simulation.games.get(name)?.reportRunning() ?? setPodStatus(simulation, name, running.get(name)?.exitCode ?? 137);
  for (const {
    metadata: { name = "" },
    spec,
  } of simulation.stored<Pod>("/pods"))
    if (spec.nodeName) await report(name);
}

/** The game's container runs, unless it has an `exitCode`. */
export function setPodStatus({ client }: Simulation, name: string, exitCode?: number): Promise<boolean> {
  const ready = exitCode === undefined;
  const phase = ready ? "Running" : exitCode === 0 ? "Succeeded" : "Failed";
  const state = ready ? { running: {} } : { terminated: { exitCode } };
  const game = { name: "game", image: "", imageID: "", containerID: `sim://${name}`, restartCount: 0, ready, state };
  const patch = { status: { phase, podIPs: [{ ip: "10.8.0.1" }], containerStatuses: [game] } };
  return tried(client.patch(PODS, "default", name, { type: "merge", patch }, "status"));
}

function deleteOrphans(simulation: Simulation, type: ResourceType<KubeObject>, dependents: string, owners: string) {
  const { client, api } = simulation;
  for (const stored of api.objects.list(dependents)) {
    const object = stored.object as unknown as KubeObject;
    const owner = controllerOf(object);
    if (!owner || object.metadata.deletionTimestamp) continue;
    const found = api.objects.get(owners, `default/${owner.name}`)?.object as unknown as KubeObject | undefined;
    if (found?.metadata.uid !== owner.uid) void tried(client.delete(type, "default", object.metadata.name ?? ""));
  }
}
