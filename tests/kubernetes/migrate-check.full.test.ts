/** `stadion migrate check` on a real API server, where Helm has installed the stand-in for Agones. No Pods run. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import type { Report } from "#cli/migrate/finding.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { tool } from "../../tools/kubernetes-tools.ts";
import { ApiServer } from "./agreement/api-server.ts";
import { fleet, fleetAutoscaler, gameServer } from "./agreement/objects.ts";
import { writeStandInChart } from "./pod-cluster/agones-stand-in.ts";
import { retry, run } from "./pod-cluster/commands.ts";
import { startControlPlane } from "./rig/control-plane.ts";
import { accountKubeconfig } from "./rig/permissions.ts";

const SYSTEM = "agones-system";
const PRIVATE = "private-key-of-the-studio";
const folder = realpathSync(mkdtempSync(join(tmpdir(), "stadion-migrate-")));
const ends: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true })];
let server: ApiServer;
/** Kubeconfigs of an account with the documented role, and of one without its access to Secrets. */
let reader: string;
let withoutSecrets: string;

const kubectl = (words: string, input = "") =>
  run([tool("kubectl"), "--kubeconfig", server.kubeconfig, ...words.split(" ")], input);
const create = (...items: JsonObject[]) =>
  kubectl("create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
const check = (kubeconfig: string, flags = "") =>
  startCommand(`--kubeconfig ${kubeconfig} migrate check ${flags}`.trim()).ended;

function valuesFile(name: string, values: object): string {
  writeFileSync(join(folder, name), JSON.stringify(values));
  return join(folder, name);
}

const findingsOf = ({ checks }: Report) =>
  checks.flatMap(({ findings }) => findings.map(({ severity, code, subject }) => `${severity} ${code} ${subject}`));

beforeAll(async () => {
  const controlPlane = await startControlPlane(folder);
  ends.push(() => controlPlane.stop());
  server = new ApiServer("Kubernetes", controlPlane.kubeconfig);
  ends.push(() => server.close());
  expect(await check(server.kubeconfig)).toMatchObject({
    code: 1,
    err: expect.stringContaining("found no Agones in this cluster"),
  });

  const chart = await writeStandInChart(join(folder, "agones-"));
  const values = valuesFile("agones.yaml", {
    agones: {
      image: { registry: "us-docker.pkg.dev/agones-images/release", sdk: { memoryLimit: "24Mi" } },
      controller: { replicas: 1, resources: { limits: { memory: "128Mi" } } },
      extensions: { tlsKey: PRIVATE },
    },
  });
  const install = [
    "upgrade",
    "--install",
    "agones",
    chart,
    "-n",
    SYSTEM,
    "--create-namespace",
    "--kubeconfig",
    server.kubeconfig,
  ];
  await run([tool("helm"), ...install]);
  await run([tool("helm3"), ...install, "-f", values]);
  // Without Pods, the webhooks would refuse every object.
  await kubectl("delete validatingwebhookconfigurations,mutatingwebhookconfigurations --all");
  await kubectl("wait crd --all --for condition=Established");
  await kubectl("create namespace eu");
  const buffer = fleetAutoscaler({ type: "Buffer", buffer: { bufferSize: 1, maxReplicas: 5 } });
  const windows = { nodeSelector: { "kubernetes.io/os": "windows" }, containers: [{ name: "duel", image: "duel:3" }] };
  await create(
    fleet({ template: { spec: { template: { spec: windows } } } }),
    buffer,
    { ...buffer, metadata: { name: "events" } },
    {
      apiVersion: "multicluster.agones.dev/v1",
      kind: "GameServerAllocationPolicy",
      metadata: { name: "us", namespace: "eu" },
      spec: {
        priority: 1,
        weight: 1,
        connectionInfo: { namespace: "default", secretName: "us-client", allocationEndpoints: ["us.example.com"] },
      },
    },
    { apiVersion: "v1", kind: "Node", metadata: { name: "win-1", labels: { "kubernetes.io/os": "windows" } } },
  );
  // The server on the Windows node is on the second page.
  const add = async (object: JsonObject) =>
    expect((await server.call("POST", "/apis/agones.dev/v1/namespaces/default/gameservers", object)).status).toBe(201);
  await Promise.all(Array.from({ length: 500 }, (_, at) => add(gameServer({}, { name: `linux-${at}` }))));
  await add({ ...gameServer({}, { name: "standalone" }), status: { nodeName: "win-1" } });

  const page = readFileSync(join(import.meta.dirname, "../../docs/reference/migration.md"), "utf8");
  await kubectl("apply -f -", /```yaml\n(apiVersion: rbac.*?)```/s.exec(page)?.[1]);
  const account = async (name: string) => {
    await kubectl(`create serviceaccount ${name}`);
    await kubectl(
      `create clusterrolebinding ${name} --clusterrole stadion-migrate-check --serviceaccount default:${name}`,
    );
    return accountKubeconfig(server, "default", name, folder);
  };
  await kubectl(`create rolebinding reader -n ${SYSTEM} --role stadion-migrate-check --serviceaccount default:reader`);
  reader = await account("reader");
  withoutSecrets = await account("limited");
  await retry(() => kubectl("auth can-i list nodes --as system:serviceaccount:default:limited"));
});

afterAll(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** The API server's own count of the write requests that reached a handler, apart from its leases and endpoints. */
async function writes(): Promise<string[]> {
  const { body } = await server.call("GET", "/metrics", undefined, { accept: "text/plain" });
  return String(body)
    .split("\n")
    .filter(
      (line) =>
        /^apiserver_request_total\{.*verb="(POST|PUT|PATCH|APPLY|DELETE)/.test(line) &&
        !/resource="(leases|endpoint|apiservices)/.test(line),
    );
}

test("a read-only account gets every finding and no secret, and nothing is written", async () => {
  const before = await writes();
  const [text, json] = [await check(reader), await check(reader, "-o json")];
  expect(before).not.toEqual([]);
  expect(await writes()).toEqual(before);
  const report: Report = JSON.parse(json.out);
  expect(report).toMatchObject({
    result: "blocked",
    namespace: SYSTEM,
    release: { name: "agones", revision: 2, chart: "agones-1.57.0" },
  });
  expect(report.checks.flatMap(({ notChecked }) => notChecked)).toEqual([]);
  expect(findingsOf(report)).toEqual([
    "warning ValueWarning agones.extensions.tlsKey",
    "blocker ValueRefused agones.image.registry",
    "blocker ValueRefused agones.image.sdk.memoryLimit",
    "blocker MemoryLimit agones.controller.resources.limits.memory",
    "blocker PolicySecretUnreadable GameServerAllocationPolicy eu/us",
    "blocker WindowsServers Fleet default/duel",
    "blocker WindowsServers GameServer default/standalone",
    "warning DuplicateAutoscalers Fleet default/duel",
  ]);
  for (const { code, out, err } of [text, json]) {
    expect({ code, err }).toEqual({ code: 8, err: "" });
    expect(out).not.toMatch(new RegExp(`${PRIVATE}|BEGIN|LS0tLS1`));
  }
  expect(text.out).toContain("Not ready to switch: 6 blockers, 2 warnings.");
});

test("exits with 0 once the blockers are resolved, or with 9 if a permission is missing", async () => {
  await kubectl("delete fleet/duel gameserver/standalone");
  const values = valuesFile("stadion.yaml", {
    agones: { image: { registry: "registry.example.com/stadion" }, controller: { replicas: 1 } },
    gameservers: { namespaces: ["default", "eu"] },
  });
  expect(await check(reader, `-f ${values}`)).toMatchObject({
    code: 0,
    out: expect.stringContaining("Ready to switch: 0 blockers, 1 warning."),
  });
  expect(await check(withoutSecrets, `-f ${values}`)).toMatchObject({
    code: 9,
    out: expect.stringMatching(
      /certificates: incomplete\n {2}Not checked: needs permission to get secrets in namespace agones-system\n/,
    ),
  });
});
