/**
 * `delete --drain` and `drain` on random mixtures of servers, which change between the command's API calls.
 * `STADION_CASES=10 npm test -- drains.prop` tries more cases.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { NAMESPACES, NODES } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import type { ObjectAddress } from "#operations/resources.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import {
  GRACE_SECONDS,
  hasPlayers,
  isLive,
  isSaving,
  MixedServers,
  mixture,
  setOf,
} from "#tests/cli-harness/mixed-servers.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases, IS_LONG_SEARCH } from "#tests/random-cases.ts";
import { drainObjects } from "../delete/drain.ts";
import { cordon } from "./cordon.ts";
import { followDrain } from "./follow.ts";

const RUNS = cases(100);
const PARAMETERS = { numRuns: RUNS, endOnFailure: !IS_LONG_SEARCH };
const OPTIONS = { timeout: Math.max(20_000, RUNS * 1000) };
/** Far longer than any of the random matches. */
const LIMIT_MS = 1_000_000;
const STEP_MS = 500;
const BOUND_MS = (GRACE_SECONDS + 30) * 1000;
/** Time for polls, retries and the sets' late steps. */
const SLACK_MS = 15_000;
const ignore = (): void => {};

interface Expectation {
  readonly isAffected: (server: GameServer) => boolean;
  readonly holdsUp: (server: GameServer) => boolean;
  /** Runs at each step, with the affected servers. */
  readonly meanwhile: (affected: readonly GameServer[]) => Promise<void> | void;
}

async function openRun(seed: number) {
  const clock = new FakeClock();
  const api = await openTestApi({ clock, random: seededRandom(seed) });
  const servers = new MixedServers(api.client, seed);
  const stop = new AbortController();
  const printed: string[] = [];
  const say = (text: string): void => void printed.push(text);
  const context = { client: servers.disturbed(), clock, terminal: { out: say, err: say }, say, signal: stop.signal };
  /**
   * Advances the clock until the command has succeeded. Meanwhile, no match may be ended. `isAffected` selects the servers whose
   * saves the command must await, and `holdsUp` those that keep the drain itself from succeeding.
   */
  const follow = async (command: Promise<void>, { isAffected, holdsUp, meanwhile }: Expectation): Promise<void> => {
    let [endedAt, heldUntil] = [Infinity, 0];
    const savedUntil = new Map<string, number>();
    command.finally(() => (endedAt = clock.monotonic())).catch(ignore);
    for (await clock.advance(0); endedAt === Infinity; await clock.advance(STEP_MS)) {
      assert(clock.monotonic() < LIMIT_MS, "the drain never ends");
      const affected = (await servers.passTime(clock.monotonic())).filter(isAffected);
      if (affected.some(holdsUp)) heldUntil = clock.monotonic();
      for (const name of namesOf(affected.filter(isSaving))) savedUntil.set(name, clock.monotonic());
      await meanwhile(affected);
    }
    await command;

    const warning = printed.find((text) => text.startsWith("Warning")) ?? "";
    const unsaved = (await servers.passTime(-Infinity)).filter((each) => isAffected(each) && isSaving(each));
    for (const name of namesOf(unsaved)) {
      const since = servers.savingSince.get(name) ?? endedAt;
      if (since > heldUntil + STEP_MS) continue;
      assert(endedAt - since >= BOUND_MS - 2 * STEP_MS, `the drain did not wait for ${name}`);
      assert.match(warning, new RegExp(`${name}\\b`));
    }
    for (const [name] of warning.matchAll(/server-\d+/g))
      assert(Number(savedUntil.get(name)) > endedAt - SLACK_MS, `${name} had exited`);
    const due = Math.max(heldUntil, Math.min(Math.max(...savedUntil.values()), heldUntil + BOUND_MS));
    assert(endedAt <= due + SLACK_MS, `the drain ended ${endedAt - due} ms late`);
  };
  const close = async (): Promise<void> => {
    stop.abort();
    await api.close();
  };
  return { client: api.client, clock, servers, context, follow, [Symbol.asyncDispose]: close };
}

const namesOf = (servers: readonly GameServer[]): string[] => servers.map(({ metadata }) => metadata.name ?? "");
const address = (resource: object, name: string, namespace = "default") =>
  ({ resource, namespace, name }) as ObjectAddress;

/** The objects to delete, and the sets that go with them. Undefined stands for the standalone servers. */
const TARGETS = {
  fleet: { sets: ["arena"], objects: () => [address(FLEETS, "arena")] },
  set: { sets: ["orphan"], objects: () => [address(GAMESERVERSETS, "orphan")] },
  fleets: { sets: ["arena", "other"], objects: () => [address(FLEETS, "arena"), address(FLEETS, "other")] },
  servers: { sets: [undefined], objects: (names: string[]) => names.map((name) => address(GAMESERVERS, name)) },
  namespace: { sets: ["arena", "other", "orphan", undefined], objects: () => [address(NAMESPACES, "default", "")] },
};
const target = fc.constantFrom("fleet", "servers", ...(Object.keys(TARGETS) as (keyof typeof TARGETS)[]));

