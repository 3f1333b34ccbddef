/** Named worlds on three replicas with slow, failing and lost calls, lagging watches and crashes, while games come and go. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createExpirySweeper } from "#controllers/allocation/expiry-sweeper.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { transition } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import {
  nameOf,
  names,
  openAllocationWorld,
  removeServer,
  requestOf,
  serverOf,
} from "#tests/controller-harness/allocation.ts";
import type { TestEngine } from "#tests/controller-harness/calls.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { MERGE_ANNOTATION } from "../select/allocation-cache.ts";

const KEYS = ["castle", "cave"];
const EMPTY = { players: { capacity: 6n, values: [] } };
const NEVER = new Promise(() => {});

/** Players are named `WORLD/REQUEST/MEMBER`, so the checks need none of the product's marks. */
const playersOf = ({ status }: GameServer): readonly string[] => status?.lists?.players?.values ?? [];
const worldsOf = (server: GameServer): string[] => [
  ...new Set(playersOf(server).map((each) => each.split("/")[0] ?? "")),
];

async function run(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = <T>(values: readonly T[]): T => values[Math.floor(random() * values.length)] as T;
  const world = await openAllocationWorld();
  const { clock } = world;
  const { client } = world.api;
  const stop = new AbortController();
  let isCalm = false;

  const violations: string[] = [];
  const servers = new Map<string | undefined, GameServer>();
  const seated = new Set<string>();
  const observe = (server: GameServer): void => {
    servers.set(server.metadata.name, server);
    const players = playersOf(server);
    for (const player of players) seated.add(`${player} ${server.metadata.name}`);
    const hosted = [...servers.values()].flatMap(worldsOf);
    if (new Set(hosted).size < hosted.length) violations.push(`a world has two servers: ${hosted}`);
    if (worldsOf(server).length > 1) violations.push(`a server has two worlds: ${players}`);
    if (players.length % 2 === 1) violations.push(`a party is split: ${players}`);
  };
  const oracle = createInformer(client, GAMESERVERS, { clock, log });
  oracle.addHandler({ add: observe, update: observe, delete: ({ metadata }) => void servers.delete(metadata.name) });
  void oracle.run(stop.signal);
  await oracle.ready();

  let serial = 0;
  const annotations = { [MERGE_ANNOTATION]: pick(["true", "false"]) };
  const addServer = (): Promise<GameServer> => {
    const server = serverOf(`s-${serial++}`, { lists: EMPTY });
    return client.create(GAMESERVERS, { ...server, metadata: { ...server.metadata, annotations } });
  };
  for (const _ of names(5)) await addServer();

  const replicas: TestEngine[] = [];
  const startReplica = async (position: number): Promise<void> => {
    let isDead = false;
    const plan = (): Fault | undefined => {
      if (!isDead && !isCalm && random() < 0.02) {
        isDead = true;
        void startReplica(position);
      }
      if (isDead) return { type: "delay", until: NEVER };
      if (isCalm) return undefined;
      const draw = random();
      if (draw < 0.1) return { type: pick(["lose-response", "refuse"] as const) };
      return { type: "delay", until: clock.sleep(draw < 0.15 ? 1500 : pick([0, 5, 40])) };
    };
    const lagging = (inner: Client): Client => ({
      ...inner,
      watch: async (type, options) => {
        const batches = await inner.watch(type, options);
        return (async function* () {
          for await (const batch of batches) {
            if (!isCalm) await clock.sleep(pick([0, 0, 20, 400]));
            yield batch;
          }
        })();
      },
    });
    replicas[position] = await world.engine((inner) => withFaults(inner, plan), lagging, { replicated: true, random });
  };
  for (const position of [0, 1, 2]) await startReplica(position);

  // Every record looks expired to this sweeper, and its calls are slow too.
  const hurried: Clock = {
    now: () => clock.now() + 1e9 + clock.monotonic() * 1e6,
    monotonic: () => clock.monotonic(),
    after: (ms, then) => clock.after(ms, then),
    sleep: (_, signal) => clock.sleep(700, signal),
  };
  const slow = withFaults(client, () => ({ type: "delay", until: clock.sleep(pick([0, 30])) }));
  void createExpirySweeper({ client: slow, clock: hurried, log }).run(stop.signal);

  const call = async (): Promise<void> => {
    const [exclusiveKey, id] = [pick(KEYS), serial++];
    const addValues = [1, 2].map((member) => `${exclusiveKey}/${id}/${member}`);
    const spec = { exclusiveKey, lists: { players: { addValues } }, waitSeconds: pick([0, 0, 1]) };
    const request = requestOf({
      ...spec,
      scheduling: "Distributed",
      ...(random() < 0.3 && { idempotencyKey: `${id}` }),
    });
    const caller = new AbortController();
    if (random() < 0.2) clock.after(pick([5, 50]), () => caller.abort(new Error("left")));
    const result = await pick(replicas)
      .allocate("default", request, { signal: caller.signal })
      .catch(() => {});
    await clock.sleep(1);
    if (result?.state === "Allocated" && !seated.has(`${addValues[0]} ${nameOf(result)}`))
      violations.push(`${addValues[0]} was sent to ${nameOf(result)} without a seat`);
  };

  /** An old SDK server leaves the marks in place. A server that is shutting down keeps its players until it is gone. */
  const play = async (): Promise<unknown> => {
    const server = pick([...servers.values()]);
    const move = (state: GameServerState, lists = server.status?.lists, from = server) =>
      client.update(GAMESERVERS, { ...from, status: { ...from.status, state, lists } });
    const state = server.status?.state;
    if (state === "Reserved") return move(pick(["Allocated", "Ready"] as const));
    if (state === "Ready") return move("Ready", EMPTY);
    if (state !== "Allocated") return removeServer(world, server.metadata.name ?? "").then(addServer);
    const next = pick(["Ready", "Reserved", "Shutdown", "Unhealthy"] as const);
    if (next === "Shutdown" || next === "Unhealthy") return move(next);
    return move(next, EMPTY, pick([server, transition(server, { type: "CloseWorld" })]));
  };

  for (let step = 0; step < 25; step++) {
    for (let callers = pick([0, 1, 4]); callers > 0; callers--) void call();
    for (let games = pick([0, 1, 3]); games > 0; games--) await play().catch(() => {});
    await clock.advance(pick([5, 50, 300]));
  }
  isCalm = true;
  await clock.advance(5000);

  for (const { metadata } of [...servers.values()]) await removeServer(world, metadata.name ?? "");
  for (const _ of KEYS) await addServer();
  await clock.advance(10);
  for (const exclusiveKey of KEYS) {
    const results = await world.until(
      Promise.all(replicas.map((each) => each.allocate("default", requestOf({ exclusiveKey })))),
    );
    expect([...new Set(results.map(nameOf))]).toEqual([expect.stringMatching(/^s-/)]);
  }
  stop.abort();
  expect(violations).toEqual([]);
  expect(seated.size).toBeGreaterThan(0);
}

test("no key has two live servers, no party is split, and a freed key can be taken again", { tags: "slow" }, () =>
  fc.assert(fc.property(fc.noShrink(fc.nat()), run), { numRuns: 15 }),
);
