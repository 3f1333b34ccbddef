/**
 * Pods outlive a change of `SidecarContainers`, as in a switch from Agones 1.55.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { containerOf, GameServerRig } from "#tests/controller-harness/gameserver-rig.ts";

// The kubelet rounds `AFTER` down.
const [BEFORE, ALLOCATED, AFTER] = ["2030-01-01T09:00:00Z", "2030-01-01T10:00:00.5Z", "2030-01-01T10:00:00Z"];
const exit = (finishedAt = AFTER, exitCode = 1) => ({ terminated: { exitCode, finishedAt } });
const exited = (exitCode = 1) => ({ containerStatuses: [containerOf(exit(AFTER, exitCode), "docker://1")] });
const restarted = (at: string, id = "docker://2") => ({
  containerStatuses: [containerOf({ running: { startedAt: at } }, id, exit(at))],
});
const backingOff = {
  containerStatuses: [containerOf({ waiting: { reason: "CrashLoopBackOff" } }, "docker://1", exit(BEFORE))],
};

/** A server that an earlier controller has left in `state`. No controller runs until `takeOver`. */
async function inherit(gates: readonly [boolean, boolean], state: "Scheduled" | "Ready", pod = {}) {
  const rig = await GameServerRig.open({ running: false });
  const earlier = rig.start({ SidecarContainers: gates[0] });
  await rig.create({ template: { spec: { containers: [{ name: "game", image: "game:1" }], ...pod } } });
  await rig.bind();
  await rig.run();
  if (state === "Ready") await rig.setState("RequestReady");
  await earlier.stop();
  expect(await rig.state()).toBe(state);
  const takeOver = async () => {
    rig.start({ SidecarContainers: gates[1] });
    await rig.clock.advance(1000);
  };
  const allocate = async () => {
    const metadata = { annotations: { [LAST_ALLOCATED_ANNOTATION]: ALLOCATED } };
    const patch = { metadata, status: { state: "Allocated" } };
    await rig.api.client.patch(GAMESERVERS, "default", "duel", { type: "merge", patch });
    await rig.settle();
  };
  return { rig, takeOver, allocate };
}

describe.each([true, false])("a Pod whose sidecar is a regular container, with SidecarContainers=%s", (gate) => {
  describe.each(["Ready", "Allocated"])("and a server that is %s", (state) => {
    test.each([
      ["crashes", exited()],
      ["exits with 0", exited(0)],
      ["waits for its restart", backingOff],
      ["has already restarted", restarted(AFTER)],
    ])("is Unhealthy if the game %s", async (_, status) => {
      const { rig, takeOver, allocate } = await inherit([false, gate], "Ready");
      await takeOver();
      if (state === "Allocated") await allocate();
      await rig.podStatus(status);
      expect(await rig.state()).toBe("Unhealthy");
    });
  });

  test("may restart its game while it starts, and not once it is Ready", { tags: "main" }, async () => {
    const { rig, takeOver } = await inherit([false, gate], "Scheduled");
    await takeOver();
    await rig.podStatus(exited());
    await rig.podStatus(restarted(BEFORE));
    await rig.setState("RequestReady");
    expect(await rig.state()).toBe("Ready");
    await rig.podStatus(restarted(AFTER, "docker://3"));
    expect(await rig.state()).toBe("Unhealthy");
  });

  // 0.6.0 recorded no container for a server that it took over while Scheduled.
  describe.each(["Ready", "Scheduled"] as const)("that was first taken over while %s", (state) => {
    test("is never Ready again after a crash while no controller ran", { tags: "main" }, async () => {
      const { rig, takeOver, allocate } = await inherit([false, gate], state);
      await allocate();
      await rig.podStatus(restarted(AFTER));
      await rig.setState("RequestReady");
      const earlier = rig.recorder.events.length;
      await takeOver();
      expect(await rig.state()).toBe("Unhealthy");
      expect(rig.recorder.events.slice(earlier).map(({ reason }) => reason)).toEqual(["Unhealthy"]);
    });

    test("returns to Ready after a match without a crash", async () => {
      const { rig, takeOver, allocate } = await inherit([false, gate], state);
      await allocate();
      await takeOver();
      await rig.setState("RequestReady");
      expect(await rig.state()).toBe("Ready");
    });
  });
});

describe.each(["Ready", "Scheduled"] as const)(
  "a restart that 0.6.0 missed in a Pod that it took over while %s",
  (state) => {
    test("ends no later match, but the next crash does", async () => {
      const { rig, takeOver, allocate } = await inherit([false, true], state);
      await rig.podStatus(restarted(BEFORE));
      await allocate();
      await takeOver();
      expect(await rig.state()).toBe("Allocated");
      await rig.podStatus(restarted(AFTER, "docker://3"));
      expect(await rig.state()).toBe("Unhealthy");
    });

    test.each([
      ["Allocated", true, "Allocated"],
      ["Reserved", true, "Reserved"],
      ["Allocated", false, "Unhealthy"],
      ["Reserved", false, "Unhealthy"],
    ] as const)(
      "leaves a server that is %s since an unknown time, with the gate %s, %s",
      async (inUse, gate, expected) => {
        const { rig, takeOver } = await inherit([false, gate], state);
        await rig.podStatus(restarted(BEFORE));
        await rig.setState(inUse);
        await takeOver();
        expect(await rig.state()).toBe(expected);
      },
    );
  },
);

describe.each([true, false])("a Pod with a native sidecar, with SidecarContainers=%s", (gate) => {
  test.each(["Always", "OnFailure"])("may restart its game with the policy %s", async (restartPolicy) => {
    const { rig, takeOver, allocate } = await inherit([true, gate], "Ready", { restartPolicy });
    await takeOver();
    await allocate();
    await rig.podStatus(exited());
    await rig.podStatus(restarted(AFTER));
    expect(await rig.state()).toBe("Allocated");
    await rig.setState("RequestReady");
    expect(await rig.state()).toBe("Ready");
  });

  test.each([
    [0, "Deleting"],
    [1, "Unhealthy"],
  ])("after exit code %i, is %s", async (exitCode, state) => {
    const { rig, takeOver } = await inherit([true, gate], "Ready");
    await takeOver();
    await rig.podStatus(exited(exitCode));
    expect(await rig.state()).toBe(state);
  });
});
