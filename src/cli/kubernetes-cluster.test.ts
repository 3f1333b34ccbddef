/** @module-tag extra */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { CUSTOM_RESOURCE_DEFINITIONS } from "#api/core/resources.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { createClient } from "#kube/api-client.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { listenTls, openHttpListener, TOKEN } from "#local-kube/apiserver/testing/http-listener.ts";
import { fleetManifest, startCommand } from "#tests/cli-harness/command-line.ts";

/** An API server on a TCP port, and a kubeconfig whose current context gets its token from a plugin. */
async function openCluster() {
  const listener = await openHttpListener();
  const { folder, socketPath } = listener;
  const cluster = await listenTls(listener);
  const file = (name: string, content: object): string => {
    writeFileSync(join(folder, name), JSON.stringify(content));
    return join(folder, name);
  };
  const apiVersion = "client.authentication.k8s.io/v1";
  const users = {
    cloud: {
      exec: { apiVersion, command: "cat", args: [file("credential", { status: { token: TOKEN } })], env: null },
    },
    expired: { token: "old" },
    uninstalled: { exec: { apiVersion, command: "./absent", installHint: "Install the cloud CLI" } },
  };
  const kubeconfig = file("kubeconfig", {
    "current-context": "cloud",
    clusters: [{ name: "test", cluster }],
    users: Object.entries(users).map(([name, user]) => ({ name, user })),
    contexts: Object.keys(users).map((name) => ({
      name,
      context: { cluster: "test", user: name, namespace: "games" },
    })),
  });
  const install = async (): Promise<void> => {
    const transport = httpTransport({ socketPath });
    for (const definition of buildCustomResourceDefinitions())
      await createClient(transport).create(CUSTOM_RESOURCE_DEFINITIONS, definition);
    await transport.close();
  };
  return {
    url: cluster.server,
    cluster,
    file,
    kubeconfig,
    install,
    run: (command: string) => startCommand(`${command} --kubeconfig ${kubeconfig}`).ended,
  };
}

test("commands use the context's cluster, credentials and namespace", async () => {
  const { url, file, install, run, kubeconfig } = await openCluster();
  await install();
  await run(`apply -f ${file("namespace.json", { apiVersion: "v1", kind: "Namespace", metadata: { name: "games" } })}`);
  expect((await run(`apply -f ${file("fleet.json", fleetManifest("arena", 1))}`)).out).toBe("fleets/arena created");
  expect((await run("scale fleet arena --replicas 4")).code).toBe(0);
  const status = await run("status -o json");
  expect(status.code).toBe(0);
  expect(JSON.parse(status.out)).toMatchObject({ server: url, fleets: [{ namespace: "games", desired: 4 }] });
  expect((await run("get fleets -n default")).err).toBe("No fleets found in namespace default.");
  expect((await run("logs absent")).err).toContain(`npx stadion --kubeconfig ${kubeconfig} get gameservers -n games`);
  expect((await run("delete fleet arena")).out).toBe("fleets/arena deleted");
});

test("token copy reaches another context of the same kubeconfig, or another kubeconfig", async () => {
  const [eu, us] = [await openCluster(), await openCluster()];
  for (const { install } of [eu, us]) await install();
  const regions = Object.entries({ eu, us });
  const both = eu.file("both", {
    clusters: regions.map(([name, { cluster }]) => ({ name, cluster })),
    users: [{ name: "admin", user: { token: TOKEN } }],
    contexts: regions.map(([name]) => ({ name, context: { cluster: name, user: "admin" } })),
  });
  const copy = (flags: string) => startCommand(`--kubeconfig ${both} --context eu token copy backend ${flags}`).ended;
  await eu.run("token create backend -n red --allow end");
  expect(await copy("--to-context us")).toMatchObject({ code: 0, out: "token backend copied" });
  expect((await us.run("token list")).out).toMatch(/backend +red +allocate,end /);
  expect(await copy(`--to-kubeconfig ${us.kubeconfig}`)).toMatchObject({ code: 0 });
  expect(await copy("--to-context asia")).toMatchObject({ code: 2, err: expect.stringContaining("asia") });
});

test("KUBECONFIG is used only with --context", { tags: "main" }, async () => {
  vi.stubEnv("KUBECONFIG", (await openCluster()).kubeconfig);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await startCommand("get namespaces").ended).code).toBe(3);
  expect((await startCommand("--context cloud get namespaces").ended).code).toBe(0);
});

test("a Pod's environment selects no cluster, and --in-cluster needs it", { tags: "main" }, async () => {
  const { hostname, port } = new URL((await openCluster()).url);
  const run = (command: string) => startCommand(command).ended;
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("KUBERNETES_SERVICE_HOST", hostname);
  vi.stubEnv("KUBERNETES_SERVICE_PORT", port);
  expect(await run("get fleets")).toMatchObject({ code: 3, err: expect.stringContaining("no cluster is running") });
  vi.stubEnv("KUBERNETES_SERVICE_HOST", "");
  expect(await run("--in-cluster get fleets")).toMatchObject({ code: 2, err: expect.stringContaining("in a Pod") });
  expect(await run("--in-cluster stop")).toMatchObject({ code: 2, err: expect.stringContaining("--in-cluster") });
});

test.each([
  ["get pods --in-cluster", 2, "--kubeconfig and --in-cluster select different clusters"],
  ["status", 1, "Stadion is not installed"],
  ["get pods --context expired", 1, "Unauthorized"],
  ["get pods --context typo", 2, 'context "typo" not found'],
  ["get pods --context uninstalled", 2, "command not found\nInstall the cloud CLI"],
  ["get pods --data-dir here", 2, "select different clusters"],
  ["images list", 2, "only with the local cluster"],
])("%s exits with %i", async (command, code, message) => {
  expect(await (await openCluster()).run(command)).toMatchObject({ code, err: expect.stringContaining(message) });
});
