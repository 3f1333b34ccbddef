/** `import { start } from "stadion"`, from the bundle that the package ships. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet, gameSpec } from "#tests/process-harness/manifests.ts";
import { killAll, processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import type { Allocation, GameServerState, LocalCluster } from "../../../src/index.ts";

const LIBRARY = join(ROOT, "dist", "index.mjs");
const { start, StadionError }: typeof import("../../../src/index.ts") = await import(LIBRARY);
const greet = ({ address, ports }: Allocation) => askUdp({ address, port: ports[0]!.port }, "hello");

describe("a running cluster", () => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    cluster = await start({ images: { "my-game": [process.execPath, join(ROOT, "dist", "simple-game-server.mjs")] } });
  });
  afterAll(() => cluster.stop());

  test("runs alongside a second cluster, which leaves nothing behind when disposed", { tags: "slow" }, async () => {
    const other = await start();
    {
      await using _ = other;
      const ports = await Promise.all(
        [cluster, other].map(async (each) => {
          await each.apply(fleet("arena"));
          await each.waitForFleet("arena");
          const allocation = await each.allocate({ fleet: "arena" });
          expect(await greet(allocation)).toBe("ACK: hello\n");
          return allocation.ports[0]?.port;
        }),
      );
      expect(ports[0]).not.toBe(ports[1]);
    }
    expect(processesOf(dirname(other.kubeconfig))).toEqual([]);
    expect(existsSync(dirname(other.kubeconfig))).toBe(false);
    await expect(other.allocate()).rejects.toMatchObject({ code: "NotRunning" });
    await other.stop();
  });

  test("applies objects, maps images, restricts selectors to the fleet and keeps int64 exact", async () => {
    const capacity = 2n ** 63n - 1n;
    const template = { spec: gameSpec({ image: "my-game:2", counters: { rooms: { count: 0, capacity } } }) };
    await cluster.apply([
      { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name: "own" }, spec: { replicas: 1, template } },
    ]);
    await cluster.waitForFleet("own");
    const spec = { selectors: [{ gameServerState: "Ready" }], counters: { rooms: { action: "Increment", amount: 2 } } };
    for (const options of [{}, { spec }, { spec: { preferred: [{}] } }])
      await expect(cluster.allocate({ fleet: "other", ...options })).rejects.toMatchObject({ code: "NotAllocated" });
    expect((await cluster.allocate({ fleet: "own", spec })).counters).toEqual({ rooms: { count: 2, capacity } });
  });

  test("get() reads objects, logs() works after a server is deleted, and delete() waits for a fleet's servers", async () => {
    await cluster.apply(fleet("brief", { replicas: 2 }));
    await cluster.waitForFleet("brief");
    const { gameServerName } = await cluster.allocate({ fleet: "brief" });
    const server = await cluster.get("gameserver", gameServerName);
    expect(server.status?.state satisfies GameServerState | undefined).toBe("Allocated");
    expect((await cluster.get("Fleet", "brief")).spec.replicas satisfies number | undefined).toBe(2);
    const selector = "agones.dev/fleet=brief";
    expect(await cluster.get("gs", { selector })).toMatchObject([{ kind: "GameServer" }, { kind: "GameServer" }]);
    expect(await cluster.get("nodes")).toMatchObject([{ kind: "Node", apiVersion: "v1" }]);
    expect(await cluster.logs(gameServerName)).toContain("Listening on UDP");
    expect(await cluster.logs(gameServerName, { tail: 1 })).toMatch(/^.+\n$/);

    await cluster.delete("fleet", "brief");
    expect(await cluster.get("gameservers", { selector })).toEqual([]);
    expect(await cluster.logs(gameServerName)).toContain("Listening on UDP");
    await cluster.delete("fleet", "brief", { ignoreNotFound: true });
  });

  test("waitForFleet() waits for a changed template to roll out", async () => {
    for (const version of ["1", "2"]) {
      await cluster.apply(fleet("rolling", { replicas: 2, labels: { version } }));
      await cluster.waitForFleet("rolling");
    }
    const allocate = (version: string) =>
      cluster.allocate({ fleet: "rolling", spec: { selectors: [{ matchLabels: { version } }] } });
    await expect(allocate("1")).rejects.toMatchObject({ code: "NotAllocated" });
    await Promise.all([allocate("2"), allocate("2")]);
  });

  test("waitForFleet() waits for a new or edited autoscaler", { tags: "extra" }, async () => {
    await cluster.apply(fleet("scaled", { replicas: 0 }));
    for (const minReplicas of [1, 2]) {
      const policy = { type: "Buffer", buffer: { bufferSize: 1, minReplicas, maxReplicas: 2 } };
      await cluster.apply({
        apiVersion: "autoscaling.agones.dev/v1",
        kind: "FleetAutoscaler",
        metadata: { name: "scaled" },
        spec: { fleetName: "scaled", policy },
      });
      await cluster.waitForFleet("scaled");
      expect(await cluster.allocate({ fleet: "scaled" })).toMatchObject({ state: "Allocated" });
    }
  });

  test("reports a fleet that does not become Ready", async () => {
    await cluster.apply(fleet("stuck", { image: "unmapped" }));
    await expect(cluster.waitForFleet("stuck", { timeoutMs: 100 })).rejects.toMatchObject({
      code: "TimedOut",
      message: expect.stringContaining("0 of 1"),
    });
  });

  test.each<[string, string, () => Promise<unknown>]>([
    ["Refused", "spec.replicas", () => cluster.apply(fleet("bad", { replicas: -1 }))],
    [
      "Refused",
      'manifests[1]: Fleet "bad"',
      () =>
        cluster.apply([fleet("good", { replicas: 0 }), fleet("bad", { replicas: -1 })].map((text) => JSON.parse(text))),
    ],
    ["Refused", ":3: ConfigMap: unknown field", () => cluster.apply("apiVersion: v1\nkind: ConfigMap\ndate: {}")],
    ["Refused", "apiVersion", () => cluster.apply("kind: Fleet")],
    ["Usage", "not its path", () => cluster.apply("fleet.yaml")],
    ["Usage", "at least one", () => cluster.apply([])],
    ["Refused", '"absent" not found', () => cluster.waitForFleet("absent")],
    ["Usage", "options.timeoutMs", () => cluster.waitForFleet("arena", { timeoutMs: -1 })],
    ["Usage", '"flet"', () => cluster.allocate({ flet: "arena" } as never)],
    ["Usage", "must be an object", () => cluster.allocate("arena" as never)],
    ["Refused", "selector", () => cluster.allocate({ spec: { selector: [] } })],
    ["Refused", '"absent" not found', () => cluster.get("fleet", "absent")],
    ["Usage", "name must be", () => cluster.get("fleet", undefined)],
    ["Usage", "did you mean fleet", () => cluster.get("fleeet")],
    ["Refused", "no log of absent", () => cluster.logs("absent")],
    ["Usage", "one game server or Pod", () => cluster.logs("fleet/arena")],
    ["Usage", "options.tail", () => cluster.logs("absent", { tail: -1 })],
    ["Refused", '"absent" not found', () => cluster.delete("fleet", "absent")],
    ["Usage", "name must be", () => cluster.delete("fleets", "")],
    ["Usage", 'options.images["game"]', () => start({ images: { game: [] } })],
    ["Usage", "Nonsense", () => start({ featureGates: "Nonsense=true" })],
  ])("rejects with %s, naming %s", async (code, text, call) => {
    const error = await call().catch((error) => error);
    expect(error).toBeInstanceOf(StadionError);
    expect(error).toMatchObject({ code, message: expect.stringContaining(text) });
  });
});

test.each([
  ["exits without stop()", "", 0],
  ["is killed", 'process.kill(process.pid, "SIGKILL")', -1],
])(
  "a cluster prints nothing, installs no signal handlers, and ends when its caller %s",
  { tags: "slow" },
  async (_how, end, exitCode) => {
    const script = `const cluster = await (await import(${JSON.stringify(LIBRARY)})).start();
    await cluster.apply(${fleet("arena")});
    await cluster.waitForFleet("arena");
    console.log(JSON.stringify([cluster.kubeconfig, process.eventNames().filter((name) => /^SIG/.test(name))]));
    ${end}`;
    await using caller = new Program(process.execPath, ["--input-type=module", "-e", script]);
    const { code, out, err } = await caller.ended;
    expect({ code, err }).toEqual({ code: exitCode, err: "" });
    const [kubeconfig, handlers] = JSON.parse(out);
    expect(handlers).toEqual([]);
    await eventually(() => expect(processesOf(dirname(kubeconfig))).toEqual([]));
    expect(existsSync(dirname(kubeconfig))).toBe(false);
  },
);

test("game servers end when the host process is killed", { tags: "slow" }, async () => {
  await using cluster = await start();
  await cluster.apply(fleet("arena"));
  await cluster.waitForFleet("arena");
  const running = () => processesOf(dirname(cluster.kubeconfig));
  killAll(running().filter(({ command }) => command[1]?.endsWith("host-process.mjs")));
  await eventually(() => expect(running()).toEqual([]));
  await expect(cluster.allocate()).rejects.toMatchObject({ code: "NotRunning" });
});
