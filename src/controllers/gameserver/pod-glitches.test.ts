/**
 * Pod statuses that Kubernetes can report for a moment while the game keeps running.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import type { ContainerStatus, PodStatus } from "#api/core/pod.ts";
import { containerOf, GameServerRig } from "#tests/controller-harness/gameserver-rig.ts";

const LOST = { terminated: { exitCode: 137, reason: "ContainerStatusUnknown" } };
/** What the kubelet reports for a container that the runtime does not list. */
const UNLISTED: ContainerStatus = {
  ...containerOf({ waiting: { reason: "ContainerCreating" } }, "", LOST),
  containerID: undefined,
};
const NO_PORTS = "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports.";

async function inMatch(SidecarContainers: boolean) {
  const rig = await GameServerRig.open({ gates: { SidecarContainers } });
  await rig.ready();
  await rig.setState("Allocated");
  return rig;
}

describe.each([true, false])("with SidecarContainers=%s, a match survives", (SidecarContainers) => {
  test.each<[string, PodStatus]>([
    [
      "a late report that its Pod is unschedulable",
      { conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message: NO_PORTS }] },
    ],
    ["a container that the runtime does not list", { containerStatuses: [UNLISTED] }],
    ["a Pod without container statuses", { phase: "Pending", containerStatuses: [] }],
    ["a Pod without an address", { podIPs: [] }],
    ["a Pod with another address", { podIPs: [{ ip: "10.8.9.9" }] }],
    ["the phase Unknown", { phase: "Unknown" }],
    ["a Pod that is not ready", { conditions: [{ type: "Ready", status: "False" }] }],
  ])("%s, three times for 20 s", async (_, glitch) => {
    const rig = await inMatch(SidecarContainers);
    for (let times = 0; times < 3; times++) {
      await rig.podStatus(glitch);
      await rig.clock.advance(20_000);
      await rig.podStatus({ conditions: [] });
      await rig.run();
    }
    await rig.clock.advance(600_000);
    expect(await rig.state()).toBe("Allocated");
  });
});

describe("without sidecar containers, a container that the runtime does not list", () => {
  test("ends its match after 30 s", { tags: "main" }, async () => {
    const rig = await inMatch(false);
    await rig.podStatus({ containerStatuses: [UNLISTED] });
    await rig.clock.advance(31_000);
    expect(await rig.state()).toBe("Unhealthy");
  });

  test("ends its match as soon as another container takes its place", { tags: "main" }, async () => {
    const rig = await inMatch(false);
    await rig.podStatus({ containerStatuses: [UNLISTED] });
    await rig.podStatus({ containerStatuses: [containerOf({ running: {} }, "docker://2", LOST)] });
    expect(await rig.state()).toBe("Unhealthy");
  });

  test("ends an idle server at once, so that no players are sent there", { tags: "main" }, async () => {
    const rig = await GameServerRig.open({ gates: { SidecarContainers: false } });
    await rig.ready();
    await rig.podStatus({ containerStatuses: [UNLISTED] });
    expect(await rig.state()).toBe("Unhealthy");
  });
});
