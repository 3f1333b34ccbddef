import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { apiSocket } from "#local/connection.ts";
import type { ObjectAddress } from "#operations/resources.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { askForState } from "#tests/controller-harness/changes.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { restore } from "#tests/controller-harness/node-changes.ts";
import { drainObjects } from "../delete/drain.ts";
import { cordon } from "./cordon.ts";
import { cancellingClient, readClusterTime } from "./exits.ts";
import { followDrain } from "./follow.ts";

/** A node in maintenance, without a controller. Its games have the default grace period of 30 s. */
async function openNode() {
  const clock = new FakeClock();
  const { client, close } = await openTestApi({ clock, random: Math.random });
  const interrupt = new AbortController();
  onTestFinished(() => {
    interrupt.abort();
    return close();
  });
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "host" } });
  await cordon(client, "host", { deadline: undefined });
  const [out, err]: [string[], string[]] = [[], []];
  const api: { fault?: Fault } = {};
  const context = {
    client: withFaults(client, () => api.fault),
    clock,
    terminal: { out: (line: string) => void out.push(line), err: (line: string) => void err.push(line) },
    say: (line: string) => void err.push(line),
    signal: interrupt.signal,
  };
  const add = async (name: string, state: GameServerState) => {
    const server = await client.create(GAMESERVERS, gameServer(name));
    await client.update(GAMESERVERS, { ...server, status: { state, nodeName: "host" } });
  };
  const exit = async (name: string, finalizers: string[] = []) => {
    await client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { metadata: { finalizers } } });
    await client.delete(GAMESERVERS, "default", name);
  };
  /** Returns a function that advances the clock, and resolves with the command's outcome. */
  const follow = (command: Promise<void>) => {
    let outcome = "waiting";
    command.then(
      () => (outcome = "drained"),
      (error: Error) => (outcome = error.message),
    );
    return (seconds: number) => clock.advance(seconds * 1000).then(() => outcome);
  };
  return { client, clock, context, api, out, err, interrupt, add, exit, follow };
}

type Context = Awaited<ReturnType<typeof openNode>>["context"];
const SAVING = [{ resource: GAMESERVERS, namespace: "default", name: "saving" } as unknown as ObjectAddress];

describe.for([
  ["drain", (context: Context) => followDrain(context, "host", { output: "table", timeout: 3000 })],
  ["delete --drain", (context: Context) => drainObjects(context, SAVING, 3000)],
] as const)("%s", ([, command]) => {
  test("names a saving game, and waits for its exit beyond --timeout, but not for other finalizers", async () => {
    const { context, err, add, exit, follow } = await openNode();
    await add("saving", "Shutdown");
    const outcomeAfter = follow(command(context));
    expect(await outcomeAfter(50)).toBe("waiting");
    expect(err).toEqual([
      expect.stringMatching(/^Waiting up to 1m0s for 1 game to save and exit:\n.*\ndefault +saving/),
    ]);
    await exit("saving", ["example.com/audit"]);
    expect(await outcomeAfter(1)).toBe("drained");
    expect(err.join()).not.toContain("Warning");
  });

  test.for<[string, Fault | undefined]>([
    ["the controller is down", undefined],
    ["the API server is down", { type: "refuse" }],
    ["the API server hangs", { type: "delay", until: new Promise(() => {}) }],
  ])("warns after the grace period and 30 s if %s", async ([, fault]) => {
    const { context, api, err, add, follow } = await openNode();
    await add("saving", "Shutdown");
    const outcomeAfter = follow(command(context));
    await outcomeAfter(5);
    api.fault = fault;
    expect([await outcomeAfter(54), await outcomeAfter(3)]).toEqual(["waiting", "drained"]);
    expect(err).toContainEqual(expect.stringMatching(/^Warning: the exit of 1 game was not seen.*saving/s));
  });

  test.for([-3600, 0, 3600])("counts from an earlier deletion, even if its own clock is off by %i s", async (skew) => {
    const { client, clock, context, err, add, follow } = await openNode();
    await add("saving", "Allocated");
    await client.delete(GAMESERVERS, "default", "saving");
    await clock.advance(40_000);
    const own = new Proxy(clock, {
      get: (target, key: keyof FakeClock) =>
        key === "now" ? () => clock.now() + skew * 1000 : (target[key] as () => unknown).bind(target),
    });
    const skewed = { ...context, clock: own, clusterTime: async () => clock.now() };
    const outcomeAfter = follow(command(skewed));
    expect([await outcomeAfter(19), await outcomeAfter(1)]).toEqual(["waiting", "drained"]);

    err.length = 0;
    expect(await follow(command(skewed))(1)).toBe("drained");
    expect(err[0]).toMatch(/^Warning/);
  });

  test("ends at Ctrl-C", async () => {
    const { client, context, interrupt, add, follow } = await openNode();
    await add("saving", "Shutdown");
    const outcomeAfter = follow(command(context));
    await outcomeAfter(5);
    interrupt.abort(new Error("interrupted"));
    expect(await outcomeAfter(0)).toBe("interrupted");
    expect((await client.get(NODES, "", "host")).spec?.unschedulable).toBe(true);
  });
});

