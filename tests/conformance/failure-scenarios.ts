/** What every SDK does against a slow, broken or absent SDK server. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { type Driver, normalize, type ReportedGameServer } from "./driver.ts";
import { disconnect, GAME_SERVER, type Handler, hang, type MockServer, reply, watchLine } from "./mock-server.ts";
import { reservePort } from "./modes.ts";
import type { Environment } from "./workspace.ts";

/** The server is listening. `start` launches a driver that is not yet connected. */
type FailureScenario = (server: MockServer, start: (env?: Environment) => Driver) => Promise<void>;

const [UNKNOWN, INVALID_ARGUMENT, DEADLINE_EXCEEDED, INTERNAL, UNAVAILABLE] = [2, 3, 4, 13, 14];
const OVERSIZED = "x".repeat(17 * 1024 * 1024);
const NOT_YET = [reply("starting", 503), reply({ code: 8, message: "slow down" }, 429), reply("", 429), disconnect];
const WRITES = [
  "ready",
  "allocate",
  "reserve 5",
  "increment rooms 1",
  "decrement rooms 1",
  "set-count rooms 1",
  "append maps c",
  "delete maps a",
  "player-connect p",
  "player-disconnect p",
];

const connected =
  (run: (driver: Driver, server: MockServer) => Promise<void>, callMs?: number): FailureScenario =>
  async (server, start) => {
    const driver = start();
    await driver.connect({ callMs });
    server.script();
    await run(driver, server);
  };

const expectCode = (call: Promise<unknown>, ...codes: number[]): Promise<void> =>
  expect(call).rejects.toMatchObject({ code: expect.toBeOneOf(codes) });

const expectStates = (events: readonly ReportedGameServer[], ...states: string[]): Promise<void> =>
  eventually(() => expect(events.map(({ status }) => status.state)).toEqual(states));

/** Never finishes the response, but is never idle either. */
const trickle: Handler = (response) => {
  const timer = setInterval(() => response.write(" "), 50);
  response.on("close", () => clearInterval(timer));
};

