/** @module-tag extra */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NAMESPACES } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { controllerReference } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import type { AnyResource } from "#operations/resources.ts";
import { gameServerFromSet } from "#rules/fleet/children.ts";
import { drainWarning, isRetired } from "#rules/gameserver/drain.ts";
import { systemClock } from "#runtime/clock.ts";
import { autoscalerManifest, fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { askForState } from "#tests/controller-harness/changes.ts";
import { drainObjects } from "./drain.ts";

/** A fleet, its set `NAME-s` and the servers `NAME-0`, `NAME-1` and so on. No controller runs. */
async function addFleet(client: Client, name: string, states: readonly GameServerState[], namespace = "default") {
  const { spec, apiVersion } = fleetManifest(name, states.length);
  const labels = { "agones.dev/fleet": name };
  const fleet = await client.create(FLEETS, { apiVersion, kind: "Fleet", metadata: { name, namespace, labels }, spec });
  const metadata = { name: `${name}-s`, namespace, labels, ownerReferences: [controllerReference(fleet)] };
  const set = await client.create(GAMESERVERSETS, { apiVersion, kind: "GameServerSet", metadata, spec });
  for (const [at, state] of states.entries()) {
    const server = await client.create(GAMESERVERS, gameServerFromSet(set, `${name}-${at}`));
    await client.update(GAMESERVERS, { ...server, status: { ...server.status, state, nodeName: `node-${name}` } });
  }
}

test("every kind of deletion counts the matches that it ends, and changes nothing if the user declines", async () => {
  const { client, dataDir, run, runAndReply } = await openCommandLine();
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } });
  await addFleet(client, "a", ["Allocated", "Allocated", "Reserved", "Ready"]);
  await addFleet(client, "b", ["Allocated"]);
  await addFleet(client, "a", ["Allocated"], "other");
  // It has the fleet's label, but no owner.
  await client.create(GAMESERVERS, gameServer("own", { "agones.dev/fleet": "a" }));
  await askForState(client, "own", "Allocated");
  const file = join(dataDir, "fleet.json");
  writeFileSync(file, JSON.stringify(fleetManifest("b", 1)));
  const before = await run("get all -A -o json");
  for (const [words, ends] of Object.entries({
    "fleet a": "2 matches (Allocated game servers) and 1 Reserved game server.",
    [`-f ${file}`]: "1 match ",
    "fleets --all": "3 matches",
    "fleets -l agones.dev/fleet=b": "1 match ",
    "gss a-s": "2 matches",
    "fleet/b gss/b-s gs/b-0": "1 match ",
    "gs a-2": "1 Reserved game server.",
    "gs --all": "4 matches",
    "pod a-0": "1 match ",
    "namespace other": "1 match ",
    "node node-a": "3 matches",
    "crd fleets.agones.dev": "4 matches",
    "crd gameservers.agones.dev": "5 matches",
  })) {
    const { code, out, err } = await runAndReply(`delete ${words}`, "");
    expect({ code, out }, words).toEqual({ code: 1, out: "" });
    expect(err, words).toContain(` ends ${ends}`);
  }
  expect(await run("get all -A -o json")).toEqual(before);
});

test("delete proceeds when the user confirms, and does not prompt in a script, with --yes or if no match ends", {
  tags: "main",
}, async () => {
  const { client, run, runAndReply } = await openCommandLine();
  for (const name of ["a", "b", "c"]) await addFleet(client, name, ["Allocated"]);
  await addFleet(client, "idle", ["Ready"]);
  const deleted = (name: string) => ({
    code: 0,
    out: `fleets/${name} deleted`,
    err: `Warning: deleting fleets/${name} ends 1 match (an Allocated game server).`,
  });
  expect(await run("delete fleet a")).toEqual(deleted("a"));
  expect(await runAndReply("delete fleet b --yes", "n")).toEqual(deleted("b"));
  expect(await runAndReply("delete fleet c", "Y")).toEqual({
    ...deleted("c"),
    err: expect.stringContaining("[y/N] Y"),
  });
  expect(await runAndReply("delete fleet idle", "n")).toEqual({ ...deleted("idle"), err: "" });
});

