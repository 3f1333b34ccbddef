/** @module-tag slow */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import type { FakeClock } from "#runtime/testing/fake-clock.ts";
import { startTestServer } from "../apiserver/testing/test-server.ts";
import { createGarbageCollector } from "./garbage-collector.ts";

const COUNT = 8;
/** For each object, the indexes of the earlier objects that own it. */
const ownerGraphs = fc.tuple(
  ...Array.from({ length: COUNT }, (_, at) =>
    fc.uniqueArray(fc.nat(Math.max(0, at - 1)), { maxLength: at === 0 ? 0 : 2 }),
  ),
);
const deletions = fc.uniqueArray(
  fc.record({ of: fc.nat(COUNT - 1), policy: fc.constantFrom("Background" as const, "Foreground" as const) }),
  { selector: ({ of }) => of, maxLength: 3 },
);
const kinds = ["conflict", "refuse", "lose-response"] as const;

/** Fails a third of the collector's calls at random. A fixed pattern could fail the same call forever. */
function randomFaultPlan(seed: number): FaultPlan {
  let state = seed;
  return ({ verb }) => {
    if (verb !== "patch" && verb !== "delete" && verb !== "get") return undefined;
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    const kind = kinds[(state >>> 16) % 9];
    return kind && { type: kind };
  };
}

async function make(client: Client, namespace: string, ownerGraph: readonly (readonly number[])[]): Promise<void> {
  const made: KubeObject[] = [];
  for (const [at, owners] of ownerGraph.entries()) {
    const ownerReferences = owners.map((owner) => {
      const { name = "", uid = "" } = made[owner]?.metadata ?? {};
      return { apiVersion: "v1", kind: "ConfigMap", name, uid, blockOwnerDeletion: at % 2 === 0 };
    });
    const metadata = { name: `c${at}`, namespace, ownerReferences };
    made.push(await client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata }));
  }
}

/** An object survives if it was not deleted and has either no owners or a surviving owner. */
function survivors(ownerGraph: readonly (readonly number[])[], deleted: ReadonlySet<number>): readonly string[] {
  const stays: boolean[] = [];
  for (const [at, owners] of ownerGraph.entries())
    stays.push(!deleted.has(at) && (owners.length === 0 || owners.some((owner) => stays[owner])));
  return stays.flatMap((each, at) => (each ? [`c${at}`] : []));
}

async function run(
  client: Client,
  clock: FakeClock,
  plan: FaultPlan,
  body: (advanceTime: () => Promise<void>) => Promise<void>,
) {
  const stop = new AbortController();
  const running = createGarbageCollector({ client: withFaults(client, plan), clock, log }).run(stop.signal);
  try {
    await body(async () => {
      for (let each = 0; each < 40; each++) await clock.advance(5_000);
    });
  } finally {
    stop.abort();
    await running;
  }
}

describe("the garbage collector with fault injection", () => {
  test("eventually leaves exactly the undeleted objects that have no owners or a surviving owner", async () => {
    await fc.assert(
      fc.property(ownerGraphs, deletions, fc.nat(), fc.boolean(), async (ownerGraph, gone, seed, early) => {
        const { handler, clock } = await startTestServer();
        const client = createClient(inProcessTransport(handler, { username: "gc", groups: ["system:masters"] }));
        const namespace = "games";
        await client.create({ ...CONFIG_MAPS, kind: "Namespace", plural: "namespaces", namespaced: false }, {
          apiVersion: "v1",
          kind: "Namespace",
          metadata: { name: namespace },
        } as KubeObject as never);
        const deleteAll = async () => {
          for (const { of, policy } of gone)
            await client.delete(CONFIG_MAPS, namespace, `c${of}`, { propagationPolicy: policy }).catch(() => {});
        };
        await make(client, namespace, ownerGraph);
        if (early) await deleteAll();
        await run(client, clock, randomFaultPlan(seed), async (advanceTime) => {
          await advanceTime();
          if (!early) await deleteAll();
          await advanceTime();
        });
        const { items } = await client.list(CONFIG_MAPS, { namespace });
        const deleted = new Set(gone.map(({ of }) => of));
        expect(items.map(({ metadata }) => metadata.name)).toEqual(survivors(ownerGraph, deleted));
        const names = new Set(items.map(({ metadata }) => metadata.name));
        for (const { metadata } of items)
          expect((metadata.ownerReferences ?? []).every(({ name }) => names.has(name))).toBe(true);
      }),
      { numRuns: 100 },
    );
  });
});