export const FAILURE_SCENARIOS: Readonly<Record<string, FailureScenario>> = {
  async "connect retries after a refused connection, a 503 and a 429"(server, start) {
    // The first request shows that the driver is running. Its next attempts are refused.
    server.script(
      async () => {
        await server.close();
        await sleep(200);
        await server.listen();
      },
      ...NOT_YET.slice(0, 2),
    );
    await start().connect();
    expect(server.requests).toHaveLength(4);
  },

  async "connect does not back off while the SDK server starts"(server, start) {
    // Delays that double from 50 ms to 1 s would put no attempt between 1.55 and 2.55 s. A stall can cost a round.
    await eventually(async () => {
      const reopened = Promise.withResolvers<void>();
      server.script(async () => {
        await server.close();
        await sleep(1700);
        reopened.resolve(server.listen());
      });
      await start()
        .connect({ connectMs: 2500 })
        .finally(() => reopened.promise);
    });
  },

  async "connect gives up at its deadline"(server, start) {
    await server.close();
    await expectCode(start().connect({ connectMs: 300 }), DEADLINE_EXCEEDED, UNAVAILABLE);
  },

  async "the host comes from the environment, and proxy variables are ignored"(server, start) {
    await start({ AGONES_SDK_GRPC_HOST: "localhost" }).connect();
    await server.close();
    await server.listen("127.0.0.2");
    const proxy = `http://127.0.0.1:${await reservePort()}`;
    const env = { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: "", no_proxy: "", NODE_USE_ENV_PROXY: "1" };
    await start({ ...env, AGONES_SDK_GRPC_HOST: "127.0.0.2" }).connect();
    expect(server.requests).toHaveLength(2);
  },

  async "an invalid port variable is reported"(server, start) {
    for (const port of [`${server.port}x`, String(server.port + 65_536)])
      await expect(start({ AGONES_SDK_HTTP_PORT: port }).connect()).rejects.toMatchObject({
        code: INVALID_ARGUMENT,
        message: expect.stringMatching(`AGONES_SDK_HTTP_PORT.*${port}`),
      });
  },

  "all fields are decoded, and unknown, absent and null fields are accepted": connected(async (driver, server) => {
    server.script(
      reply({ ...GAME_SERVER, future: [{ field: 1.5 }] }),
      reply({ object_meta: { name: "bare", uid: null, labels: null }, spec: null, status: { ports: null } }),
    );
    expect(await driver.gameServer()).toEqual(normalize(GAME_SERVER));
    expect(await driver.gameServer()).toEqual({ object_meta: { name: "bare" } });
    expect(await driver.call("count", "rooms")).toBe("0");
    expect(await driver.call("length", "maps")).toBe("0");
  }),

  "text that XML-based or UTF-16 JSON libraries mishandle stays exact": connected(async (driver, server) => {
    const values = [
      " ",
      "\r\n",
      "\u0001",
      "\ufeffa",
      "a\ufffe\uffff",
      "\\\uffff",
      "ｆｕｌｌ\n幅！",
      "/Date(0)/",
      "🎮！é".repeat(3000),
    ];
    for (const value of values) {
      server.script(reply({}), reply({ values: [value] }));
      await driver.call("append", "maps", value);
      expect(JSON.parse(server.requests[0]!.body).value).toBe(value);
      expect(await driver.call("values", "maps")).toEqual([value]);
    }
  }),

  "malformed responses are typed errors": connected(async (driver, server) => {
    const cases = {
      gameserver: [
        "",
        "<html>",
        '{"status":{',
        "[]",
        "null",
        "[".repeat(100_000),
        { status: "Ready" },
        { status: { ports: 7 } },
        { padding: OVERSIZED },
      ],
      "count rooms": [{ count: "many" }, { count: "1.5" }, { count: {} }, { count: "99999999999999999999" }],
      "values maps": [{ values: "a" }, { values: [{}] }],
    };
    for (const [command, bodies] of Object.entries(cases))
      for (const [index, body] of bodies.entries()) {
        server.script(reply(body));
        await expect(driver.call(...command.split(" ")), `${command} #${index}`).rejects.toMatchObject({
          code: INTERNAL,
        });
      }
    server.script(
      reply("<html>", 500),
      (response) => response.writeHead(307, { location: "/ready" }).end(),
      (response) => response.socket?.end("not HTTP\r\n\r\n"),
    );
    await expectCode(driver.call("ready"), UNKNOWN);
    await expectCode(driver.call("ready"), UNKNOWN);
    await expectCode(driver.call("ready"), UNAVAILABLE, INTERNAL);
    await driver.call("ready");
  }),

  "a negative amount is rejected without a request": connected(async (driver, server) => {
    await expectCode(driver.call("increment", "rooms", "-1"), INVALID_ARGUMENT);
    await expectCode(driver.call("decrement", "rooms", "-9223372036854775808"), INVALID_ARGUMENT);
    expect(server.requests).toEqual([]);
  }),

  "reads are retried": connected(async (driver, server) => {
    const truncated: Handler = (response) =>
      response.writeHead(200, { "content-length": 100 }).write('{"count"', () => response.destroy());
    for (const failure of [...NOT_YET, truncated]) {
      server.script(failure, reply({ count: "7" }));
      expect(await driver.call("count", "rooms")).toBe("7");
    }
  }),

  "a write that may have arrived is not resent": connected(async (driver, server) => {
    for (const write of WRITES)
      for (const failure of [disconnect, reply("", 503)]) {
        // Some HTTP libraries resend a request that failed on a reused connection.
        await driver.gameServer();
        server.script(failure);
        await expectCode(driver.call(...write.split(" ")), UNAVAILABLE);
        expect(server.requests, write).toHaveLength(1);
      }
  }),

  "calls have a deadline, and open watches do not": connected(async (driver, server) => {
    const events = await driver.watch();
    for (const handler of [hang, trickle]) {
      server.script(handler);
      await expectCode(driver.call("increment", "rooms", "1"), DEADLINE_EXCEEDED);
      expect(server.requests).toHaveLength(1);
    }
    server.publish("Allocated");
    await expectStates(events, "Ready", "Allocated");
  }, 1500),

  "health pings neither block nor pile up": connected(async (driver, server) => {
    server.fallback = hang;
    for (let frame = 0; frame < 100; frame++) await driver.call("health");
    await eventually(() => expect(server.requests).toEqual([{ path: "/health", body: "{}" }]));
  }, 600_000),

  "health pings continue after errors": connected(async (driver, server) => {
    server.script(reply("", 500), disconnect, reply("<html>"));
    await eventually(async () => {
      await driver.call("health");
      expect(server.requests.length).toBeGreaterThan(4);
    });
  }),

  "watch lines can be split across chunks or share one": connected(async (driver, server) => {
    server.script(async (response) => {
      for (const byte of Buffer.from(watchLine("Ready"))) {
        response.write(Buffer.of(byte));
        // Makes the bytes of one character arrive in separate reads.
        if (byte > 0x7f) await sleep(5);
      }
      response.write(`${" ".repeat(300_000)}${watchLine("Reserved")}${watchLine("Allocated")}`);
    });
    const events = await driver.watch();
    await expectStates(events, "Ready", "Reserved", "Allocated");
    expect(events[0]).toEqual(normalize(GAME_SERVER));
  }),

  "a watch recovers from errors and malformed lines": connected(async (driver, server) => {
    const endings = [
      "",
      "<html>\n",
      '{"error":{"code":14,"message":"stopping"}}\n',
      '{"result":{"status":7}}\n',
      '{"result":{"sta',
    ];
    server.script(
      reply("", 503),
      ...endings.map((ending, index) => reply(watchLine(`S${index}`) + ending)),
      (response) => response.write(OVERSIZED),
    );
    await expectStates(await driver.watch(), "S0", "S1", "S2", "S3", "S4", "Ready");
  }),

  "subscribers are independent, and unsubscribing closes the stream": connected(async (driver, server) => {
    const throwing = await driver.watch("throwing");
    const other = await driver.watch("other");
    server.publish("Reserved");
    await expectStates(other, "Ready", "Reserved");
    await driver.call("unwatch", "other");
    server.publish("Allocated");
    await expectStates(throwing, "Ready", "Reserved", "Allocated");
    await driver.call("unwatch", "throwing");
    await eventually(() => expect(server.watches.size).toBe(0));
    await expectStates(await driver.watch("again"), "Ready");
    await expectStates(other, "Ready", "Reserved");
  }),
};
