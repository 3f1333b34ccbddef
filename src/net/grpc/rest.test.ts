/** @module-tag extra */
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import { connect } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { SDK as BetaSDK } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { bindService, boundMethods, type ServiceHandlers } from "./handlers.ts";
import type { Listener } from "./listener.ts";
import { RestListeners } from "./rest.ts";
import { RpcError } from "./rpc-error.ts";

const listeners: Listener[] = [];
afterEach(async () => {
  const closed = Promise.all(listeners.splice(0).map((listener) => listener.close()));
  await clock.advance(100);
  await closed;
});

/** Advances only when a test moves it, and when listeners close. */
const clock = new FakeClock();

async function serve(
  sdk: Partial<ServiceHandlers<typeof SDK>> = {},
  beta: Partial<ServiceHandlers<typeof BetaSDK>> = {},
): Promise<string> {
  const nothing = () => ({});
  const counts = {
    getCounter: nothing,
    updateCounter: nothing,
    getList: nothing,
    updateList: nothing,
    addListValue: nothing,
    removeListValue: nothing,
  };
  const methods = boundMethods(
    undefined,
    bindService(SDK, {
      ...counts,
      ready: nothing,
      allocate: nothing,
      shutdown: nothing,
      setLabel: nothing,
      setAnnotation: nothing,
      reserve: nothing,
      getGameServer: nothing,
      health: async (pings) => {
        for await (const _ of pings);
        return {};
      },
      watchGameServer: async function* () {},
      ...sdk,
    }),
    bindService(BetaSDK, { ...counts, ...beta }),
  );
  const listener = await new RestListeners([SDK, BetaSDK], clock).open({ host: "127.0.0.1", port: 0, methods });
  listeners.push(listener);
  return `http://127.0.0.1:${listener.port}`;
}

const call = async (url: string, init?: RequestInit) => {
  const response = await fetch(url, init);
  return { status: response.status, type: response.headers.get("content-type"), text: await response.text() };
};

describe("responses", () => {
  it("writes proto names in order of declaration, every field, int64 as strings and unset messages as null", {
    tags: "main",
  }, async () => {
    const url = await serve({
      getGameServer: () => ({
        objectMeta: { name: "gs", generation: 9007199254740993n, labels: { b: "2", a: "1" } },
        status: { state: "Ready", ports: [{ name: "default", port: 7777 }], counters: { rooms: { count: 1n } } },
      }),
    });
    const { text, type } = await call(`${url}/gameserver`);
    expect(type).toBe("application/json");
    expect(text).toBe(
      '{"object_meta":{"name":"gs","namespace":"","uid":"","resource_version":"","generation":"9007199254740993",' +
        '"creation_timestamp":"0","deletion_timestamp":"0","annotations":{},"labels":{"a":"1","b":"2"}},"spec":null,' +
        '"status":{"state":"Ready","address":"","addresses":[],"ports":[{"name":"default","port":7777}],"players":null,' +
        '"counters":{"rooms":{"count":"1","capacity":"0"}},"lists":{}}}',
    );
  });

  it("sets Grpc-Metadata-Content-Type on unary and streaming responses", async () => {
    const url = await serve({
      watchGameServer: async function* () {
        yield {};
      },
    });
    for (const [path, method] of [
      ["/ready", "POST"],
      ["/watch/gameserver", "GET"],
    ] as const) {
      const response = await fetch(`${url}${path}`, { method });
      await response.text();
      expect(response.headers.get("grpc-metadata-content-type"), path).toBe("application/grpc");
    }
  });

  it("encodes an empty message as {} and reads an empty body as {}", async () => {
    const url = await serve();
    expect(await call(`${url}/ready`, { method: "POST" })).toMatchObject({ status: 200, text: "{}" });
  });

  it.each([
    ['{"seconds":"9007199254740993"}', 9007199254740993n],
    ['{"seconds":9007199254740993}', 9007199254740993n],
    ['{"seconds":5,"unknown":[1]}', 5n],
    ["{}", 0n],
  ])("parses the int64 in the body %s exactly, ignoring unknown members", async (body, wanted) => {
    let seen: bigint | undefined;
    const url = await serve({
      reserve: ({ seconds }) => {
        seen = seconds;
        return {};
      },
    });
    expect((await call(`${url}/reserve`, { method: "POST", body })).status).toBe(200);
    expect(seen).toBe(wanted);
  });

  it.each([
    ["NotFound", 404, 5],
    ["InvalidArgument", 400, 3],
    ["Unknown", 500, 2],
    ["Unimplemented", 501, 12],
  ] as const)("maps %s to %i", async (code, status, number) => {
    const url = await serve({
      ready: () => {
        throw new RpcError(code, "why");
      },
    });
    expect(await call(`${url}/ready`, { method: "POST" })).toEqual({
      status,
      type: "application/json",
      text: `{"code":${number},"message":"why","details":[]}`,
    });
  });

  it("maps any other error to Unknown", async () => {
    const url = await serve({ ready: () => Promise.reject(new Error("boom")) });
    expect((await call(`${url}/ready`, { method: "POST" })).text).toBe('{"code":2,"message":"boom","details":[]}');
  });
});

