/**
 * The allocator service as programs: in `stadion start`, and the allocator and processor of a Kubernetes cluster.
 * @module-tag slow
 */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, get } from "node:http";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { DEFAULT_ALLOCATOR_PORT, type ServiceEndpoints } from "#local/service-endpoints.ts";
import { intermediateCa } from "#net/testing/intermediate-ca.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type ClientTls, GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { Cluster, ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";

const cluster = useCluster();
/** Keeps matching after an allocation, so that tests do not run out of servers. */
const ANY = { namespace: "default", gameServerSelectors: [{ gameServerState: 1 as const }, {}] };
const endpointsOf = async (of: Cluster): Promise<ServiceEndpoints> => JSON.parse(await of.stadion("status -o json"));
const portOf = (url: string): number => Number(new URL(url).port);

let endpoints: ServiceEndpoints;
beforeAll(async () => {
  endpoints = await endpointsOf(cluster);
});

function launch(name: string, env: Readonly<Record<string, string | number | boolean>>): Program {
  const all = {
    KUBECONFIG: cluster.kubeconfig,
    LISTEN_ADDRESS: "127.0.0.1",
    HEALTH_HTTP_PORT: 0,
    HTTP_PORT: 0,
    ...env,
  };
  const program = new Program(process.execPath, [join(ROOT, "dist", `${name}.mjs`)], {
    env: Object.fromEntries(Object.entries(all).map(([key, value]) => [key, String(value)])),
  });
  onTestFinished(() => program[Symbol.asyncDispose]());
  return program;
}

