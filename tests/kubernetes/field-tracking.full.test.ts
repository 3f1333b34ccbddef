/** Which objects have field tracking, with the chart on a real API server. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { managedFieldsOf } from "#local-kube/apiserver/apply/managed-fields.ts";
import { gameServerFromSet } from "#rules/fleet/children.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { ROOT } from "../../tools/images/programs.ts";
import { Installation } from "./rig/installation.ts";
import { FLEET_NAME, GAME } from "./rig/objects.ts";
import { SimulatedNodes } from "./rig/simulated-nodes.ts";

async function withFleet(
  settings: readonly string[],
  run: (chart: Installation, nodes: SimulatedNodes) => Promise<void>,
) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-field-tracking-"));
  await using chart = await Installation.open(ROOT, folder.path, settings);
  await using nodes = await SimulatedNodes.start(chart.client, 3);
  await chart.startExtensions();
  await chart.start("controller", 1);
  await chart.client.create(FLEETS, {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name: FLEET_NAME, namespace: "default" },
    spec: { replicas: 3, template: { spec: GAME } },
  });
  await nodes.untilReady(3);
  await run(chart, nodes);
}

const managers = (object: object) => managedFieldsOf(object as JsonObject).map(({ manager }) => manager);

/** How many objects of each kind have field tracking. */
async function tracked({ client }: Installation) {
  const kinds = [FLEETS, GAMESERVERSETS, GAMESERVERS, PODS].map(async (type) => {
    const { items } = await client.list(type as typeof PODS);
    return [type.kind, items.filter((object) => managers(object).length > 0).length];
  });
  return Object.fromEntries(await Promise.all(kinds));
}

test("only the controller's own objects lose their field tracking", () =>
  withFleet([], async (chart, nodes) => {
    const { client } = chart;
    expect(await tracked(chart)).toEqual({ Fleet: 1, GameServerSet: 0, GameServer: 0, Pod: 0 });
    const [[set], [server], [pod]] = await Promise.all([
      client.list(GAMESERVERSETS).then(({ items }) => items),
      client.list(GAMESERVERS).then(({ items }) => items),
      client.list(PODS).then(({ items }) => items),
    ]);
    if (!set || !server || !pod) throw new Error("the fleet is incomplete");
    await client.create(GAMESERVERS, {
      ...gameServerFromSet(set),
      metadata: { name: "twin", namespace: "default" },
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

test("stadion.clearManagedFields=false keeps field tracking", () =>
  withFleet(["stadion.clearManagedFields=false"], async (chart) => {
    expect(await tracked(chart)).toEqual({ Fleet: 1, GameServerSet: 1, GameServer: 3, Pod: 3 });
  }));
