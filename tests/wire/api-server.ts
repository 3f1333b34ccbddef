/** The API server of one cluster, on a socket. It logs the programs' calls, and lets a test respond in its place. */
import type { AddressInfo } from "node:net";
import type { ApiHandler, ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import type { StatusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { createApiListener, statusResponse } from "#net/http/api-listener.ts";
import { listen } from "#net/http/listen.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";

export interface ApiCall {
  readonly verb: string;
  readonly resource: string;
  readonly body: string;
}

/** Returns the error to respond with, or nothing to let the call through. */
export type Fault = (call: ApiCall) => StatusError | undefined | Promise<StatusError | undefined>;

export interface ApiServer {
  readonly port: number;
  /** Its calls are not logged, and meet no faults. */
  readonly client: Client;
  /** By namespace. */
  readonly faults: Map<string, Fault>;
  callsIn(namespace: string): readonly ApiCall[];
  close(): Promise<void>;
}

const NAMESPACED = /\/namespaces\/([^/]+)\/([^/]+)(\/.+)?$/;
const VERBS: Readonly<Record<string, string>> = { POST: "create", PUT: "update" };

export async function openApiServer({ key, certificate }: KeyAndCertificate): Promise<ApiServer> {
  const api = await openTestApi({ clock, random: Math.random });
  const faults = new Map<string, Fault>();
  const calls = new Map<string, ApiCall[]>();
  const callsIn = (namespace: string): ApiCall[] => calls.getOrInsert(namespace, []);
  const handler: ApiHandler = async (request: ApiRequest): Promise<ApiResponse> => {
    const { method, path, body } = request;
    const [, namespace, resource, name] = NAMESPACED.exec(path) ?? [];
    if (!namespace || !resource) return api.handler(request);
    const verb = method === "GET" && !name ? "list" : (VERBS[method] ?? method.toLowerCase());
    const call = { verb, resource, body: body instanceof Uint8Array ? Buffer.from(body).toString() : "" };
    callsIn(namespace).push(call);
    const error = await faults.get(namespace)?.(call);
    return error ? statusResponse(error.status) : api.handler(request);
  };
  const guard = () => ({ username: "stadion", groups: ["system:masters"] });
  const listener = createApiListener(handler, { guard, tls: { key, cert: certificate }, clock, log });
  await listen(listener.server, { host: "127.0.0.1", port: 0 });
  return {
    port: (listener.server.address() as AddressInfo).port,
    client: api.client,
    faults,
    callsIn,
    close: async () => {
      await listener.close();
      await api.close();
    },
  };
}
