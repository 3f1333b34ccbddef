/** Two clusters with the built programs, and a stand-in for a third that runs Agones. All listen on loopback. */
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { type ClientHttp2Session, connect, createSecureServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Code, ConnectError } from "@connectrpc/connect";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import { inject, onTestFinished } from "vitest";
import { ALLOCATORTOKENS, TOKEN_PREFIX } from "#api/allocation/token.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { listen } from "#net/http/listen.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { AllocationService } from "#proto/gen/allocation/allocation_pb.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";
import { type ApiServer, openApiServer } from "./api-server.ts";

/** Valid in both clusters, but only for the namespace `other`. */
export const OTHER_TOKEN = TOKEN_PREFIX + "1".repeat(64);
export const UNKNOWN_TOKEN = TOKEN_PREFIX + "2".repeat(64);

/** One certificate serves every listener and client. */
export interface Credentials extends KeyAndCertificate {
  readonly ca: string;
}

export interface Clusters {
  readonly credentials: Credentials;
  /** The cluster that receives the requests, and the one that it forwards to. */
  readonly home: ApiServer;
  readonly away: ApiServer;
  /** Nothing listens on `closed`. */
  readonly ports: Readonly<Record<"away" | "processor" | "agones" | "closed", number>>;
}

export class Listener {
  readonly program: Program;
  readonly port: number;
  readonly #credentials: Credentials;
  #session: ClientHttp2Session | undefined;
  #skips = 0;

  constructor(program: Program, port: number, credentials: Credentials) {
    this.program = program;
    this.port = port;
    this.#credentials = credentials;
  }

  get session(): ClientHttp2Session {
    this.#session ??= this.connect();
    return this.#session;
  }

  connect({ hasCertificate = true } = {}): ClientHttp2Session {
    const { ca, key, certificate: cert } = this.#credentials;
    const options = { ca, maxSessionMemory: 100, ...(hasCertificate && { key, cert }) };
    // A broken connection also fails its requests.
    const session = connect(`https://127.0.0.1:${this.port}`, options).on("error", () => {});
    onTestFinished(() => session.destroy());
    return session;
  }

  /** Ends the time for retries of every request in the program. */
  async skipTime(): Promise<void> {
    this.program.signal("SIGUSR2");
    await this.program.prints(new RegExp(`time skip ${++this.#skips}\n`));
  }
}

export interface Programs {
  readonly allocator: Listener;
  readonly extensions: Listener;
  readonly processor: Listener;
  /** The processor's clients. */
  readonly processorAllocator: Listener;
  readonly processorExtensions: Listener;
  /** The other cluster's allocator. */
  readonly away: Listener;
  /** Kills the processor and starts another on its port. `processor` remains the old one. */
  crashProcessor(): Promise<void>;
}

export async function openClusters(): Promise<Clusters> {
  const authority = await createAuthority({ commonName: "wire", clock });
  const issued = await authority.issue({ commonName: "wire", addresses: ["127.0.0.1"] });
  const credentials = { ...issued, ca: authority.certificate };
  const [home, away] = [await openApiServer(issued), await openApiServer(issued)];
  for (const { client, close } of [home, away]) {
    onTestFinished(close);
    await client.create(ALLOCATORTOKENS, {
      apiVersion: "stadion.dev/v1",
      kind: "AllocatorToken",
      metadata: { name: "other" },
      spec: { sha256: hash("sha256", OTHER_TOKEN), namespaces: ["other"] },
    });
  }
  await home.client.create(CONFIG_MAPS, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "kube-system", name: "extension-apiserver-authentication" },
    data: { "requestheader-client-ca-file": credentials.ca },
  });
  const free = new Set<number>();
  while (free.size < 3) free.add(await freePort());
  const [awayPort = 0, processor = 0, closed = 0] = free;
  const ports = { away: awayPort, processor, closed, agones: await openAgones(issued) };
  return { credentials, home, away, ports };
}

