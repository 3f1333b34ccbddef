/** What the chart saves the API server for each game server: field tracking, and the call of the mutating webhook. */
import { beforeAll, expect, test } from "vitest";
import { SAFE_TO_EVICT_ANNOTATION } from "#api/agones/constants.ts";
import { gameServerFromSet } from "#api/agones/fleet/children.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { managedFieldsOf } from "#cluster/apiserver/apply/managed-fields.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { inFolder, ROOT } from "../../benchmarks/cluster.ts";
import { Account } from "../../benchmarks/kubernetes/account.ts";
import { Installation } from "../../benchmarks/kubernetes/installation.ts";
import { FLEET_NAME, GAME } from "../../benchmarks/kubernetes/objects.ts";
import { SimulatedNodes } from "../../benchmarks/kubernetes/simulated-nodes.ts";
import { bundle } from "../../tools/build/bundle.ts";

beforeAll(() => bundle(ROOT, `${ROOT}/dist`));

const withFleet = (settings: readonly string[], run: (chart: Installation, nodes: SimulatedNodes) => Promise<void>) =>
  inFolder(async (folder) => {
    await using chart = await Installation.open(ROOT, folder, settings);
    await using nodes = await SimulatedNodes.start(chart.client, 3);
    await chart.startExtensions();
    await chart.start("controller", 1);
    await chart.client.create(FLEETS, {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name: FLEET_NAME, namespace: "default" },
      spec: { replicas: 2, template: { spec: GAME } },
    });
    await nodes.untilReady(2);
    await chart.client.patch(FLEETS, "default", FLEET_NAME, { type: "merge", patch: { spec: { replicas: 3 } } });
    await nodes.untilReady(3);
    await run(chart, nodes);
  });

const managers = (object: object) => managedFieldsOf(object as JsonObject).map(({ manager }) => manager);

/** How many objects of each kind have field tracking. */
async function tracked({ client }: Installation) {
  const kinds = [FLEETS, GAMESERVERSETS, GAMESERVERS, PODS].map(async (type) => {
    const { items } = await client.list(type as typeof PODS);
    return [type.kind, items.filter((object) => managers(object).length > 0).length];
  });
  return Object.fromEntries(await Promise.all(kinds));
}

/** From the API server's metrics: the calls of a webhook for creations. */
async function calls({ controlPlane }: Installation, webhook: string): Promise<number> {
  using admin = new Account(controlPlane.kubeconfig);
  const { body } = await admin.request("GET", "/metrics");
  const line = new RegExp(
    `^apiserver_admission_webhook_request_total.*name="${webhook}",operation="CREATE".* (\\d+)$`,
    "m",
  );
  return Number(line.exec(body)?.[1]);
}

