/** The history of matches and `notify`, with real Pods. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { expectThreeEnds, playThreeEnds } from "#tests/process-harness/match-history.ts";
import { TALKING_GAME } from "#tests/process-harness/match-logs.ts";
import { tellsOfFailedMatch } from "#tests/process-harness/notify.ts";
import { DEFAULT_TAG, imageName } from "../../../tools/images/images.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { untilReady } from "../pod-cluster/games.ts";
import { nativeFleet } from "../pod-cluster/native-game.ts";

const cluster = await PodCluster.connect();
const start = (words: string[]) => startCommand(["--kubeconfig", cluster.sandbox.path("kubeconfig"), ...words]);
const game = {
  image: imageName("localhost", "simple-game-server", DEFAULT_TAG),
  command: ["node", "--input-type=module", "--eval", readFileSync(TALKING_GAME, "utf8")],
};

beforeAll(async () => {
  await cluster.reset();
  await cluster.install();
});
afterAll(() => cluster.reset());

async function open(name: string): Promise<void> {
  await cluster.apply(nativeFleet(name, 1, { game, spec: { health: { disabled: true } } }));
  await untilReady(cluster, name, 1);
}

test("ends outlive a restart of the controller and the extensions", async () => {
  await open("arena");
  await playThreeEnds(start, "arena");
  for (const name of ["agones-controller", "agones-extensions"])
    for (const verb of ["restart", "status"])
      await cluster.kubectl("rollout", verb, "-n", "agones-system", `deploy/${name}`);
  await expectThreeEnds(start, "arena");
});

test("notify tells of a failed match, without its output", async () => {
  await open("duel");
  await tellsOfFailedMatch(start, "duel");
});

test("top says what to install", async () => {
  expect(await start(["top"]).ended).toMatchObject({ code: 1, err: expect.stringContaining("metrics-server") });
});