describe("routing", () => {
  it.each([
    ["GET", "/nope", 404, '{"code":5,"message":"Not Found","details":[]}'],
    ["POST", "/ready/", 404, '{"code":5,"message":"Not Found","details":[]}'],
    ["GET", "/ready", 501, '{"code":12,"message":"Method Not Allowed","details":[]}'],
    ["POST", "/gameserver", 501, '{"code":12,"message":"Method Not Allowed","details":[]}'],
    ["GET", "/v1beta1/lists/a%2Fb", 404, '{"code":5,"message":"Not Found","details":[]}'],
  ])("%s %s returns %i", async (method, path, status, text) => {
    expect(await call(`${await serve()}${path}`, { method })).toMatchObject({ status, text });
  });

  it("binds path variables, and treats :verb as a custom method only for its HTTP method", async () => {
    const url = await serve(
      {},
      {
        getList: ({ name }) => ({ name }),
        addListValue: ({ name, value }) => ({ name, values: [value] }),
      },
    );
    expect((await call(`${url}/v1beta1/lists/foo:addValue`)).text).toBe(
      '{"name":"foo:addValue","capacity":"0","values":[]}',
    );
    const added = await call(`${url}/v1beta1/lists/b%C3%A4r:addValue`, {
      method: "POST",
      body: '{"value":"x","name":"y"}',
    });
    expect(added.text).toBe('{"name":"bär","capacity":"0","values":["x"]}');
  });

  it("binds the body and a path variable to one field, and accepts wrapped integers as strings or numbers", async () => {
    const url = await serve(
      {},
      {
        updateCounter: ({ counterUpdateRequest: u }) => ({
          name: `${u?.name} ${u?.countDiff}`,
          count: u?.count ?? 0n,
          capacity: u?.capacity ?? 0n,
        }),
      },
    );
    const body = '{"count":"40","capacity":42,"countDiff":"-1"}';
    expect((await call(`${url}/v1beta1/counters/rooms`, { method: "PATCH", body })).text).toBe(
      '{"name":"rooms -1","count":"40","capacity":"42"}',
    );
  });
});