test("only the controller's own objects lose their field tracking and skip the mutating webhook", () =>
  withFleet([], async (chart, nodes) => {
    const { client } = chart;
    expect(await tracked(chart)).toEqual({ Fleet: 1, GameServerSet: 0, GameServer: 0, Pod: 0 });
    // The Fleet and its set, and for validation also the three servers.
    expect([await calls(chart, "mutations.agones.dev"), await calls(chart, "validations.agones.dev")]).toEqual([2, 5]);

    // The controller's defaults are those of the webhook, which still runs for a user's object that looks defaulted.
    const [[set], [server], [pod]] = await Promise.all([
      client.list(GAMESERVERSETS).then(({ items }) => items),
      client.list(GAMESERVERS).then(({ items }) => items),
      client.list(PODS).then(({ items }) => items),
    ]);
    if (!set || !server || !pod) throw new Error("the fleet is incomplete");
    const twin = await client.create(GAMESERVERS, {
      ...gameServerFromSet(set),
      metadata: { name: "twin", namespace: "default" },
      status: { eviction: { safe: "Never" } },
    });
    const ports = twin.spec.ports?.map((port) => ({ ...port, hostPort: expect.any(Number) }));
    expect(server.spec).toEqual({ ...twin.spec, ports });
    expect(server.metadata).toMatchObject({
      finalizers: twin.metadata.finalizers,
      annotations: twin.metadata.annotations,
    });
    const own = {
      ...pod,
      metadata: { name: "own", namespace: "default", labels: pod.metadata.labels },
      spec: { containers: [{ name: "a", image: "a" }] },
    };
    expect(managers(await client.create(PODS, own))).toEqual(["stadion"]);
    await eventually(async () =>
      expect((await client.get(GAMESERVERS, "default", "twin")).status?.state).toBe("Scheduled"),
    );
    expect(await tracked(chart)).toMatchObject({ GameServer: 1, Pod: 1 });

    // An apply starts tracking again, and the controller's next update leaves it on.
    const { name = "" } = server.metadata;
    const transport = httpsTransport(await kubeconfigAccess(chart.controlPlane.kubeconfig, { clock }));
    const apply = (labels: JsonObject) =>
      transport.exchange({
        method: "PATCH",
        path: `/apis/agones.dev/v1/namespaces/default/gameservers/${name}`,
        query: { fieldManager: "operator" },
        contentType: "application/apply-patch+yaml",
        body: { apiVersion: "agones.dev/v1", kind: "GameServer", metadata: { name, labels } },
      });
    await apply({ team: "red" });
    await nodes.setState(name, "RequestReady");
    await eventually(async () => expect((await client.get(GAMESERVERS, "default", name)).status?.state).toBe("Ready"));
    expect(await apply({ map: "harbour" })).toHaveProperty("metadata.labels", {
      ...server.metadata.labels,
      map: "harbour",
    });
    await transport.close();
  }));

test("the controller's server gets its defaults if an earlier webhook has changed it", () =>
  inFolder(async (folder) => {
    await using chart = await Installation.open(ROOT, folder);
    await chart.startExtensions();
    const path = "/apis/agones.dev/v1/namespaces/default/gameservers";
    const kubeconfigs = [
      await chart.accountKubeconfig("agones-system", "agones-controller"),
      chart.controlPlane.kubeconfig,
    ];
    const transports = await Promise.all(
      kubeconfigs.map(async (each) => httpsTransport(await kubeconfigAccess(each, { clock }))),
    );
    /** As the controller, and as a user, for whom the webhook always runs. */
    const admitted = (body: JsonObject) =>
      Promise.all(
        transports.map(async (each) => {
          const created = await each.exchange({ method: "POST", path, query: { dryRun: "All" }, body });
          const { metadata, spec, status } = created as Record<"metadata" | "spec" | "status", JsonObject>;
          return { metadata: { name: "a", finalizers: metadata.finalizers ?? [] }, spec, status };
        }),
      );
    const kind = { apiVersion: "agones.dev/v1", kind: "GameServer" };
    const bare = { ...kind, metadata: { name: "a" }, spec: GAME as unknown as JsonObject };
    // The API server needs a moment to load a new webhook.
    await eventually(async () => expect((await admitted(bare))[1]).toHaveProperty("status.eviction"));
    const [defaulted] = await admitted(bare);
    const annotations = { [SAFE_TO_EVICT_ANNOTATION]: "true" };
    const changes: readonly JsonObject[] = [
      { spec: { eviction: { safe: "Always" } } },
      { spec: { template: { metadata: { annotations } } } },
      { spec: { counters: { rooms: { count: 0, capacity: 4 } } } },
      { spec: { lists: { players: { capacity: 4 } } } },
      { spec: { sdkServer: { grpcPort: null } } },
      { spec: { health: { disabled: null, periodSeconds: 30, initialDelaySeconds: null } } },
      { spec: { ports: [{ name: "a", portPolicy: "None", containerPort: 7654 }] } },
      { metadata: { finalizers: null } },
    ];
    for (const change of changes) {
      const [own, users] = await admitted(applyMergePatch({ ...kind, ...defaulted }, change) as JsonObject);
      expect(own, JSON.stringify(change)).toEqual(users);
    }
    await Promise.all(transports.map((each) => each.close()));
  }));

test("stadion.clearManagedFields=false keeps field tracking", () =>
  withFleet(["stadion.clearManagedFields=false"], async (chart) => {
    expect(await tracked(chart)).toEqual({ Fleet: 1, GameServerSet: 1, GameServer: 3, Pod: 3 });
  }));
