/** What the writer makes wait, and for what. The test ends each save and each write. */
import { expect, test } from "vitest";
import { statusError } from "#api/meta/status.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { NewestGameServer } from "../newest-game-server.ts";
import { FakeGameServerApi, type Fault, gameServer, NAME, NAMESPACE } from "../testing/fake-gameserver-api.ts";
import { startSession } from "../testing/session-fixture.ts";
import { ChangeWriter } from "./change-writer.ts";
import type { PendingChange } from "./pending-changes.ts";

const add = (diff: bigint) => ({ type: "counter", key: "kills", diff }) as const;
const expiry = (hold: string) => ({ type: "list", key: "players", add: [], remove: [], expire: [hold] }) as const;
const withKills = (count: bigint, mark = "") => ({
  metadata: { annotations: { [SDK_WRITE_ANNOTATION]: mark } },
  status: { counters: { kills: { count, capacity: 1000n } } },
});

function open(changes: PendingChange[] = []) {
  const clock = new FakeClock();
  const api = new FakeGameServerApi(gameServer(withKills(0n).status));
  const newest = new NewestGameServer();
  const saves: PromiseWithResolvers<void>[] = [];
  const writer = new ChangeWriter({
    namespace: NAMESPACE,
    name: NAME,
    newest,
    writer: api,
    clock,
    log: silentLogger,
    intervalMs: 500,
    random: () => 1,
    restored: { id: "id", serial: changes.length > 0 ? 100 : 0, changes },
    save: () => {
      const save = Promise.withResolvers<void>();
      saves.push(save);
      return save.promise;
    },
    onWritten: () => {},
    onDropped: () => {},
  });
  api.subscribe(NAMESPACE, NAME, (server) => newest.offer(server));
  newest.offer(api.stored);
  const endSave = (how: "resolve" | "reject" = "resolve") => {
    saves.shift()?.[how]();
    return clock.advance(0);
  };
  return { clock, api, writer, endSave, kills: () => api.stored?.status?.counters?.kills?.count };
}

test("no write is sent until every expiry of a seat is on disk", async () => {
  const { clock, api, writer, endSave } = open();
  void writer.submit(expiry("first"));
  await clock.advance(10);
  void writer.submit(add(1n));
  void writer.submit(expiry("second"));
  await endSave();
  expect(api.patches).toHaveLength(0);
  await endSave();
  expect(api.patches).toHaveLength(1);
});

test("a disk that hangs delays writes for only a second", async () => {
  const { clock, writer, kills } = open();
  void writer.submit(expiry("hold"));
  void writer.submit(add(1n));
  await clock.advance(1000);
  expect(kills()).toBe(1n);
});

test("a call that only the API can take succeeds if a stop writes it", async () => {
  const { clock, writer, endSave } = open();
  await Promise.all([writer.submit(add(1n)), clock.advance(0)]);
  const call = writer.submit(add(10n));
  await endSave("reject");
  void writer.close(1000);
  await endSave("reject");
  await expect(call).resolves.toBeUndefined();
});

test("a call fails at once if the disk fails and the API refuses it", async () => {
  const { clock, api, writer, endSave } = open();
  api.faults.push(statusError("Forbidden", "no"));
  const outcome = writer.submit(add(1n)).catch(({ code }) => code);
  await clock.advance(0);
  await endSave("reject");
  await clock.advance(500);
  expect(await outcome).toBe("Unavailable");
});

test("the last process's second write applies once, although it arrives after the first has been confirmed", async () => {
  const { clock, api, writer, kills } = open([
    { ...add(1n), serial: 1 },
    { ...add(10n), serial: 2 },
  ]);
  api.write(withKills(1n, "id.1"));
  void writer.submit(add(100n));
  api.write(withKills(11n, "id.2"));
  await clock.advance(1000);
  expect(kills()).toBe(111n);
});

test("the journal does not grow with the calls of a long outage", async () => {
  const { clock, api, writer, kills } = open();
  api.live = false;
  api.faults.push(...Array<Fault>(8).fill("unreachable"));
  for (let call = 0; call < 20; call++) {
    void writer.submit(add(1n));
    await clock.advance(1000);
  }
  expect(writer.pending).toHaveLength(2);
  await clock.advance(10_000);
  expect(kills()).toBe(20n);
});

test("a wait for the changes so far outlasts an earlier write, and the delay counts from the last success", async () => {
  const { clock, api, writer } = open();
  await Promise.all([writer.submit(add(1n)), clock.advance(1000)]);
  api.faults.push("held", "held", "held");
  void writer.submit(add(1n));
  await clock.advance(1000);
  void writer.submit(add(1n));
  expect(writer.delayMs).toBe(1000);
  const settledAt = writer.whenSettled(60_000).then(() => clock.monotonic());
  api.arrive();
  await clock.advance(200);
  api.write({ metadata: { generation: 2 } });
  expect(writer.delayMs).toBe(200);
  for (const _ of [1, 2]) {
    api.arrive();
    await clock.advance(0);
  }
  expect(await settledAt).toBe(2200);
});

test("a wait for the changes so far takes no time if all are written", async () => {
  const { clock, writer } = open();
  const [settledAt] = await Promise.all([writer.whenSettled(1000).then(() => clock.monotonic()), clock.advance(1000)]);
  expect(settledAt).toBe(0);
});

test("a count that waits for its write replaces that of another client, which is no allocation", async () => {
  const { clock, api, writer, kills } = open();
  void writer.submit({ ...add(0n), count: 5n, from: 0n });
  api.write(withKills(100n));
  await clock.advance(1000);
  expect(kills()).toBe(5n);
});

test("a call is refused once another client has used up the space that an earlier call saw", async () => {
  const { clock, api, writer } = open();
  const annotate = (key: string) => writer.submit({ type: "annotation", key, value: "x".repeat(20_000) });
  await Promise.all([annotate("first"), clock.advance(1000)]);
  api.write({ metadata: { annotations: { other: "x".repeat(245_000) } } });
  await expect(Promise.all([annotate("second"), clock.advance(0)])).rejects.toMatchObject({
    code: "ResourceExhausted",
  });
});

test("the end of a reservation does not replace an Allocate() that was called during its write", async () => {
  const { api, clock, session, state } = startSession();
  api.faults.push("held", "unreachable", "unreachable", "unreachable");
  void session.reserve(1n);
  await clock.advance(0);
  void session.allocate();
  api.arrive();
  await clock.advance(10_000);
  expect(state()).toBe("Allocated");
});
