/** Which spans a request has. Time is virtual, and the tracer only records. */
import { expect, test } from "vitest";
import { silentLogger as log } from "#runtime/logger.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { LOADED, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { callHintOf } from "../serve/request-options.ts";
import { wireAllocator } from "../wire-allocator.ts";
import type { Span, Tracer } from "./otlp-tracer.ts";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
const traceparent = `00-${traceId}-00f067aa0ba902b7-01`;
const ARENA = { selectors: [{ matchLabels: { "agones.dev/fleet": "arena" } }] };

async function open(isExported: boolean, ...servers: string[]) {
  const matches = await openMatches(...servers.map(lobbyServer));
  const { world, client, clock } = matches;
  const spans: { name: string; id: string; parent: string | undefined; attributes: object; error?: string }[] = [];
  let serial = 0;
  const start = (name: string, parent: string | undefined): Span => {
    const id = `00-${traceId}-${`${++serial}`.padStart(16, "0")}-01`;
    const end: Span["end"] = (attributes, error) => void spans.push({ name, id, parent, attributes, error });
    return { traceparent: id, isExported, child: (child) => start(child, id), end };
  };
  const tracer: Tracer = { start: (name, parent) => start(name, parent.traceparent), close: async () => {} };
  const pipeline = wireAllocator({ client, gates, clock, log, tracer });
  runDuringTest(...pipeline.runnables);
  await world.until(Promise.all(pipeline.runnables.map((each) => each.ready?.())));
  return { ...matches, ...matches.serving(pipeline), spans };
}

test("a request has a span for each server and load, and its game continues the request's", async () => {
  const { world, clock, start, edit, stateOf, spans } = await open(true, "a", "b");
  const allocating = start.allocate({ ...ARENA, matchId: "m", loadSeconds: 30 }, { traceparent });
  await clock.advance(1000);
  const [first, second] = (await stateOf("a")) === "Allocated" ? (["a", "b"] as const) : (["b", "a"] as const);
  await edit(first, { state: "Unhealthy" });
  await clock.advance(10_000);
  await edit(second, {}, LOADED);
  const { metadata } = await world.until(allocating);
  const parent = metadata?.annotations?.["stadion.dev/traceparent"];
  const on = (server: string) => ({ parent, attributes: { "stadion.server.name": server } });
  const attributes = { "stadion.fleet.name": "arena", "stadion.match.id": "m", "stadion.result": "Allocated" };
  expect(spans).toMatchObject([
    { name: "Get a server", ...on(first) },
    { name: "Wait for the load", ...on(first), error: "NOT_LOADED" },
    { name: "Get a server", ...on(second) },
    { name: "Wait for the load", ...on(second), error: undefined },
    { name: "Allocate", id: parent, parent: traceparent, attributes, error: undefined },
  ]);
});

test("only the refusal that ends a call is an error, and a probe has no span", async () => {
  const { allocate, spans } = await open(true);
  for (const options of [{ hint: callHintOf("c;next=wait") }, { hint: callHintOf("c") }, { dryRun: true }])
    await expect(allocate(ARENA, options)).rejects.toThrow();
  expect(spans.map(({ error }) => error !== undefined)).toEqual([false, true]);
  expect(spans[1]?.attributes).toMatchObject({ "stadion.fleet.name": "arena", "stadion.result": spans[1]?.error });
});

test("match calls have spans, and no span names a world, a player or a label", async () => {
  const { allocate, call, spans } = await open(true, "a");
  const seats = { players: { addValues: ["secret-player"], holdSeconds: 30 } };
  await allocate({ ...ARENA, exclusiveKey: "secret-world", lists: seats, metadata: { labels: { code: "secret" } } });
  await call("joinMatch", { world: "secret-world", players: ["secret-friend"] }, { traceparent });
  await expect(call("getMatch", { matchId: "typo" })).rejects.toThrow();
  await expect(allocate({ ...ARENA, exclusiveKey: "secret-other", parameters: { map: "secret" } })).rejects.toThrow();
  await call("endMatch", { world: "secret-world" });
  expect(spans).toMatchObject([
    { name: "Allocate" },
    {
      name: "JoinMatch",
      parent: traceparent,
      attributes: { "stadion.server.name": "a", "stadion.fleet.name": "arena" },
    },
    {
      name: "GetMatch",
      attributes: { "stadion.match.id": "typo", "stadion.result": "MATCH_NOT_FOUND" },
      error: undefined,
    },
    { name: "Allocate", error: expect.any(String) },
    { name: "EndMatch", attributes: { "stadion.result": "Ended" } },
  ]);
  expect(JSON.stringify(spans)).not.toContain("secret");
});

test("a span that is not sampled gives no trace ID to a call that had none", async () => {
  const { allocate, call } = await open(false, "a", "b");
  await allocate({ matchId: "plain" });
  await allocate({ matchId: "traced" }, { traceparent });
  const traceOf = async (matchId: string) => (await call("getMatch", { matchId })).times?.traceId;
  expect([await traceOf("plain"), await traceOf("traced")]).toEqual([undefined, traceId]);
});