describe("update masks", () => {
  const masks = async (query: string, body: string) => {
    const url = await serve(
      {},
      { updateList: ({ list, updateMask }) => ({ name: list?.name, values: updateMask?.paths }) },
    );
    return call(`${url}/v1beta1/lists/players${query}`, { method: "PATCH", body });
  };

  it.each([
    ["", '{"values":["a"],"capacity":"120"}', ["capacity", "values"]],
    ["", '{"capacity":10}', ["capacity"]],
    ["", "", []],
    ["?update_mask=values,capacity", "{}", ["values", "capacity"]],
    ["?updateMask=*", '{"capacity":10}', ["*"]],
  ])("for the query %j and the body %j have the paths %j", async (query, body, paths) => {
    expect(JSON.parse((await masks(query, body)).text)).toEqual({ name: "players", capacity: "0", values: paths });
  });

  it("are rejected for an unknown field or a repeated update_mask parameter", async () => {
    expect(await masks("", '{"x":1}')).toMatchObject({
      status: 400,
      text: '{"code":3,"message":"could not find field \\"x\\" in \\"agones.dev.sdk.beta.List\\"","details":[]}',
    });
    expect((await masks("?update_mask=values&update_mask=name", "{}")).status).toBe(400);
  });
});

describe("bad requests", () => {
  const refuses = async (method: string, path: string, body: string) => {
    const { status, text } = await call(`${await serve()}${path}`, { method, body });
    expect(status).toBe(400);
    expect(JSON.parse(text)).toMatchObject({ code: 3, details: [] });
  };

  it.each([
    ...["{", "{} {}", "[]", '"x"', "null", "1", '{"seconds":"many"}', '{"seconds":1.5}', '{"seconds":true}'],
    ...['{"seconds":"9223372036854775808"}', '{"seconds":-9223372036854775809}'],
  ])("refuses body %s with code 3", (body) => refuses("POST", "/reserve", body));

  it.each([
    ["PATCH", "/v1beta1/counters/rooms", '{"count":"many"}'],
    ["PATCH", "/v1beta1/counters/rooms", '{"count":{"value":1}}'],
    ["PATCH", "/v1beta1/counters/rooms", '{"countDiff":1.5}'],
    ["PATCH", "/v1beta1/counters/rooms", '{"capacity":9223372036854775808}'],
    ["PATCH", "/v1beta1/counters/rooms", '{"name":5}'],
    ["PATCH", "/v1beta1/counters/rooms", "null"],
    ["PATCH", "/v1beta1/lists/players", "null"],
    ["PATCH", "/v1beta1/lists/players", '{"values":"a"}'],
    ["PATCH", "/v1beta1/lists/players", '{"values":[1]}'],
    ["PATCH", "/v1beta1/lists/players", '{"values":[null]}'],
    ["POST", "/v1beta1/lists/players:addValue", '{"value":5}'],
    ["POST", "/v1beta1/lists/players:removeValue", "[]"],
  ])("refuses %s %s with body %s", refuses);

  it("refuses a path that is not percent-encoded UTF-8", async () => {
    expect((await call(`${await serve()}/%ff`)).status).toBe(400);
  });

  it("refuses a body beyond 4 MiB", async () => {
    const url = await serve();
    const upload = httpRequest(`${url}/metadata/label`, { method: "PUT" }).on("error", () => {});
    // The request stays open, so that the response cannot be lost to a failed write.
    upload.write("x".repeat(4 * 1024 * 1024 + 1));
    const [response] = await once(upload, "response");
    upload.destroy();
    expect(response.statusCode).toBe(429);
    expect((await call(`${url}/ready`, { method: "POST" })).status).toBe(200);
  });

  it("returns 504 when Grpc-Timeout expires", async () => {
    const url = await serve({
      ready: (_request, { signal }) => new Promise((resolve) => signal.addEventListener("abort", () => resolve({}))),
    });
    const reply = call(`${url}/ready`, { method: "POST", headers: { "Grpc-Timeout": "5S" } });
    await expect.poll(() => clock.pending).toBe(1);
    await clock.advance(5000);
    expect(await reply).toMatchObject({
      status: 504,
      text: '{"code":4,"message":"context deadline exceeded","details":[]}',
    });
  });
});

