/** A read-only API server with one Ready fleet, for cluster sizes that would take a real one too long to create. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { stringifyJson } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { kubeconfigText } from "#tests/kubernetes/rig/kubeconfig.ts";
import { cloudNode, readyServer, runningStatus, SERVERS_PER_NODE } from "./objects.ts";

const HOST = "127.0.0.1";
const POD_OPTIONS = { gates: featureGates(), version: "0.1.0", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };
const uid = (index: number): string => `00000000-0000-4000-8000-${`${index}`.padStart(12, "0")}`;
const SET = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "arena-1", uid: uid(0), controller: true };

function server(index: number): GameServer {
  const { metadata, status, ...rest } = readyServer(index);
  const addresses = [...(status?.addresses ?? []), { type: "PodIP", address: "10.128.0.2" } as const];
  return {
    ...rest,
    metadata: { ...metadata, uid: uid(index + 1), ownerReferences: [SET] },
    status: { ...status, addresses },
  };
}

/** Pods past the last game server belong to other workloads. */
function pod(index: number, servers: number): KubeObject {
  const { metadata, spec, ...rest } = buildPod(server(index), POD_OPTIONS);
  const node = Math.floor(index / SERVERS_PER_NODE);
  const other = index >= servers && { labels: { app: "web" }, ownerReferences: [] };
  const built = { ...rest, metadata: { ...metadata, ...other }, spec: { ...spec, nodeName: `node-${node}` } };
  return { ...built, status: runningStatus(built, node, index % SERVERS_PER_NODE) } as KubeObject;
}

/** Every field's name, as in `managedFields`. */
const fieldSet = (value: unknown): object =>
  typeof value === "object" && value !== null
    ? Object.fromEntries(Object.entries(value).map(([name, member]) => [`f:${name}`, fieldSet(member)]))
    : {};

export class MockApi implements Disposable {
  readonly #servers: number;
  readonly #otherPods: number;
  readonly #watches = new Map<ServerResponse, URL>();
  #close = (): void => {};
  #version = 1;

  private constructor(servers: number, otherPods: number) {
    this.#servers = servers;
    this.#otherPods = otherPods;
  }

  /** Listens on loopback, and writes a kubeconfig to the given path. */
  static async open(kubeconfig: string, servers: number, otherPods: number): Promise<MockApi> {
    const api = new MockApi(servers, otherPods);
    const tls = await selfSignedCertificate({ commonName: "mock", names: ["localhost"], addresses: [HOST], clock });
    const listener = createServer({ cert: tls.certificate, key: tls.key }, (request, response) =>
      api.#respond(request, response),
    );
    await once(listener.listen(0, HOST), "listening");
    api.#close = () => listener.close().closeAllConnections();
    const { port } = listener.address() as AddressInfo;
    writeFileSync(kubeconfig, kubeconfigText(`https://${HOST}:${port}`, "token", tls.certificate));
    return api;
  }

  /** Sends every watch a new version of each of its objects. */
  async updateAll(): Promise<void> {
    this.#version++;
    for (const [response, url] of this.#watches) {
      const { count, text } = this.#collection(url);
      for (let index = 0; index < count; index++)
        if (!response.write(`{"type":"MODIFIED","object":${text(index)}}\n`)) await once(response, "drain");
    }
  }

  /** Changes every object and expires every watch, so that clients list again. */
  expireWatches(): void {
    this.#version++;
    const object = { apiVersion: "v1", kind: "Status", status: "Failure", reason: "Expired", code: 410 };
    for (const response of this.#watches.keys()) response.end(`${JSON.stringify({ type: "ERROR", object })}\n`);
  }

  #collection({ pathname, searchParams }: URL): { count: number; text: (index: number) => string } {
    const servers = this.#servers;
    // The programs use only one Pod selector, which is for game servers.
    const pods = servers + (searchParams.has("labelSelector") ? 0 : this.#otherPods);
    const collections: Record<string, readonly [number, (index: number) => KubeObject]> = {
      gameservers: [servers, server],
      pods: [pods, (index) => pod(index, servers)],
      nodes: [Math.ceil(servers / SERVERS_PER_NODE), cloudNode],
    };
    const [count, build] = collections[pathname.split("/").at(-1) ?? ""] ?? [0, server];
    const text = (index: number): string => {
      const object = build(index);
      const managedFields = [{ manager: "mock", operation: "Update", fieldsV1: fieldSet(object) }];
      const metadata = { uid: uid(index), ...object.metadata, resourceVersion: `${this.#version}`, managedFields };
      return stringifyJson({ ...object, metadata });
    };
    return { count, text };
  }

  #respond(request: IncomingMessage, response: ServerResponse): void {
    const url = new URL(request.url ?? "", `https://${HOST}`);
    response.writeHead(request.method === "GET" ? 200 : 405, { "content-type": "application/json" });
    if (url.pathname.includes("/customresourcedefinitions/")) {
      response.end(JSON.stringify({ metadata: {}, status: { conditions: [{ type: "Established", status: "True" }] } }));
      return;
    }
    if (url.searchParams.has("watch")) {
      this.#watches.set(response, url);
      response.on("close", () => this.#watches.delete(response)).flushHeaders();
      return;
    }
    const { count, text } = this.#collection(url);
    const start = Number(url.searchParams.get("continue"));
    const end = Math.min(count, start + (Number(url.searchParams.get("limit")) || count));
    const metadata = JSON.stringify({
      resourceVersion: `${this.#version}`,
      ...(end < count && { continue: `${end}` }),
    });
    const items = Array.from({ length: end - start }, (_, offset) => text(start + offset));
    response.end(`{"apiVersion":"v1","kind":"List","metadata":${metadata},"items":[${items.join()}]}`);
  }

  [Symbol.dispose](): void {
    this.#close();
  }
}
