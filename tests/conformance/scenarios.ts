/** What every SDK does against each mode of the real SDK server. */
import { expect } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { type SeenGameServer, stepRunner } from "./clients/node/game.ts";
import { type Driver, normalize, type ReportedGameServer } from "./driver.ts";
import type { SdkServer } from "./modes.ts";
import { NO_SUBJECT, SDK_SEQUENCES, SEQUENCES, type SequenceName, type Subject } from "./sequences.ts";

interface Scenario {
  readonly name: string;
  /** The requests that local mode must see. */
  readonly recorded?: string;
  /** Disturbs other users of the node agent. */
  readonly isExclusive?: boolean;
  /** The driver is already connected. */
  run(driver: Driver, server: SdkServer, subject: Subject): Promise<void>;
}

export const MAX_INT64 = "9223372036854775807";
export const NON_ASCII = 'Zürich 東京 🎮 "quoted" \\ \n\t<&>';

export const SCENARIOS: readonly Scenario[] = [
  ...SDK_SEQUENCES.map(fromSequence),
  {
    name: "the largest int64 and non-ASCII text stay exact",
    async run(driver, server) {
      const events = await driver.watch();
      await driver.call("set-capacity", "rooms", MAX_INT64);
      await driver.call("increment", "rooms", "9223372036854775806");
      expect(await driver.call("count", "rooms")).toBe(MAX_INT64);
      await driver.call("decrement", "rooms", MAX_INT64);
      expect(await driver.call("count", "rooms")).toBe("0");
      await driver.call("set-count", "rooms", "9007199254740993");
      expect(await driver.call("capacity", "rooms")).toBe(MAX_INT64);

      await driver.call("annotation", "city", NON_ASCII);
      await driver.call("append", "players", NON_ASCII);
      expect(await driver.call("contains", "players", NON_ASCII)).toBe(true);
      await driver.call("set-player-capacity", "2");
      for (const player of ["José 100%?#+", "YWJj/+8="]) {
        await driver.call("player-connect", player);
        expect(await driver.call("player-connected", player)).toBe(true);
      }

      await eventually(async () => {
        const url = `http://localhost:${server.env.AGONES_SDK_HTTP_PORT}/gameserver`;
        const served = normalize(await (server.getGameServer?.() ?? fetch(url).then((response) => response.json())));
        expect(served).toMatchObject({
          object_meta: { annotations: { "agones.dev/sdk-city": NON_ASCII } },
          status: { counters: { rooms: { count: "9007199254740993", capacity: MAX_INT64 } } },
        });
        expect(await driver.gameServer()).toEqual(served);
        expect(events.at(-1)).toEqual(served);
      });
    },
  },
  {
    name: "watches and calls continue after the SDK server is killed",
    isExclusive: true,
    async run(driver, server) {
      const events = await driver.watch();
      await server.kill();
      await driver.call("health");
      await Promise.all([driver.call("increment", "rooms", "2"), server.start()]);
      await eventually(() => expect(events.at(-1)).toMatchObject({ status: { counters: { rooms: { count: "3" } } } }));
      expect(await driver.call("count", "rooms")).toBe("3");
    },
  },
];

/** Steps that `stepRunner` composes from several calls. All others are driver commands. */
const COMPOSED_STEPS = new Set(["gameserver", "watch", "watched", "state", "timestamp-label", "uid-annotation"]);

export function fromSequence(name: SequenceName): Scenario {
  return {
    name,
    recorded: SEQUENCES[name](NO_SUBJECT).recorded,
    async run(driver, server, subject) {
      const { steps, outcome } = SEQUENCES[name](subject);
      const commands = steps.flatMap(([call]) => call.split(" ", 1)).filter((word) => !COMPOSED_STEPS.has(word));
      const run = stepRunner({
        gameServer: async () => summarize(await driver.gameServer()),
        watch: (callback) => driver.watch("main", (gameServer) => callback(summarize(gameServer))),
        setLabel: (key, value) => driver.call("label", key, value),
        setAnnotation: (key, value) => driver.call("annotation", key, value),
        steps: Object.fromEntries(commands.map((command) => [command, (...args) => driver.call(command, ...args)])),
      });
      for (const [call, result] of steps) expect(await run(call), call).toBe(result);
      await server.verify(outcome);
    },
  };
}

function summarize({ object_meta, status }: ReportedGameServer): SeenGameServer {
  return {
    labels: {},
    annotations: {},
    ...object_meta,
    created: Number(object_meta.creation_timestamp),
    state: status.state,
  };
}
