import { describe, expect, onTestFinished, test } from "vitest";
import type { Node } from "#api/core/node.ts";
import { LEASES, NODES, PODS } from "#api/core/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { startTestServer } from "../apiserver/testing/test-server.ts";
import { createNodeLifecycle } from "./node-lifecycle.ts";
import { createPodCollector } from "./pod-collector.ts";

async function startCluster() {
  const { handler, clock } = await startTestServer();
  const client = createClient(inProcessTransport(handler, { username: "nodes", groups: ["system:masters"] }));
  const informers = {
    pods: createInformer(client, PODS, { clock, log }),
    nodes: createInformer(client, NODES, { clock, log }),
    leases: createInformer(client, LEASES, { namespace: "kube-node-lease", clock, log }),
  };
  const stop = new AbortController();
  const running = Object.values(informers).map((informer) => informer.run(stop.signal));
  await Promise.all(Object.values(informers).map((informer) => informer.ready()));
  for (const runnable of [
    createNodeLifecycle({ client, informers, clock, log }),
    createPodCollector({ client, informers, clock, log }),
  ])
    running.push(runnable.run(stop.signal));
  onTestFinished(async () => {
    stop.abort();
    await Promise.all(running);
  });
  const renewLease = async () => {
    const spec = { holderIdentity: "a", renewTime: new Date(clock.now()).toISOString().replace("Z", "000Z") };
    const object = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "a", namespace: "kube-node-lease" },
      spec,
    };
    const { resourceVersion } =
      (await client.get(LEASES, "kube-node-lease", "a").catch(() => undefined))?.metadata ?? {};
    if (resourceVersion) await client.update(LEASES, { ...object, metadata: { ...object.metadata, resourceVersion } });
    else await client.create(LEASES, object);
  };
  const addNode = async (status: "True" | "False" = "True") => {
    const node: Node = { apiVersion: "v1", kind: "Node", metadata: { name: "a" } };
    const created = await client.create(NODES, node);
    const conditions = [{ type: "Ready", status, reason: "Said" }];
    await client.updateStatus(NODES, { ...created, status: { conditions } });
  };
  const addPod = (name: string, nodeName?: string) =>
    client.create(PODS, {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name, namespace: "default" },
      spec: { nodeName, containers: [{ name: "game", image: "game" }] },
    });
  const advanceSeconds = async (seconds: number, heartbeat?: () => Promise<void>) => {
    for (let each = 0; each < seconds; each += 5) {
      await heartbeat?.();
      await clock.advance(5_000);
    }
  };
  const nodeState = async () => {
    const { spec, status } = await client.get(NODES, "", "a");
    const ready = status?.conditions?.find(({ type }) => type === "Ready");
    return { ready: `${ready?.status} ${ready?.reason}`, taints: (spec?.taints ?? []).map(({ key }) => key) };
  };
  return { client, clock, addNode, addPod, renewLease, advanceSeconds, nodeState };
}

describe("a node", () => {
  test("stays ready while its agent renews its lease", async () => {
    const { addNode, renewLease, advanceSeconds, nodeState } = await startCluster();
    await addNode();
    await advanceSeconds(300, renewLease);
    expect(await nodeState()).toEqual({ ready: "True Said", taints: [] });
  });

  test("becomes Unknown and tainted after 40 s without a lease renewal, and Ready after the next one", async () => {
    const { addNode, addPod, client, renewLease, advanceSeconds, nodeState } = await startCluster();
    await addNode();
    await addPod("p", "a");
    await renewLease();
    await advanceSeconds(35);
    expect(await nodeState()).toEqual({ ready: "True Said", taints: [] });
    await advanceSeconds(20);
    const taints = ["node.kubernetes.io/unreachable"];
    expect(await nodeState()).toEqual({ ready: "Unknown NodeStatusUnknown", taints });
    await advanceSeconds(600);
    expect((await client.get(PODS, "default", "p")).metadata.deletionTimestamp).toBeUndefined();
    await advanceSeconds(15, renewLease);
    expect(await nodeState()).toEqual({ ready: "True KubeletReady", taints: [] });
  });

  test("stays NotReady if it reports so, even while it renews its lease", async () => {
    const { addNode, renewLease, advanceSeconds, nodeState } = await startCluster();
    await addNode("False");
    await advanceSeconds(60, renewLease);
    expect(await nodeState()).toEqual({ ready: "False Said", taints: [] });
  });
});

describe("a pod", () => {
  test("is deleted after a delay if its node does not exist", async () => {
    const { addNode, addPod, client, renewLease, advanceSeconds } = await startCluster();
    await addNode();
    await addPod("here", "a");
    await addPod("lost", "b");
    await addPod("nowhere");
    await advanceSeconds(30, renewLease);
    const names = async () => (await client.list(PODS)).items.map(({ metadata }) => metadata.name);
    expect(await names()).toEqual(["here", "lost", "nowhere"]);
    await advanceSeconds(60, renewLease);
    expect(await names()).toEqual(["here", "nowhere"]);
  });

  test("is not deleted if its node is created before the delay ends", async () => {
    const { addNode, addPod, client, renewLease, advanceSeconds } = await startCluster();
    await addPod("p", "a");
    await advanceSeconds(30);
    await addNode();
    await advanceSeconds(120, renewLease);
    expect(await client.get(PODS, "default", "p")).toMatchObject({ status: { phase: "Pending" } });
  });
});
