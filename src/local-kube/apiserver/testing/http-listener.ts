/** The API server behind real sockets, for tests. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { createHttpServer, type HttpServer } from "../http-server.ts";
import { startTestServer, type TestOptions, type TestServer } from "./test-server.ts";

export const TOKEN = "correct-horse";

export interface HttpListener {
  readonly server: TestServer;
  readonly http: HttpServer;
  /** Base address of the TCP port. */
  readonly url: string;
  readonly port: number;
  readonly socketPath: string;
  readonly folder: string;
}

/** Listens on a TCP port and on a Unix socket in a temporary folder until the test ends. */
export async function openHttpListener(options: TestOptions = {}): Promise<HttpListener> {
  const server = await startTestServer(options);
  const folder = await mkdtemp(join(tmpdir(), "stadion-api-"));
  const socketPath = join(folder, "api.sock");
  const http = createHttpServer(server.handler, { token: TOKEN, log: silentLogger });
  onTestFinished(async () => {
    await http.close();
    await rm(folder, { recursive: true, force: true });
  });
  const port = await http.listenTcp({ host: "127.0.0.1", port: 0 });
  await http.listenSocket(socketPath);
  return { server, http, url: `http://127.0.0.1:${port}`, port, socketPath, folder };
}

/** Opens a TLS port, because clients send tokens only over TLS. Returns a kubeconfig's `cluster` for it. */
export async function listenTls({
  http,
}: HttpListener): Promise<Record<"server" | "certificate-authority-data", string>> {
  const addresses = ["127.0.0.1"];
  const tls = await selfSignedCertificate({ commonName: "stadion", names: [], addresses, clock: systemClock });
  const port = await http.listenTcp({ host: "127.0.0.1", port: 0, tls });
  return {
    server: `https://127.0.0.1:${port}`,
    "certificate-authority-data": Buffer.from(tls.certificate).toString("base64"),
  };
}