test("drain does not wait for a game that begins to stop later, and lists it", async () => {
  const { client, context, out, add, exit, follow } = await openNode();
  await Promise.all([add("saving", "Shutdown"), add("idle", "Ready")]);
  const outcomeAfter = follow(followDrain(context, "host", { output: "json" }));
  await outcomeAfter(5);
  await askForState(client, "idle", "Shutdown");
  await exit("saving");
  expect(await outcomeAfter(1)).toBe("drained");
  expect(JSON.parse(out.join())).toMatchObject({ drained: true, stopping: [{ name: "idle", state: "Shutdown" }] });
});

test("drain waits for a match that a game starts during a save, and fails if the drain is undone", async () => {
  const { client, context, add, exit, follow } = await openNode();
  await Promise.all([add("saving", "Shutdown"), add("idle", "Ready")]);
  const outcomeAfter = follow(followDrain(context, "host", { output: "table" }));
  await outcomeAfter(5);
  await askForState(client, "idle", "Allocated");
  await exit("saving");
  expect(await outcomeAfter(100)).toBe("waiting");
  await askForState(client, "idle", "Shutdown");
  expect(await outcomeAfter(5)).toBe("waiting");
  await restore(client, "host");
  expect(await outcomeAfter(1)).toContain("returned to service");
});

describe("delete --drain, if its fleet returns to service during a save,", () => {
  const ARENA = [{ resource: FLEETS, namespace: "default", name: "arena" } as unknown as ObjectAddress];
  const MANIFEST = { ...fleetManifest("arena", 1), metadata: { name: "arena", namespace: "default" } };
  const scale = (client: Client, replicas: number) =>
    client.patch(FLEETS, "default", "arena", { type: "merge", patch: { spec: { replicas } } });

  async function untilSave() {
    const node = await openNode();
    await node.client.create(FLEETS, MANIFEST);
    await node.add("saving", "Shutdown");
    const outcomeAfter = node.follow(drainObjects(node.context, [...ARENA, ...SAVING]));
    expect(await outcomeAfter(5)).toBe("waiting");
    return { ...node, outcomeAfter };
  }

  test("fails after it was scaled up", async () => {
    const { client, exit, outcomeAfter } = await untilSave();
    await scale(client, 2);
    await exit("saving");
    expect(await outcomeAfter(2)).toContain("was scaled to 2");
    expect((await client.get(FLEETS, "default", "arena")).spec.replicas).toBe(2);
  });

  test("notices that after an outage that has outlasted the wait", async () => {
    const { client, api, outcomeAfter } = await untilSave();
    api.fault = { type: "refuse" };
    await scale(client, 2);
    expect(await outcomeAfter(60)).toBe("waiting");
    api.fault = undefined;
    expect(await outcomeAfter(10)).toContain("was scaled to 2");
  });

  test("fails after it was created again", async () => {
    const { client, exit, outcomeAfter } = await untilSave();
    await client.delete(FLEETS, "default", "arena");
    await client.create(FLEETS, MANIFEST);
    await exit("saving");
    expect(await outcomeAfter(2)).toContain("was created again");
  });
});

test("the cluster's time comes from a response, and is unknown without one", async () => {
  const { dataDir } = await openCommandLine();
  const [up, down] = [dataDir, `${dataDir}/none`].map((folder) => httpTransport({ socketPath: apiSocket(folder) }));
  onTestFinished(() => up?.close());
  expect(Math.abs(Number(await readClusterTime(up!)) - Date.now())).toBeLessThan(60_000);
  expect(await readClusterTime(down!)).toBeUndefined();
});

test("a read that a frozen API server never answers does not keep the connection open", async () => {
  const frozen = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  onTestFinished(() => void frozen.close());
  await once(frozen, "listening");
  const transport = httpTransport({ origin: `http://127.0.0.1:${(frozen.address() as AddressInfo).port}` });
  const reads = cancellingClient(transport, new AbortController().signal);
  const read = reads.client.get(NODES, "", "host");
  await once(frozen, "connection");
  reads[Symbol.dispose]();
  await Promise.all([expect(read).rejects.toThrow(/abort/i), transport.close()]);
});
