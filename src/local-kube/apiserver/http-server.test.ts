/** @module-tag extra */
import { once } from "node:events";
import { rmSync } from "node:fs";
import { request as httpRequest, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { request as httpsRequest } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { createHttpServer } from "./http-server.ts";
import { type HttpListener, openHttpListener, TOKEN } from "./testing/http-listener.ts";

/** Each line refers nine times to the one before. */
const yamlBomb = Array.from({ length: 9 }, (_, each) =>
  each === 0
    ? "a0: &a0 [x]"
    : `a${each}: &a${each} [${Array(9)
        .fill(`*a${each - 1}`)
        .join(",")}]`,
).join("\n");

const bearer = { authorization: `Bearer ${TOKEN}` };
const MAPS = "/api/v1/namespaces/default/configmaps";

interface TestRequest {
  readonly method?: string;
  readonly path?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Uint8Array;
  readonly socketPath?: string;
}

/** Resolves as soon as the response headers arrive. */
async function open(listener: HttpListener, sent: TestRequest): Promise<IncomingMessage> {
  const request = httpRequest({
    ...(sent.socketPath ? { socketPath: sent.socketPath } : { host: "127.0.0.1", port: listener.port }),
    method: sent.method ?? "GET",
    path: sent.path ?? "/api/v1/namespaces",
    headers: sent.headers,
    agent: false,
  });
  request.on("error", () => {});
  request.end(sent.body);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return response;
}

async function send(
  listener: HttpListener,
  sent: TestRequest,
): Promise<{ status: number; body: JsonObject; headers: IncomingMessage["headers"] }> {
  const response = await open(listener, sent);
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk as Buffer);
  const text = Buffer.concat(chunks).toString();
  const body = response.headers["content-type"] === "application/json" ? JSON.parse(text) : { text };
  return { status: response.statusCode ?? 0, body, headers: response.headers };
}

describe("authentication", () => {
  it.each([
    ["no token", {}, 401, "Unauthorized"],
    ["a wrong token", { authorization: "Bearer wrong" }, 401, "Unauthorized"],
    ["a token of another length", { authorization: `Bearer ${TOKEN}x` }, 401, "Unauthorized"],
    ["the token in a non-Bearer scheme", { authorization: `Digest ${TOKEN}` }, 401, "Unauthorized"],
    ["a non-loopback Host header", { ...bearer, host: "evil.example" }, 403, "Forbidden"],
    ["a non-loopback Origin header", { ...bearer, origin: "http://evil.example" }, 403, "Forbidden"],
    ["an Origin with another loopback port", { ...bearer, origin: "http://127.0.0.1:1" }, 403, "Forbidden"],
    ["an opaque origin", { ...bearer, origin: "null" }, 403, "Forbidden"],
    ["impersonation", { ...bearer, "impersonate-user": "root" }, 403, "Forbidden"],
  ])("refuses %s with a Status", { tags: "main" }, async (_name, headers, status, reason) => {
    const listener = await openHttpListener();
    const reply = await send(listener, { headers });
    expect(reply.status).toBe(status);
    expect(reply.body).toMatchObject({ kind: "Status", apiVersion: "v1", status: "Failure", reason, code: status });
  });

  it("accepts the token with any loopback host name", { tags: "main" }, async () => {
    const listener = await openHttpListener();
    expect((await send(listener, { headers: bearer })).status).toBe(200);
    expect((await send(listener, { headers: { ...bearer, host: `localhost:${listener.port}` } })).status).toBe(200);
    expect((await send(listener, { headers: { ...bearer, host: "[::1]", origin: "http://[::1]" } })).status).toBe(200);
  });

  it("needs no token on the Unix socket, but still checks the origin", { tags: "main" }, async () => {
    const listener = await openHttpListener();
    expect((await send(listener, { socketPath: listener.socketPath })).status).toBe(200);
    const foreign = await send(listener, {
      socketPath: listener.socketPath,
      headers: { origin: "http://evil.example" },
    });
    expect(foreign.status).toBe(403);
  });
});

it("survives clients that do not finish a TLS handshake", { tags: "main" }, async () => {
  const listener = await openHttpListener();
  const certificate = await selfSignedCertificate({
    commonName: "test",
    names: [],
    addresses: ["127.0.0.1"],
    clock: systemClock,
  });
  const port = await listener.http.listenTcp({ host: "127.0.0.1", port: 0, tls: certificate });
  for (const text of ["GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01", ""]) {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => {});
    await once(socket, "connect");
    socket.write(text);
    socket.resetAndDestroy();
    await once(socket, "close");
  }
  const request = httpsRequest({
    host: "127.0.0.1",
    port,
    path: "/healthz",
    headers: bearer,
    ca: certificate.certificate,
    agent: false,
  });
  request.end();
  const [response] = (await once(request, "response")) as [IncomingMessage];
  expect(response.statusCode).toBe(200);
  response.resume();
});

