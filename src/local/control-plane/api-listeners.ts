import { readFile } from "node:fs/promises";
import { BoundSocket } from "node:net";
import { join } from "node:path";
import type { ApiHandler } from "#api/meta/exchange.ts";
import { statusError } from "#api/meta/status.ts";
import { createHttpServer } from "#local-kube/apiserver/http-server.ts";
import { statusResponse } from "#net/http/api-listener.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { apiCertificate } from "./api-certificate.ts";
import { apiToken } from "./api-token.ts";

export interface ApiListenersOptions {
  readonly dataDir: string;
  readonly apiPort: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The API's listeners. Requests that arrive before `serve` wait for it. */
export interface ApiListeners {
  serve(handler: ApiHandler): void;
  /** Resolves once the port is bound. Rejects with the system's error, such as `EADDRINUSE`. */
  readonly bound: Promise<BoundSocket>;
  /** The address clients use, once it is open. Rejects with the system's error of a listener. */
  readonly address: Promise<string>;
  /** Waiting requests get ServiceUnavailable. */
  close(): Promise<void>;
}

const HOST = "127.0.0.1";

/**
 * The inclusive range for automatically chosen ports. It is below the ephemeral range, so that no outgoing connection takes the
 * port while the control plane restarts.
 */
const CHOSEN = { first: 30_000, last: 32_000 };
const MAX_CHOICES = 100;

/** Call this before the API server is ready, so that early clients wait instead of failing and backing off. */
export function openListeners(options: ApiListenersOptions): ApiListeners {
  const { dataDir, log, clock } = options;
  const serving = Promise.withResolvers<ApiHandler>();
  const token = apiToken(dataDir);
  const listeners = createHttpServer(async (request) => (await serving.promise)(request), { token, log, clock });
  const socket = listeners.listenSocket(join(dataDir, "api.sock"));
  const bound = bindPort(options);
  const tls = bound.then(() => apiCertificate(dataDir, [HOST], clock));
  const listenOn = async (port: BoundSocket): Promise<number> =>
    listeners.listenTcp({ host: HOST, port, tls: await tls });
  // A failure before listening exits the process, which releases the bound port.
  const port = bound.then(listenOn).catch((error: NodeJS.ErrnoException) =>
    // Linux lets a second cluster bind the same port until one of them listens.
    error.code === "EADDRINUSE" ? bindPort(options).then(listenOn) : Promise.reject(error),
  );
  const address = Promise.all([port, socket]).then(([opened]) => `https://${HOST}:${opened}`);
  for (const each of [token, bound, tls, address]) each.catch(() => {});
  return {
    serve: serving.resolve,
    bound,
    address,
    close: async () => {
      // A listener that is still opening would otherwise stay open.
      await Promise.allSettled([socket, port]);
      const { status } = statusError("ServiceUnavailable", "the API server is stopping");
      serving.resolve(async () => statusResponse(status));
      await listeners.close();
    },
  };
}

/** Binds the first free candidate. Rejects with the system's error. */
async function bindPort({ dataDir, apiPort }: ApiListenersOptions): Promise<BoundSocket> {
  const ports = apiPort === 0 ? await choices(dataDir) : [apiPort];
  for (const [at, port] of ports.entries()) {
    try {
      return new BoundSocket({ host: HOST, port });
    } catch (error) {
      if (at === ports.length - 1 || (error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
  throw new TypeError("no port to bind");
}

/** Candidate ports: first the one in the kubeconfig, which clients may have read, then random ones. */
async function choices(dataDir: string): Promise<readonly number[]> {
  const kubeconfig = await readFile(join(dataDir, "kubeconfig"), "utf8").catch(() => "");
  const [, former] = /"server": "https:\/\/127\.0\.0\.1:(\d+)"/.exec(kubeconfig) ?? [];
  return [...(former === undefined ? [] : [Number(former)]), ...randomPorts()];
}

/** Candidates for a listener that can have any port. */
export function randomPorts(): number[] {
  return Array.from(
    { length: MAX_CHOICES },
    () => CHOSEN.first + Math.floor(Math.random() * (CHOSEN.last - CHOSEN.first + 1)),
  );
}
