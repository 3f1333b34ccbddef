/** @module-tag extra */
import { once } from "node:events";
import { request } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { describe, expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATORTOKENS, TOKEN_PREFIX } from "#api/allocation/token.ts";
import { MAX_REJECTED_REQUESTS, UNAUTHENTICATED_MS } from "#net/connect/peer.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { Health } from "#proto/gen/grpc/health/v1/health_pb.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { allocatedAs, HeldAllocator, openTestCluster } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { authority, bearer, identity, MUTUAL_TLS, openGuardedService } from "#tests/process-harness/guarded-service.ts";
import { hasLeft } from "../call.ts";
import type { Allocate } from "../outcome.ts";
import { Access, RECHECK_MS } from "./access.ts";
import { authenticate } from "./authenticate.ts";

const UNKNOWN = TOKEN_PREFIX + "0".repeat(64);
const DEFAULT = { namespace: "default" };
const ca = authority.certificate;
const stranger = await (await createAuthority({ commonName: "other", clock: systemClock })).issue({ commonName: "x" });
const always: Allocate = async (allocation) => allocatedAs(allocation, "a");
const open = async (options = {}, allocate = always) =>
  openGuardedService({ client: (await openTestCluster([])).client, allocate }, options);

test("both protocols take a token or a certificate, and metrics name the caller", async () => {
  const { port, create, registry } = await open({ tls: MUTUAL_TLS });
  const token = await create("lobby");
  const results = async (certificate: object, call = {}, message = DEFAULT) => {
    const tls = { ca, ...certificate };
    using grpc = new GrpcClient(port, tls);
    const { code = 0 } = await grpc.allocate(message, call).catch((error) => error);
    return [code, (await postAllocation(port, message, { tls, ...call })).status];
  };
  expect(await results({}, bearer(token))).toEqual([0, 200]);
  expect(await results(identity, {}, { namespace: "any" })).toEqual([0, 200]);
  expect(await results(identity, bearer("for-a-proxy"))).toEqual([0, 200]);
  expect(await results(stranger, bearer(token))).toEqual([0, 200]);
  expect(await results(identity, bearer(token), { namespace: "any" })).toEqual([7, 403]);
  expect(await results(identity, bearer(UNKNOWN))).toEqual([16, 401]);
  expect(await results(stranger)).toEqual([16, 401]);
  for (const authorization of ["", token, `Basic ${token}`, `Bearer ${token}x`, `Bearer ${token} x`])
    expect(await results({}, { headers: { authorization } })).toEqual([16, 401]);
  expect((await registry.metrics()).match(/(?<=requests_total).+} \d+/g)).toEqual([
    '{caller="token:lobby",result="Allocated"} 4',
    '{caller="certificate:matchmaker",result="Allocated"} 4',
    '{caller="token:lobby",result="PermissionDenied"} 2',
  ]);
});

test("a token's namespaces hold for every spelling, and for the replay of another caller's key", {
  tags: "main",
}, async () => {
  const cluster = await openTestCluster([serverOf("a"), serverOf("b")]);
  const { port, create, lines } = await openGuardedService(cluster);
  const [own, other] = [await create("own"), await create("other", ["red", "blue"])];
  const keyed = { ...DEFAULT, idempotencyKey: "match-1" };
  expect((await postAllocation(port, keyed, bearer(own))).status).toBe(200);
  const outside = [
    keyed,
    { ...keyed, confirm: true },
    { ...DEFAULT, explain: true },
    { metadata: DEFAULT },
    { ...DEFAULT, metadata: { namespace: "red" } },
    { spec: DEFAULT },
    { kind: "GameServerAllocation", spec: {} },
    {},
    { namespace: "*" },
    { namespace: "red/../default" },
    { namespace: other },
  ];
  for (const body of outside)
    expect(await postAllocation(port, body, bearer(other))).toMatchObject({ status: 403, body: { code: 7 } });
  const dryRun = { ...bearer(other), path: "/gameserverallocation?dryRun=All" };
  expect((await postAllocation(port, DEFAULT, dryRun)).body.message).toBe(
    "the token may not allocate in namespace default, only in red, blue",
  );
  expect(JSON.stringify(await postAllocation(port, { namespace: other }, bearer(other)))).not.toContain(other);
  expect((await postAllocation(port, { metadata: { namespace: "blue" } }, bearer(other))).status).toBe(429);
  expect(lines[0]).toMatchObject({ reason: "Namespace", caller: "token:other", peer: "127.0.0.1" });
  const { items } = await cluster.client.list(GAMESERVERS);
  expect(items.map(({ status }) => status?.state).sort()).toEqual(["Allocated", "Ready"]);
});

