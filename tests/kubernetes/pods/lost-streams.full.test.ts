/** An upgrade of the node SDK server replaces the idle servers that lost a gRPC stream, and no others. */
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { DEFAULT_TAG } from "../../../tools/images/images.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster, RELEASE, SYSTEM, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, send, serversOf, untilReady } from "../pod-cluster/games.ts";
import { buildLastRelease, LAST_RELEASE as from } from "../pod-cluster/last-release.ts";
import { daemonPod, fleetWith, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";

const streamingFleet = (name: string, mode: string, replicas = 1) =>
  agonesGameFleet(name, replicas, {
    sdkServer: "node",
    game: { args: [mode, "remote"], env: [{ name: "LISTEN_ADDRESS", value: "0.0.0.0" }] },
  });

test("after an upgrade, and after a restart, every match reaches its game", async () => {
  const cluster = await PodCluster.connect();
  buildLastRelease();
  cluster.sandbox.ctr("images", "import", from.images);
  await loadAgonesGame(cluster.sandbox, join(import.meta.dirname, "../../system/host/streaming-game.mjs"));
  await cluster.reset();
  onTestFinished(() => cluster.reset());
  const values = [`--values=${TEST_VALUES}`, `--set=${NODE_SDK_VALUES}`];
  await cluster.helm(
    "install",
    RELEASE,
    from.chart,
    "--create-namespace",
    ...values,
    `--set=agones.image.tag=${from.tag}`,
  );
  await cluster.untilServing();
  await daemonPod(cluster.sandbox);

  const others = ["reopen", "opted-out", "rest"];
  await cluster.apply(
    streamingFleet("ignore", "ignore", 2),
    streamingFleet("reopen", "reopen"),
    streamingFleet("opted-out", "ignore"),
    fleetWith("node", "rest", 1),
  );
  await cluster.kubectl("annotate", "fleet/opted-out", "stadion.dev/move-idle-servers=false");
  for (const name of others) await untilReady(cluster, name, 1);
  await untilReady(cluster, "ignore", 2);
  const play = async (name: string) => {
    const match = await retry(() => apiAllocator(cluster)(name));
    await retry(async () => expect(await send(match, "STATE")).toBe("Allocated"), 15_000);
    return match;
  };
  const otherServers = async () => (await Promise.all(others.map((name) => serversOf(cluster, name)))).flat();
  const kept = (await otherServers()).map(({ metadata }) => metadata.name);
  const running = await play("ignore");
  const expectOthersKept = async () => {
    await retry(async () => expect((await otherServers()).map(streamStateOf)).toEqual(["Open", "Kept", "Open"]));
    expect((await otherServers()).map(({ metadata }) => metadata.name)).toEqual(kept);
    expect(await send(running, "STATE")).toBe("Allocated");
  };

  const [idle] = await untilReady(cluster, "ignore", 1);
  await cluster.helm("upgrade", RELEASE, CHART, ...values, `--set=agones.image.tag=${DEFAULT_TAG}`);
  await cluster.untilServing();
  await expectOthersKept();
  await retry(async () =>
    expect((await untilReady(cluster, "ignore", 1))[0]?.metadata.name).not.toBe(idle?.metadata.name),
  );

  const { metadata } = await daemonPod(cluster.sandbox);
  await cluster.kubectl("delete", `pod/${metadata.name}`, `--namespace=${SYSTEM}`);
  await play("ignore");
  await expectOthersKept();
  await play("reopen");
}, 900_000);
