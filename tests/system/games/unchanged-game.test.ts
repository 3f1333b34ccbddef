/**
 * One unmodified game that uses a published client, run in local mode, with `stadion dev` and in a fleet.
 * @module-tag slow
 * @module-tag full
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { askUdp, type GameAddress } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";
import { SdkServerProgram } from "#tests/process-harness/sdk-server.ts";

const GAME = [process.execPath, join(import.meta.dirname, "arena.mjs")] as const;
const [NODE, FILE] = GAME;
const IMAGE = "studio.example/arena:1";
const cluster = useCluster("--no-quick-start");

interface Shown {
  readonly state: string | undefined;
  readonly map: string | undefined;
  readonly rooms: unknown;
  readonly players: unknown;
}

/** In the format of the REST listener. */
interface LocalGameServer {
  readonly object_meta: { readonly labels: Readonly<Record<string, string>> };
  readonly status: {
    readonly state: string;
    readonly counters: Readonly<Record<"rooms", { readonly count: string }>>;
    readonly lists: Readonly<Record<"players", { readonly values: readonly string[] }>>;
  };
}

/** What a player and an observer see during one match. */
async function match(game: GameAddress, inspect: () => Promise<Shown>): Promise<readonly unknown[]> {
  const transcript: unknown[] = [];
  const shows = (state: string, map: string | undefined): Promise<unknown> =>
    eventually(async () => {
      const shown = await inspect();
      expect(shown).toMatchObject({ state, map });
      transcript.push(shown);
    });
  const send = async (text: string): Promise<unknown> => transcript.push(await askUdp(game, text));
  await shows("Ready", undefined);
  await send("join ann");
  await send("start dust");
  await send("full");
  await eventually(async () => expect(await inspect()).toMatchObject({ players: ["test0", "ann"], rooms: 2 }));
  await shows("Allocated", "dust");
  await send("over");
  return transcript;
}

const EXPECTED_TRANSCRIPT = [
  { state: "Ready", map: undefined, rooms: 1, players: ["test0"] },
  "players: test0,ann",
  "rooms: 2",
  "out of range. Count must be within range [0,Capacity]. Found Count: 102, Capacity: 10",
  { state: "Allocated", map: "dust", rooms: 2, players: ["test0", "ann"] },
  "bye",
];

const COUNTS = {
  counters: { rooms: { count: 1, capacity: 10 } },
  lists: { players: { capacity: 100, values: ["test0"] } },
};

const FLEET = stringifyJson({
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: { name: "arena" },
  spec: {
    replicas: 1,
    template: {
      spec: {
        ports: [{ name: "default", containerPort: 7654 }],
        ...COUNTS,
        template: { spec: { containers: [{ name: "arena", image: IMAGE }] } },
      },
    },
  },
});

const addressOf = ({ status }: GameServer): GameAddress => ({
  address: status?.address ?? "",
  port: status?.ports?.[0]?.port ?? 0,
});

async function readGameServer(name: string | undefined): Promise<Shown> {
  const found = (await cluster.gameServers()).find(({ metadata }) => metadata.name === name);
  const { counters, lists, state } = found?.status ?? {};
  return {
    state,
    map: found?.metadata.labels?.["agones.dev/sdk-map"],
    rooms: counters?.rooms?.count,
    players: lists?.players?.values,
  };
}

const isGone = (name: string | undefined): Promise<void> =>
  eventually(async () =>
    expect((await cluster.gameServers()).map(({ metadata }) => metadata.name)).not.toContain(name),
  );

async function playInLocalMode(): Promise<readonly unknown[]> {
  const file = join(cluster.home, "arena.json");
  writeFileSync(
    file,
    stringifyJson({ kind: "GameServer", metadata: { name: "arena" }, status: { ...COUNTS, state: "Scheduled" } }),
  );
  await using server = new SdkServerProgram(["--local", `--file=${file}`, "--grpc-port=0", "--http-port=0"]);
  const { grpcPort, httpPort } = await server.ports();
  const port = await freePort();
  await using _game = new Program(NODE, [FILE], {
    env: { AGONES_SDK_GRPC_PORT: String(grpcPort), PORT: String(port) },
  });
  const inspect = async (): Promise<Shown> => {
    const answer = await fetch(`http://localhost:${httpPort}/gameserver`);
    const { object_meta, status } = (await answer.json()) as LocalGameServer;
    return {
      state: status.state,
      map: object_meta.labels["agones.dev/sdk-map"],
      rooms: Number(status.counters.rooms.count),
      players: status.lists.players.values,
    };
  };
  const transcript = await match({ address: "127.0.0.1", port }, inspect);
  expect((await inspect()).state).toBe("Shutdown");
  return transcript;
}

async function playWithDev(): Promise<readonly unknown[]> {
  await using game = cluster.startStadion(["dev", "--name", "mine", "--fleet", "arena", "--", ...GAME]);
  const transcript = await match(addressOf(await cluster.server("mine")), () => readGameServer("mine"));
  expect((await game.ended).code).toBe(0);
  await isGone("mine");
  return transcript;
}

async function playInFleet(): Promise<readonly unknown[]> {
  const [server] = await cluster.servers("arena", 1);
  const name = server?.metadata.name;
  const transcript = await match(addressOf(server as GameServer), () => readGameServer(name));
  await isGone(name);
  await cluster.servers("arena", 1);
  return transcript;
}

test("a game behaves the same in local mode, with stadion dev, and in a fleet", async () => {
  expect(await playInLocalMode()).toEqual(EXPECTED_TRANSCRIPT);
  await cluster.stadion(["images", "add", IMAGE, "--", ...GAME]);
  await cluster.stadion("apply -f -", { input: FLEET });
  await cluster.servers("arena", 1);
  expect(await playWithDev()).toEqual(EXPECTED_TRANSCRIPT);
  expect(await playInFleet()).toEqual(EXPECTED_TRANSCRIPT);
});