test("concurrent callers each keep their own scope while they queue", { tags: "main" }, async () => {
  const { port, create } = await open();
  const tokens = [await create("red", ["red"]), await create("blue", ["blue"])];
  using grpc = new GrpcClient(port);
  const calls = Array.from({ length: 80 }, (_, at) =>
    grpc.allocate({ namespace: "red" }, bearer(tokens[at % 2] ?? "")),
  );
  const results = await Promise.allSettled(calls);
  expect(results.map(({ status }) => status)).toEqual(calls.map((_, at) => (at % 2 ? "rejected" : "fulfilled")));
});

describe.each(["revoked", "expired"])("a token that is %s", (how) => {
  test.each(["waitSeconds", "loadSeconds"])(
    "fails its requests with %s, streams and next calls, and no others",
    async (field) => {
      const held = new HeldAllocator();
      const { port, create, revoke, clock } = await open({}, held.allocate);
      const [token, other] = [await create("old", ["default"], clock.now() + 2000), await create("new")];
      using grpc = new GrpcClient(port);
      const send = (each: string) => grpc.allocate({ ...DEFAULT, [field]: 30 }, bearer(each)).catch((error) => error);
      const waiting = send(token);
      const ended = await held.call(0);
      const unaffected = send(other);
      const running = await held.call(1);
      const health = createClient(Health, createGrpcTransport({ baseUrl: `http://127.0.0.1:${port}` }));
      const watch = health.watch({}, bearer(token))[Symbol.asyncIterator]();
      await watch.next();
      const watchEnded = watch.next().then(
        () => "continued",
        () => "failed",
      );

      await (how === "revoked" ? revoke("old") : clock.advance(3000));
      await clock.advance(RECHECK_MS);
      const refused = { code: 16, details: expect.stringContaining(how) };
      expect([await waiting, await send(token), await watchEnded]).toMatchObject([refused, refused, "failed"]);
      expect(hasLeft(ended)).toBe(false);
      await clock.advance(3 * UNAUTHENTICATED_MS);
      running.succeed("a");
      expect(await unaffected).toMatchObject({ gameServerName: "a" });
    },
  );
});

test("a request that has waited through several checks fails once its token loses the namespace", {
  tags: "main",
}, async () => {
  const [held, { client }] = [new HeldAllocator(), await openTestCluster([])];
  const { port, create, clock } = await openGuardedService({ client, allocate: held.allocate });
  const waiting = postAllocation(port, { ...DEFAULT, waitSeconds: 30 }, bearer(await create("lobby")));
  const { signal } = await held.call(0);
  await clock.advance(3 * RECHECK_MS);
  expect(signal.aborted).toBe(false);
  await client.patch(ALLOCATORTOKENS, "", "lobby", { type: "merge", patch: { spec: { namespaces: ["other"] } } });
  // The watch delivers in order, so the change has arrived once a later token has.
  await create("later");
  await clock.advance(RECHECK_MS);
  expect(signal.aborted).toBe(true);
  expect(await waiting).toMatchObject({ status: 403 });
});

describe("a caller without credentials", () => {
  test("is refused before it sends its body, also when no token exists, and cannot check health", {
    tags: "main",
  }, async () => {
    const { port } = await open();
    const headers = { "content-length": 100 };
    const outgoing = request({ host: "127.0.0.1", port, method: "POST", path: "/gameserverallocation", headers });
    onTestFinished(() => void outgoing.on("error", () => {}).destroy());
    outgoing.flushHeaders();
    const [response] = await once(outgoing, "response");
    expect([response.statusCode, response.headers["www-authenticate"]]).toEqual([401, 'Bearer realm="stadion"']);
    using grpc = new GrpcClient(port);
    await expect(grpc.call(Health.method.check, {})).rejects.toMatchObject({ code: 16 });
  });

  test("loses an idle connection, while one with a token stays open", async () => {
    const { port, clock, create } = await open();
    const token = await create("lobby");
    const dial = async (header: string) => {
      const socket = connect(port, "127.0.0.1").on("error", () => {});
      onTestFinished(() => void socket.destroy());
      const ask = () => {
        socket.write(`GET / HTTP/1.1\r\nhost: a\r\n${header}\r\n`);
        return once(socket, "data");
      };
      await ask();
      return { socket, ask };
    };
    const [anonymous, known] = [await dial(""), await dial(`authorization: Bearer ${token}\r\n`)];
    const silent = connectHttp2(`http://127.0.0.1:${port}`).on("error", () => {});
    await once(silent, "remoteSettings");
    await new Promise((resolve) => silent.ping(resolve));
    const closed = [once(anonymous.socket, "close"), once(silent, "close")];
    await clock.advance(UNAUTHENTICATED_MS);
    await Promise.all(closed);
    expect(String(await known.ask())).toContain("404");
  });

  test("loses its connection after many requests, which are all counted but rarely logged", async () => {
    const { port, clock, lines, registry } = await open();
    const session = connectHttp2(`http://127.0.0.1:${port}`).on("error", () => {});
    const closed = once(session, "close");
    for (let sent = 0; sent < MAX_REJECTED_REQUESTS; sent++)
      await once(session.request({ ":path": "/", ...bearer(UNKNOWN).headers }).resume(), "close");
    await closed;
    expect(await registry.metrics()).toContain(`rejections_total{reason="UnknownToken"} ${MAX_REJECTED_REQUESTS}`);
    expect(lines).toHaveLength(5);
    await clock.advance(10_000);
    await postAllocation(port, DEFAULT, bearer(UNKNOWN));
    expect(lines[5]).toMatchObject({ reason: "UnknownToken", peer: "127.0.0.1", suppressed: 95 });
    expect(JSON.stringify(lines)).not.toContain(UNKNOWN);
  });
});