test("delete rejects an invalid --drain target, or --timeout without --drain, and changes nothing", async () => {
  const { client, run } = await openCommandLine();
  await addFleet(client, "a", ["Allocated", "Ready"]);
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "a"));
  const before = await run("get all -o json");
  for (const [words, code, text] of [
    ["namespace default --drain", 1, "may not be deleted"],
    ["gss a-s --drain", 2, "belongs to fleet a"],
    ["pod a-0 --drain", 2, "delete its gameserver"],
    ["fleet a --timeout 5", 2, "requires --drain"],
    ["fleet absent --drain", 1, "not found"],
  ] as const)
    expect(await run(`delete ${words}`)).toMatchObject({ code, err: expect.stringContaining(text) });
  expect(await run("get all -o json")).toEqual(before);
});

/** Drains one object in virtual time. `onPoll` runs in place of each pause. */
function drain(
  client: Client,
  resource: unknown,
  name: string,
  onPoll: (seconds: number) => unknown,
  timeoutMs = 60_000,
) {
  let now = 0;
  const sleep = async (ms: number) => {
    now += ms;
    await onPoll(now / 1000);
  };
  const clock = { ...systemClock, monotonic: () => now, sleep };
  const context = { client, clock, terminal: { out: () => {}, err: () => {} }, signal: new AbortController().signal };
  return drainObjects(context, [{ resource: resource as AnyResource, namespace: "default", name }], timeoutMs);
}

test("a drain waits for the match of a server that is allocated just before the delete request", {
  tags: "main",
}, async () => {
  const { client } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("own"));
  await askForState(client, "own", "Ready");
  let isFirst = true;
  const racing = withFaults(client, ({ verb }) => {
    if (verb !== "delete" || !isFirst) return undefined;
    isFirst = false;
    return { type: "delay", until: askForState(client, "own", "Allocated") };
  });
  const read = () => client.get(GAMESERVERS, "default", "own");
  await drain(racing, GAMESERVERS, "own", async (seconds) => {
    if (seconds !== 3) return;
    const server = await read();
    expect(server.metadata.deletionTimestamp).toBeUndefined();
    expect([isRetired(server), drainWarning(server)]).toEqual([true, { reason: "Deleting" }]);
    await askForState(client, "own", "Ready");
  });
  expect(await read()).toMatchObject({
    metadata: { deletionTimestamp: expect.any(String) },
    status: { state: "Ready" },
  });
});

test("deleting a fleet mentions its autoscaler, unless that is deleted too", async () => {
  const { client, run } = await openCommandLine();
  for (const name of ["a", "b"]) {
    await addFleet(client, name, []);
    await client.create(FLEETAUTOSCALERS, autoscalerManifest(`${name}-buffer`, name));
  }
  expect(await run("delete fleet/b fleetautoscaler/b-buffer")).toMatchObject({ code: 0, err: "" });
  expect(await run("delete fleet a")).toEqual({
    code: 0,
    out: "fleets/a deleted",
    err: expect.stringMatching(/^Autoscaler a-buffer remains.* delete fleetautoscaler a-buffer -n default"\.$/),
  });
});

test("a drain reverts a deleted autoscaler's late scale-up and survives an API outage, but fails on a later scale-up", async () => {
  const { client, run } = await openCommandLine();
  await addFleet(client, "a", ["Allocated"]);
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "a"));
  let isDown = false;
  const error = statusError("ServiceUnavailable", "restarting");
  const flaky = withFaults(client, () => (isDown ? { type: "refuse", error } : undefined));
  const draining = drain(flaky, FLEETS, "a", async (seconds) => {
    isDown = seconds >= 20 && seconds < 25;
    if (seconds === 15) await run("scale fleet a --replicas 3");
    if (seconds === 16) expect((await client.get(FLEETS, "default", "a")).spec.replicas).toBe(0);
    if (seconds > 40) await run("scale fleet a --replicas 4");
  });
  await expect(draining).rejects.toThrow("Fleet a was scaled to 4 during the drain");
});

