/** @module-tag extra */
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { request } from "node:https";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { ConfigMap } from "#api/core/resources.ts";
import type { ApiRequest } from "#api/meta/exchange.ts";
import type { Reader } from "#kube/client.ts";
import { listen } from "#net/http/listen.ts";
import { intermediateCa } from "#net/testing/intermediate-ca.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { type Clock, systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { createFrontProxy } from "./front-proxy.ts";
import { createExtensionsServer } from "./https-server.ts";

const authority = await createAuthority({ commonName: "webhooks", clock });
const proxies = await createAuthority({ commonName: "front-proxy", clock });
const otherAuthority = await createAuthority({ commonName: "strangers", clock });
const addresses = ["127.0.0.1"];
const first = await authority.issue({ commonName: "first", addresses });
const second = await authority.issue({ commonName: "second", addresses });
const proxy = await proxies.issue({ commonName: "front-proxy-client" });

/** The ConfigMap that describes how the API server authenticates to aggregated APIs. */
const published = (data: Record<string, string>): Pick<Reader, "get"> => ({
  get: (async () => ({ data })) as unknown as Reader["get"],
});
const trusting = published({
  "requestheader-client-ca-file": proxies.certificate,
  "requestheader-allowed-names": '["front-proxy-client"]',
});

async function serve(client: Pick<Reader, "get"> = trusting, pollClock: Clock = clock) {
  const seen: ApiRequest[] = [];
  const released = Promise.withResolvers<void>();
  let current: KeyAndCertificate = first;
  const listeners: ((next: KeyAndCertificate) => void)[] = [];
  const frontProxy = createFrontProxy({ client, clock: pollClock, log });
  const draining = new AbortController();
  const server = createExtensionsServer({
    handler: async (asked) => {
      seen.push(asked);
      if (asked.query.has("hold")) await Promise.race([released.promise, aborted(asked.signal)]);
      return { type: "json", status: 200, value: { path: asked.path } };
    },
    certificate: {
      get current() {
        return current;
      },
      onChange: (listener) => void listeners.push(listener),
    },
    frontProxy,
    port: 0,
    host: "127.0.0.1",
    draining: draining.signal,
    clock,
    log,
  });
  const stop = new AbortController();
  const ended = [frontProxy.run(stop.signal), server.run(stop.signal)].map((each) => each.catch(() => {}));
  onTestFinished(async () => {
    stop.abort();
    await Promise.all(ended);
  });
  await frontProxy.ready();
  await server.ready();
  return {
    seen,
    port: server.port,
    release: released.resolve,
    stop: () => {
      stop.abort();
      return Promise.all(ended);
    },
    drain: () => draining.abort(),
    renew: (next: KeyAndCertificate) => {
      current = next;
      for (const listener of listeners) listener(next);
    },
  };
}

interface Asked {
  readonly method?: string;
  readonly path?: string;
  readonly as?: KeyAndCertificate;
  readonly headers?: Record<string, string | string[]>;
  readonly body?: Uint8Array;
}

/** The status, the common name in the server's certificate, and whether the connection stays open. */
function ask(port: number, { method = "GET", path = "/", as, headers, body }: Asked = {}) {
  return new Promise<{ status: number | undefined; server: string; connection: string | undefined }>(
    (resolve, reject) => {
      const sent = request(
        {
          host: "127.0.0.1",
          port,
          method,
          path,
          headers,
          ca: authority.certificate,
          agent: false,
          ...(as && { key: as.key, cert: as.certificate }),
        },
        (response) => {
          const { subject } = (response.socket as TLSSocket).getPeerCertificate();
          response.resume();
          const { connection } = response.headers;
          resolve({ status: response.statusCode, server: String(subject.CN), connection });
        },
      );
      sent.on("error", reject);
      sent.end(body);
    },
  );
}

const GROUP = "/apis/allocation.agones.dev/v1";
const ALLOCATE = { method: "POST", path: `${GROUP}/namespaces/games/gameserverallocations` };
const PROXIED_USER = { "x-remote-user": "ann", "x-remote-group": ["dev", "ops"] };

test("new connections get the renewed certificate", { tags: "main" }, async () => {
  const { port, renew } = await serve();
  expect((await ask(port)).server).toBe("first");
  renew(second);
  expect((await ask(port)).server).toBe("second");
});

test("a front proxy CA bundle that is too large for a handshake does not stop admission", {
  tags: "main",
}, async () => {
  const huge = await createAuthority({ commonName: "x".repeat(70_000), clock });
  const { port } = await serve(published({ "requestheader-client-ca-file": proxies.certificate + huge.certificate }));
  expect((await ask(port, { method: "POST", path: "/validate" })).status).toBe(200);
});

test("during shutdown, each connection closes after its next response so that clients move to another replica", async () => {
  const { port, drain } = await serve();
  const headers = { connection: "keep-alive" };
  expect((await ask(port, { headers })).connection).toBe("keep-alive");
  drain();
  expect(await ask(port, { headers })).toMatchObject({ status: 200, connection: "close" });
});

