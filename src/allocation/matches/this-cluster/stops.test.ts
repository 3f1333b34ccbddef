/**
 * An ended match has the time of its end and the result of its stop, also at replicas that did not see every change.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { READY_CONTAINER_ID_ANNOTATION } from "#api/agones/constants.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { hostExit } from "#rules/endings/stop-result.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import { type MatchEvent, transition } from "#rules/match/transition.ts";
import { changeObject } from "#tests/controller-harness/changes.ts";
import { containerOf } from "#tests/controller-harness/gameserver-rig.ts";
import { type MatchName, openMatchEnds } from "#tests/controller-harness/match-ends.ts";
import type { WorldOptions } from "#tests/controller-harness/world.ts";

const DAY_MS = 86_400_000;
const REUSE = { reuse: { maxMatches: 9 } };
const READY = { type: "End", state: "RequestReady" } as const;
const KILLED = { outcome: "Completed", stopResult: "Failed", stopFailure: "Killed", stopExitCode: 137 };

async function open(spec = {}, options?: WorldOptions) {
  const ends = await openMatchEnds(spec, options);
  const { client, clock, world } = ends;
  return {
    ...ends,
    /** The kubelet's last status of the Pod. */
    stop: async ({ gameServerName }: MatchName, exitCode: number, reason?: string): Promise<void> => {
      await world.nodes.setStatus(await client.get(PODS, "default", gameServerName), {
        phase: exitCode ? "Failed" : "Succeeded",
        containerStatuses: [containerOf({ terminated: { exitCode, reason } }, "docker://1")],
      });
      await clock.advance(10);
    },
    /** As an SDK server does, whose clock shows `time`. */
    write: async ({ gameServerName }: MatchName, events: MatchEvent[], time = clock.now()): Promise<void> => {
      const change = (server: GameServer) => withEndTime(server, events.reduce(transition, server), time);
      await changeObject(client, GAMESERVERS, gameServerName, change);
      await clock.advance(300);
    },
  };
}

test.each([
  [0, undefined, { stopResult: "Clean", stopFailure: "" }],
  [3, undefined, { stopResult: "Failed", stopFailure: "Crashed", stopExitCode: 3 }],
  [137, undefined, KILLED],
  [143, undefined, { stopResult: "Unknown", stopFailure: "", stopExitCode: 143 }],
  [137, "ContainerStatusUnknown", { stopResult: "Unknown", stopFailure: "", stopExitCode: 0 }],
])("the exit code %i (%s) follows the outcome at every replica, without a request", async (code, reason, expected) => {
  const { allocate, replica, stop, clock, world } = await open();
  const match = await allocate();
  const [first, second] = [await replica(), await replica()];
  await first.call("endMatch", match);
  await clock.advance(100);
  const restarted = await replica();
  const { endedAt } = await first.get(match);
  for (const { get } of [first, second, restarted])
    expect(await get(match)).toMatchObject({
      outcome: "Completed",
      stopResult: "Stopping",
      endedAt,
      endedAtExact: true,
    });
  await stop(match, code, reason);
  await world.pass(5000);
  for (const { get } of [first, second, restarted]) expect(await get(match)).toMatchObject(expected);
  expect(second.requests).toEqual([]);
});

test("a stop whose exit is never seen is unknown after the grace period and 30 seconds", { tags: "main" }, async () => {
  const { allocate, replica, setState, clock } = await open();
  const match = await allocate();
  const { get } = await replica();
  await setState(match, "Shutdown");
  await clock.advance(58_000);
  expect(await get(match)).toMatchObject({ stopResult: "Stopping", stopSecondsLeft: 2, endedAtExact: false });
  await clock.advance(2000);
  expect(await get(match)).toMatchObject({ outcome: "Completed", stopResult: "Unknown" });
});

test.each([
  [0, { outcome: "Completed", stopResult: "Unknown" }],
  [137, KILLED],
])("a replica that has missed the exit code %i has only the record", async (code, expected) => {
  const { allocate, replica, stop, world } = await open();
  const match = await allocate();
  const withoutPods = (client: Client): Client => ({
    ...client,
    list: (type, options) =>
      type.plural === "pods" ? Promise.reject(statusError("Forbidden", "no")) : client.list(type, options),
  });
  const { get, call } = await replica(withoutPods);
  await call("endMatch", match);
  await stop(match, code);
  await world.pass(5000);
  expect(await get(match)).toMatchObject(expected);
  if (code) expect(await (await replica()).get(match)).toMatchObject({ ...expected, endedAtExact: true });
});

test("a match that ends with Ready() has no stop, and that of the next match never counts for it", {
  tags: "main",
}, async () => {
  const { allocate, replica, write, stop, exit } = await open();
  const first = await allocate();
  const [watching, relisting] = [await replica(), await replica()];
  await relisting.missing(async () => {
    await write(first, [READY]);
    expect(await (await replica()).get(first)).toMatchObject({ stopResult: "None", endedAtExact: true });
    const second = await allocate();
    await watching.call("endMatch", second);
    await exit(second, 137);
    await stop(second, 137);
    expect(await watching.get(second)).toMatchObject(KILLED);
  });
  expect(await watching.get(first)).toMatchObject({ outcome: "Completed", stopResult: "None" });
  expect(await relisting.get(first)).toMatchObject({ outcome: "Completed", stopResult: "Unknown" });
});

