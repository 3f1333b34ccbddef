/** The aggregated API on a real API server, with extensions as a client of the processor. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { AllocationDemand } from "#api/allocation/coordination.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { decideRequests } from "#diagnosis/allocations/decide-requests.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { ApiServer } from "./agreement/api-server.ts";
import { Child, programFile } from "./rig/child.ts";
import { startControlPlane } from "./rig/control-plane.ts";
import { installExtensions, register, startExtensions } from "./rig/extensions.ts";

test("a waiting, keyed allocation survives a crash of the processor, and the next processor releases its lease on shutdown", async () => {
  await using cleanup = new AsyncDisposableStack();
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "stadion-processor-")));
  cleanup.defer(() => rmSync(folder, { recursive: true, force: true }));
  const stopLater = <T extends { stop(): Promise<void> }>(running: T): T =>
    cleanup.adopt(running, () => running.stop());
  const server = new ApiServer("Kubernetes", stopLater(await startControlPlane(folder)).kubeconfig);
  cleanup.defer(() => server.close());
  const { authority, program } = await installExtensions(server, folder);
  await program.stop();

  const kubeconfig = `--kubeconfig=${server.kubeconfig}`;
  const [grpcPort, httpPort] = [await freePort(), await freePort()];
  const command = [
    programFile("processor"),
    kubeconfig,
    "--listen-address=127.0.0.1",
    "--leader-election",
    "--pod-namespace=default",
    `--grpc-port=${grpcPort}`,
    `--http-port=${httpPort}`,
  ];
  const first = stopLater(new Child("first", process.execPath, command, folder));
  const extensions = await startExtensions("client", folder, [
    kubeconfig,
    "--feature-gates=ProcessorAllocator=true",
    "--processor-grpc-address=127.0.0.1",
    `--processor-grpc-port=${grpcPort}`,
  ]);
  stopLater(extensions.program);
  await register(server, { authority, port: extensions.port });

  const allocate = (spec: JsonObject) =>
    server.call("POST", "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations", { spec });
  const keyed = { idempotencyKey: "match-1", waitSeconds: 50 };
  const waiting = allocate(keyed);
  await eventually(async () =>
    expect(await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text()).toContain(
      "stadion_allocations_waiting 1",
    ),
  );
  await first.kill();
  const second = stopLater(new Child("second", process.execPath, command, folder));
  await server.call(
    "POST",
    "/apis/agones.dev/v1/namespaces/default/gameservers",
    serverOf("duel") as unknown as JsonObject,
  );

  expect(await waiting).toMatchObject({
    status: 201,
    body: { metadata: { name: "duel" }, status: { source: "local" } },
  });
  expect((await allocate(keyed)).body).toMatchObject({ status: { gameServerName: "duel", replayed: true } });
  expect(await allocate({ ...keyed, metadata: { labels: { mode: "other" } } })).toMatchObject({ status: 409 });
  expect(await allocate({})).toMatchObject({ status: 201, body: { status: { state: "UnAllocated" } } });
  await eventually(async () => {
    const { body } = await server.call("GET", "/apis/stadion.dev/v1/namespaces/default/allocationdemands");
    const { items } = body as unknown as { items: AllocationDemand[] };
    const counted = decideRequests(items, Date.now()).map(({ outcome, count }) => `${outcome} ${count}`);
    // Extensions reports them, so the processor must not.
    expect(counted).toEqual(expect.arrayContaining(["Served 1", "Failed 1"]));
  });

  // A standby has served so far. Only the leader releases the lease.
  await eventually(() => expect(second.output).toContain("became leader"), { within: 60_000 });
  await second.stop();
  expect(second.exitCode).toBe(0);
  expect(second.output).not.toContain('"fatal"');
  const lease = await server.call(
    "GET",
    "/apis/coordination.k8s.io/v1/namespaces/default/leases/agones-processor-lock",
  );
  expect(lease.body).toMatchObject({ spec: { holderIdentity: "" } });
}, 180_000);
