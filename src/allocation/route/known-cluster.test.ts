/** Requests whose cluster is already known: from their key's pin, or from the lookup of their match. Time is virtual. */
import { describe, expect, test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { GAMESERVERALLOCATIONPOLICIES, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { callFor } from "#tests/controller-harness/calls.ts";
import { type Behavior, openFakeClusters, policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { editServer } from "#tests/controller-harness/matches.ts";
import { reportedInfo } from "../outcome.ts";

const KEY = { idempotencyKey: "key" };

describe("a confirmation", () => {
  const CONFIRM = { ...KEY, confirm: true };

  /** The key has taken a server in `far`. Requests now prefer `near`. */
  async function open() {
    const clusters = await openFakeClusters(["near", "far", "local"]);
    const [near, far] = [clusters.endpoint("near"), clusters.endpoint("far")];
    near.behavior = "empty";
    expect(await clusters.send(KEY)).toMatchObject({ outcome: "far" });
    near.behavior = "working";
    for (const { calls } of [near, far]) calls.length = 0;
    return { ...clusters, near, far };
  }

  test("goes only to its key's cluster, also after a failure there", async () => {
    const { send, near, far } = await open();
    far.behavior = "refusing";
    expect((await send(CONFIRM)).error?.reported.reason).toBe("UNAVAILABLE");
    far.behavior = "working";
    expect([await send(CONFIRM), near.calls]).toMatchObject([{ outcome: "far" }, []]);
  });

  test.each([
    [
      "was forwarded",
      { multiClusterSetting: { policySelector: { matchLabels: { "stadion.dev/forwarded": "0" } } } },
      {},
      "UNKNOWN_KEY",
    ],
    ["has another key", { idempotencyKey: "other" }, {}, "UNKNOWN_KEY"],
    [
      "selects another region",
      { multiClusterSetting: { policySelector: { matchLabels: { [REGION_LABEL]: "near" } } } },
      {},
      "BAD_POLICY",
    ],
    ["is a dry run", {}, { dryRun: true }, "INVALID_REQUEST"],
  ])("reaches no other cluster if it %s", async (_, spec, options, reason) => {
    const { send, near, far } = await open();
    expect((await send({ ...CONFIRM, ...spec }, options)).error?.reported.reason).toBe(reason);
    expect([near.calls, far.calls]).toEqual([[], []]);
  });

  test("for a server that has ended here does not go on to the cluster of its pin", async () => {
    const { world, client, send, endpoint } = await openFakeClusters(["local"]);
    await world.make(serverOf("a"));
    await send({ ...KEY, claimTimeoutSeconds: 30 });
    await client.delete(GAMESERVERALLOCATIONPOLICIES, "default", "local");
    await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("far", 1));
    await editServer(client, "a", { state: "Shutdown" });
    await world.settle();
    expect([(await send(CONFIRM)).error?.reported.reason, endpoint("far").calls]).toEqual(["SERVER_ENDED", []]);
  });
});

describe("a request whose match runs in another cluster", () => {
  /** A cluster that refuses connections does so for 700 ms. */
  async function sendHome(behavior: Behavior, spec: GameServerAllocationSpec = {}, delayMs = 0) {
    const { world, clock, allocate, endpoint } = await openFakeClusters(["local", "far"]);
    await world.make(serverOf("idle"));
    const far = Object.assign(endpoint("far"), { behavior, delayMs });
    if (behavior === "refusing") clock.after(700, () => Object.assign(far, { behavior: "working" }));
    const given = requestOf({ ...KEY, multiClusterSetting: { enabled: true }, waitSeconds: 30, ...spec });
    const request = { ...given, metadata: { namespace: "default" } };
    const call = { ...callFor(request, clock, { timeoutMs: 3000 }), home: { policy: policyOf("far", 1) } };
    const outcome = await world.until(allocate(request, call));
    expect((await world.get("idle")).status?.state).toBe("Ready");
    const status = outcome.type === "allocated" ? outcome.response.status : undefined;
    const info = outcome.type === "allocated" ? undefined : reportedInfo(outcome);
    return { status, info, calls: far.calls, isLate: call.deadline.hasPassed };
  }

  test("goes there, and names the region only if it is a multi-cluster request", async () => {
    expect((await sendHome("working")).status).toMatchObject({ source: "far", region: "far" });
    const { status } = await sendHome("working", { multiClusterSetting: { enabled: false } });
    expect([status?.source, status?.region]).toEqual(["far", undefined]);
  });

  test("gives that cluster nearly all of its time, because it has no other", async () => {
    const { status, calls } = await sendHome("working", {}, 2400);
    expect([status?.source, calls.length, calls[0]?.timeoutMs]).toEqual(["far", 1, 2750]);
  });

  test("waits for a brief outage there to end", async () => {
    expect((await sendHome("refusing")).status).toMatchObject({ source: "far" });
  });

  test("does not wait there for a new server", async () => {
    expect(await sendHome("empty")).toMatchObject({
      info: { reason: "NO_SERVER" },
      calls: [{ request: { waitSeconds: 0 } }],
    });
  });

  test("learns of an unknown outcome before its deadline, without a cluster that a client would leave", async () => {
    const { info, isLate } = await sendHome("hanging");
    expect([info, isLate]).toEqual([{ reason: "OUTCOME_UNKNOWN" }, false]);
  });
});