test.each([
  ["MatchEnded", { type: "EndByCaller", caller: "token:backend" }],
  ["Completed", { type: "Reset" }],
] as const)("a restarted replica gives the cause %s while the reused server restarts", async (endCause, event) => {
  const { allocate, replica, write, clock } = await open(REUSE);
  const match = await allocate();
  const watching = await replica();
  await write(match, [{ ...event, now: clock.now() }]);
  for (const { get } of [watching, await replica()]) expect(await get(match)).toMatchObject({ endCause });
});

test.each<[string, MatchEvent[], string]>([
  ["stores its exit", [{ type: "MarkRunExit", run: 1, exitCode: 0 }, READY], "Clean"],
  ["is of 0.11.0, and stores none", [READY], "Unknown"],
])("a reused server's match keeps its own stop if the SDK server %s", async (_, events, stopResult) => {
  const { allocate, replica, write, stop, clock } = await open(REUSE);
  const first = await allocate();
  const watching = await replica();
  await write(first, [{ type: "Reset", now: clock.now() }]);
  const restarted = await replica();
  for (const { get } of [watching, restarted]) expect(await get(first)).toMatchObject({ stopResult: "Stopping" });
  await write(first, events);
  for (const { get } of [watching, restarted]) expect(await get(first)).toMatchObject({ stopResult });
  const second = await allocate();
  await write(second, [{ type: "MarkLastRun", reason: "Test" }]);
  await watching.call("endMatch", second);
  await stop(second, 137);
  expect(await watching.get(second)).toMatchObject(KILLED);
  expect(await watching.get(first)).toMatchObject({ stopResult });
  expect(await restarted.get(first).then((each) => each.stopResult, String)).not.toBe("Failed");
});

test.each<[string, MatchEvent[], string]>([
  ["may be the next run's", [], "Unknown"],
  ["is marked as this run's", [{ type: "MarkRunExit", run: 1 }], "Failed"],
  ["follows a failed stop", [{ type: "MarkLastRun", reason: "FailedStop" }], "Failed"],
])("a server that ends between two runs has an exit that %s", async (_, events, stopResult) => {
  const { allocate, replica, write, setState, stop, clock, world } = await open(REUSE);
  const match = await allocate();
  const { get } = await replica();
  await write(match, [{ type: "Reset", now: clock.now() }]);
  await write(match, events);
  await setState(match, "Shutdown");
  await stop(match, 137);
  await world.pass(5000);
  expect(await get(match)).toMatchObject({ outcome: "Completed", stopResult });
});

test("a stop is clean although the Pod's last status has only the exit of a restarted game", async () => {
  const { allocate, replica, exit, world, client } = await open(
    {},
    { gates: { ...featureGates(), SidecarContainers: false } },
  );
  const match = await allocate();
  const { get } = await replica();
  await exit(match, 0);
  await world.nodes.setStatus(await client.get(PODS, "default", match.gameServerName), {
    phase: "Failed",
    containerStatuses: [containerOf({ terminated: { exitCode: 143 } }, "docker://2")],
  });
  await world.pass(10_000);
  expect(await get(match)).toMatchObject({ outcome: "Completed", endReason: "Unhealthy", stopResult: "Clean" });
});

test.each([{}, REUSE])(
  "a script's code 0 does not replace the mark that it has hidden its game's: %j",
  async (spec) => {
    const { allocate, replica, write, stop } = await open(spec);
    const match = await allocate();
    await write(match, [{ type: "MarkRunExit", run: 1, exitCode: 198 }]);
    const watching = await replica();
    await watching.call("endMatch", match);
    await write(match, [{ type: "MarkRunExit", run: 1, exitCode: 0 }]);
    const restarted = await replica();
    if (spec !== REUSE) await stop(match, 0);
    for (const { get } of [watching, restarted])
      expect(await get(match)).toMatchObject({ outcome: "Completed", stopResult: "Unknown", stopExitCode: 198 });
  },
);

test.each([-DAY_MS, DAY_MS])("a writer's clock that is off by %i ms changes only the time", async (offsetMs) => {
  const { allocate, replica, write, clock, world } = await open();
  const match = await allocate();
  const { get } = await replica();
  await world.stopControllers();
  const time = clock.now() + offsetMs;
  await write(match, [READY], time);
  expect(await get(match)).toMatchObject({ outcome: "", stopResult: "", endedAt: new Date(time).toISOString() });
  await clock.advance(5000);
  expect(await get(match)).toMatchObject({ outcome: "Completed", endedAtExact: true });
});

test("a crash has its time after a gap in the watch, and no stop", async () => {
  const { allocate, replica, exit, clock } = await open();
  const match = await allocate();
  const { get, missing } = await replica();
  const endedAt = new Date(clock.now()).toISOString();
  await missing(() => exit(match, 1));
  expect(await get(match)).toMatchObject({ outcome: "Failed", stopResult: "None", endedAt, endedAtExact: true });
});

test("the exit of a container that the kubelet has started again is not that of the match", () => {
  const podWith = (containerID: string) => ({
    apiVersion: "v1" as const,
    kind: "Pod" as const,
    metadata: { annotations: { [READY_CONTAINER_ID_ANNOTATION]: "first" } },
    spec: { containers: [] },
    status: {
      containerStatuses: [
        {
          ...containerOf({ terminated: { exitCode: 0 } }, "last"),
          name: "game",
          lastState: { terminated: { exitCode: 3, containerID } },
        },
      ],
    },
  });
  expect([hostExit(podWith("first"), "game")?.exitCode, hostExit(podWith("second"), "game")]).toEqual([3, undefined]);
});
