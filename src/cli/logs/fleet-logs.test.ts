import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { notFound } from "#api/meta/status.ts";
import { aborted } from "#runtime/runnable.ts";
import { fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import type { LogContext } from "./copy-log.ts";
import { MAX_FOLLOWED, printFleetLogs } from "./fleet-logs.ts";

async function openFleet() {
  const cli = await openCommandLine({
    podLogs: {
      open: async ({ pod, ended }) => {
        if (ended && !cli.agent.ended.some(({ name }) => name === pod)) throw notFound("", "pods", pod);
        return (async function* () {
          yield Buffer.from(`${ended ? "kept" : "live"}\n`);
        })();
      },
    },
  });
  await cli.server.make("/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest("arena", 0));
  const addServer = (name: string, fleet = "arena") =>
    cli.client.create(GAMESERVERS, gameServer(name, { "agones.dev/fleet": fleet }));
  const addPod = (name: string) =>
    cli.client.create(PODS, {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name, namespace: "default" },
      spec: { nodeName: "n", containers: [{ name: "game", image: "i" }] },
    });
  return { ...cli, addServer, addPod };
}

test("logs fleet/NAME prints the last failure, then the servers that have a log", async () => {
  const { run, agent, addServer, addPod } = await openFleet();
  for (const name of ["a", "starting"]) await addServer(name);
  await addServer("b", "other");
  for (const name of ["a", "b"]) await addPod(name);
  agent.ended = [
    { namespace: "default", fleet: "arena", name: "completed", kind: "match" },
    { namespace: "other", fleet: "arena", name: "elsewhere", kind: "failed" },
    { namespace: "default", fleet: "arena", name: "crashed", kind: "failedMatch" },
    { namespace: "default", fleet: "arena", name: "earlier", kind: "failed" },
  ];
  expect(await run("logs fleet/arena")).toEqual({
    code: 0,
    out: "[crashed] kept\n[a] live",
    err: expect.stringMatching(/that failed is crashed\.\nSkipping starting: .*has no process/),
  });
  expect(await run("logs fleet/nope")).toMatchObject({ code: 1, err: expect.stringContaining("fleet nope not found") });
});

test("logs accepts KIND NAME, and suggests fleet/NAME for the bare name of a fleet", async () => {
  const { run, addServer, addPod } = await openFleet();
  await addServer("a");
  await addPod("a");
  expect(await run("logs fleet arena")).toMatchObject({ code: 0, out: "[a] live" });
  expect(await run("logs gs a")).toMatchObject({ code: 0, out: "live" });
  expect(await run("logs a b")).toMatchObject({ code: 2, err: expect.stringContaining("one game server") });
  expect(await run("logs arena")).toMatchObject({ code: 1, err: expect.stringContaining("logs fleet/arena") });
});

test("logs fleet/NAME --follow adds servers that start later", async () => {
  const { start, addServer, addPod } = await openFleet();
  await addPod("a");
  await addServer("a");
  const running = start("logs fleet/arena -f");
  await expect.poll(() => running.out).toEqual(["[a] live"]);
  await addServer("b");
  await addPod("b");
  await expect.poll(() => running.out, { timeout: 5000 }).toEqual(["[a] live", "[b] live"]);
  running.ctrlC();
  expect(await running.ended).toMatchObject({ code: 0, err: "" });
});

test("logs fleet/NAME --follow stays at its limit of logs, and adds a waiting server whenever one ends", async () => {
  const names = Array.from({ length: MAX_FOLLOWED + 3 }, (_, position) => `s-${position}`);
  const interrupt = new AbortController();
  const { signal } = interrupt;
  const interrupted = aborted(signal);
  /** Ends each log that is open. */
  const ends: (() => void)[] = [];
  const out: string[] = [];
  const client = {
    get: async () => fleetManifest("arena", 0),
    list: async () => ({ metadata: { resourceVersion: "1" }, items: names.map((name) => gameServer(name)) }),
    watch: () => interrupted.then(() => []),
  };
  const text = async () =>
    (async function* () {
      yield Buffer.from("live\n");
      await Promise.race([new Promise<void>((end) => ends.push(end)), interrupted]);
    })();
  const context = {
    connection: { client, transport: { text } },
    session: {
      agent: { endedPods: async () => [] },
      terminal: { out: (line: string) => out.push(line), err: () => {} },
    },
    options: { namespace: "default", follow: true },
    outage: { over: () => {} },
    signal,
  };
  const running = printFleetLogs(context as unknown as LogContext, "arena");
  for (let ended = 0; ended <= 3; ended++) {
    await nextTurn();
    expect([out.length, ends.length]).toEqual([MAX_FOLLOWED + ended, MAX_FOLLOWED]);
    ends.shift()?.();
  }
  interrupt.abort();
  await running;
  expect(out.toSorted()).toEqual(names.map((name) => `[${name}] live`).toSorted());
});
