/** `why --match-id` and `logs --match-id`, from the logs of real Pods. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { SIDECAR_NAME } from "#api/agones/constants.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import {
  MatchTools,
  separatesMatchesOfOneProcess,
  separatesRuns,
  soon,
  TALKING_GAME,
} from "#tests/process-harness/match-logs.ts";
import { DEFAULT_TAG, imageName } from "../../../tools/images/images.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { untilReady } from "../pod-cluster/games.ts";
import { nativeFleet } from "../pod-cluster/native-game.ts";
import { daemonPod, NODE_SDK_VALUES, type SdkServerMode } from "../pod-cluster/node-sdk.ts";

const cluster = await PodCluster.connect();
const reuse = { maxMatches: 100 };
const game = {
  image: imageName("localhost", "simple-game-server", DEFAULT_TAG),
  command: ["node", "--input-type=module", "--eval", readFileSync(TALKING_GAME, "utf8")],
};

beforeAll(async () => {
  await cluster.reset();
  await cluster.install(NODE_SDK_VALUES);
  await daemonPod(cluster.sandbox);
});
afterAll(() => cluster.reset());

async function open(name: string, spec: JsonObject, sdkServer: SdkServerMode = "sidecar"): Promise<MatchTools> {
  await cluster.apply(nativeFleet(name, 1, { sdkServer, game, spec: { health: { disabled: true }, ...spec } }));
  await untilReady(cluster, name, 1);
  return new MatchTools((words) => startCommand(["--kubeconfig", cluster.sandbox.path("kubeconfig"), ...words]), name);
}

const isRefused = (tools: MatchTools, id: string, cause: string): Promise<void> =>
  soon(async () =>
    expect(await tools.start("logs", id).ended).toEqual({ code: 1, out: "", err: expect.stringContaining(cause) }),
  );

describe.concurrent("the log of a match", () => {
  test.for(["sidecar", "node"] as const)("is its run, with the %s SDK server", async (mode) => {
    const tools = await open(mode, { reuse }, mode);
    await separatesRuns(tools);
    await isRefused(tools, "second", "deleted the log with its Pod");
    await tools.expectLog("third", ["started", "three", "crash"]);
  });

  test("is that of its launched game", async () =>
    separatesRuns(await open("launched", { reuse, launch: { when: "Allocated" } }), "--load", "45s"));

  test("is its part of one process", async () => separatesMatchesOfOneProcess(await open("again", {})));

  test("outlasts a restart of the sidecar, but not a rotation", async () => {
    const tools = await open("rotated", { reuse });
    await (await tools.play("first"))("one", "shutdown");
    const say = await tools.play("second");
    await say("two");
    cluster.killContainer(await cluster.client.get(PODS, "default", tools.server), SIDECAR_NAME);
    await tools.end("second");
    await tools.play("third");
    await tools.expectLog("first", ["started", "one", "saved"]);
    await tools.expectLog("second", ["started", "two", "saved"]);
    await say("flood");
    await isRefused(tools, "second", "no longer has");
    expect((await tools.start("logs", "third").ended).err).toContain("first lines may be missing");
  });

  test("is known only while it runs, if the sidecar logs no boundaries", async () => {
    const tools = await open("quiet", { reuse, sdkServer: { logLevel: "Error" } });
    await (await tools.play("first"))("stadion-runner: run 2", "one", "shutdown");
    const say = await tools.play("second");
    await isRefused(tools, "first", "which lines are its own");
    const following = await tools.follow("second", "started");
    await say("two", "shutdown");
    expect(await following.ended).toMatchObject({ code: 0, out: "stadion-runner: run 2\nstarted\ntwo\nsaved" });
  });
});
