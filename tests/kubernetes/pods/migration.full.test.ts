/** Switches a release from a stand-in for Agones to Stadion and back, as docs/guides/migrating-from-agones.md describes. */
import { expect, onTestFinished, test } from "vitest";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { SIDECAR_IMAGE } from "../../../src/bin/wiring/version.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { prepareStandIn, standInImage } from "../pod-cluster/agones-stand-in.ts";
import { PodCluster, RELEASE } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { assertPlaying, type Match, mtlsAllocator, send, sidecarOf, startMatch } from "../pod-cluster/games.ts";

test.each(["helm3", "helm"] as const)(
  "matches and client certificates survive both directions with %s",
  async (helm) => {
    const cluster = await PodCluster.connect(helm);
    const podOf = ({ gameServerName }: Match) => cluster.client.get(PODS, "default", gameServerName);
    await cluster.reset();
    onTestFinished(() => cluster.reset());
    await cluster.helm("install", RELEASE, await prepareStandIn(cluster.sandbox), "--create-namespace");
    await cluster.untilServing();

    const oldMatch = await startMatch(cluster, "arena", 3);
    const allocate = await mtlsAllocator(cluster);
    const snapshot = async () => {
      const { metadata, spec, status } = await podOf(oldMatch);
      const containers = [status?.initContainerStatuses, status?.containerStatuses].map(
        (each) => each?.[0]?.containerID,
      );
      const sets = await cluster.client.list(GAMESERVERSETS, { labelSelector: "agones.dev/fleet=arena" });
      return { uid: metadata.uid, spec, containers, sets: sets.items.map((set) => set.metadata.uid) };
    };
    await retry(async () => expect((await podOf(oldMatch)).status?.phase).toBe("Running"));
    const before = await snapshot();

    await expect(cluster.helm("upgrade", RELEASE, CHART, "--reuse-values")).rejects.toThrow(/not --reuse-values/);
    for (const [path, value] of [
      ["agones.crds.install", "false"],
      ["gameservers.namespaces", "{kube-public}"],
      ["agones.serviceaccount.sdk.name", "renamed"],
      ["agones.registerServiceAccounts", "false"],
      ["agones.rbacEnabled", "false"],
    ])
      await expect(cluster.install(`${path}=${value}`)).rejects.toThrow(new RegExp(`${path}: .* would (delete|lose)`));
    await cluster.install();
    const newMatch = await startMatch(cluster, "after-switch");
    expect(await sidecarOf(cluster, newMatch)).toBe(SIDECAR_IMAGE);
    await assertPlaying(cluster, await retry(() => allocate("arena")));
    await assertPlaying(cluster, oldMatch);
    expect(await snapshot()).toEqual(before);

    await cluster.helm("rollback", RELEASE, "1");
    await cluster.untilServing();
    expect(await sidecarOf(cluster, await startMatch(cluster, "after-rollback"))).toBe(standInImage("sdk"));
    await assertPlaying(cluster, await retry(() => allocate("arena")));
    await assertPlaying(cluster, oldMatch);
    await assertPlaying(cluster, newMatch);
    expect(await snapshot()).toEqual(before);
    await send(newMatch, "EXIT");
    await retry(() => expect(podOf(newMatch)).rejects.toThrow(/not found/));
  },
);
