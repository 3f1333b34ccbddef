/** Two controllers: one leads, and the other takes over when the leader stops in the middle of its work. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { CLUSTER_KINDS, type Controller, leaderOf, openRigCluster, type RigCluster } from "../rig/cluster.ts";
import { allocate, census, changeFleet, portsOf, serversOf } from "./objects.ts";

describe.each(CLUSTER_KINDS)("on the %s API server", (kind) => {
  let cluster: RigCluster;
  let started = 0;
  const start = (): Controller => cluster.startController(`controller-${started++}`);
  beforeAll(async () => {
    cluster = await openRigCluster(kind);
  });
  afterAll(() => cluster?.close());

  test("the standby finishes scaling after the leader is stopped or killed, with no duplicate port or ended match", async () => {
    let standby = start();
    let leader = await leaderOf([standby]);
    standby = start();
    await cluster.client.create(FLEETS, fleetOf("busy", 20));
    const kept = await eventually(async () => {
      const name = await allocate(cluster, "busy");
      expect(name).toBeDefined();
      return name;
    });

    for (const [replicas, end] of [
      [60, () => leader.process.stop()],
      [30, () => leader.process.kill()],
      [80, () => leader.process.kill()],
    ] as const) {
      await changeFleet(cluster.client, "busy", { replicas });
      await eventually(async () => {
        const { length } = await serversOf(cluster.client, "busy");
        expect(Math.abs(length - replicas)).toBeLessThan(30);
      });
      await end();
      expect(standby.port()).toBeUndefined();
      leader = await leaderOf([standby]);
      standby = start();
      await eventually(
        async () => {
          const { Allocated = 0, Ready = 0, ...others } = census(await serversOf(cluster.client, "busy"));
          expect({ ...others, all: Allocated + Ready }).toEqual({ all: replicas });
        },
        { within: 60_000 },
      );
      const servers = await serversOf(cluster.client, "busy");
      expect(new Set(portsOf(servers)).size).toBe(replicas);
      expect(servers.find(({ metadata }) => metadata.name === kept)?.status?.state).toBe("Allocated");
    }
  }, 240_000);
});