async function portsOf(allocator: Program): Promise<{ httpPort: number; grpcPort: number; healthPort: number }> {
  await allocator.prints(/allocator is serving"}/);
  return JSON.parse(/.*allocator is serving.*/.exec(allocator.out)?.[0] ?? "");
}

/** Whether gRPC and REST each allocate on a new connection. */
async function allocates(port: number, tls?: ClientTls): Promise<boolean[]> {
  using client = new GrpcClient(port, tls);
  const results = await Promise.allSettled([
    client.allocate(ANY),
    postAllocation(port, ANY, { tls }).then(({ body }) => body),
  ]);
  return results.map((result) => result.status === "fulfilled" && result.value.source === "local");
}

test("stadion start serves the allocator and metrics, and returns 403 for a foreign Origin or Host", async () => {
  const { allocatorUrl, metricsUrl } = endpoints;
  expect(await allocates(portOf(allocatorUrl))).toEqual([true, true]);
  for (const [query, fields, status] of [
    ["?dryRun=All", {}, 200],
    ["?dryRun=All", { gameServerSelectors: [{ matchLabels: { mode: "none" } }] }, 429],
    ["", { idempotencyKey: "unknown", confirm: true }, 400],
  ] as const) {
    const body = JSON.stringify({ ...ANY, ...fields });
    expect((await fetch(`${allocatorUrl}/gameserverallocation${query}`, { method: "POST", body })).status).toBe(status);
  }
  const metrics = await (await fetch(metricsUrl)).text();
  expect(metrics.match(/^agones_gameserver_allocations_duration_seconds_count.* [1-9]\d*$/gm)).toHaveLength(1);
  expect(metrics).toMatch(/^agones_gameserver_allocations_duration_seconds_count.*status="Allocated".* 2$/m);
  expect(metrics).toMatch(/^agones_gameservers_count.*type="Allocated"/m);
  expect(metrics).toMatch(/^stadion_local_cluster 1$/m);
  for (const url of [allocatorUrl, metricsUrl]) {
    expect(cluster.supervisor.out).toContain(url);
    expect((await fetch(url, { headers: { origin: "https://example.com" } })).status).toBe(403);
  }
  expect(await postAllocation(portOf(allocatorUrl), ANY, { headers: { host: "example.com" } })).toMatchObject({
    status: 403,
  });
});

test("--allocator-allowed-hosts allows a Host on the allocator, but not on the metrics port or as an Origin", {
  tags: "slow",
}, async () => {
  const named = new Cluster();
  onTestFinished(async () => void (await named.end()));
  await named.start("--no-quick-start", "--allocator-allowed-hosts", "Host.Docker.Internal,[fd00::1]");
  const { allocatorUrl, metricsUrl } = await endpointsOf(named);
  const post = (headers: Record<string, string>, url = allocatorUrl) => postAllocation(portOf(url), ANY, { headers });
  const host = "host.docker.internal:8743";
  for (const each of [host, "[fd00::1]:8743", "localhost"]) expect((await post({ host: each })).status).toBe(429);
  expect((await post({ host, origin: "http://host.docker.internal:3000" })).status).toBe(403);
  expect(await post({ host: "host.docker.internal.example.com" })).toMatchObject({
    status: 403,
    body: { message: expect.stringContaining("--allocator-allowed-hosts") },
  });
  const [scrape] = await once(get(metricsUrl, { headers: { host } }), "response");
  expect(scrape.resume().statusCode).toBe(403);
  using client = new GrpcClient(portOf(allocatorUrl), undefined, { "grpc.default_authority": host });
  await expect(client.allocate(ANY)).rejects.toMatchObject({ code: 8 });
});

test("a second cluster rejects a busy --allocator-port, picks a free one by default, and keeps its URL and client certificate across a crash", {
  tags: "slow",
}, async () => {
  const second = new Cluster();
  onTestFinished(async () => void (await second.end()));
  const refused = await second.launch("--allocator-port", String(portOf(endpoints.allocatorUrl))).ended;
  expect(refused.err).toMatch(/in use.*--allocator-port/);

  // Keep it off the default port, which another test file's cluster could take during the crash. That cluster may hold it already.
  const holder = createServer()
    .on("error", () => {})
    .listen(DEFAULT_ALLOCATOR_PORT, "127.0.0.1");
  await second.start("--no-quick-start", "--allocator-mtls").finally(() => holder.close());
  const { allocatorUrl, allocatorCertificates = "" } = await endpointsOf(second);
  const read = (name: string): string => readFileSync(join(allocatorCertificates, name), "utf8");
  const tls = { ca: read("ca.crt"), certificate: read("client.crt"), key: read("client.key") };
  process.kill(second.part("control-plane").pid, "SIGKILL");
  expect(await eventually(() => postAllocation(portOf(allocatorUrl), ANY, { tls }))).toMatchObject({ status: 429 });
  await expect(postAllocation(portOf(allocatorUrl), ANY, { tls: { ca: tls.ca } })).rejects.toThrow(
    /certificate required|hang up|ECONNRESET/,
  );
});

test("the allocator checks client certificates on both protocols, and reloads its files", {
  tags: "slow",
}, async () => {
  const folder = join(cluster.home, "client-ca");
  const [certFile, keyFile] = [join(cluster.home, "tls.crt"), join(cluster.home, "tls.key")];
  const renewServer = async (): Promise<string> => {
    const authority = await createAuthority({ commonName: "server CA", clock });
    const { key, certificate } = await authority.issue({
      commonName: "server",
      names: ["localhost"],
      addresses: ["127.0.0.1"],
    });
    writeFileSync(keyFile, key);
    writeFileSync(certFile, certificate);
    return authority.certificate;
  };
  const root = await createCertificate({ profile: "ca", subject: { commonName: "client CA" }, issuedAt: Date.now() });
  const leaf = {
    profile: "leaf",
    subject: { commonName: "client" },
    issuer: root.signer,
    issuedAt: Date.now(),
  } as const;
  const valid = await createCertificate(leaf);
  const expired = await createCertificate({ ...leaf, issuedAt: Date.UTC(2001, 0) });
  const serverOnly = await createCertificate({ ...leaf, profile: "standalone" });
  const selfSigned = await createCertificate({ ...leaf, issuer: undefined });
  const intermediate = await intermediateCa();
  mkdirSync(folder);
  writeFileSync(join(folder, "broken.crt"), "not PEM");
  writeFileSync(join(folder, "root.crt"), root.certificate);
  writeFileSync(join(folder, "intermediate.pem"), intermediate.authority);
  let ca = await renewServer();
  const allocator = launch("allocator", {
    GRPC_PORT: 0,
    CERT_FILE: certFile,
    KEY_FILE: keyFile,
    CLIENT_CA_DIR: folder,
    READINESS_SHUTDOWN_DURATION: "1h",
  });
  const { grpcPort: port, healthPort } = await portsOf(allocator);

  for (const client of [valid, intermediate.client])
    expect(await allocates(port, { ca, ...client })).toEqual([true, true]);
  for (const client of [{}, expired, serverOnly, selfSigned])
    expect(await allocates(port, { ca, ...client })).toEqual([false, false]);
  expect(await allocates(port)).toEqual([false, false]);

  rmSync(join(folder, "root.crt"));
  writeFileSync(join(folder, "pinned.crt"), selfSigned.certificate);
  ca = await renewServer();
  await eventually(async () => expect(await allocates(port, { ca, ...selfSigned })).toEqual([true, true]));
  expect(await allocates(port, { ca, ...valid })).toEqual([false, false]);

  // Certificates that are listed without their CA.
  const notYetValid = await createCertificate({ ...leaf, issuedAt: Date.now() + 86_400_000 });
  const selfSignedServer = await createCertificate({ ...leaf, profile: "standalone", issuer: undefined });
  const unusable = [expired, notYetValid, serverOnly, selfSignedServer];
  writeFileSync(join(folder, "listed.crt"), [...unusable, valid].map((each) => each.certificate).join(""));
  await eventually(async () => expect(await allocates(port, { ca, ...valid })).toEqual([true, true]));
  const withChain = { ...valid, certificate: valid.certificate + root.certificate };
  expect(await allocates(port, { ca, ...withChain })).toEqual([true, true]);
  const sibling = await createCertificate(leaf);
  const issuedByClient = await createCertificate({ ...leaf, subject: { commonName: "other" }, issuer: valid.signer });
  for (const client of [{}, ...unusable, sibling, issuedByClient])
    expect(await allocates(port, { ca, ...client })).toEqual([false, false]);
  rmSync(join(folder, "listed.crt"));
  await eventually(async () => expect(await allocates(port, { ca, ...valid })).toEqual([false, false]));

  const readiness = async (): Promise<number> => (await fetch(`http://127.0.0.1:${healthPort}/ready`)).status;
  expect(await readiness()).toBe(200);
  allocator.signal("SIGTERM");
  await eventually(async () => expect(await readiness()).toBe(503));
  expect(await allocates(port, { ca, ...selfSigned })).toEqual([true, true]);
});

test("an allocator with separate gRPC and HTTP ports allocates through a processor, and queues requests until a stopped processor is replaced", async () => {
  const port = await freePort();
  const settings = { GRPC_PORT: port, LEADER_ELECTION: true, POD_NAMESPACE: "default" };
  const first = launch("processor", settings);
  const allocator = launch("allocator", {
    GRPC_PORT: await freePort(),
    DISABLE_TLS: true,
    FEATURE_GATES: "ProcessorAllocator=true",
    PROCESSOR_GRPC_ADDRESS: "127.0.0.1",
    PROCESSOR_GRPC_PORT: port,
  });
  const { grpcPort, httpPort } = await portsOf(allocator);
  expect(await allocates(grpcPort)).toEqual([true, false]);
  first.signal("SIGTERM");
  expect((await first.ended).code).toBe(0);
  const queued = allocates(httpPort);
  launch("processor", settings);
  expect(await queued).toEqual([false, true]);
  allocator.signal("SIGTERM");
  expect((await allocator.ended).code).toBe(0);
});

test("extensions reports live but not ready while reading its certificate blocks", async () => {
  const [port, pipe] = [await freePort(), join(cluster.home, "blocked.crt")];
  execFileSync("mkfifo", [pipe]);
  launch("extensions", { HTTP_PORT: port, CLOUD_PRODUCT: "generic", CERT_FILE: pipe, KEY_FILE: pipe });
  expect((await eventually(() => fetch(`http://127.0.0.1:${port}/live`))).status).toBe(200);
  expect((await fetch(`http://127.0.0.1:${port}/ready`)).status).toBe(503);
});
