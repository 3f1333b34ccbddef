/** Upgrades an installation of the last release and rolls it back, as docs/guides/kubernetes-install.md describes. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { SIDECAR_IMAGE } from "../../../src/bin/wiring/version.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { DEFAULT_TAG } from "../../../tools/images/images.ts";
import { PodCluster, RELEASE, SYSTEM, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  apiAllocator,
  assertPlaying,
  type Match,
  mtlsAllocator,
  send,
  sidecarOf,
  spreadFleet,
  startMatch,
  untilReady,
} from "../pod-cluster/games.ts";
import { buildLastRelease, LAST_RELEASE as from } from "../pod-cluster/last-release.ts";
import { loadNativeGame, nativeFleet } from "../pod-cluster/native-game.ts";

const HEALTH = { initialDelaySeconds: 20, periodSeconds: 5, failureThreshold: 3 };
const HEALTH_TIMEOUT_MS = (HEALTH.initialDelaySeconds + HEALTH.periodSeconds * (HEALTH.failureThreshold + 1)) * 1000;

const withHealthCheck = (name: string, sdkServer: "node" | "sidecar") =>
  applyMergePatch(spreadFleet(name, 2, { sdkServer }), { spec: { template: { spec: { health: HEALTH } } } }) as object;

beforeAll(async () => {
  buildLastRelease();
  (await PodCluster.connect()).sandbox.ctr("images", "import", from.images);
});
afterAll(async () => (await PodCluster.connect()).reset());

/** Everything that would change if a fleet's server were replaced or its game restarted. */
async function snapshot({ client }: PodCluster) {
  const sets = await client.list(GAMESERVERSETS);
  const pods = await client.list(PODS, { namespace: "default" });
  return {
    sets: sets.items.map(({ metadata, spec }) => [metadata.name, spec.replicas]),
    pods: pods.items.map(({ metadata, status }) => ({
      name: metadata.name,
      deletionTimestamp: metadata.deletionTimestamp,
      containers: [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].map(
        ({ containerID }) => containerID,
      ),
    })),
  };
}

test.each([
  ["helm", "--reset-then-reuse-values"],
  ["helm3", "--reuse-values"],
] as const)("%s upgrade with %s, and a rollback, end no match and replace no server", async (helm, valuesFlag) => {
  const cluster = await PodCluster.connect(helm);
  await cluster.reset();
  await cluster.helm(
    "install",
    RELEASE,
    from.chart,
    "--create-namespace",
    `--values=${TEST_VALUES}`,
    `--set=stadion.nodeSdkServer.enabled=true,agones.image.tag=${from.tag}`,
  );
  await cluster.untilServing();
  const allocate = await mtlsAllocator(cluster);
  const matches: Match[] = [];

  /** Adds a fleet with a sidecar and one with the node SDK server. Each has a match and a Ready server. */
  const addFleets = async (prefix: string, sidecar: string) => {
    const [own, shared] = [`${prefix}-sidecar`, `${prefix}-node`];
    await cluster.apply(withHealthCheck(own, "sidecar"), withHealthCheck(shared, "node"));
    for (const name of [own, shared]) {
      await untilReady(cluster, name, 2);
      matches.push(await retry(() => allocate(name)));
    }
    expect(await sidecarOf(cluster, matches.at(-2) as Match)).toBe(sidecar);
  };

  const expectNothingReplacedBy = async (...helmArgs: readonly string[]) => {
    const before = await retry(async () => {
      const { items } = await cluster.client.list(PODS, { namespace: "default" });
      expect(items.map(({ status }) => status?.phase)).toEqual(Array(2 * matches.length).fill("Running"));
      return snapshot(cluster);
    });
    await cluster.helm(...helmArgs);
    await cluster.untilServing();
    await cluster.kubectl("rollout", "status", "daemonset", `--namespace=${SYSTEM}`, "--timeout=240s");
    // A new fleet becomes Ready only after the new controller has taken over. Lost health pings take longer to show.
    await Promise.all([startMatch(cluster, "takeover"), sleep(HEALTH_TIMEOUT_MS)]);
    await cluster.kubectl("delete", "fleet/takeover");
    await retry(async () => expect(await snapshot(cluster)).toEqual(before), 90_000);
    for (const match of matches) await assertPlaying(cluster, match);
  };

  await addFleets("old", `localhost/stadion-sdk:${from.tag}`);
  await expectNothingReplacedBy("upgrade", RELEASE, CHART, valuesFlag, `--set=agones.image.tag=${DEFAULT_TAG}`);
  await addFleets("new", SIDECAR_IMAGE);
  await expectNothingReplacedBy("rollback", RELEASE);

  for (const name of ["old-sidecar", "old-node", "new-sidecar", "new-node"])
    await assertPlaying(cluster, await retry(() => allocate(name)));
  for (const match of matches) {
    await send(match, "EXIT");
    await retry(() => expect(cluster.client.get(PODS, "default", match.gameServerName)).rejects.toThrow(/not found/));
  }
});

test("runners and SDK servers survive an upgrade and a rollback", async () => {
  const cluster = await PodCluster.connect();
  await cluster.reset();
  await loadNativeGame(cluster.sandbox);
  const helm = async (...args: readonly string[]) => {
    await cluster.helm(...args);
    await cluster.untilServing();
    await cluster.kubectl("rollout", "status", "daemonset", `--namespace=${SYSTEM}`, "--timeout=240s");
  };
  const playing = new Map<string, { match: Match; process: string }>();
  const play = async (name: string) => {
    const fields = name.endsWith("launched") ? { loadSeconds: 30 } : {};
    const match = await retry(() => apiAllocator(cluster)(name, fields));
    playing.set(name, { match, process: await retry(() => send(match, "WHO")) });
    return match.gameServerName;
  };
  const addFleets = (prefix: string) =>
    Promise.all(
      (["sidecar", "node"] as const).flatMap((sdkServer) =>
        Object.entries({ reused: {}, launched: { launch: { when: "Allocated" } } }).map(async ([kind, spec]) => {
          const name = `${prefix}-${sdkServer}-${kind}`;
          const options = { sdkServer, maxMatches: 10, spec: { health: { disabled: true }, ...spec } };
          await retry(() => cluster.apply(nativeFleet(name, 1, options)));
          await play(name);
        }),
      ),
    );
  const expectNextMatches = async () => {
    for (const [name, { match, process }] of [...playing]) {
      expect(await send(match, "WHO"), name).toBe(process);
      await send(match, "SHUTDOWN");
      expect(await play(name)).toBe(match.gameServerName);
    }
  };

  const values = `--set=stadion.nodeSdkServer.enabled=true,agones.image.tag=${from.tag}`;
  await helm("install", RELEASE, from.chart, "--create-namespace", `--values=${TEST_VALUES}`, values);
  await addFleets("old");
  await helm("upgrade", RELEASE, CHART, "--reset-then-reuse-values", `--set=agones.image.tag=${DEFAULT_TAG}`);
  await expectNextMatches();
  await addFleets("new");
  await helm("rollback", RELEASE);
  await expectNextMatches();
});
