/**
 * A webhook denies Pods without the status Forbidden, or is down.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { diagnoseFleet } from "#rules/fleet/diagnose.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { conditionOfFleet, inState, settled, update, versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";

const DENIED = statusError("BadRequest", 'admission webhook "mesh.example.com" denied the request');
const DOWN = statusError("InternalError", 'failed calling webhook "mesh.example.com"');

async function open(replicas: number) {
  const webhook = { attempts: 0, serverWrites: 0, refusal: (): Error | undefined => undefined };
  const wrapClient = (client: Client): Client => ({
    ...client,
    create: (type, object) => {
      if (type.plural !== PODS.plural) return client.create(type, object);
      webhook.attempts++;
      const refusal = webhook.refusal();
      return refusal ? Promise.reject(refusal) : client.create(type, object);
    },
    update: (type, object) => {
      if (object.kind === "GameServer") webhook.serverWrites++;
      return client.update(type, object);
    },
  });
  const world = await withFleet(fleetOf("arena", replicas), { wrapClient });
  const ready = async () => inState(await world.servers(), "Ready");
  const reports = async () => {
    const [[fleet], sets] = [await world.all(FLEETS), await world.all(GAMESERVERSETS)];
    return {
      set: conditionOf(sets[0]?.status?.conditions, "Available"),
      fleet: (await conditionOfFleet(world, "Progressing"))?.message,
      diagnosis: fleet && diagnoseFleet(fleet, sets)?.problem,
      servers: inState(await world.servers(), "Creating").map((server) => whyNotReady(server, undefined)),
    };
  };
  return { world, webhook, ready, reports };
}

describe.each([DENIED, DOWN])("$message", (refusal) => {
  test("is named within seconds, for as long as it lasts", { tags: "main" }, async () => {
    const { world, webhook, reports } = await open(1);
    webhook.refusal = () => refusal;
    await world.scale("arena", 2);
    const cause = expect.stringContaining(refusal.message);
    for (const ms of [5000, 180_000]) {
      await world.pass(ms, ms / 10);
      expect(await reports()).toMatchObject({
        set: { status: "False", reason: "CreationRefused", message: cause },
        fleet: cause,
        diagnosis: { reason: "CreationRefused", detail: cause },
        servers: [cause],
      });
    }
    const told = world.recorder.events.filter(({ message }) => message.includes(refusal.message));
    expect(new Set(told.map(({ reason }) => reason))).toEqual(new Set(["Creating", "CreationRefused", "Stalled"]));

    webhook.refusal = () => undefined;
    await settled(world);
    await world.pass(2000);
    expect(JSON.stringify([await reports(), await world.servers()])).not.toContain("mesh.example.com");
  });

  test("stops no working server during a release, which completes afterwards", async () => {
    const { world, webhook, ready } = await open(4);
    webhook.refusal = () => refusal;
    await update(world, "2");
    await world.pass(5000, 1000);
    const working = await ready();
    await world.pass(200_000, 10_000);
    expect([working.length, await ready()]).toEqual([4, working]);
    webhook.refusal = () => undefined;
    await world.pass(60_000, 2000);
    expect((await ready()).map(versionOf)).toEqual(["2", "2", "2", "2"]);
  });
});

test("a long outage costs few requests, even if its message keeps changing, and the fleet refills within seconds", async () => {
  const { world, webhook, ready } = await open(0);
  webhook.refusal = () => statusError("InternalError", `${DOWN.message}: request ${webhook.attempts}`);
  await world.scale("arena", 3);
  await world.pass(300_000, 30_000);
  expect(webhook.attempts / 3).toBeLessThan(100);
  expect(webhook.serverWrites / 3).toBeLessThan(10);
  webhook.refusal = () => undefined;
  await world.pass(5500);
  expect(await ready()).toHaveLength(3);
});

test("a new cause replaces the old one", { tags: "main" }, async () => {
  const { world, webhook, reports } = await open(0);
  webhook.refusal = () => DOWN;
  await world.scale("arena", 1);
  await world.pass(5000, 1000);
  webhook.refusal = () => DENIED;
  await world.pass(70_000, 10_000);
  expect((await reports()).set?.message).toContain(DENIED.message);
});

test("a single failure is retried at once, and is not reported as a refusal", async () => {
  const { world, webhook, ready } = await open(0);
  webhook.refusal = () => (webhook.attempts === 1 ? DOWN : undefined);
  await world.scale("arena", 1);
  await world.pass(1000);
  expect(await ready()).toHaveLength(1);
  expect(world.recorder.events.map(({ reason }) => reason)).not.toContain("CreationRefused");
});