test("without tokens, the handshake still refuses a client, and the log says who and why", async () => {
  const { port, lines, create } = await open({ tls: MUTUAL_TLS, tokens: undefined });
  const token = await create("unused");
  await expect(postAllocation(port, DEFAULT, { tls: { ca }, ...bearer(token) })).rejects.toThrow();
  await expect(postAllocation(port, DEFAULT, { tls: { ca, ...stranger } })).rejects.toThrow();
  await eventually(() =>
    expect(lines).toMatchObject([
      { peer: "127.0.0.1", reason: "NoCredentials" },
      { peer: "127.0.0.1", reason: "BadCertificate", message: expect.stringContaining("UNABLE_TO_VERIFY_LEAF") },
    ]),
  );
});

test("removing a trusted certificate ends its connections' access, but not that of tokens", async () => {
  const listeners: (() => void)[] = [];
  const clientAuthorities = { ...MUTUAL_TLS.clientAuthorities, onChange: (each: () => void) => listeners.push(each) };
  const { port, create } = await open({ tls: { ...MUTUAL_TLS, clientAuthorities } });
  const token = await create("lobby");
  using withCertificate = new GrpcClient(port, { ca, ...identity });
  using withToken = new GrpcClient(port, { ca });
  await Promise.all([withCertificate.allocate(), withToken.allocate(DEFAULT, bearer(token))]);
  clientAuthorities.current = await ClientTrust.of([]);
  for (const listener of listeners) listener();
  await expect(withCertificate.allocate()).rejects.toThrow();
  await eventually(() => expect(withCertificate.allocate()).rejects.toMatchObject({ code: 16 }));
  expect(await withToken.allocate(DEFAULT, bearer(token))).toMatchObject({ gameServerName: "a" });
});

test.each([
  ["127.0.0.6", false, false, "UnknownToken"],
  ["::ffff:127.0.0.1", false, false, "UnknownToken"],
  ["::1", false, false, "UnknownToken"],
  ["::12", false, false, "Plaintext"],
  ["192.0.2.127", false, false, "Plaintext"],
  ["192.0.2.1", true, false, "UnknownToken"],
  ["192.0.2.1", false, true, "UnknownToken"],
])("a token from %s, with TLS %s and a proxy %s, is rejected as %s", (address, isEncrypted, behindTlsProxy, reason) => {
  const tokens = { store: { isLoaded: true, find: () => undefined }, behindTlsProxy };
  const peer = { address, certificate: undefined };
  expect(authenticate(bearer(UNKNOWN), peer, { tokens, isEncrypted, now: 0 })).toMatchObject({ reason });
});

test("a listener without TLS refuses a token from another machine", () => {
  const tokens = { store: { isLoaded: true, find: () => undefined } };
  const access = new Access({ tokens, gates, clock: systemClock, log: silentLogger });
  const peer = { address: "192.0.2.1", rejected() {} };
  expect(JSON.stringify(access.identify(bearer(UNKNOWN) as never, {} as never, peer as never))).toContain(
    "only over TLS",
  );
});

test("until the tokens are loaded, a token gets a retryable error and a certificate works", async () => {
  const { port } = await open({ tls: MUTUAL_TLS, tokens: { store: { isLoaded: false, find: () => undefined } } });
  expect((await postAllocation(port, DEFAULT, { tls: { ca }, ...bearer(UNKNOWN) })).status).toBe(503);
  expect((await postAllocation(port, DEFAULT, { tls: { ca, ...identity } })).status).toBe(200);
});
