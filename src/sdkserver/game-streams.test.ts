import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { BoundMethods } from "#net/grpc/handlers.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { GameStreams } from "./game-streams.ts";
import { gameServer } from "./testing/fake-gameserver-api.ts";
import { connect, serve } from "./testing/shared-server-fixture.ts";

const ignore = (): void => {};

/** A game that holds both streams. */
async function open() {
  const first = await serve();
  const sdk = await connect(first.server);
  sdk.health(ignore);
  sdk.watchGameServer(ignore, ignore);
  await expect.poll(() => first.saves.at(-1)?.streams).toHaveLength(2);
  return { ...first, sdk };
}

async function restart({ server, saves, api }: Awaited<ReturnType<typeof serve>>) {
  await server.stop();
  const clock = new FakeClock();
  const next = await serve({ api, clock, saved: saves.at(-1) });
  const stateAfter = async (ms: number) => {
    await clock.advance(ms);
    return streamStateOf(api.stored as GameServer);
  };
  return { ...next, stateAfter };
}

test("streams are lost until the game has reopened each of them, also after a second restart", async () => {
  const second = await restart(await open());
  expect(await second.stateAfter(9000)).toBe("Reconnecting");
  const { server, stateAfter } = await restart(second);
  const sdk = await connect(server);
  sdk.health(ignore);
  await sdk.getGameServer();
  expect(await stateAfter(11_000)).toBe("Lost");
  sdk.watchGameServer(ignore, ignore);
  await expect.poll(() => stateAfter(100)).toBe("Open");
  expect(await stateAfter(60_000)).toBe("Open");
});

test("a watch that the game has cancelled is not expected again", async () => {
  const { sdk, saves } = await open();
  (sdk as unknown as { streams: [{ cancel(): void }] }).streams[0].cancel();
  await expect.poll(() => saves.at(-1)?.streams).toEqual(["health"]);
});

test("a watch is relied on while any is open, and is missed only if none is", async () => {
  const clock = new FakeClock();
  const published: string[] = [];
  const session = () => ({
    hasHealthStream: false,
    annotate: (_: string, state: string) => void published.push(state),
  });
  const streams = new GameStreams({ saved: [], graceMs: 1000, session, server: gameServer, save: ignore, clock });
  const methods = { get: () => ({ kind: "server_streaming", call: ignore }) } as unknown as BoundMethods;
  const watch = streams.follow(methods).get(SDK.method.watchGameServer);
  const [first, second] = [new AbortController(), new AbortController()];
  for (const signal of [first.signal, second.signal, AbortSignal.abort()]) watch?.call({} as never, { signal });
  first.abort();
  streams.awaitReconnect();
  expect([streams.held, published]).toEqual([["watch"], []]);
  second.abort();
  expect(streams.held).toEqual([]);
  streams.awaitReconnect();
  expect([streams.held, published]).toEqual([["watch"], ["Reconnecting"]]);
  streams.reset();
  await clock.advance(1000);
  expect([streams.held, published.includes("Lost")]).toEqual([[], false]);
});

test("REST and unary gRPC calls cause no write at a restart", async () => {
  const first = await serve();
  await first.post("/health", "{}");
  await fetch(`${first.url}/watch/gameserver`);
  await (await connect(first.server)).getGameServer();
  const before = first.api.stored;
  await (await restart(first)).stateAfter(60_000);
  expect(first.api.stored).toEqual(before);
});
