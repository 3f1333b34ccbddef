/** The allocator program with the chart's roles, settings and definition of tokens, on a real API server. */
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { Release } from "./matchmakers/release.ts";
import { Child, programFile, waitFor } from "./rig/child.ts";

const openRelease = await Release.startCluster();
const ALLOCATOR = programFile("allocator");
const SETTINGS = ["agones.crds.install=true", "agones.registerWebhooks=false"];

/** With the Deployment's variables and service account, and copies of its Secrets. */
async function startAllocator(release: Release): Promise<{ readonly allocator: Child; readonly port: number }> {
  const kubeconfig = await release.kubeconfig("agones-system/agones-allocator");
  const folder = dirname(kubeconfig);
  await release.mount();
  const { spec } = JSON.parse(await release.kubectl("get", "deployment/agones-allocator", "--output=json"));
  const variables: { name: string; value?: string }[] = spec.template.spec.containers[0].env;
  const env = Object.fromEntries(variables.map(({ name, value }) => [name, value]));
  const listeners = ["--listen-address=127.0.0.1", "--http-port=0", "--grpc-port=0", "--health-http-port=0"];
  const files = ["--cert-file=tls/tls.crt", "--key-file=tls/tls.key", "--client-ca-dir=client-ca"];
  const flags = [ALLOCATOR, ...listeners, ...files];
  const allocator = new Child("allocator", process.execPath, flags, folder, { ...env, KUBECONFIG: kubeconfig });
  onTestFinished(() => allocator.kill());
  const line = await waitFor(() => /.*allocator is serving.*/.exec(allocator.output)?.[0], {
    children: [allocator],
    within: 120_000,
  });
  return { allocator, port: JSON.parse(line).grpcPort };
}

test("an administrator's token allocates in its namespace until it is revoked, and a namespace's owner cannot create one", {
  timeout: 300_000,
}, async () => {
  const release = openRelease();
  await release.install(SETTINGS);
  const admin = await release.kubeconfig();
  const stadion = (command: string, kubeconfig = admin) => startCommand(`--kubeconfig ${kubeconfig} ${command}`).ended;
  await eventually(async () =>
    expect((await stadion("token create early -n red")).err).toContain("stadion.allocator.tokens.enabled"),
  );
  await release.install([
    ...SETTINGS,
    "stadion.allocator.tokens.enabled=true",
    "stadion.allocator.clientPermissions=*=read",
  ]);
  const file = join(dirname(admin), "objects.json");
  const inRed = (name: string) => ({ name, namespace: "red" });
  const items = [
    ...["a", "b"].map((name) => ({ ...serverOf(name), metadata: inRed(name) })),
    { apiVersion: "v1", kind: "ServiceAccount", metadata: inRed("owner") },
    {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "RoleBinding",
      metadata: inRed("owner"),
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
      subjects: [{ kind: "ServiceAccount", ...inRed("owner") }],
    },
  ];
  writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  await eventually(() => release.kubectl("apply", "--filename", file));
  const { allocator, port } = await startAllocator(release);

  const refused = await stadion("token create own --namespace blue", await release.kubeconfig("red/owner"));
  expect(refused).toMatchObject({ code: 1, out: "", err: expect.stringContaining("at the cluster scope") });
  const created = await stadion("token create lobby --namespace red --allow end --expires 1h");
  expect(created).toMatchObject({ code: 0, err: "" });
  const token = created.out.trim();
  expect(await release.kubectl("get", "allocatortokens")).toMatch(/lobby +\["red"\] +20/);

  const credentials = await release.credentials("blue");
  const tls = { ca: credentials.ca };
  const headers = { authorization: `Bearer ${token}` };
  using grpc = new GrpcClient(port, tls);
  await eventually(() => grpc.allocate({ namespace: "red", idempotencyKey: "match" }, { headers }));
  expect((await postAllocation(port, { namespace: "blue" }, { tls, headers })).status).toBe(403);
  expect((await postAllocation(port, { namespace: "red" }, { tls })).status).toBe(401);
  expect((await postAllocation(port, { namespace: "red" }, { tls: credentials })).status).toBe(200);

  const statusOf = async (call: string, caller: object) =>
    (await postAllocation(port, { namespace: "red", matchId: "unknown" }, { ...caller, path: `/matches/${call}` }))
      .status;
  const calls = [{ tls, headers }, { tls: credentials }].flatMap((caller) =>
    ["get", "end"].map((call) => statusOf(call, caller)),
  );
  expect(await Promise.all(calls)).toEqual([403, 200, 404, 403]);

  const waiting = grpc.allocate({ namespace: "red", waitSeconds: 30 }, { headers }).catch((error: unknown) => error);
  expect((await stadion("token revoke lobby")).code).toBe(0);
  expect(await waiting).toMatchObject({ code: 16 });
  expect((await postAllocation(port, { namespace: "red" }, { tls, headers })).status).toBe(401);
  expect(allocator.output).toContain("the token is unknown or revoked");
  expect(allocator.output).not.toMatch(new RegExp(`${token}|forbidden`));
});
