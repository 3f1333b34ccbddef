/** The servers that a build talks to. They listen in the cluster's network, which has no route to the outside. */
import { once } from "node:events";
import { cpSync, createReadStream, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Program } from "#tests/process-harness/program.ts";
import { NODE_ADDRESS, type Sandbox } from "../pod-cluster/sandbox.ts";
import { FOLDERS } from "./tools.ts";

export const PRIVATE_HOST = `${NODE_ADDRESS}:5000`;
export const USER = "studio";
export const PASSWORD = "correct horse";
const BCRYPT_OF_PASSWORD = "$2b$04$abcdefghijklmnopqrstuujydOTSfIH/d5oUHpsygqV5X9xJLQc6e";

/** Takes the place of Docker Hub. */
export const MIRROR_HOST = "127.0.0.1:5001";

async function startRegistry(folder: string, name: string, settings: object): Promise<Program> {
  const config = join(folder, `${name}.json`);
  const storage = { filesystem: { rootdirectory: join(folder, name) } };
  writeFileSync(
    config,
    JSON.stringify({ version: "0.1", log: { accesslog: { disabled: true } }, storage, ...settings }),
  );
  const registry = new Program(join(FOLDERS.debian, "usr/bin/docker-registry"), ["serve", config]);
  await registry.prints(/listening on/);
  return registry;
}

export const startMirror = (folder: string): Promise<Program> =>
  startRegistry(folder, "mirror", { http: { addr: MIRROR_HOST } });

/** Requires TLS and the password. The first node trusts its certificate. */
export function startPrivateRegistry(folder: string, sandbox: Sandbox): Promise<Program> {
  cpSync(sandbox.path("pki", "ca.crt"), sandbox.path("certs.d", PRIVATE_HOST, "ca.crt"));
  const path = join(folder, "htpasswd");
  writeFileSync(path, `${USER}:${BCRYPT_OF_PASSWORD}\n`);
  const tls = { certificate: sandbox.path("pki", "server.crt"), key: sandbox.path("pki", "server.key") };
  return startRegistry(folder, "private", {
    http: { addr: PRIVATE_HOST, tls },
    auth: { htpasswd: { realm: "games", path } },
  });
}

interface CachedResponse {
  readonly key: string;
  readonly path: string;
  readonly metadata: { readonly url: string; readonly resHeaders: Readonly<Record<string, string>> };
}

/** Serves the responses in npm's cache as an npm registry. */
export async function serveNpmCache(): Promise<{ readonly url: string } & AsyncDisposable> {
  const cacache = createRequire(join(FOLDERS.npm, "package", "package.json"))("cacache");
  const entries = Object.values<CachedResponse>(await cacache.ls(join(FOLDERS.npm, "cache", "_cacache")));
  const responses = entries.filter(({ key }) => key.startsWith("make-fetch-happen:"));
  const byPath = new Map(responses.map((cached) => [new URL(cached.metadata.url).pathname, cached]));
  const server = createServer(({ url = "" }, response) => {
    const cached = byPath.get(url);
    // The cache keeps a response's Content-Encoding, but stores the decoded body.
    const { "content-encoding": _, ...headers } = cached?.metadata.resHeaders ?? {};
    if (cached) createReadStream(cached.path).pipe(response.writeHead(200, headers));
    else response.writeHead(404).end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