describe("streams", () => {
  it("delivers each object of a chunked /health body as it arrives, and responds with {} at the end", async () => {
    let pings = 0;
    const url = await serve({
      health: async (requests) => {
        for await (const _ of requests) pings++;
        return {};
      },
    });
    const reply = Promise.withResolvers<string>();
    const request = httpRequest(`${url}/health`, { method: "POST" }, (response) => {
      response.setEncoding("utf8").once("data", reply.resolve);
    });
    request.write("{}");
    await expect.poll(() => pings).toBe(1);
    request.write(' {"a":"}"}\n{');
    await expect.poll(() => pings).toBe(2);
    request.end("}");
    expect(await reply.promise).toBe("{}");
    expect(pings).toBe(3);
  });

  it.each(["POST", "GET"])("returns an empty 400 for %s /health without a body", async (method) => {
    expect(await call(`${await serve()}/health`, { method })).toMatchObject({ status: 400, text: "" });
  });

  it("rejects a /health body that is not a sequence of JSON objects", async () => {
    expect((await call(`${await serve()}/health`, { method: "POST", body: "{} x" })).status).toBe(400);
    expect((await call(`${await serve()}/health`, { method: "POST", body: "{} {" })).status).toBe(400);
  });

  it("streams one line per result, and aborts the handler when the client disconnects", async () => {
    let ended = false;
    const more = Promise.withResolvers<void>();
    const url = await serve({
      watchGameServer: async function* (_request, { signal }) {
        yield { objectMeta: { name: "one" } };
        await more.promise;
        yield { objectMeta: { name: "two" } };
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        ended = true;
      },
    });
    const abort = new AbortController();
    const response = await fetch(`${url}/watch/gameserver`, { signal: abort.signal });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    const first = (await reader.read()).value ?? "";
    expect(first.endsWith("}\n")).toBe(true);
    expect(JSON.parse(first)).toMatchObject({ result: { object_meta: { name: "one" } } });
    more.resolve();
    expect(JSON.parse((await reader.read()).value ?? "")).toMatchObject({ result: { object_meta: { name: "two" } } });
    abort.abort();
    await expect.poll(() => ended).toBe(true);
  });

  it("reports an error as the HTTP status before the first result, and as a final line after it", async () => {
    const failing = (first: boolean) =>
      serve({
        watchGameServer: async function* () {
          if (first) yield {};
          throw new RpcError("NotFound", "gone");
        },
      });
    const error = '{"error":{"code":5,"message":"gone","details":[]}}\n';
    expect(await call(`${await failing(false)}/watch/gameserver`)).toMatchObject({ status: 404, text: error });
    const late = await call(`${await failing(true)}/watch/gameserver`);
    expect(late.status).toBe(200);
    expect(late.text.split("\n")[1]).toBe(error.trim());
  });

  it("applies backpressure to the handler while the client is not reading", async () => {
    let sent = 0;
    const url = await serve({
      watchGameServer: async function* (_request, { signal }) {
        for (; sent < 10_000 && !signal.aborted; sent++) yield { objectMeta: { name: "x".repeat(64 * 1024) } };
      },
    });
    const socket = connect(Number(new URL(url).port), "127.0.0.1");
    socket.pause();
    socket.write("GET /watch/gameserver HTTP/1.1\r\nHost: x\r\n\r\n");
    let before = -1;
    await expect
      .poll(
        () => {
          const still = sent > 0 && sent === before;
          before = sent;
          return still;
        },
        { interval: 100 },
      )
      .toBe(true);
    expect(sent).toBeLessThan(1000);
    socket.destroy();
  });
});

it("fails with PortInUse, naming the port, when the port is taken", async () => {
  const taken = Number(new URL(await serve()).port);
  const again = new RestListeners([SDK], clock).open({
    host: "127.0.0.1",
    port: taken,
    methods: boundMethods(undefined),
  });
  await expect(again).rejects.toMatchObject({
    code: "PortInUse",
    port: taken,
    message: `port ${taken} on 127.0.0.1 is in use by another process`,
  });
});
