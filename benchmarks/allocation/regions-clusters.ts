/** The three local clusters of the `regions` benchmark, and the failures of the preferred one. */
import { createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo, Server } from "node:net";
import { join } from "node:path";
import { createServer as createTlsServer } from "node:tls";
import { notUpdated } from "#allocation/failure.ts";
import { refused } from "#allocation/outcome.ts";
import { openAllocatorService } from "#allocation/serve/allocator-service.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Client } from "#kube/client.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { Child, waitFor } from "#tests/kubernetes/rig/child.ts";
import { readKubeconfig } from "#tests/process-harness/api.ts";
import { RunningCluster, START } from "../cluster.ts";
import { benchmarkServer, msPerOperation } from "./allocator-load.ts";
import { FaultyLink } from "./regions-link.ts";

const YEAR_MS = 365 * 86_400_000;

export interface Site {
  readonly name: string;
  readonly dataDir: string;
  readonly client: Client;
  readonly allocatorPort: number;
}

export interface Clusters {
  /** Receives the requests, and is the last choice. */
  readonly home: Site;
  readonly preferred: Site;
  readonly second: Site;
  /** The allocator of the preferred cluster. It is a program of its own, as on Kubernetes, so it can lose its API server. */
  readonly allocatorPort: number;
  /** From that allocator to its API server. */
  readonly apiLink: FaultyLink;
  /** The ports of broken allocators that have the preferred cluster's identity. */
  readonly standIns: { readonly silent: number; readonly failing: number; readonly expired: number };
}

/** `link` leads from the home cluster to the preferred allocator. Restoring both links ends each failure. */
export const FAILURES = {
  refused: (link) => link.refuse(),
  "silent-before-tls": (link) => link.silence(),
  "silent-after-tls": (link, { standIns }) => link.divert(standIns.silent),
  slow: (link) => link.delayResponses(2000),
  errors: (link, { standIns }) => link.divert(standIns.failing),
  "expired-certificate": (link, { standIns }) => link.divert(standIns.expired),
  "api-refused": (_, { apiLink }) => apiLink.refuse(),
  "api-silent": (_, { apiLink }) => apiLink.silence(),
} satisfies Record<string, (link: FaultyLink, clusters: Clusters) => void>;

/** Starts the programs of `checkout`. The home cluster has policies for itself and the second cluster. */
export async function startClusters(
  checkout: string,
  folder: string,
  cleanUp: AsyncDisposableStack,
): Promise<Clusters> {
  const start = async (name: string, ...flags: readonly string[]): Promise<Site> => {
    const command = [...START, "--no-quick-start", "--allocator-port=0", "--metrics-port=0", ...flags];
    const { dataDir } = cleanUp.use(await RunningCluster.start(command, join(folder, name), checkout));
    const { client, close } = connect(dataDir, clock);
    cleanUp.defer(close);
    return { name, dataDir, client, allocatorPort: portOf((await readEndpoints(dataDir))?.allocatorUrl ?? "") };
  };
  const home = await start("home");
  const preferred = await start("preferred", "--allocator-mtls");
  const second = await start("second", "--allocator-mtls");
  for (const site of [preferred, second]) await addClientSecret(home, site);
  await addPolicy(home, "second", 2, { secretName: second.name, port: second.allocatorPort });
  await addPolicy(home, "home", 3);

  const kubeconfig = join(preferred.dataDir, "kubeconfig");
  const { server } = readKubeconfig(kubeconfig);
  const apiLink = cleanUp.use(await FaultyLink.open(portOf(server)));
  const identity = await issueCertificate(preferred, clock.now());
  const files = {
    kubeconfig: readFileSync(kubeconfig, "utf8").replace(server, `https://127.0.0.1:${apiLink.port}`),
    "cert-file": identity.certificate,
    "key-file": identity.key,
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content, { mode: 0o600 });
  const command = [
    join(checkout, "dist", "allocator.mjs"),
    ...Object.keys(files).map((name) => `--${name}=${join(folder, name)}`),
    `--client-ca-dir=${join(preferred.dataDir, "allocator", "client-ca")}`,
    "--listen-address=127.0.0.1",
    "--grpc-port=0",
    "--health-http-port=0",
  ];
  const allocator = cleanUp.adopt(new Child("allocator", process.execPath, command, folder), (each) => each.stop());
  const port = await waitFor(() => /"grpcPort":([1-9]\d*)/.exec(allocator.output)?.[1], {
    children: [allocator],
    within: 30_000,
  });

  const standIns = {
    silent: await openSilent(identity, cleanUp),
    failing: await openFailing(identity, cleanUp),
    expired: await openSilent(await issueCertificate(preferred, clock.now() - 11 * YEAR_MS), cleanUp),
  };
  return { home, preferred, second, allocatorPort: Number(port), apiLink, standIns };
}

