/**
 * What probes find, and which failures prove that nothing was allocated, over real connections.
 * @module-tag extra
 */
import { once } from "node:events";
import { constants, createSecureServer, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { statusError } from "#api/meta/status.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { openDualProtocolServer } from "#net/connect/dual-protocol-server.ts";
import { grpcHandler } from "#net/connect/grpc-handler.ts";
import { GrpcHealth } from "#net/connect/grpc-health.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { NO_SERVER } from "../failure.ts";
import { apiCheck } from "./api-check.ts";
import { clientContext, expiryOf } from "./client-secret.ts";
import { NotServing } from "./endpoint-health.ts";
import { RemoteConnection } from "./remote-connection.ts";
import { RemoteEndpoint } from "./remote-endpoint.ts";

async function identityAt(clock: Clock) {
  const authority = await createAuthority({ commonName: "clusters", clock });
  return { ...(await authority.issue({ commonName: "cluster", addresses: ["127.0.0.1"] })), ca: authority.certificate };
}

const valid = await identityAt(systemClock);
const expired = await identityAt(new FakeClock(Date.UTC(2000, 0, 1)));
const onChange = (): void => {};
const plainTls = { certificate: { current: valid, onChange } };
const trust = await ClientTrust.of(parseCertificates(valid.ca + expired.ca));
const mutualTls = { ...plainTls, clientAuthorities: { current: trust, onChange } };
const neverAllocates = (): never => expect.unreachable();

const secretOf = ({ certificate, key }: typeof valid) => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "client" },
  data: { "tls.crt": btoa(certificate), "tls.key": btoa(key), "ca.crt": btoa(valid.ca + expired.ca) },
});

