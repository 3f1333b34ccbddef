import { expect, test, vi } from "vitest";
import { ReusingServer } from "../testing/runs-fixture.ts";

const [OPEN, MAP] = ["agones.dev/sdk-open", "agones.dev/sdk-map"];
const LOCK = {
  metadata: { labels: { [OPEN]: "false" } },
  counters: { score: { action: "Increment", amount: 1n } },
} as const;
const { signal } = new AbortController();

/** An unlocked, Ready server whose watch delivers nothing until `result`. */
async function lobby() {
  const server = new ReusingServer();
  server.api.create({ ...server.stored, spec: { ...server.stored.spec, reuse: undefined } });
  const { api, clock } = server;
  const { session } = server.runs;
  const unlock = () => session.setLabel("open", "true");
  await server.until(unlock());
  await server.ready();
  api.live = false;
  api.patches.length = 0;
  const result = async () => {
    api.show();
    await clock.advance(10_000);
    return server.stored.metadata.labels?.[OPEN];
  };
  return { server, api, clock, session, unlock, result };
}

test("an unlock that comes before the watch is stored, after every allocation", async () => {
  const { server, unlock, result } = await lobby();
  for (let room = 0; room < 10; room++) {
    server.allocate(LOCK);
    await server.until(unlock());
    expect(await result()).toBe("true");
  }
});

type Lobby = Awaited<ReturnType<typeof lobby>>;

test.each<[string, (rig: Lobby) => Promise<unknown>]>([
  [
    "the same value is still pending",
    async ({ server, session, unlock }) => {
      await server.until(session.setLabel("open", "full"));
      await server.until(unlock());
    },
  ],
  [
    "the watch has not yet shown that the server is Ready",
    async ({ server, session }) => {
      await server.until(session.reserve(0n));
      await server.ready();
    },
  ],
  [
    "an Allocate() is pending",
    async ({ server, session }) => {
      await server.until(session.setLabel("map", "docks"));
      await server.until(session.allocate());
    },
  ],
])("an unlock that comes before the watch is stored if %s", async (_, prepare) => {
  const rig = await lobby();
  await prepare(rig);
  rig.server.allocate(LOCK);
  await rig.server.until(rig.unlock());
  expect(await rig.result()).toBe("true");
});

test("an unlock waits for its own read, although an earlier read responds late", async () => {
  const { server, api, session, unlock, result } = await lobby();
  await server.until(session.setLabel("map", "docks"));
  api.faults.push("held", "held");
  await server.until(session.setLabel("map", "docks"));
  server.allocate(LOCK);
  const unlocked = unlock();
  await server.pass(0);
  api.arrive();
  await server.until(unlocked);
  expect(await result()).toBe("true");
});

test("calls that do not wait for the unlock keep their order", async () => {
  const { server, session, unlock, result } = await lobby();
  server.allocate(LOCK);
  const [, , read] = await server.until(
    Promise.all([
      unlock(),
      session.count(signal, ({ status }) => ({
        change: { type: "counter", key: "score", count: 5n, diff: 0n, from: status?.counters?.score?.count },
      })),
      session.readCounts(signal),
      session.setLabel("open", "full"),
    ]),
  );
  expect(await result()).toBe("full");
  expect([read, server.stored].map(({ status }) => status?.counters?.score?.count)).toEqual([5n, 5n]);
});

test("Ready() behind the read does not undo the allocation that the read finds", async () => {
  const { server, session, unlock, result } = await lobby();
  server.allocate(LOCK);
  await server.until(Promise.all([unlock(), session.ready()]));
  await result();
  expect(server.stored.status?.state).toBe("Allocated");
});

test("Ready() after the unlock ends the match only once the watch has delivered it", async () => {
  const { server, session, unlock, result } = await lobby();
  server.allocate(LOCK);
  await server.until(unlock());
  for (const state of ["Allocated", "RequestReady"]) {
    await server.until(session.ready());
    await result();
    expect(server.stored.status?.state).toBe(state);
  }
});

test.each([
  ["the allocation has not set", "true", {}, {}],
  ["the allocation has set to the same value", "true", { [OPEN]: "true" }, {}],
  ["another client has changed", "false", {}, {}],
  ["shares its key with an annotation", "false", {}, { [OPEN]: "false" }],
])("a repeated label that %s leaves the allocation's values protected", async (_, open, labels, annotations) => {
  const { server, api, session, unlock, result } = await lobby();
  api.write({ metadata: { labels: { [OPEN]: open } } });
  server.allocate({ metadata: { labels: { ...labels, [MAP]: "docks" }, annotations } });
  await server.until(unlock());
  await server.until(session.setLabel("map", "lobby"));
  await result();
  expect(server.stored.metadata.labels?.[MAP]).toBe("docks");
});

test.each([undefined, "held", "unreachable"] as const)(
  "a call that has returned erases no lock (fault: %s)",
  async (fault) => {
    const { server, api, session, unlock, result } = await lobby();
    await server.until(session.setLabel("map", "docks"));
    api.faults.push(fault);
    await server.until(unlock());
    server.allocate(LOCK);
    api.arrive();
    expect(await result()).toBe("false");
  },
);

test("a repeated label costs three reads for each allocation, and a changed one none", async () => {
  const { server, api, session, unlock, result } = await lobby();
  for (const requests of [3, 6]) {
    for (let tick = 0; tick < 10; tick++) {
      await server.until(unlock());
      api.write({ metadata: { generation: tick } });
      api.show();
    }
    server.allocate();
    await result();
    expect(api.patches).toHaveLength(requests);
  }
  await server.until(session.setLabel("open", "full"));
  expect([await result(), api.patches.length]).toEqual(["full", 7]);
});

test("while the API server hangs, no call waits longer than 250 ms for reads", async () => {
  const { api, clock, unlock } = await lobby();
  api.faults.push("held", "held", "held");
  const returned = vi.fn();
  void Promise.all([unlock(), unlock(), unlock()]).then(returned);
  await clock.advance(250);
  expect(returned).toHaveBeenCalled();
});

test("a stop writes the calls that wait for a read", async () => {
  const { server, api, session, unlock } = await lobby();
  api.faults.push("held");
  await server.until(Promise.all([unlock(), session.shutdown(), session.stop(1000)]));
  expect(server.stored.status?.state).toBe("Shutdown");
});
