/**
 * The batch client and server, over the socket of a real API server.
 * @module-tag extra
 */
import { describe, expect, it, onTestFinished } from "vitest";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { batchedTransport } from "#kube/transport/batched-transport.ts";
import { TransportError, type TransportRequest } from "#kube/transport/transport.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { openHttpListener, TOKEN } from "#local-kube/apiserver/testing/http-listener.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases";

const create = (name: string, data: JsonObject = {}) =>
  ({ method: "POST", path: MAPS, body: { metadata: { name }, data } }) as const;

/** `around` wraps the transport between the batcher and the socket. */
async function connect(around = (send: () => Promise<JsonValue>) => send()) {
  const listener = await openHttpListener();
  const plain = httpTransport({ socketPath: listener.socketPath });
  onTestFinished(() => plain.close());
  const sent: string[] = [];
  const batched = batchedTransport({
    ...plain,
    exchange: (request) => {
      sent.push(request.path);
      return request.path === "/batch" ? around(() => plain.exchange(request)) : plain.exchange(request);
    },
  });
  const together = (requests: readonly TransportRequest[]) =>
    Promise.all(requests.map((request) => batched.exchange(request).catch((error: unknown) => error)));
  const stored = async () => ((await plain.exchange({ method: "GET", path: MAPS })) as JsonObject).items;
  return { listener, plain, sent, together, stored };
}

const named = (...names: readonly string[]) => names.map((name) => ({ metadata: { name } }));

describe("writes in the same event loop turn", () => {
  it("are sent as one request, and each gets its own response or error", { tags: "main" }, async () => {
    const { plain, sent, together, stored } = await connect();
    for (const name of ["patched", "stale", "deleted"]) await plain.exchange(create(name));
    const answers = await together([
      create("new", { text: "größer 🎮" }),
      create("No Name"),
      {
        method: "PATCH",
        path: `${MAPS}/patched`,
        contentType: "application/merge-patch+json",
        body: { data: { a: "b" } },
      },
      { method: "PUT", path: `${MAPS}/stale`, body: { metadata: { name: "stale", resourceVersion: "1" } } },
      { method: "DELETE", path: `${MAPS}/deleted` },
      { method: "POST", path: "/apis/nobody.example/v1/things", body: {} },
    ]);
    expect(sent).toEqual(["/batch"]);
    expect(answers).toMatchObject([
      { data: { text: "größer 🎮" } },
      { code: "Invalid", status: { details: { causes: [{ field: "metadata.name" }] } } },
      { data: { a: "b" } },
      { code: "Conflict" },
      { status: "Success" },
      { code: "NotFound" },
    ]);
    expect(await stored()).toMatchObject(named("new", "patched", "stale"));
  });

  it("keep all digits of a 64-bit integer", { tags: "main" }, async () => {
    const { together } = await connect();
    const spec = { containers: [{ name: "a", image: "a" }], terminationGracePeriodSeconds: 2n ** 63n - 1n };
    const pod = {
      method: "POST",
      path: "/api/v1/namespaces/default/pods",
      body: { metadata: { name: "a" }, spec },
    } as const;
    expect(await together([pod, create("b")])).toMatchObject([{ spec }, ...named("b")]);
  });

  it("are split into batches within the server's count and size limits", async () => {
    const { sent, together } = await connect();
    const names = Array.from({ length: 130 }, (_, number) => `map-${number}`);
    expect(await together(names.map((name) => create(name, { a: "€".repeat(8100) })))).toMatchObject(named(...names));
    expect(sent).toEqual(["/batch", "/batch", "/batch"]);
  });

  it.each<[string, TransportRequest]>([
    ["a Lease, which must not wait for the disk", { method: "POST", path: LEASES, body: { metadata: { name: "a" } } }],
    ["a read", { method: "GET", path: MAPS }],
    ["a long body", create("a", { a: "x".repeat(9000) })],
    ["a query", { ...create("a"), query: { dryRun: "All" } }],
    ["a request with an abort signal", { ...create("a"), signal: new AbortController().signal }],
  ])("are not batched for %s", { tags: "main" }, async (_what, request) => {
    const { sent, together } = await connect();
    await together([create("b"), request, create("c")]);
    expect(sent).toEqual([request.path, "/batch"]);
  });

  it("are not batched when there is only one", { tags: "main" }, async () => {
    const { sent, together } = await connect();
    expect(await together([create("a")])).toMatchObject(named("a"));
    expect(sent).toEqual([MAPS]);
  });

  it("are sent individually when the server returns NotFound for the batch endpoint", async () => {
    const { together } = await connect(() => Promise.reject(statusError("NotFound", "no such path")));
    expect(await together([create("a"), create("b")])).toMatchObject(named("a", "b"));
  });

  it.each([
    ["lost", () => Promise.reject(new TransportError("cut"))],
    ["too short", async () => ({ answers: [{ code: 200, body: {} }] })],
  ])("all have an unknown outcome, and are not resent, when the response is %s", async (_how, answer) => {
    const { sent, together } = await connect((send) => send().then<JsonValue>(answer));
    expect(await together([create("a"), create("b")])).toEqual([
      expect.any(TransportError),
      expect.any(TransportError),
    ]);
    expect(sent).toEqual(["/batch"]);
  });
});

describe("a batch", () => {
  it.each<[string, JsonValue]>([
    ["a batch must be a list of writes", create("a")],
    ["a batch must have at most 64 writes, got 65", Array(65).fill(create("a"))],
    ["[1] must be an object, not 7", [create("a"), 7]],
    ['[1].method must be one of POST, PUT, PATCH, DELETE, not "GET"', [create("a"), { method: "GET", path: MAPS }]],
    ['[1].path must be a path without a query, not "/a?b"', [create("a"), { method: "PUT", path: "/a?b" }]],
    ["[1].contentType must be a string, not 7", [create("a"), { ...create("b"), contentType: 7 }]],
  ])("is rejected before any write is applied: %s", async (message, body) => {
    const { plain, stored } = await connect();
    await expect(plain.exchange({ method: "POST", path: "/batch", body })).rejects.toMatchObject({
      code: "BadRequest",
      message,
    });
    expect(await stored()).toEqual([]);
  });

  it("is not accepted on the TCP port, which serves only the Kubernetes API", async () => {
    const { listener, stored } = await connect();
    const tcp = httpTransport({ origin: listener.url, token: TOKEN });
    onTestFinished(() => tcp.close());
    await expect(tcp.exchange({ method: "POST", path: "/batch", body: [create("a")] })).rejects.toMatchObject({
      code: "NotFound",
    });
    expect(await stored()).toEqual([]);
  });
});