/** Without `remote`, the policy names the home cluster itself. */
export async function addPolicy(
  { client }: Site,
  name: string,
  priority: number,
  remote?: { readonly secretName: string; readonly port: number },
): Promise<void> {
  const connection = remote && { secretName: remote.secretName, allocationEndpoints: [`127.0.0.1:${remote.port}`] };
  await client.create(GAMESERVERALLOCATIONPOLICIES, {
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name, namespace: "default" },
    spec: { priority, weight: 1n, connectionInfo: { clusterName: name, namespace: "default", ...connection } },
  });
}

export const serversOf = async ({ client }: Site): Promise<readonly GameServer[]> =>
  (await client.list(GAMESERVERS, { namespace: "default" })).items;

/** Adds development servers, which have no process, until `count` are Ready. Their names start with the cluster's. */
export async function refill(site: Site, count: number): Promise<void> {
  const servers = await serversOf(site);
  const missing = count - servers.filter(({ status }) => status?.state === "Ready").length;
  await msPerOperation(missing, 8, (offset) => {
    const server = benchmarkServer("ready", servers.length + offset);
    const metadata = { ...server.metadata, name: `${site.name}-${server.metadata.name}` };
    return site.client.create(GAMESERVERS, { ...server, metadata });
  });
}

const portOf = (url: string): number => Number(new URL(url).port);
const allocatorFile = ({ dataDir }: Site, name: string): Buffer => readFileSync(join(dataDir, "allocator", name));

async function addClientSecret(home: Site, remote: Site): Promise<void> {
  const encoded = (name: string): string => allocatorFile(remote, name).toString("base64");
  await home.client.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: remote.name, namespace: "default" },
    data: { "tls.crt": encoded("client.crt"), "tls.key": encoded("client.key"), "ca.crt": encoded("ca.crt") },
  });
}

/** A server certificate from the cluster's CA, valid for ten years. */
function issueCertificate(site: Site, issuedAt: number): Promise<KeyAndCertificate> {
  const privateKey = createPrivateKey(allocatorFile(site, "ca.key"));
  const issuer = { subject: { commonName: "stadion-allocator-ca" }, privateKey };
  const subject = { commonName: "allocator", addresses: ["127.0.0.1"] };
  return createCertificate({ profile: "leaf", subject, issuer, issuedAt });
}

/** Completes the TLS handshake and sends nothing. */
async function openSilent({ key, certificate }: KeyAndCertificate, cleanUp: AsyncDisposableStack): Promise<number> {
  const server: Server = createTlsServer({ key, cert: certificate, ALPNProtocols: ["h2"] }, (socket) =>
    socket.on("error", () => {}).resume(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanUp.defer(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Passes gRPC health checks and fails every allocation, as when an admission webhook refuses all updates. */
async function openFailing(current: KeyAndCertificate, cleanUp: AsyncDisposableStack): Promise<number> {
  const service = await openAllocatorService({
    allocate: async () => refused(notUpdated(undefined)),
    gates: featureGates(),
    host: "127.0.0.1",
    grpcPort: 0,
    tls: { certificate: { current, onChange: () => {} } },
    clock,
    log,
  });
  cleanUp.defer(() => service.close(0));
  return service.grpcPort ?? 0;
}
