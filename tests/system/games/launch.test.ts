/**
 * The runner and the sidecar as processes, on a server with `spec.launch`.
 *
 * @module-tag slow
 */
import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Launch } from "#api/agones/gameserver/launch.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { placeholderOf } from "#api/core/supervision.ts";
import { PARAMETERS_ANNOTATION, TEST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { isLoaded } from "#rules/match/read.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { canRun, client, isAlive, proxy, RunnerPod, useRunner } from "./runner-pod.ts";

const parameters = [{ name: "MAP", default: "harbor" }, { name: "MOTD" }];
const PRINTS = `printf 'given [%s] [%s] [%s] %s\\n' "$1" "$2" "$MOTD" $#`;

const start = (script: string, launch: Launch = {}, spec = {}, annotations = {}): Promise<RunnerPod> =>
  RunnerPod.start(`${PRINTS}; ${script}`, 30, {
    spec: { launch: { when: "Allocated", parameters, ...launch }, ...spec },
    annotations,
    args: [`--map=${placeholderOf("MAP")}`, placeholderOf("MOTD")],
    env: { MOTD: placeholderOf("MOTD") },
  });

async function becomesReady(pod: RunnerPod, run = 1): Promise<void> {
  await pod.reaches("RequestReady", run);
  await pod.setState("Ready");
}

async function allocate(pod: RunnerPod, given = {}): Promise<void> {
  const annotations = {
    [PARAMETERS_ANNOTATION]: JSON.stringify(given),
    "agones.dev/last-allocated": new Date().toISOString(),
  };
  const patch = { metadata: { annotations }, status: { state: "Allocated" } };
  await client.patch(GAMESERVERS, "default", pod.name, { type: "merge", patch });
}

/** The calls reach the new sidecar before it has read its GameServer. */
async function afterRestart(pod: RunnerPod, ...calls: readonly string[]): Promise<void> {
  // The sidecar saves the kind of launch in the background.
  await eventually(() => expect(pod.journal()).toHaveProperty("launched"));
  await pod.killSidecar();
  proxy.cut();
  await pod.startSidecar();
  for (const call of calls) await pod.call(call);
  proxy.restore();
}

const given = (pod: RunnerPod): string[] => pod.runner.out.match(/(?<=^given ).*/gm) ?? [];

const loads = (pod: RunnerPod): Promise<void> =>
  eventually(async () => {
    const { metadata, status } = await pod.stored();
    expect([status?.state, isLoaded(metadata.annotations)]).toEqual(["Allocated", true]);
  });

describe.runIf(canRun)("a server with spec.launch", { timeout: 90_000 }, () => {
  useRunner();

  test("is Ready without a game, and each match starts with its own values as plain text", async () => {
    const pod = await start(":", {}, { reuse: { maxMatches: 9 } });
    await becomesReady(pod);
    await pod.killSidecar();
    await pod.startSidecar();
    expect(pod.pids()).toEqual([]);
    const motd = `a b; $(id) "${placeholderOf("MAP")}" & é=%41+`;
    await allocate(pod, { MAP: "dunes", MOTD: motd, LD_PRELOAD: "x" });
    await pod.starts(1);
    await pod.call("/ready");
    await loads(pod);
    await pod.call("/ready");
    await pod.call("/shutdown");
    await becomesReady(pod, 2);
    expect((await pod.stored()).metadata.annotations).not.toHaveProperty([PARAMETERS_ANNOTATION]);
    await allocate(pod);
    await pod.starts(2);
    expect(given(pod)).toEqual([`[--map=dunes] [${motd}] [${motd}] 2`, "[--map=harbor] [] [] 2"]);
    expect(isLoaded((await pod.stored()).metadata.annotations)).toBe(false);
  });

  test("has loaded if its game calls Ready just after a restart of the sidecar", async () => {
    const pod = await start(":");
    await becomesReady(pod);
    await allocate(pod);
    await pod.starts(1);
    await afterRestart(pod, "/ready");
    await loads(pod);
  });

  test("is not reused after a game that exits before it has loaded", async () => {
    const pod = await start(":", {}, { reuse: { maxMatches: 9 } });
    await becomesReady(pod);
    await allocate(pod);
    await pod.starts(1);
    await pod.exitGame();
    await pod.reaches("Shutdown", 1);
    await pod.exitsWith(0);
  });

  test("ends with code 0 when it is stopped while idle", async () => {
    const pod = await start(":");
    await becomesReady(pod);
    pod.runner.signal("SIGTERM");
    await pod.exitsWith(0, 0);
  });

  describe("with a test run, on a server that is made Ready", () => {
    const tested = (script: string, seconds: number) => start(script, {}, {}, { [TEST_RUN_ANNOTATION]: `${seconds}` });

    test("is Ready only when its test run is, and that run leaves nothing", async () => {
      const pod = await tested(":", 1);
      await pod.starts(1);
      await pod.call("/allocate");
      await pod.call("/metadata/label", "PUT", { key: "map", value: "harbor" });
      await sleep(300);
      await pod.reaches("Scheduled", 1);
      await pod.call("/ready");
      await becomesReady(pod);
      await eventually(() => expect(isAlive(pod.pids()[0] as number)).toBe(false));
      await allocate(pod, { MAP: "dunes" });
      await pod.starts(2);
      await pod.call("/ready");
      await loads(pod);
      expect((await pod.stored()).metadata.labels ?? {}).toEqual({});
      expect(given(pod).map((line) => line.split(" ")[0])).toEqual(["[--map=harbor]", "[--map=dunes]"]);
    });

    test("is changed only by its test run's first Ready, even just after a restart of the sidecar", async () => {
      const pod = await tested(":", 600);
      await pod.starts(1);
      await afterRestart(pod, "/ready", "/allocate");
      await becomesReady(pod);
      await afterRestart(pod, "/shutdown");
      await eventually(() => expect(isAlive(pod.pids()[0] as number)).toBe(false));
      await allocate(pod, { MAP: "dunes" });
      await pod.starts(2);
      await pod.call("/ready");
      await loads(pod);
    });

    test("fails if its test run crashes after Ready, or exits before", async () => {
      const [late, early] = [await tested("trap 'exit 3' USR1", 600), await tested(":", 600)];
      await late.starts(1);
      await late.call("/ready");
      await becomesReady(late);
      late.runner.signal("SIGUSR1");
      await late.exitsWith(3);
      await early.starts(1);
      await early.exitGame();
      await early.exitsWith(0);
      await early.reaches("Scheduled", 1);
    });

    test("stays Ready if its test run ends for want of players", async () => {
      const pod = await tested(":", 600);
      await pod.starts(1);
      await pod.call("/ready");
      await becomesReady(pod);
      await sleep(5000);
      await pod.call("/shutdown");
      await eventually(() => expect(isAlive(pod.pids()[0] as number)).toBe(false));
      await allocate(pod);
      await pod.starts(2);
    });
  });

  test("stopTarget needs no other field, and each run's last line is ended", async () => {
    const spec = { launch: { stopTarget: "Command" }, reuse: { maxMatches: 9 } } as const;
    const pod = await RunnerPod.start("trap 'printf saved; exit' TERM", 30, { spec });
    for (const run of [1, 2]) {
      await pod.play(run);
      await pod.call("/shutdown");
    }
    await pod.starts(3);
    expect(pod.runner.out.match(/^saved$/gm)).toHaveLength(2);
    expect(pod.runner.err.match(/sending SIGTERM to "sh".*\n.*"sh" .* exited with code 0/g)).toHaveLength(2);
  });

  describe("without an SDK", () => {
    /** The test listens in the game's place: any listener in the Pod counts. */
    async function listen(port: number): Promise<void> {
      const server = createServer().listen(port, "127.0.0.1");
      onTestFinished(() => void server.close());
      await once(server, "listening");
    }
    const withPort = (containerPort: number) => ({
      ports: [{ name: "game", portPolicy: "None", protocol: "TCP", containerPort }],
      reuse: { maxMatches: 9 },
    });

    test("is Ready once it listens, and a normal exit code ends a match", async () => {
      const port = await freePort();
      const launch = { when: "Created", parameters: [], readyOnPort: "game", normalExitCodes: [7] } satisfies Launch;
      const pod = await start("trap 'exit 7' USR1", launch, withPort(port));
      await pod.starts(1);
      await sleep(300);
      await pod.reaches("Scheduled", 1);
      await listen(port);
      await becomesReady(pod);
      await allocate(pod);
      await sleep(300);
      pod.runner.signal("SIGUSR1");
      await pod.reaches("RequestReady", 2);
    });

    test("the sidecar's own listener does not make it Ready", async () => {
      const port = await freePort();
      const pod = await start(":", { when: "Created", parameters: [], readyOnPort: "game" }, withPort(port));
      await pod.starts(1);
      await pod.killSidecar();
      await pod.startSidecar(`--health-port=${port}`);
      await sleep(1000);
      await pod.reaches("Scheduled", 1);
    });

    test.for([
      [{ stopSignal: "SIGHUP" }, "trap 'echo stopped by HUP; exit' HUP", "stopped by HUP"],
      [
        { stopCommand: ["save", "quit"] },
        "echo game $$; read a; read b; echo stopped by $a $b; exit",
        "stopped by save quit",
      ],
    ] satisfies [Launch, string, string][])(
      "has loaded once it listens, and stops with %j",
      async ([stop, script, line]) => {
        const port = await freePort();
        const pod = await start(script, { readyOnPort: "game", ...stop }, withPort(port));
        await becomesReady(pod);
        await allocate(pod);
        await pod.starts(1);
        await listen(port);
        await loads(pod);
        pod.runner.signal("SIGTERM");
        await pod.exitsWith(0);
        expect(pod.runner.out).toContain(line);
      },
    );
  });
});