describe("request parsing", () => {
  const post = (
    listener: HttpListener,
    contentType: string,
    body: string | Uint8Array,
    more: OutgoingHttpHeaders = {},
  ) =>
    send(listener, { method: "POST", path: MAPS, headers: { ...bearer, "content-type": contentType, ...more }, body });

  it("accepts JSON and YAML, and returns 415 for text, form, XML and gzip bodies", async () => {
    const listener = await openHttpListener();
    expect((await post(listener, "application/json", '{"metadata":{"name":"a"}}')).status).toBe(201);
    const yaml = await post(listener, "application/yaml; charset=utf-8", "metadata:\n  name: b\ndata:\n  n: 'yes'\n");
    expect(yaml.body).toMatchObject({ metadata: { name: "b" }, data: { n: "yes" } });
    for (const type of ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data", "application/xml"]) {
      const refused = await post(listener, type, "{}");
      expect([refused.status, refused.body.reason]).toEqual([415, "UnsupportedMediaType"]);
    }
    expect((await post(listener, "application/json", "{}", { "content-encoding": "gzip" })).status).toBe(415);
  });

  it.each([
    ["application/json", "{", /the body is not valid JSON/],
    ["application/json", Buffer.from([0xff, 0xfe]), /the body is not valid UTF-8/],
    ["application/json", "[".repeat(300) + "]".repeat(300), /nests deeper than 256 levels/],
    ["application/yaml", "a: [1", /the body is not valid YAML/],
    ["application/yaml", yamlBomb, /the body has more than 250000 values/],
    ["application/vnd.kubernetes.protobuf", "nonsense", /the body is not valid protobuf/],
  ])("refuses a malformed body of %s", async (type, body, message) => {
    const listener = await openHttpListener();
    const reply = await post(listener, type, body);
    expect(reply.status).toBeGreaterThanOrEqual(400);
    expect(reply.status).toBeLessThan(500);
    expect(reply.body.message).toMatch(message);
  });

  it("refuses bodies over 3 MiB, with or without Content-Length", async () => {
    const listener = await openHttpListener();
    const large = Buffer.alloc(3 * 1024 * 1024 + 1, 0x20);
    const withLength = await post(listener, "application/json", large);
    expect([withLength.status, withLength.body.reason]).toEqual([413, "RequestEntityTooLarge"]);
    const chunked = await post(listener, "application/json", large, { "transfer-encoding": "chunked" });
    expect(chunked.status).toBe(413);
  });

  it("refuses objects over the storage limit before validation, not counting whitespace", async () => {
    const listener = await openHttpListener();
    const ports = Array.from({ length: 100_000 }, () => ({ containerPort: 1 }));
    const metadata = { name: "a" };
    const large = await post(listener, "application/json", Buffer.from(JSON.stringify({ metadata, ports })));
    expect(large.body).toMatchObject({ code: 413, reason: "RequestEntityTooLarge" });
    expect(large.body.message).toMatch(/^the object is too large: size is \d+ bytes, limit is 1572864 bytes$/);
    const spaced = Buffer.from(" ".repeat(2 * 1024 * 1024) + JSON.stringify({ metadata }));
    expect((await post(listener, "application/json", spaced)).status).toBe(201);
  });

  it("refuses patches that would make an object too large", async () => {
    const { server } = await openHttpListener();
    const accounts = "/api/v1/namespaces/default/serviceaccounts";
    await server.make(accounts, { metadata: { name: "a" } });
    const imagePullSecrets = Array.from({ length: 90_000 }, (_, at) => ({ name: `secret-${at}` }));
    const reply = await server.patch(`${accounts}/a`, "merge", { imagePullSecrets });
    expect(reply.body).toMatchObject({ code: 413, reason: "RequestEntityTooLarge" });
  });

  it("responds to malformed HTTP and oversized headers with a Status", async () => {
    const listener = await openHttpListener();
    const sendRaw = async (text: string): Promise<string> => {
      const socket = connect(listener.port, "127.0.0.1");
      socket.write(text);
      const chunks: Buffer[] = [];
      for await (const chunk of socket) chunks.push(chunk as Buffer);
      return Buffer.concat(chunks).toString();
    };
    expect(await sendRaw("nonsense\r\n\r\n")).toMatch(/^HTTP\/1.1 400 [\s\S]*"kind":"Status"/);
    expect(await sendRaw(`GET / HTTP/1.1\r\nhost: localhost\r\nx: ${"x".repeat(20_000)}\r\n\r\n`)).toMatch(
      /^HTTP\/1.1 431 [\s\S]*"kind":"Status"/,
    );
    expect(await sendRaw("GET http://evil/ HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")).toMatch(
      /^HTTP\/1.1 401 /,
    );
  });

  it("keeps a connection alive for further requests", async () => {
    const listener = await openHttpListener();
    const socket = connect(listener.port, "127.0.0.1");
    onTestFinished(() => void socket.destroy());
    const rawRequest = "GET /healthz HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer correct-horse\r\n\r\n";
    let text = "";
    socket.on("data", (chunk) => {
      text += chunk;
    });
    socket.write(rawRequest + rawRequest);
    await expect.poll(() => text.match(/HTTP\/1.1 200 OK/g)?.length).toBe(2);
  });
});

