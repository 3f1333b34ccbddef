/** The seven usual reasons why players get no match, staged on a local cluster that has `CLUSTER_FLAGS`. */
import { expect } from "vitest";
import { readEndpoints } from "#local/service-endpoints.ts";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import type { CauseReason } from "#rules/allocation/allocation-status.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import type { Cluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { fleet } from "#tests/process-harness/manifests.ts";

export const CLUSTER_FLAGS = ["--no-quick-start", "--node-cpu", "2"] as const;

/** The fleet `arena` in a namespace of its own. */
export class Stage {
  readonly cluster: Cluster;
  readonly namespace: string;

  constructor(cluster: Cluster, namespace: string) {
    this.cluster = cluster;
    this.namespace = namespace;
  }

  async create(path: string, body: object): Promise<void> {
    const response = await this.cluster.ask({ method: "POST", path: path.replace("$", this.namespace), body });
    expect(response).toMatchObject({ code: 201 });
  }

  async fleet(replicas: number, container: object = {}): Promise<void> {
    const manifest = JSON.parse(fleet("arena", { replicas, health: { disabled: true }, grace: 1 }));
    Object.assign(manifest.spec.template.spec.template.spec.containers[0], container);
    await this.create("/apis/agones.dev/v1/namespaces/$/fleets", manifest);
  }

  autoscaler(buffer: object): Promise<void> {
    return this.create("/apis/autoscaling.agones.dev/v1/namespaces/$/fleetautoscalers", {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: "arena" },
      spec: {
        fleetName: "arena",
        policy: { type: "Buffer", buffer },
        sync: { type: "FixedInterval", fixedInterval: { seconds: 1 } },
      },
    });
  }

  ready(readyReplicas: number): Promise<void> {
    return eventually(async () =>
      expect((await this.cluster.fleet("arena", this.namespace)).status).toMatchObject({ readyReplicas }),
    );
  }

  /** Sends requests to the allocator at once, and returns their HTTP statuses. */
  async allocate(count: number, fields: object = {}, headers = {}): Promise<(number | undefined)[]> {
    const port = Number(new URL((await readEndpoints(this.cluster.dataDir))?.allocatorUrl ?? "").port);
    const body = { namespace: this.namespace, gameServerSelectors: [{ matchLabels: ARENA }], ...fields };
    const responses = await Promise.all(Array.from({ length: count }, () => postAllocation(port, body, { headers })));
    return responses.map(({ status }) => status);
  }
}

const ARENA = { "agones.dev/fleet": "arena" };

export const INCIDENTS = {
  EmptyBuffer: async (stage) => {
    await stage.fleet(2);
    await stage.ready(2);
    await stage.allocate(20);
  },
  AutoscalerAtMaximum: async (stage) => {
    await stage.fleet(2);
    await stage.autoscaler({ bufferSize: 2, maxReplicas: 2 });
    await stage.ready(2);
    await stage.allocate(12);
  },
  NoNode: async (stage) => {
    await stage.fleet(4, { resources: { requests: { cpu: "800m" } } });
    await stage.ready(2);
    await stage.allocate(9);
  },
  BrokenBuild: async (stage) => {
    await stage.fleet(2, { command: ["/bin/sh", "-c", "echo 'cannot open maps/dust.pak'; exit 1"] });
    await stage.allocate(7);
  },
  Overload: async (stage) => {
    await stage.fleet(2);
    await stage.ready(2);
    await stage.allocate(1);
    const backfill = { gameServerSelectors: [{ matchLabels: ARENA, gameServerState: "ALLOCATED" }] };
    await eventually(async () => expect(await stage.allocate(200, backfill, { "grpc-timeout": "3m" })).toContain(503));
  },
  RegionDown: async (stage) => {
    const { key, certificate } = await selfSignedCertificate({ commonName: "client", clock });
    await stage.create("/api/v1/namespaces/$/secrets", {
      metadata: { name: "client" },
      stringData: { "tls.crt": certificate, "tls.key": key },
    });
    const allocationEndpoints = [`127.0.0.1:${await freePort()}`];
    for (const [priority, clusterName, more] of [
      [1, "frankfurt", { allocationEndpoints, secretName: "client" }],
      [2, "virginia", {}],
    ] as const)
      await stage.create("/apis/multicluster.agones.dev/v1/namespaces/$/gameserverallocationpolicies", {
        apiVersion: "multicluster.agones.dev/v1",
        kind: "GameServerAllocationPolicy",
        metadata: { name: clusterName },
        spec: { priority, weight: 1, connectionInfo: { clusterName, namespace: stage.namespace, ...more } },
      });
    await stage.fleet(1);
    await stage.ready(1);
    await stage.allocate(8, { multiClusterSetting: { enabled: true } });
  },
  Drain: async (stage) => {
    await stage.fleet(3);
    await stage.ready(3);
    await stage.allocate(1);
    await stage.cluster.tryStadion("drain --timeout 1");
    await stage.allocate(6);
  },
} satisfies Partial<Record<CauseReason, (stage: Stage) => Promise<void>>>;