test("delete --drain ends no match, spares other servers, and finishes once all have exited", OPTIONS, async () => {
  await fc.assert(
    fc.property(mixture, target, fc.nat(), async (conditions, kind, seed) => {
      await using run = await openRun(seed);
      const { servers, client } = run;
      await servers.create(conditions);
      const sets: (string | undefined)[] = TARGETS[kind].sets;
      const isTarget = (server: GameServer) => sets.includes(setOf(server));
      const others = (all: readonly GameServer[]) =>
        all.filter((it) => !isTarget(it)).map(({ metadata }) => [metadata.annotations, metadata.deletionTimestamp]);
      const before = await servers.all();
      servers.mayAllocate = ({ metadata }) => metadata.annotations?.["stadion.dev/replace"] !== "Deleted";

      const unwarnedSteps = new Map<string, number>();
      await run.follow(drainObjects(run.context, TARGETS[kind].objects(namesOf(before.filter(isTarget)))), {
        isAffected: isTarget,
        holdsUp: isLive,
        meanwhile: (targets) => {
          for (const name of namesOf(targets.filter(hasPlayers).filter(servers.mayAllocate))) {
            unwarnedSteps.set(name, (unwarnedSteps.get(name) ?? 0) + 1);
            assert(Number(unwarnedSteps.get(name)) < 20, `${name} keeps taking players`);
          }
        },
      });

      // The command deletes the objects now, and with them every server that they have or can still get.
      const after = await servers.all();
      assert.deepEqual(namesOf(after.filter((server) => isTarget(server) && isLive(server))), []);
      for (const { metadata, spec } of (await client.list(GAMESERVERSETS)).items)
        assert.equal(spec.replicas ?? 0, sets.includes(metadata.name) ? 0 : 1, `replicas of ${metadata.name}`);
      const known = after.filter(({ metadata }) => namesOf(before).includes(metadata.name ?? ""));
      const kept = before.filter(({ metadata }) => !servers.removed.has(metadata.name ?? ""));
      assert.deepEqual(others(known), others(kept));
    }),
    PARAMETERS,
  );
});

const STAYS_OPEN = "stadion.dev/open-until-termination";
const SPOT_NOTICE = { key: "aws-node-termination-handler/spot-itn", effect: "NoSchedule" } as const;

/** Which Ready servers an allocation can still get on the node. */
const DEPARTURES = {
  cordon: () => true,
  maintenance: () => false,
  spot: ({ metadata }: GameServer) => metadata.annotations?.[STAYS_OPEN] === "true",
};
type Departure = keyof typeof DEPARTURES;
const departure = fc.constantFrom(...(Object.keys(DEPARTURES) as Departure[]));

async function takeOutOfService(client: Client, how: Departure): Promise<void> {
  const spec = { taints: how === "spot" ? [SPOT_NOTICE] : [] };
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "host" }, spec });
  await cordon(client, "host", how === "maintenance" ? { deadline: undefined } : undefined);
}

test("drain reports a node as drained only when it has no match or save, and can get none", OPTIONS, async () => {
  await fc.assert(
    fc.property(mixture, departure, fc.boolean(), fc.nat(), async (conditions, how, isIdle, seed) => {
      await using run = await openRun(seed);
      const { servers, clock } = run;
      // The controller keeps servers open only on a node that is about to be terminated.
      const markOf = (at: number) => ({ [STAYS_OPEN]: String(how === "spot" && at % 2 === 0) });
      await servers.create(
        conditions.map(({ state, annotations, ...rest }, at) => ({
          ...rest,
          state: isIdle && (state === "Allocated" || state === "Reserved") ? "Ready" : state,
          annotations: { ...annotations, ...markOf(at) },
        })),
      );
      await takeOutOfService(run.client, how);
      servers.setsAct = false;
      servers.mayAllocate = DEPARTURES[how];
      const onNode = async () => (await servers.all()).filter((it) => it.status?.nodeName === "host" && isLive(it));
      const canGetPlayers = (server: GameServer) =>
        DEPARTURES[how](server) && !["Unhealthy", "Error"].includes(server.status?.state ?? "");
      // An allocation was under way when the node was cordoned.
      const chosen = (await onNode()).find(({ status }) => status?.state === "Ready");
      const late = clock.sleep(STEP_MS).then(() => chosen && servers.setState(chosen, "Allocated"));

      await run.follow(followDrain(run.context, "host", { output: "table" }), {
        isAffected: ({ status }) => status?.nodeName === "host",
        holdsUp: (server) => isLive(server) && (hasPlayers(server) || canGetPlayers(server)),
        meanwhile: async (affected) => {
          // The controllers move idle servers away in the end.
          if (clock.monotonic() < 3000) return;
          for (const server of affected.filter(isLive))
            if (!hasPlayers(server) && canGetPlayers(server)) await servers.setState(server, "Shutdown");
          await servers.turn();
        },
      });
      await clock.advance(STEP_MS);
      await late;
      assert.deepEqual(namesOf((await onNode()).filter((it) => hasPlayers(it) || canGetPlayers(it))), []);
    }),
    PARAMETERS,
  );
});

type Context = Awaited<ReturnType<typeof openRun>>["context"];
const COMMANDS = {
  "delete --drain": (context: Context) => drainObjects(context, [address(GAMESERVERS, "server-1")]),
  drain: (context: Context) => followDrain(context, "host", { output: "table" }),
};

test.each(Object.entries(COMMANDS))("%s outlasts repeated short outages, but not a long one", async (_, command) => {
  await using run = await openRun(1);
  const { servers, clock } = run;
  const match = { set: undefined, label: undefined, nodeName: "host", annotations: {}, isDeleted: false } as const;
  await servers.create([{ ...match, state: "Allocated", run: 1, saveSeconds: 0 }]);
  await takeOutOfService(run.client, "cordon");
  let [isDown, outcome] = [false, "waiting"];
  const client = withFaults(run.client, () => (isDown ? { type: "refuse" } : undefined));
  command({ ...run.context, client }).then(
    () => (outcome = "drained"),
    (error: Error) => (outcome = error.message),
  );
  for (const outageMs of [8000, 8000, 8000, 12_000]) {
    await clock.advance(2000);
    assert.equal(outcome, "waiting");
    isDown = true;
    await clock.advance(outageMs);
    isDown = false;
  }
  assert.match(outcome, /injected failure/);
});