describe("watches", () => {
  const lines = async (response: IncomingMessage, count: number): Promise<JsonObject[]> => {
    let text = "";
    for await (const chunk of response) {
      text += chunk;
      if (text.split("\n").length > count) break;
    }
    return text
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
  };

  it("send one JSON event per line", async () => {
    const listener = await openHttpListener();
    await listener.server.make(MAPS, { metadata: { name: "a" } });
    const watch = await open(listener, { path: `${MAPS}?watch=true`, headers: bearer });
    await listener.server.make(MAPS, { metadata: { name: "b" } });
    expect(await lines(watch, 2)).toMatchObject([
      { type: "ADDED", object: { kind: "ConfigMap", metadata: { name: "a" } } },
      { type: "ADDED", object: { metadata: { name: "b" } } },
    ]);
  });

  it("end when the client disconnects", async () => {
    const listener = await openHttpListener();
    const before = listener.server.clock.pending;
    const watch = await open(listener, { path: `${MAPS}?watch=true`, headers: bearer });
    await expect.poll(() => listener.server.clock.pending).toBe(before + 1);
    watch.destroy();
    await expect.poll(() => listener.server.clock.pending).toBe(before);
  });

  it("end normally when the server closes", async () => {
    const listener = await openHttpListener();
    const watch = await open(listener, { path: `${MAPS}?watch=true`, headers: bearer });
    const ended = (async () => {
      for await (const _ of watch);
      return watch.complete;
    })();
    await listener.http.close();
    expect(await ended).toBe(true);
  });
});

it("sends a long list completely", async () => {
  const listener = await openHttpListener();
  for (let each = 0; each < 20; each++)
    await listener.server.make(MAPS, { metadata: { name: `m${each}` }, data: { text: "x".repeat(50_000) } });
  const { body } = await send(listener, { path: MAPS, headers: bearer });
  expect(body).toEqual((await listener.server.call("GET", MAPS)).body);
});

it("fails with EADDRINUSE for a port or socket in use, and replaces a stale socket file", async () => {
  const listener = await openHttpListener();
  const second = createHttpServer(listener.server.handler, { token: TOKEN, log: silentLogger });
  onTestFinished(() => second.close());
  await expect(second.listenTcp({ host: "127.0.0.1", port: listener.port })).rejects.toMatchObject({
    code: "EADDRINUSE",
  });
  await expect(second.listenSocket(listener.socketPath)).rejects.toMatchObject({ code: "EADDRINUSE" });
  const { spawnSync } = await import("node:child_process");
  const stale = join(listener.folder, "stale.sock");
  const script = `require("node:net").createServer().listen(${JSON.stringify(stale)}, () => process.kill(process.pid, "SIGKILL"))`;
  spawnSync(process.execPath, ["-e", script]);
  await second.listenSocket(stale);
  expect((await send(listener, { socketPath: stale })).status).toBe(200);
});

it("recreates its socket file after it is deleted", async () => {
  const clock = new FakeClock();
  const listener = await openHttpListener();
  const second = createHttpServer(listener.server.handler, { token: TOKEN, log: silentLogger, clock });
  onTestFinished(() => second.close());
  const socketPath = join(listener.folder, "held.sock");
  await second.listenSocket(socketPath);
  rmSync(socketPath);
  await clock.advance(1_000);
  expect((await send(listener, { socketPath })).status).toBe(200);
});
