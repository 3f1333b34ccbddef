/**
 * The SDK server that a node agent shares among its games, with the agent's Node.js flags (none), on the embedded API
 * server.
 *
 * - `shared-sdk-memory`: the marginal cost of a game server at 1,000 servers, each with a connection, a Watch stream, a
 *   Health stream and a ping every two seconds. It is the private dirty memory at 1,500 servers minus that at 500,
 *   after garbage collection and without V8's empty young generation. Also compared with 100 KB.
 * - `shared-sdk-health`: the CPU time of 1,000 Health calls with one ping each, 8 at a time over one connection. A
 *   ratio of 1.43 means 0.7 times as many calls a second on one core.
 * - `shared-sdk-pings`: the same for 1,000 pings on one open Health stream, as published clients send them. This takes
 *   a few milliseconds.
 *
 * Baseline: `bare-grpc-streams.ts`, one grpc-js server on one port with as many connections and streams, bundled the
 * same way. Medians of interleaved runs.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { build } from "esbuild";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { startEmbedded } from "#tests/kubernetes/rig/embedded.ts";
import { bundling } from "../tools/build/bundle.ts";
import { inFolder } from "./cluster.ts";
import { type Benchmark, median } from "./figure.ts";
import { MeasuredProcess } from "./measured-process.ts";
import { PlayedGame } from "./played-game.ts";

const ROUNDS = 5;
const FEW = 500;
const MANY = 1500;
const MAX_KB = 100;
const PING_ROUNDS = 3;
const PING_EVERY_MS = 2000;
const CALLS = { health: 20_000, pings: 200_000 } as const;
const CONCURRENCY = 8;
const TARGETS = { memory: 2, health: 1 / 0.7, pings: null } as const;

interface Measured {
  readonly memory: number;
  readonly health: number;
  readonly pings: number;
}

export const benchmark: Benchmark = (report) =>
  inFolder(async (folder) => {
    const bundled = (name: string) => join(folder, `${name}.mjs`);
    for (const name of ["shared-sdk-server", "bare-grpc-streams"])
      await build({
        ...bundling(),
        entryPoints: [join(import.meta.dirname, `${name}.ts`)],
        outfile: bundled(name),
      });
    const api = await startEmbedded(folder, "0.0.0");
    try {
      const names = await createGameServers(api.kubeconfig);
      const rounds: { readonly ours: Measured; readonly bare: Measured }[] = [];
      for (let round = 1; round <= ROUNDS; round++) {
        const bare = await measure(bundled("bare-grpc-streams"), [], names);
        const ours = await measure(bundled("shared-sdk-server"), [api.kubeconfig], names);
        rounds.push({ ours, bare });
        report(
          `round ${round} of ${ROUNDS}: ${ours.memory.toFixed(0)} KB a server, ${bare.memory.toFixed(0)} KB bare; ` +
            `${(1000 / ours.health).toFixed(1)} and ${(1000 / bare.health).toFixed(1)} thousand calls a second; ` +
            `${(1000 / ours.pings).toFixed(1)} and ${(1000 / bare.pings).toFixed(1)} thousand pings`,
        );
      }
      const middle = (of: "ours" | "bare", what: keyof Measured) => median(rounds.map((each) => each[of][what]));
      const memory = { name: "shared-sdk-memory", value: middle("ours", "memory") / 1024, unit: "MB" } as const;
      return [
        { ...memory, against: middle("bare", "memory") / 1024, target: TARGETS.memory },
        { ...memory, name: "shared-sdk-memory-100-kb", against: MAX_KB / 1024, target: 1 },
        ...(["health", "pings"] as const).map((what) => ({
          name: `shared-sdk-${what}`,
          value: middle("ours", what),
          unit: "ms" as const,
          against: middle("bare", what),
          target: TARGETS[what],
        })),
      ];
    } finally {
      await api.stop();
    }
  });

async function createGameServers(kubeconfig: string): Promise<readonly string[]> {
  const transport = httpsTransport(await kubeconfigAccess(kubeconfig, { clock }));
  const client = createClient(transport);
  const names = Array.from({ length: MANY }, (_, number) => `game-${number}`);
  for (const name of names)
    await client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { name, namespace: "default" },
      spec: {
        ports: [{ name: "play", portPolicy: "Dynamic", containerPort: 7654 }],
        template: { spec: { containers: [{ name: "game", image: "game:1" }] } },
      },
    });
  await transport.close();
  return names;
}

async function measure(file: string, args: readonly string[], names: readonly string[]): Promise<Measured> {
  await using server = await MeasuredProcess.start(file, args);
  const games: PlayedGame[] = [];
  const play = async (more: readonly string[]): Promise<number> => {
    for (const port of await server.serve(more)) {
      const game = await PlayedGame.connect(port);
      await game.openStreams();
      games.push(game);
    }
    for (let round = 0; round < PING_ROUNDS; round++) {
      await sleep(PING_EVERY_MS);
      await Promise.all(games.map((game) => game.ping()));
    }
    await sleep(PING_EVERY_MS);
    return server.memory();
  };
  const before = await play(names.slice(0, FEW));
  const after = await play(names.slice(FEW));
  const [first] = games;
  if (!first) throw new Error("no game is connected");
  const health = await cost(server, first, CALLS.health, () => first.call("Health"));
  const pings = await cost(server, first, CALLS.pings, () => first.ping());
  for (const game of games) game.close();
  return { memory: (after - before) / (MANY - FEW), health, pings };
}

/** CPU milliseconds for 1,000 calls, after as many warm-up calls. */
async function cost(
  server: MeasuredProcess,
  game: PlayedGame,
  calls: number,
  call: () => Promise<void>,
): Promise<number> {
  const all = async () => {
    const some = async () => {
      for (let count = 0; count < calls / CONCURRENCY; count++) await call();
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, some));
    // Completes only after all messages in flight.
    await game.call("Health");
  };
  await all();
  const before = await server.processorMs();
  await all();
  return (((await server.processorMs()) - before) / calls) * 1000;
}