/** Its timeouts pass only when `clock` is advanced. */
function endpointAt(port: number, { identity = valid, clock = new FakeClock() } = {}): RemoteEndpoint {
  const context = clientContext(secretOf(identity));
  const endpoint = new RemoteEndpoint(`127.0.0.1:${port}`, (url) => new RemoteConnection(url, context, clock), clock);
  onTestFinished(() => endpoint.disconnect());
  return endpoint;
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

const http2Server = (onStream: (stream: ServerHttp2Stream, path?: string) => void): Promise<number> =>
  listen(
    createSecureServer({ cert: valid.certificate, key: valid.key }).on("stream", (stream, headers) =>
      onStream(stream.on("error", onChange) as ServerHttp2Stream, headers[":path"]),
    ),
  );

const grpcStatus =
  (code: number, message = "failed") =>
  (stream: ServerHttp2Stream) =>
    stream.respond(
      { ":status": 200, "content-type": "application/grpc", "grpc-status": code, "grpc-message": message },
      { endStream: true },
    );

test.each([
  ["with", mutualTls],
  ["without", plainTls],
])(
  "%s mTLS, probes of Stadion share one read, and fail while its API server does",
  { tags: "main" },
  async (_, tls) => {
    const clock = new FakeClock();
    const api = await openTestApi({ clock, random: Math.random });
    onTestFinished(api.close);
    const verbs: string[] = [];
    let error: Error | undefined;
    const client = withFaults(api.client, ({ verb }) => {
      verbs.push(verb);
      return error && { type: "refuse", error };
    });
    const endpoint = endpointAt(
      (await openTestService(neverAllocates, { tls, checkApi: apiCheck(client, clock) })).port,
    );
    for (let each = 0; each < 3; each++) await endpoint.probe();
    expect([verbs, endpoint.honorsKeys]).toEqual([["list"], true]);

    error = statusError("ServiceUnavailable", "etcd is down");
    await clock.advance(500);
    await expect(endpoint.probe()).rejects.toThrow("cannot reach its API server");
    error = statusError("Forbidden", "a role is missing, but the API server works");
    await clock.advance(500);
    await endpoint.probe();
  },
);

test("Agones passes probes until it shuts down, and is known to ignore keys", async () => {
  const health = new GrpcHealth();
  health.setServing(true);
  const handler = grpcHandler((router) => health.register(router), 1024);
  const server = await openDualProtocolServer(handler, {
    host: "127.0.0.1",
    port: 0,
    tls: mutualTls,
    clock: systemClock,
  });
  onTestFinished(() => server.close(0));
  const endpoint = endpointAt(server.port);
  for (let each = 0; each < 2; each++) await endpoint.probe();
  expect(endpoint.honorsKeys).toBe(false);
  health.setServing(false);
  for (let each = 0; each < 2; each++) await expect(endpoint.probe()).rejects.toThrow("it is shutting down");
});

test("a probe moves to another replica when its own shuts down", async () => {
  const draining = new AbortController();
  const leaving = await openTestService(neverAllocates, { tls: mutualTls, draining: draining.signal });
  const ports = [leaving.port, (await openTestService(neverAllocates, { tls: mutualTls })).port];
  const balancer = createServer((socket) => {
    const replica = connect(ports.shift() ?? 0, "127.0.0.1").on("error", onChange);
    socket.on("error", onChange).pipe(replica).pipe(socket);
  });
  const endpoint = endpointAt(await listen(balancer));
  await endpoint.probe();
  draining.abort();
  await endpoint.probe();
  expect(ports).toEqual([]);
});

test("an allocator that is not serving stays connected for lookups between probes", async () => {
  const draining = new AbortController();
  const endpoint = endpointAt(
    (await openTestService(neverAllocates, { tls: mutualTls, draining: draining.signal })).port,
  );
  draining.abort();
  for (let each = 0; each < 2; each++) {
    await expect(endpoint.probe()).rejects.toThrow(NotServing);
    const { transport } = endpoint;
    await endpoint.connect(1000);
    expect(endpoint.transport).toBe(transport);
  }
});

test("a proxy that does not pass health checks on is not down", async () => {
  for (const code of [7, 12]) await endpointAt(await http2Server(grpcStatus(code))).probe();
  await expect(endpointAt(await http2Server(grpcStatus(14))).probe()).rejects.toThrow("failed");
});

test.each([200, 400, 502])("a proxy whose default backend responds %i is up if it allocates", async (status) => {
  const defaultBackend = (stream: ServerHttp2Stream): void =>
    stream.respond({ ":status": status, "content-type": "text/html" }, { endStream: true });
  let allocations = 0;
  const port = await http2Server((stream, path) => {
    if (!path?.endsWith("/Allocate")) return defaultBackend(stream);
    allocations++;
    grpcStatus(8, NO_SERVER)(stream);
  });
  const endpoint = endpointAt(port);
  for (let each = 0; each < 3; each++) await endpoint.probe();
  expect([allocations, endpoint.honorsKeys]).toEqual([1, false]);
  await expect(endpointAt(await http2Server(defaultBackend)).probe()).rejects.toThrow("the health check of");
});

test.each(["before", "after"])(
  "silence %s TLS is noticed before anything is sent, and leaves no socket",
  { tags: "main" },
  async (when) => {
    const accepted = Promise.withResolvers<Socket>();
    const accept = (socket: Socket): void => accepted.resolve(socket.on("error", onChange).resume());
    const tls = { cert: valid.certificate, key: valid.key, ALPNProtocols: ["h2"] };
    const clock = new FakeClock();
    const port = await listen(when === "before" ? createServer(accept) : createTlsServer(tls, accept));
    const connecting = endpointAt(port, { clock }).connect(1500);
    const failed = expect(connecting).rejects.toMatchObject({
      message: expect.stringMatching(/timed out/),
    });
    const socket = await accepted.promise;
    await clock.advance(5000);
    await failed;
    await eventually(() => expect(socket.destroyed).toBe(true));
  },
);

test("an expired certificate on either side is noticed before anything is sent", { tags: "main" }, async () => {
  const old = await openTestService(neverAllocates, { tls: { certificate: { current: expired, onChange } } });
  await expect(endpointAt(old.port).connect(1000)).rejects.toThrow(/cannot connect .*certificate has expired/);
  const { port } = await openTestService(neverAllocates, { tls: mutualTls });
  await expect(endpointAt(port, { identity: expired }).connect(1000)).rejects.toThrow("cannot connect");
  expect(expiryOf(secretOf(expired), Date.now())).toMatch(/^the client certificate in secret client expired at 20/);
  expect(expiryOf(secretOf(valid), Date.now())).toBeUndefined();
});

test.each<[string, (stream: ServerHttp2Stream) => void, boolean]>([
  ["a refused stream", (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM), false],
  ["a denied call", grpcStatus(7), false],
  ["a proxy's 404", (stream) => stream.respond({ ":status": 404 }, { endStream: true }), false],
  ["an overload refusal", grpcStatus(14, "too many requests"), false],
  ["a wait that a shutdown ended", grpcStatus(14, "the allocator is shutting down"), true],
  ["a proxy's 503", (stream) => stream.respond({ ":status": 503 }, { endStream: true }), true],
  ["a success without a message", grpcStatus(0), true],
  ["an internal error", grpcStatus(13), true],
  ["a broken connection", (stream) => stream.session?.destroy(), true],
])("after %s, outcomeUnknown is right", async (_, respond, outcomeUnknown) => {
  const endpoint = endpointAt(await http2Server(respond));
  await endpoint.connect(1000);
  const call = () => endpoint.allocate(create(AllocationRequestSchema), 1000, new AbortController().signal);
  expect(await call()).toMatchObject({ type: outcomeUnknown ? "unknown" : "refused" });
  endpoint.disconnect();
  expect(await call()).toMatchObject({ type: "refused" });
});