test("a drain waits for the GameServerSets to reach zero, and fails if an autoscaler is added meanwhile", {
  tags: "main",
}, async () => {
  const { client } = await openCommandLine();
  await addFleet(client, "a", ["Shutdown"]);
  await expect(drain(client, FLEETS, "a", () => {}, 3000)).rejects.toMatchObject({ code: "TimedOut" });
  const reapply = () => client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "a"));
  await expect(drain(client, FLEETS, "a", reapply)).rejects.toThrow("autoscaler buffer was added");
  expect((await client.list(FLEETAUTOSCALERS)).items).toHaveLength(1);
});

test("a drain fails and leaves the new fleet unchanged when the fleet is recreated under the same name", async () => {
  const { client, dataDir, run } = await openCommandLine();
  await addFleet(client, "a", ["Allocated"]);
  const file = join(dataDir, "fleet.json");
  writeFileSync(file, JSON.stringify(fleetManifest("a", 3)));
  const recreate = async (seconds: number) => {
    if (seconds !== 1) return;
    await client.delete(FLEETS, "default", "a");
    await run(`apply -f ${file}`);
    await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "a"));
  };
  await expect(drain(client, FLEETS, "a", recreate)).rejects.toThrow("Fleet a was created again during the drain");
  expect((await client.get(FLEETS, "default", "a")).spec.replicas).toBe(3);
  expect((await client.list(FLEETAUTOSCALERS)).items).toHaveLength(1);
});

test("a drain does not delete a fleet that was missing when it began", async () => {
  const { client, run } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("own"));
  await askForState(client, "own", "Allocated");
  const deleting = run("delete gs/own fleet/late --drain --ignore-not-found");
  await vi.waitUntil(async () => isRetired(await client.get(GAMESERVERS, "default", "own")), 10_000);
  await addFleet(client, "late", ["Allocated"]);
  await client.patch(GAMESERVERS, "default", "own", { type: "merge", patch: { metadata: { finalizers: null } } });
  await client.delete(GAMESERVERS, "default", "own");
  expect(await deleting).toMatchObject({ code: 0, out: expect.not.stringContaining("late") });
  expect((await client.list(FLEETS)).items).toHaveLength(1);
});

test("a drain stops a set that has lost its fleet label, and waits for its match", async () => {
  const { client } = await openCommandLine();
  await addFleet(client, "a", ["Allocated"]);
  await client.patch(GAMESERVERSETS, "default", "a-s", { type: "merge", patch: { metadata: { labels: null } } });
  await expect(drain(client, FLEETS, "a", () => {}, 3000)).rejects.toMatchObject({ code: "TimedOut" });
  expect(isRetired(await client.get(GAMESERVERS, "default", "a-0"))).toBe(true);
  expect((await client.get(GAMESERVERSETS, "default", "a-s")).spec.replicas).toBe(0);
});

test("a drain waits for a match whose fleet label was overwritten", async () => {
  const { client } = await openCommandLine();
  await addFleet(client, "a", ["Allocated"]);
  const merge = (patch: JsonObject) => ({ type: "merge", patch }) as const;
  await client.patch(GAMESERVERS, "default", "a-0", merge({ metadata: { labels: { "agones.dev/fleet": "old" } } }));
  const set = await client.patch(GAMESERVERSETS, "default", "a-s", merge({ spec: { replicas: 0 } }));
  await client.updateStatus(GAMESERVERSETS, { ...set, status: { replicas: 1, allocatedReplicas: 1 } });
  await expect(drain(client, FLEETS, "a", () => {}, 3000)).rejects.toMatchObject({ code: "TimedOut" });
  expect(isRetired(await client.get(GAMESERVERS, "default", "a-0"))).toBe(true);
});
