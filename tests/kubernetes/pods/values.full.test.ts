/** Helm values whose effect shows only in a running installation. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { INSTALL_COMMAND, PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { apiAllocator, fleet, serversOf, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const lists = { players: { capacity: 10 } };

beforeAll(async () => {
  await cluster.reset();
  await cluster.install(
    "agones.ping.install=false,agones.allocator.install=false,gameservers.tolerations[0].operator=Exists",
    "gameservers.lists.maxItems=5000,stadion.nodeSdkServer.enabled=true,stadion.openShift=true",
  );
});
afterAll(() => cluster.reset());

test("the notes warn about a key that has no effect", async () => {
  expect(await cluster.helm("get", "notes", RELEASE)).toContain("WARNING: gameservers.tolerations: ");
});

test.each(["sidecar", "node"])("the list limit reaches the %s SDK server and allocations", async (kind) => {
  const annotations = { [SDK_SERVER_KEY]: kind };
  const manifest = applyMergePatch(fleet(kind, 1, { lists }), { spec: { template: { metadata: { annotations } } } });
  await cluster.apply(manifest as object);
  await untilReady(cluster, kind, 1);
  const name = (await serversOf(cluster, kind))[0]?.metadata.name ?? "";

  await apiAllocator(cluster)(kind, { lists: { players: { capacity: 3000 } } });
  expect((await cluster.client.get(GAMESERVERS, "default", name)).status?.lists?.players?.capacity).toBe(3000n);

  const setCapacity = (capacity: number) => {
    const script = `fetch("http://" + (process.env.AGONES_SDK_GRPC_HOST ?? "localhost") + ":9358/v1beta1/lists/players",
      { method: "PATCH", body: '{"capacity":${capacity}}' }).then((response) => response.text()).then(console.log)`;
    return cluster.kubectl("exec", name, "--", "node", "--eval", script);
  };
  expect(await setCapacity(5000)).toContain('"capacity":"5000"');
  expect(await setCapacity(5001)).toContain("Capacity must be within range [0,5000]");
});

test("an upgrade uses the image name agones-sdk only if the installed Stadion already uses it", async () => {
  const upgrade = () =>
    cluster.helm(...INSTALL_COMMAND.slice(1), "--dry-run=server", "--set=agones.image.sdk.name=agones-sdk");
  expect(await upgrade()).not.toContain("localhost/agones-sdk:");
  await cluster.kubectl(
    ...["set", "env", "deployment/agones-controller", `--namespace=${SYSTEM}`],
    "SIDECAR_IMAGE=localhost/agones-sdk:0.1.0",
  );
  expect(await upgrade()).toContain("localhost/agones-sdk:");
});