test("during shutdown, a client that reconnects gets HTTP/1.1 if it can, and so no second GOAWAY", async () => {
  const { port, drain, renew } = await serve();
  const negotiate = async (...ALPNProtocols: string[]) => {
    const socket = connectTls({ host: "127.0.0.1", port, ca: authority.certificate, ALPNProtocols });
    await once(socket, "secureConnect");
    return socket.destroy().alpnProtocol;
  };
  renew(second);
  expect([await negotiate("http/1.1", "h2"), await negotiate("http/1.1")]).toEqual(["h2", "http/1.1"]);
  drain();
  expect([await negotiate("h2", "http/1.1"), await negotiate("h2")]).toEqual(["http/1.1", "h2"]);
});

test("reviews, health and discovery need no client certificate", async () => {
  const { port } = await serve();
  for (const [method, path] of [
    ["POST", "/mutate"],
    ["POST", "/validate"],
    ["GET", "/"],
    ["GET", GROUP],
  ] as const)
    expect((await ask(port, { method, path })).status).toBe(200);
});

test("the API server's certificate gives access to the aggregated API as the proxied user", {
  tags: "main",
}, async () => {
  const { port, seen } = await serve();
  expect((await ask(port, { ...ALLOCATE, as: proxy, headers: PROXIED_USER })).status).toBe(200);
  expect(seen.at(-1)?.user).toEqual({ username: "ann", groups: ["dev", "ops"] });
});

test("the aggregated API returns 401 without a trusted certificate, an allowed name or a user header", async () => {
  const { port, seen } = await serve();
  const untrusted = await otherAuthority.issue({ commonName: "front-proxy-client" });
  const wrongName = await proxies.issue({ commonName: "somebody" });
  expect((await ask(port, { ...ALLOCATE, headers: PROXIED_USER })).status).toBe(401);
  expect((await ask(port, { ...ALLOCATE, headers: PROXIED_USER, as: untrusted })).status).toBe(401);
  expect((await ask(port, { ...ALLOCATE, headers: PROXIED_USER, as: wrongName })).status).toBe(401);
  expect((await ask(port, { ...ALLOCATE, as: proxy })).status).toBe(401);
  for (const method of ["PUT", "PATCH", "DELETE"])
    expect((await ask(port, { ...ALLOCATE, method, headers: PROXIED_USER })).status).toBe(401);
  expect(seen).toEqual([]);
});

test("the aggregated API rejects all clients until the front proxy's CA is known", { tags: "main" }, async () => {
  const { port } = await serve(published({}));
  expect((await ask(port, { ...ALLOCATE, as: proxy, headers: PROXIED_USER })).status).toBe(401);
  expect((await ask(port, { method: "POST", path: "/validate" })).status).toBe(200);
});

test("the authentication ConfigMap is retried after a failure, and reloaded later", async () => {
  const time = new FakeClock();
  let data: Record<string, string> | undefined;
  const client = {
    get: (async (): Promise<ConfigMap> => {
      if (!data) throw new Error("not reachable");
      return { metadata: {}, data } as unknown as ConfigMap;
    }) as unknown as Reader["get"],
  };
  const frontProxy = createFrontProxy({ client, clock: time, log });
  const changed = vi.fn();
  frontProxy.onChange(changed);
  const stop = new AbortController();
  const running = frontProxy.run(stop.signal).catch(() => {});
  await frontProxy.ready();
  expect(frontProxy.authority).toBeUndefined();
  data = { "requestheader-client-ca-file": proxies.certificate };
  await time.advance(2_000);
  expect(frontProxy.authority).toBe(proxies.certificate);
  data = { "requestheader-client-ca-file": otherAuthority.certificate };
  await time.advance(60_000);
  expect(frontProxy.authority).toBe(otherAuthority.certificate);
  expect(changed).toHaveBeenCalledTimes(2);
  stop.abort();
  await running;
});

test.each([
  ["its name", { "requestheader-allowed-names": '["successor"]' }],
  ["its CA", { "requestheader-client-ca-file": "" }],
])("a front proxy loses access when %s is removed from the authentication ConfigMap", async (_, change) => {
  const time = new FakeClock();
  const data = { "requestheader-client-ca-file": proxies.certificate };
  const { port } = await serve(published(data), time);
  const allocate = async () => (await ask(port, { ...ALLOCATE, as: proxy, headers: PROXIED_USER })).status;
  expect(await allocate()).toBe(200);
  Object.assign(data, change);
  await time.advance(60_000);
  expect(await allocate()).toBe(401);
});

test("accepts an admission review of 6 MiB, and refuses one of 8 MiB", async () => {
  const { port } = await serve();
  const post = (size: number) => ask(port, { method: "POST", path: "/validate", body: Buffer.alloc(size, "x") });
  expect((await post(6 * 1024 * 1024)).status).toBe(200);
  expect((await post(8 * 1024 * 1024).catch(() => ({ status: 413 }))).status).toBe(413);
});

