/** A node SDK server on the in-process API server. The test plays controller and kubelet, and each Pod has a loopback address. */

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { type ClientHttp2Stream, connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod, PodStatus } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type NodeServerOptions, type Ports, runNodeServer } from "#sdkserver/node/node-server.ts";
import { gates, openTestApi } from "#tests/controller-harness/embedded-api.ts";

const POD_OPTIONS = {
  gates,
  version: "1",
  sidecar: { image: "sdk", requestsRateLimit: "0s" },
  nodeSdkHost: () => "sdk",
};

/** Admission allows `reuse` only in a set. */
const IN_SET = {
  ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: "set", controller: true }],
};

export class TestNode {
  readonly clock = new FakeClock();
  readonly stateDir = mkdtempSync(join(tmpdir(), "stadion-node-"));
  client!: Client;
  /** While true, the SDK server's writes do not reach the API. */
  writesFail = false;
  /** The steps in which the clock advances while a REST request waits. */
  stepMs = 0;
  /** The SDK server's requests for GameServers, by verb. */
  readonly requests: string[] = [];
  /** Stops the instance that was started last. */
  stop = async (): Promise<void> => {};
  /** Like `stop`, but leaves the clock to the test. */
  signal = async (): Promise<void> => {};
  #ports: Ports = { grpc: 0, http: 0 };

  static async open(options: Partial<NodeServerOptions> = {}): Promise<TestNode> {
    const node = new TestNode();
    const api = await openTestApi({ clock: node.clock, random: Math.random });
    node.client = api.client;
    onTestFinished(async () => {
      await node.stop();
      await api.close();
      rmSync(node.stateDir, { recursive: true });
    });
    await node.start(options);
    return node;
  }

  async start(options: Partial<NodeServerOptions> = {}): Promise<void> {
    const listening = Promise.withResolvers<Ports>();
    const abort = new AbortController();
    const running = runNodeServer(
      {
        nodeName: "here",
        stateDir: this.stateDir,
        host: "127.0.0.1",
        ports: { grpc: 0, http: 0 },
        gates,
        intervalMs: 0,
        maxConnections: 64,
        callsPerSecond: 100,
        client: withFaults(this.client, ({ verb, resource }) => {
          if (resource === "gameservers") this.requests.push(verb);
          return this.writesFail && verb === "patch" ? { type: "refuse" } : undefined;
        }),
        clock: this.clock,
        log: silentLogger,
        onListening: listening.resolve,
        ...options,
      },
      abort.signal,
    );
    running.catch(listening.reject);
    const signal = () => {
      abort.abort();
      return running;
    };
    this.signal = signal;
    this.stop = () => this.during(signal(), 50);
    this.#ports = await listening.promise;
  }

  /** Runs the clock in steps until `promise` settles. A step of 0 fires only the timers that are already due. */
  async during<T>(promise: Promise<T>, stepMs = 0): Promise<T> {
    let settled = false;
    void Promise.allSettled([promise]).then(() => {
      settled = true;
    });
    while (!settled) await this.clock.advance(stepMs);
    return promise;
  }

  /** Creates a GameServer and its Pod. Without `address`, the Pod's status is not published yet. */
  async addGame(
    name: string,
    address?: string,
    { mode = "node", nodeName = "here", health = false, scheduled = true, spec = {} } = {},
  ): Promise<Pod> {
    const server = await this.client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { namespace: "default", name, annotations: { [SDK_SERVER_KEY]: mode }, ...("reuse" in spec && IN_SET) },
      spec: {
        health: { disabled: !health },
        counters: { kills: { count: 0n, capacity: 1000n } },
        template: { spec: { nodeName, containers: [{ name: "game", image: "game", command: ["game"] }] } },
        ...spec,
      },
    });
    const pod = buildPod(server, POD_OPTIONS);
    await this.client.create(PODS, pod);
    if (scheduled) await this.schedule(name, nodeName);
    if (address) await this.publish(name, address);
    await this.clock.advance(0);
    return pod;
  }

  /** Writes the node into the GameServer's status, as the controller does. */
  async schedule(name: string, nodeName = "here"): Promise<void> {
    const server = await this.get(name);
    await this.client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Scheduled", nodeName } });
    await this.clock.advance(0);
  }

  async publish(name: string, ip: string, status: PodStatus = {}): Promise<void> {
    const state = { running: { startedAt: timeText(this.clock.now()) } };
    const containerStatuses = [{ name: "game", image: "game", imageID: "", ready: true, restartCount: 0, state }];
    const pod = await this.client.get(PODS, "default", name);
    await this.client.updateStatus(PODS, {
      ...pod,
      status: { phase: "Running", podIP: ip, podIPs: [{ ip }], containerStatuses, ...status },
    });
    await this.clock.advance(0);
  }

  get(name: string): Promise<GameServer> {
    return this.client.get(GAMESERVERS, "default", name);
  }

  /** Resolves once the server has accepted the connection. */
  async connect(localAddress: string, protocol: keyof Ports = "http"): Promise<Socket> {
    const socket = connect({ host: "127.0.0.1", port: this.#ports[protocol], localAddress }).on("error", () => {});
    onTestFinished(() => void socket.destroy());
    await once(socket, "connect");
    await this.clock.advance(0);
    return socket;
  }

  /** Sends a REST request, such as `POST /ready`, from an address or on an open connection. */
  async send(from: string | Socket, route: string, body?: object, headers = {}): Promise<IncomingMessage> {
    const socket = typeof from === "string" ? await this.connect(from) : from;
    if (socket.destroyed) throw Object.assign(new Error("the connection is closed"), { code: "ECONNRESET" });
    const [method, path] = route.split(" ");
    const sent = request({ method, path, headers, createConnection: () => socket }).end(body && JSON.stringify(body));
    const [response] = await this.during(once(sent, "response"), this.stepMs);
    return response.on("error", () => {});
  }

  /** The name of the GameServer that a caller sees, or the HTTP status of the refusal. */
  async whoIs(from: string | Socket): Promise<string | number | undefined> {
    const response = await this.send(from, "GET /gameserver");
    return JSON.parse(await text(response)).object_meta?.name ?? response.statusCode;
  }

  /** Starts a gRPC call and sends one empty message. */
  async grpc(from: string, method: string, headers = {}): Promise<ClientHttp2Stream> {
    const socket = await this.connect(from, "grpc");
    const session = connectHttp2("http://127.0.0.1", { createConnection: () => socket }).on("error", () => {});
    const stream = session.request({
      ":method": "POST",
      ":path": `/agones.dev.sdk.SDK/${method}`,
      "content-type": "application/grpc",
      ...headers,
    });
    return stream.on("error", () => {}).end(Buffer.alloc(5));
  }
}
