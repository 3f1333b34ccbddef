/**
 * An etcd restore brings back Pods that have ended, and the kubelet starts them as if they were new.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { containerOf, GameServerRig } from "#tests/controller-harness/gameserver-rig.ts";

const [BEFORE, ALLOCATED, AFTER] = ["2030-01-01T09:00:00Z", "2030-01-01T10:00:00.5Z", "2030-01-01T11:00:00Z"];
const NEW_IP = "10.8.9.9";

async function allocate(rig: GameServerRig) {
  const metadata = { annotations: { [LAST_ALLOCATED_ANNOTATION]: ALLOCATED } };
  const patch = { metadata, status: { state: "Allocated" } };
  await rig.api.client.patch(GAMESERVERS, "default", "duel", { type: "merge", patch });
  await rig.settle();
}

const podIps = async (rig: GameServerRig) =>
  ((await rig.get()).status?.addresses ?? []).flatMap(({ type, address }) => (type === "PodIP" ? address : []));

const report = (rig: GameServerRig, ips: readonly string[], startedAt?: string, more = {}) =>
  rig.podStatus({
    phase: "Running",
    podIP: ips[0],
    podIPs: ips.map((ip) => ({ ip })),
    containerStatuses: [
      { ...containerOf(startedAt ? { running: { startedAt } } : { waiting: {} }, "docker://2"), ...more },
    ],
  });

describe.each([true, false])("with SidecarContainers=%s", (SidecarContainers) => {
  async function open() {
    const rig = await GameServerRig.open({ gates: { SidecarContainers } });
    await rig.ready();
    return rig;
  }

  test("a match whose Pod has started again ends, and does not count against its build", { tags: "main" }, async () => {
    const rig = await open();
    await allocate(rig);
    await report(rig, [NEW_IP]);
    await report(rig, [NEW_IP], AFTER);
    expect([await rig.state(), storedEndReason(await rig.get())]).toEqual(["Unhealthy", "PodDeleted"]);
  });

  test("a node's clock that is ahead ends no match, even if the Pod gains an address", { tags: "main" }, async () => {
    const rig = await open();
    await allocate(rig);
    await report(rig, [...(await podIps(rig)), "fd00::9"], AFTER);
    expect(await rig.state()).toBe("Allocated");
  });

  test.each([BEFORE, "2030-01-01T10:00:05Z"])(
    "an outdated Pod IP ends no match whose game started at %s",
    async (at) => {
      const rig = await open();
      await allocate(rig);
      await report(rig, [NEW_IP], at);
      expect(await rig.state()).toBe("Allocated");
    },
  );

  test("an idle server gets the new Pod IP, and can then host a match", async () => {
    const rig = await open();
    await report(rig, [NEW_IP], AFTER);
    expect([await rig.state(), await podIps(rig)]).toEqual(["Ready", [NEW_IP]]);
    await allocate(rig);
    expect(await rig.state()).toBe("Allocated");
  });
});

test("a game that its restart policy has restarted keeps its server", { tags: "main" }, async () => {
  const rig = await GameServerRig.open({ gates: { SidecarContainers: true } });
  await rig.ready();
  await allocate(rig);
  await report(rig, [NEW_IP], AFTER, { lastState: { terminated: { exitCode: 255 } } });
  expect(await rig.state()).toBe("Allocated");
});