/** It has a server for the fleet of any request, and reports contention for a request that sets the label `contended`. */
async function openAgones({ key, certificate: cert }: KeyAndCertificate): Promise<number> {
  const handler = connectNodeAdapter({
    routes: (router) =>
      router.service(AllocationService, {
        allocate: ({ gameServerSelectors, metadata }) => {
          if (metadata?.labels.contended)
            throw new ConnectError("too many concurrent requests have overwhelmed the system", Code.Aborted);
          if (!gameServerSelectors[0]?.matchLabels["agones.dev/fleet"])
            throw new ConnectError("there is no available GameServer to allocate", Code.ResourceExhausted);
          return { gameServerName: "agones-1", address: "10.0.0.2", ports: [{ name: "play", port: 7000 }] };
        },
      }),
  });
  const server = createSecureServer({ key, cert }, handler);
  await listen(server, { host: "127.0.0.1", port: 0 });
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Objects that exist before this call are in the programs' caches when it resolves. */
export async function startPrograms({ credentials, home, away, ports }: Clusters): Promise<Programs> {
  const folder = mkdtempSync(join(inject("runFolder"), "wire-"));
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  mkdirSync(join(folder, "client-ca"));
  const ca = write("client-ca/ca.crt", credentials.ca);
  const kubeconfig = ({ port }: ApiServer): string =>
    write(
      `kubeconfig-${port}`,
      JSON.stringify({
        "current-context": "wire",
        contexts: [{ name: "wire", context: { cluster: "wire", user: "wire" } }],
        clusters: [{ name: "wire", cluster: { server: `https://127.0.0.1:${port}`, "certificate-authority": ca } }],
        users: [{ name: "wire", user: { token: "unchecked" } }],
      }),
    );
  const common = {
    KUBECONFIG: kubeconfig(home),
    LISTEN_ADDRESS: "127.0.0.1",
    CERT_FILE: write("tls.crt", credentials.certificate),
    KEY_FILE: write("tls.key", credentials.key),
    CLIENT_CA_DIR: join(folder, "client-ca"),
    ALLOCATOR_TOKENS: "true",
    CLOUD_PRODUCT: "generic",
    HTTP_PORT: "0",
    HEALTH_HTTP_PORT: "0",
    GRPC_PORT: "0",
    WEBHOOK_PORT: "0",
    MAX_WAITING_ALLOCATIONS: "1",
    // Scenarios that run together must not queue behind each other.
    MAX_ALLOCATION_WRITES: "100",
    API_SERVER_QPS: "10000",
    API_SERVER_QPS_BURST: "10000",
  };
  const start = async (name: string, env: Readonly<Record<string, string>> = {}): Promise<Listener> => {
    const args = ["--import", join(import.meta.dirname, "skip-time.mjs"), join(ROOT, "dist", `${name}.mjs`)];
    const program = new Program(process.execPath, args, { env: { ...common, ...env } });
    onTestFinished(() => program[Symbol.asyncDispose]());
    const started = /.*(allocator is serving|processor is ready|extensions server is listening).*\n/;
    await program.prints(started);
    const { grpcPort, webhookPort } = JSON.parse(started.exec(program.out)?.[0] ?? "");
    return new Listener(program, grpcPort ?? webhookPort, credentials);
  };
  const processorPort = String(ports.processor);
  const viaProcessor = {
    FEATURE_GATES: "ProcessorAllocator=true",
    PROCESSOR_GRPC_ADDRESS: "127.0.0.1",
    PROCESSOR_GRPC_PORT: processorPort,
  };
  const startProcessor = (): Promise<Listener> => start("processor", { GRPC_PORT: processorPort });
  const awayPort = String(ports.away);
  // The other cluster starts before the programs that probe it.
  const [awayAllocator, processorAllocator, processorExtensions] = await Promise.all([
    start("allocator", { KUBECONFIG: kubeconfig(away), HTTP_PORT: awayPort, GRPC_PORT: awayPort }),
    start("allocator", viaProcessor),
    start("extensions", viaProcessor),
  ]);
  const [allocator, extensions, processor] = await Promise.all([
    start("allocator"),
    start("extensions"),
    startProcessor(),
  ]);
  for (const { program } of [processorAllocator, processorExtensions])
    await program.prints(/connected to the processor/);
  const crashProcessor = async (): Promise<void> => {
    await processor.program[Symbol.asyncDispose]();
    await startProcessor();
  };
  return {
    allocator,
    extensions,
    processor,
    processorAllocator,
    processorExtensions,
    away: awayAllocator,
    crashProcessor,
  };
}