test("the front proxy's CA may be an intermediate", async () => {
  const [ours, other] = [await intermediateCa(), await intermediateCa()];
  const { port } = await serve(published({ "requestheader-client-ca-file": ours.authority }));
  expect((await ask(port, { ...ALLOCATE, as: ours.client, headers: PROXIED_USER })).status).toBe(200);
  expect((await ask(port, { ...ALLOCATE, as: proxy, headers: PROXIED_USER })).status).toBe(401);
  // The same issuer name with another key: OpenSSL may drop the connection before the 401 is sent.
  const forged = await ask(port, { ...ALLOCATE, as: other.client, headers: PROXIED_USER }).then(
    ({ status }) => status,
    ({ code }) => code,
  );
  expect([401, "ECONNRESET"]).toContain(forged);
});

test("the user is read from the headers that the authentication ConfigMap names", async () => {
  const { port, seen } = await serve(
    published({
      "requestheader-client-ca-file": proxies.certificate,
      "requestheader-username-headers": '["X-Who"]',
      "requestheader-group-headers": '["X-Team"]',
    }),
  );
  expect((await ask(port, { ...ALLOCATE, as: proxy, headers: PROXIED_USER })).status).toBe(401);
  await ask(port, { ...ALLOCATE, as: proxy, headers: { "x-who": "matchmaker", "x-team": "ops" } });
  expect(seen.map(({ user }) => user)).toEqual([{ username: "matchmaker", groups: ["ops"] }]);
});

describe("over HTTP/2", () => {
  function open(port: number, as?: KeyAndCertificate, options = {}) {
    const session = connect(`https://127.0.0.1:${port}`, {
      ...options,
      ca: authority.certificate,
      ...(as && { key: as.key, cert: as.certificate }),
    });
    onTestFinished(() => session.destroy());
    const post = (query = "", body = "{}") => {
      const headers = {
        ":method": "POST",
        ":path": `/apis/a${query}`,
        "x-remote-user": "u",
        "x-remote-group": ["a, b", "c"],
      };
      const stream = session.request(headers).end(body).resume();
      return { stream, status: once(stream, "response").then(([response]) => response[":status"]) };
    };
    return { session, post, closed: once(session, "close") };
  }

  test.each([
    [1990, 2],
    [2001, 0],
  ])("a user in %i groups gets %i of 2 requests through, one of them over HTTP/1.1", async (length, served) => {
    const { port, seen } = await serve();
    const groups = Array.from({ length }, (_, at) => `0c1e7a52-1f0b-4c55-9d3e-${String(at).padStart(12, "0")}`);
    // Go sends them in this order.
    const headers = { "x-remote-group": groups, "x-remote-user": "ann" };
    const { session } = open(port, proxy, { maxSendHeaderBlockLength: 1 << 20 });
    const stream = session.request({ ":method": "POST", ":path": ALLOCATE.path, ...headers });
    await once(stream.end("{}").resume(), "response").catch(() => {});
    await ask(port, { ...ALLOCATE, as: proxy, headers });
    expect(seen.map(({ user }) => user)).toEqual(Array(served).fill({ username: "ann", groups }));
  });

  test("cancelling one request aborts only that request, and the others carry the proxied user", async () => {
    const { port, seen } = await serve();
    const { post } = open(port, proxy);
    const held = post("?hold");
    expect(await post().status).toBe(200);
    held.stream.close(constants.NGHTTP2_CANCEL);
    await expect.poll(() => seen[0]?.signal.aborted).toBe(true);
    expect(await post().status).toBe(200);
    expect(seen[1]).toMatchObject({ user: { username: "u", groups: ["a, b", "c"] }, signal: { aborted: false } });
  });

  test.each([
    ["without the proxy's certificate", undefined, "{}", 401],
    ["with too large a body", proxy, "x".repeat(8 * 1024 * 1024), 413],
  ])("a request %s is refused, and its connection ends", async (_, as, body, status) => {
    const { port, seen } = await serve();
    const { post, closed } = open(port, as);
    expect(await post("", body).status).toBe(status);
    await closed;
    expect(seen).toEqual([]);
  });

  test.each(["drain", "stop"] as const)(
    "%s closes the connection only after pending requests complete, including one still in transit",
    async (step) => {
      const server = await serve();
      const onward = connectTcp(server.port, "127.0.0.1");
      const relay = createServer((socket) => socket.pipe(onward).pipe(socket));
      await listen(relay, { host: "127.0.0.1", port: 0 });
      onTestFinished(() => void relay.close());
      const { post, closed, session } = open((relay.address() as AddressInfo).port, proxy);
      const held = post("?hold");
      await expect.poll(() => server.seen).toHaveLength(1);
      onward.cork();
      const inFlight = post();
      await expect.poll(() => onward.writableLength).toBeGreaterThan(0);
      const ended = server[step]();
      if (step === "stop") await once(session, "goaway");
      onward.uncork();
      expect(await inFlight.status).toBe(200);
      server.release();
      expect(await held.status).toBe(200);
      await Promise.all([closed, ended]);
    },
  );
});
