import { beforeEach, describe, expect, test } from "vitest";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { EVENTS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { waitForFleet } from "./wait-for-fleet.ts";

/** The cluster's state, which tests change as they run. */
let shown: {
  wanted: number;
  servers: readonly JsonObject[];
  sets: readonly JsonObject[];
  /** Events without a time are dated now. */
  warnings: readonly (readonly [name: string, message: string, time?: JsonObject])[];
};
let messages: string[];
let clock: FakeClock;
beforeEach(() => {
  shown = { wanted: 2, servers: [], sets: [], warnings: [] };
  messages = [];
  clock = new FakeClock();
});

const client = {
  watch: async (_: object, { signal }: { signal?: AbortSignal }) => polls(signal),
  get: async (type: object) => {
    if (type !== FLEETS) throw new Error("asks for something else");
    return { spec: { replicas: shown.wanted } };
  },
  list: async (type: object) => {
    if (type === GAMESERVERS) return { items: shown.servers };
    if (type === GAMESERVERSETS) return { items: shown.sets };
    if (type !== EVENTS) throw new Error("asks for something else");
    const now = { lastTimestamp: timeText(clock.now()) };
    return {
      items: shown.warnings.map(([name, message, time = now]) => ({
        ...{ metadata: {}, involvedObject: { name }, message, type: "Warning" },
        ...time,
      })),
    };
  },
} as unknown as Client;

/** As if the fleet's status changed all the time. */
async function* polls(signal: AbortSignal | undefined): AsyncGenerator<readonly object[]> {
  for (let replicas = 0; ; replicas++) {
    await clock.sleep(50, signal);
    yield [{ type: "MODIFIED", object: { spec: {}, status: { replicas } } }];
  }
}

const server = (name: string, state: string, more: JsonObject = {}): JsonObject => ({
  metadata: { name, ...more },
  spec: { container: name.startsWith("old") ? "old" : "new" },
  status: { state },
});

function wait(
  options: {
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
    readonly onlyNew?: boolean;
    readonly client?: Client;
  } = {},
) {
  return waitForFleet({
    client: options.client ?? client,
    dataDir: "/my games",
    namespace: "default",
    fleet: "arena",
    ...(options.onlyNew && { isCurrent: ({ spec }) => spec.container === "new" }),
    terminal: { out: () => {}, err: (line) => messages.push(line) },
    clock,
    signal: options.signal ?? new AbortController().signal,
    timeoutMs: options.timeoutMs ?? 60_000,
  });
}

test("reports each change in the Ready count once, and returns the servers sorted by name when all are Ready", async () => {
  const waiting = wait();
  await clock.advance(200);
  shown.servers = [server("b", "Starting"), server("a", "Scheduled")];
  await clock.advance(200);
  shown.servers = [server("b", "Ready"), server("a", "Scheduled")];
  await clock.advance(200);
  shown.servers = [server("b", "Ready"), server("a", "Allocated")];
  await clock.advance(200);
  expect((await waiting).map(({ metadata }) => metadata.name)).toEqual(["a", "b"]);
  expect(messages).toEqual([
    "Fleet arena: 0 of 2 game servers Ready",
    "Fleet arena: 1 of 2 game servers Ready (1 Scheduled)",
    "Fleet arena: 1 of 2 game servers Ready (1 in use)",
  ]);
});

test.each([
  ["RollingUpdate", ["a", "b"], ["a", "b"]],
  ["Recreate", ["a"], ["a", "old"]],
])("a %s release is not held up by a server that waits for its players", async (type, ready, returned) => {
  const annotations = {
    "agones.dev/sdk-wrapper-players": "2",
    "stadion.dev/player-wait": `${timeText(clock.now())}/${timeText(clock.now() + 600_000)}`,
  };
  shown.servers = [...ready.map((name) => server(name, "Ready")), server("old", "Ready", { annotations })];
  const get = async () => ({ spec: { replicas: 2, strategy: { type } } });
  const servers = await wait({ onlyNew: true, client: { ...client, get } as unknown as Client });
  expect(servers.map(({ metadata }) => metadata.name)).toEqual(returned);
  expect(messages[0]).toMatch(/old has 2 players.* 10m/);
});

test("servers above the replicas are no surplus once the fleet reports that it keeps them", async () => {
  shown.servers = [server("a", "Ready"), server("b", "Ready"), server("old", "Allocated")];
  const conditions = [{ type: "Progressing", reason: "UpToDate", observedGeneration: 1 }];
  const status = { replicas: 3, readyReplicas: 2, conditions };
  const get = async () => ({ metadata: { generation: 2 }, spec: { replicas: 2 }, status });
  let isOver = false;
  const waiting = wait({ client: { ...client, get } as unknown as Client }).finally(() => (isOver = true));
  await clock.advance(1000);
  expect(isOver).toBe(false);
  status.conditions = conditions.map((each) => ({ ...each, observedGeneration: 2 }));
  await clock.advance(1000);
  expect(await waiting).toHaveLength(3);
});

test("throttles progress messages for states before Ready", async () => {
  const waiting = wait({ timeoutMs: 8000 });
  waiting.catch(() => {});
  for (let step = 0; step < 60; step++) {
    shown.servers = [server("a", step % 2 ? "Starting" : "Creating")];
    await clock.advance(100);
  }
  expect(messages.filter((line) => line.startsWith("Fleet"))).toHaveLength(2);
  await clock.advance(3000);
  await expect(waiting).rejects.toThrow("0 of 2");
});

test("a scale-down completes when the surplus servers are gone, except Allocated ones", async () => {
  shown = { ...shown, wanted: 1, servers: ["a", "b", "c"].map((name) => server(name, "Ready")) };
  const waiting = wait();
  await clock.advance(100);
  expect(messages).toEqual(["Fleet arena: 1 of 1 game servers Ready (2 to be removed)"]);
  shown.servers = [server("a", "Allocated"), server("b", "Ready"), server("c", "Allocated")];
  await clock.advance(100);
  shown.servers = [server("a", "Allocated"), server("c", "Allocated")];
  await clock.advance(100);
  expect((await waiting).map(({ metadata }) => metadata.name)).toEqual(["a", "c"]);
  expect(messages.slice(1)).toEqual([
    "Fleet arena: 0 of 1 game servers Ready (2 in use, 1 to be removed)",
    "Fleet arena: 0 of 1 game servers Ready (2 in use)",
  ]);
});

test("hints once that a running game must call Ready", async () => {
  const hint = () => messages.filter((line) => /Ready.*Health[\s\S]*AGONES_SDK_HTTP_PORT/.test(line));
  const waiting = wait({ timeoutMs: 20_000 });
  waiting.catch(() => {});
  shown.servers = [server("a", "Starting")];
  await clock.advance(6_000);
  expect(hint()).toEqual([]);
  shown.servers = [server("a", "Scheduled")];
  await clock.advance(10_000);
  expect(hint()).toHaveLength(1);
});

test("prints the Ready hint when the wait times out before the hint is due", async () => {
  shown.servers = [server("a", "Scheduled")];
  const waiting = wait({ timeoutMs: 1_000 });
  waiting.catch(() => {});
  await clock.advance(1_100);
  await expect(waiting).rejects.toThrow("0 of 2");
  expect(messages.at(-1)).toContain("A game must call the SDK's Ready");
});

test("a terminating server does not count", async () => {
  shown.servers = [server("a", "Ready"), server("b", "Ready", { deletionTimestamp: "2030-01-01T00:00:00Z" })];
  const waiting = wait({ timeoutMs: 1000 });
  waiting.catch(() => {});
  await clock.advance(1100);
  await expect(waiting).rejects.toThrow("1 of 2");
});

test("servers of the previous version count only while they are in use", async () => {
  shown.servers = [server("old-1", "Ready"), server("old-2", "Allocated")];
  const waiting = wait({ onlyNew: true });
  await clock.advance(100);
  expect(messages).toEqual(["Fleet arena: 0 of 2 game servers Ready (1 on the previous version, 1 in use)"]);
  shown.servers = [server("old-2", "Allocated"), server("new-1", "Ready")];
  await clock.advance(100);
  expect((await waiting).map(({ metadata }) => metadata.name)).toEqual(["new-1", "old-2"]);
});

test("keeps waiting while a server of the previous version can be allocated", async () => {
  shown.servers = [server("old-1", "Ready"), server("new-1", "Ready"), server("new-2", "Ready")];
  await expect(wait({ onlyNew: true, timeoutMs: 0 })).rejects.toThrow("rollout has not finished");
});

test("a fleet with zero replicas is complete immediately", async () => {
  shown.wanted = 0;
  expect(await wait()).toEqual([]);
});

test("prints each of the fleet's warnings once, and none of other fleets", async () => {
  shown.sets = [{ metadata: { name: "arena-x7k2p" }, spec: {} }];
  shown.servers = [server("arena-x7k2p-9qzwm", "Starting"), server("arena-x7k2p-abcde", "Starting")];
  shown.warnings = [
    ["arena-x7k2p-9qzwm", "command not found"],
    ["arena-x7k2p-abcde", "command not found"],
    ["arena-x7k2p", "the next one is made in 2 s"],
    ["arena-x7k2p", "the next one is made in 4 s"],
    ["other-1", "no matter"],
  ];
  const waiting = wait({ timeoutMs: 10_000 });
  waiting.catch(() => {});
  await clock.advance(11_000);
  expect(messages.filter((line) => line.includes("Warning"))).toEqual([
    "  Warning: command not found",
    "  Warning: the next one is made in 2 s",
  ]);
});

test("omits warnings from before the wait, and those of servers that were already gone or terminating", async () => {
  shown.servers = ["arena-old", "arena-stays"].map((name) => server(name, "Starting"));
  shown.sets = [{ metadata: { name: "arena-set" }, spec: {} }];
  const [before, later] = [clock.now() - 2_000, clock.now() + 1_000].map((time) => new Date(time).toISOString());
  const waiting = wait({ timeoutMs: 10_000 });
  waiting.catch(() => {});
  await clock.advance(200);
  shown.servers = [
    server("arena-stays", "Starting"),
    server("arena-new", "Starting", { creationTimestamp: timeText(clock.now()) }),
  ];
  await clock.advance(200);
  shown.servers = [server("arena-stays", "Starting")];
  shown.warnings = [
    ["arena", "too early", { lastTimestamp: before }],
    ["arena", "of no time", {}],
    ["arena", "of the fleet", { eventTime: later }],
    ["arena-set", "of a set", { lastTimestamp: before, series: { lastObservedTime: later } }],
    ["arena-stays", "of one that stays", { metadata: { creationTimestamp: later } }],
    ["arena-new", "of a server that did not last"],
    ["arena-old", "of a server that went"],
    ["arena-gone", "of a server that was gone"],
  ];
  await clock.advance(4_000);
  expect(messages.filter((line) => line.includes("Warning"))).toEqual(
    ["of the fleet", "of a set", "of one that stays", "of a server that did not last"].map(
      (text) => `  Warning: ${text}`,
    ),
  );
});

test("prints the most detailed of equivalent warnings, with its extra lines below it", async () => {
  shown.servers = [server("arena-1", "Starting")];
  shown.warnings = [
    ["arena-1", "Issue with Gameserver pod: game ended: no map"],
    ["arena-1", "Game ended: no map"],
    ["arena-1", "game ended: no map\n  at line 7"],
  ];
  const waiting = wait({ timeoutMs: 10_000 });
  waiting.catch(() => {});
  await clock.advance(11_000);
  expect(messages.filter((line) => line.includes("Warning"))).toEqual([
    "  Warning: game ended: no map\n      at line 7",
  ]);
});

test("prints the fleet's warnings and rejects with TimedOut at the timeout", async () => {
  shown.servers = [server("arena-1", "Ready")];
  shown.warnings = [["arena-1", "no node has room"]];
  const waiting = wait({ timeoutMs: 500 });
  waiting.catch(() => {});
  await clock.advance(600);
  await expect(waiting).rejects.toMatchObject({
    code: "TimedOut",
    message: "fleet arena has 1 of 2 servers Ready after 1 s",
  });
  expect(messages).toContain("  Warning: no node has room");
});

test("prints a troubleshooting hint once during a long wait", async () => {
  const waiting = wait();
  waiting.catch(() => {});
  await clock.advance(30_000);
  expect(
    messages.filter((line) => line.includes("npx stadion --data-dir '/my games' get events -n default")),
  ).toHaveLength(1);
});

test("Ctrl-C rejects the wait with the abort reason", async () => {
  const interrupt = new AbortController();
  const waiting = wait({ signal: interrupt.signal });
  waiting.catch(() => {});
  await clock.advance(100);
  interrupt.abort(new Error("interrupted"));
  await expect(waiting).rejects.toThrow("interrupted");
});

describe("an unreachable cluster", () => {
  const silent = () => Promise.reject(new TransportError("connect ECONNREFUSED"));
  let isUnreachable: boolean;
  const away = {
    watch: (...args: Parameters<Client["watch"]>) => (isUnreachable ? silent() : client.watch(...args)),
    get: (...args: Parameters<Client["get"]>) => (isUnreachable ? silent() : client.get(...args)),
    list: (...args: Parameters<Client["list"]>) => (isUnreachable ? silent() : client.list(...args)),
  } as Client;
  beforeEach(() => {
    isUnreachable = false;
  });

  test("a short outage is reported once and does not end the wait", async () => {
    const waiting = wait({ client: away });
    for (let time = 0; time < 2; time++) {
      await clock.advance(1_000);
      isUnreachable = true;
      await clock.advance(8_000);
      isUnreachable = false;
    }
    shown.servers = [server("a", "Ready"), server("b", "Ready")];
    await clock.advance(1_000);
    expect(await waiting).toHaveLength(2);
    expect(messages.filter((line) => line.includes("retrying"))).toHaveLength(2);
  });

  test("a long outage, or one at the timeout, fails the wait", async () => {
    for (const timeoutMs of [60_000, 2_000]) {
      isUnreachable = false;
      const ended = expect(wait({ client: away, timeoutMs })).rejects.toThrow("ECONNREFUSED");
      await clock.advance(1_000);
      isUnreachable = true;
      await clock.advance(Math.min(timeoutMs, 11_000));
      await ended;
    }
  });
});

test("fails for a fleet that does not exist", async () => {
  const gone = { ...client, get: () => Promise.reject(statusError("NotFound", "gone")) } as unknown as Client;
  const terminal = { out: () => {}, err: () => {} };
  const signal = new AbortController().signal;
  await expect(
    waitForFleet({
      dataDir: "",
      client: gone,
      namespace: "default",
      fleet: "arena",
      terminal,
      clock,
      signal,
      timeoutMs: 1,
    }),
  ).rejects.toMatchObject({ code: "NotFound" });
});

test("a development server with the fleet's label does not count as one of its servers", async () => {
  shown.wanted = 1;
  const byHand = server("by-hand", "Ready", { annotations: { "agones.dev/dev-address": "127.0.0.1" } });
  shown.servers = [byHand];
  const waiting = wait();
  await clock.advance(200);
  expect(messages).toEqual(["Fleet arena: 0 of 1 game servers Ready"]);
  shown.servers = [byHand, server("a", "Ready")];
  await clock.advance(200);
  expect((await waiting).map(({ metadata }) => metadata.name)).toEqual(["a"]);
});
