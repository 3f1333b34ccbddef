import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { describe, expect, onTestFinished, test } from "vitest";
import { WebSocketServer } from "ws";
import { openRemoteCommand } from "#kube/remote-command.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { systemClock } from "#runtime/clock.ts";
import { proxyAgents, proxyFor } from "./kubernetes-proxy.ts";

test.each([
  ["api.test", "", true],
  ["localhost:6443", "", false],
  ["127.0.0.9:6443", "", false],
  ["[::1]:6443", "", false],
  ["api.test", "*", false],
  ["api.test", "other.test, API.test", false],
  ["eu.api.test", "api.test", false],
  ["myapi.test", "api.test", true],
  ["api.test", ".api.test", true],
  ["eu.api.test", "*.api.test", false],
  ["api.test", "api.test:443", false],
  ["api.test:6443", "api.test:443", true],
  ["192.0.2.7", "192.0.2.0/24", false],
  ["192.0.3.7", "192.0.2.0/24,192.0.2.0/99,192.0.2.0/,.7", true],
  ["192.0.2.7:6443", "192.0.2.7:6443", false],
  ["[2001:db8::7]", "2001:db8::/32", false],
  ["[2001:db8::7]:6443", "[2001:db8:0::7]:6443", false],
])("whether %s is proxied with NO_PROXY=%s: %s", (host, NO_PROXY, isProxied) => {
  const proxy = proxyFor(`https://${host}`, { https_proxy: "proxy.test:3128", NO_PROXY });
  expect(proxy?.href).toBe(isProxied ? "http://proxy.test:3128/" : undefined);
});

test("refuses an unknown kind of proxy, without showing its password", () => {
  const env = { HTTPS_PROXY: "ftp://ann:secret@proxy.test" };
  expect(() => proxyFor("https://api.test", env)).toThrow(/HTTPS_PROXY .*"ftp:\/\/proxy.test"/);
});

describe("a request through a proxy", async () => {
  const authority = await createAuthority({ commonName: "ours", clock: systemClock });
  const issued = await authority.issue({
    commonName: "api",
    names: ["api.test"],
    addresses: ["127.0.0.9", "127.0.0.1"],
  });

  async function listen(server: Server): Promise<number> {
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    return (server.address() as AddressInfo).port;
  }

  /** Every tunnel leads to one API server. */
  async function setUp(scheme: "http" | "https" | "socks5", host: string, reply = "200 OK") {
    const server = createHttpsServer({ key: issued.key, cert: issued.certificate }, (_, to) => to.end("1"));
    new WebSocketServer({ server }).on("connection", (socket) => socket.send(Buffer.from('\x03{"status":"Success"}')));
    const api = await listen(server);
    const tunnels: string[] = [];
    const tunnel = (socket: Socket, target: string, greeting: string | Buffer) => {
      tunnels.push(target);
      socket.write(greeting);
      const upstream = connect(api, "127.0.0.1").on("error", () => {});
      socket.on("error", () => {}).on("close", () => upstream.destroy());
      socket.pipe(upstream).pipe(socket);
    };
    const proxy =
      scheme !== "socks5"
        ? (scheme === "http"
            ? createHttpServer()
            : createHttpsServer({ key: issued.key, cert: issued.certificate })
          ).on("connect", ({ url }, socket) => tunnel(socket as Socket, url ?? "", `HTTP/1.1 ${reply}\r\n\r\n`))
        : createServer(async (socket) => {
            await once(socket, "data");
            socket.write(Buffer.from("0500", "hex"));
            const [request] = await once(socket, "data");
            const target = `${request.subarray(5, -2)}:${request.readUInt16BE(request.length - 2)}`;
            tunnel(socket, target, Buffer.from("05000001000000000000", "hex"));
          });
    const newAgent = await proxyAgents(new URL(`${scheme}://127.0.0.1:${await listen(proxy)}`), authority.certificate);
    const access = { server: `https://${host}`, namespace: "default", authority: authority.certificate };
    const transport = httpsTransport(access, { newAgent });
    onTestFinished(() => transport.close());
    const exec = async () => {
      const { signal } = new AbortController();
      const request = {
        namespace: "default",
        pod: "a",
        container: "game",
        command: ["ls"],
        stdin: true,
        isLocal: false,
        signal,
      };
      using remote = await openRemoteCommand(transport, request);
      return await remote.exitCode();
    };
    return { tunnels, exec, get: () => transport.exchange({ method: "GET", path: "/version" }) };
  }

  test.each([
    ["http", "api.test"],
    ["http", "127.0.0.9"],
    ["https", "api.test"],
    ["socks5", "api.test"],
  ] as const)("with %s reaches %s, and reuses its tunnel", async (scheme, host) => {
    const { tunnels, get, exec } = await setUp(scheme, host);
    expect([await get(), await get()]).toEqual([1, 1]);
    expect(tunnels).toEqual([`${host}:443`]);
    expect([await exec(), tunnels.length]).toEqual([0, 2]);
  });

  test.each(["http", "socks5"] as const)("with %s still checks the server's certificate", async (scheme) => {
    const { get, exec } = await setUp(scheme, "other.test");
    await expect(exec()).rejects.toThrow(/certificate/);
    await expect(get()).rejects.toThrow(/certificate/);
  });

  test.each(["http", "socks5"])("with %s works if the server replies before the command goes on", async (scheme) => {
    const serve = `
      const { parentPort, workerData: { scheme, key, cert } } = require("node:worker_threads");
      const api = require("node:https").createServer({ key, cert }, (_, response) => response.end("1"));
      const proxy = require("node:net").createServer(async (socket) => {
        const socks = ["0500", "05000001000000000000"].map((hex) => Buffer.from(hex, "hex"));
        for (const reply of scheme === "http" ? ["HTTP/1.1 200 OK\\r\\n\\r\\n"] : socks) {
          await require("node:events").once(socket, "data");
          socket.write(reply);
        }
        api.emit("connection", socket);
      });
      proxy.listen(0, "127.0.0.1", () => parentPort.postMessage(proxy.address().port));`;
    const worker = new Worker(serve, { eval: true, workerData: { scheme, key: issued.key, cert: issued.certificate } });
    onTestFinished(async () => void (await worker.terminate()));
    const [port] = await once(worker, "message");
    const newAgent = await proxyAgents(new URL(`${scheme}://127.0.0.1:${port}`), undefined);
    // The command loses the CPU just after its tunnel has opened.
    const stalling: typeof newAgent = (options) => {
      const agent = newAgent(options);
      const create = agent.createConnection.bind(agent);
      agent.createConnection = (...args) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150);
        return create(...args);
      };
      return agent;
    };
    const access = { server: "https://api.test", namespace: "default", authority: authority.certificate };
    const transport = httpsTransport(access, { newAgent: stalling });
    onTestFinished(() => transport.close());
    expect(await transport.exchange({ method: "GET", path: "/version" })).toBe(1);
  });

  test("does not take the proxy's refusal for the API server's", async () => {
    const { get } = await setUp("http", "api.test", "403 Forbidden");
    const error = await get().catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(TransportError);
    expect(String(error)).toMatch(/proxy.*403/);
  });
});
