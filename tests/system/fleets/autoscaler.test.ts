/**
 * Autoscaler policies, through kubectl.
 * @module-tag slow
 * @module-tag full
 */

import { once } from "node:events";
import { createServer as createHttp } from "node:http";
import { createServer as createHttps } from "node:https";
import type { AddressInfo } from "node:net";
import { buffer as bytesOf } from "node:stream/consumers";
import * as fc from "fast-check";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { wasmHash } from "#plugins/download-module.ts";
import { plugin } from "#plugins/testing/plugin-fixture.ts";
import { systemClock } from "#runtime/clock.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { gameSpec } from "#tests/process-harness/manifests.ts";

const cluster = useCluster("--no-quick-start", "--feature-gates", "WasmAutoscaler=true");
const kubectl = cluster.kubectl.bind(cluster);
const apply = (input: string, namespace = "default") => kubectl(`apply -n ${namespace} -f -`, { input });
const allocate = () => cluster.stadion("allocate arena");

const fleetWith = (replicas: number, spec: object = {}, metadata: object = {}): string =>
  stringifyJson({
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name: "arena", ...metadata },
    spec: { replicas, template: { spec: { ...gameSpec({ grace: 1 }), ...spec } } },
  });

const autoscaler = (policy: object, sync: object | null = everySecond): string =>
  stringifyJson({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "auto" },
    spec: { fleetName: "arena", policy, ...(sync && { sync }) },
  });
const everySecond = { type: "FixedInterval", fixedInterval: { seconds: 1 } };
const bufferOf = (bufferSize: number | string, more: object = {}) => ({
  type: "Buffer",
  buffer: { bufferSize, maxReplicas: 20, ...more },
});

const get = async <T>(what: string, namespace = "default"): Promise<T> =>
  JSON.parse(await kubectl(`get ${what} -n ${namespace} -o json`)) as T;
// Polls the API directly, because ten kubectl processes a second would use a whole core.
const AUTO = "/apis/autoscaling.agones.dev/v1/namespaces/default/fleetautoscalers/auto";
const status = async () => (await cluster.get<FleetAutoscaler>(AUTO)).status;
const sizeBecomes = (replicas: number, namespace?: string) =>
  eventually(async () => expect((await cluster.fleet("arena", namespace)).spec.replicas).toBe(replicas));
const statusBecomes = (expected: object) => eventually(async () => expect(await status()).toMatchObject(expected));
/** Long enough for several autoscaler syncs. */
const severalSyncs = () => new Promise((resolve) => systemClock.after(3000, () => resolve(undefined)));

interface TestWebhook {
  readonly response: object | undefined;
  readonly seen?: unknown[];
}

/** A webhook that records its requests, and whose response can be changed. */
async function serve(
  answer: TestWebhook,
  tls?: { readonly key: string; readonly certificate: string },
): Promise<string> {
  const listener: Parameters<typeof createHttp>[1] = async (request, reply) => {
    if (request.url === "/plugin.wasm") return void reply.end(plugin);
    if (request.url !== "/scale") return void reply.writeHead(404).end();
    answer.seen?.push(JSON.parse((await bytesOf(request)).toString()));
    reply.end(JSON.stringify({ response: answer.response }));
  };
  const server = tls ? createHttps({ key: tls.key, cert: tls.certificate }, listener) : createHttp(listener);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return `${tls ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

afterEach(async () => {
  await kubectl("delete fas/auto fleet/arena --ignore-not-found");
  await eventually(async () => expect((await cluster.containers()).size).toBe(0));
});

describe.skipIf(!hasKubectl)("a buffer", () => {
  it("keeps Ready servers in addition to Allocated ones, and follows patches and its limits", async () => {
    await apply(fleetWith(1));
    await apply(autoscaler(bufferOf(2)));
    await cluster.servers("arena", 2);
    await allocate();
    await cluster.servers("arena", 3, ["Ready", "Allocated"]);
    await statusBecomes({ desiredReplicas: 3, ableToScale: true, scalingLimited: false, lastAppliedPolicy: "Buffer" });

    const patch = (buffer: object) =>
      kubectl(["patch", "fas", "auto", "--type=merge", "-p", JSON.stringify({ spec: { policy: { buffer } } })]);
    await patch({ bufferSize: 3 });
    await sizeBecomes(4);
    await patch({ minReplicas: 5 });
    await sizeBecomes(5);
    await statusBecomes({ scalingLimited: true, desiredReplicas: 5 });
    await patch({ bufferSize: "10%", minReplicas: 1 });
    await sizeBecomes(2);
    await patch({ bufferSize: 1, minReplicas: 0, maxReplicas: 1 });
    await sizeBecomes(1);
    await statusBecomes({ scalingLimited: true, currentReplicas: 1, desiredReplicas: 1 });
    const [left] = await cluster.servers("arena", 1, ["Allocated"]);
    expect(left).toBeDefined();

    const described = await eventually(async () => {
      const text = await kubectl("describe fas auto");
      expect(text).toMatch(/Normal +AutoScalingFleet .*Scaling fleet arena from 1 to 2/);
      return text;
    });
    expect(described).toMatch(/Warning +ScalingLimited .*Scaling fleet arena was limited to maximum size of 1/);
    expect(described).toMatch(/Reason: +AtMaximum/);
  });

  it("is accepted only when its size and limits are consistent", async () => {
    const sizes = fc.tuple(fc.integer({ min: -1, max: 10 }), fc.nat(9), fc.integer({ min: 1, max: 10 }));
    for (const [size, min, max] of await fc.sample(fc.noBias(sizes), { seed: 1, numRuns: 40 })) {
      const fits = size > 0 && size <= max && min <= max && (min === 0 || size <= min);
      const body = autoscaler(bufferOf(size, { minReplicas: min, maxReplicas: max }));
      const path = "/apis/autoscaling.agones.dev/v1/namespaces/default/fleetautoscalers?dryRun=All";
      const { code } = await cluster.ask({ method: "POST", path, body });
      expect({ size, min, max, code }).toEqual({ size, min, max, code: fits ? 201 : 422 });
    }
  });

  it("defaults its sync interval to 30 seconds, reports a missing fleet, and scales the fleet once it exists", {
    tags: "slow",
  }, async () => {
    await apply(autoscaler(bufferOf(2), null));
    const { spec } = await get<FleetAutoscaler>("fas auto");
    expect(spec.sync).toEqual({ type: "FixedInterval", fixedInterval: { seconds: 30 } });
    await kubectl("wait fas/auto --for=condition=AbleToScale=False --timeout=30s");
    const pattern = /Warning +FailedGetFleet .*could not fetch fleet: arena/;
    await eventually(async () => expect(await kubectl("describe fas auto")).toMatch(pattern));
    await apply(fleetWith(0));
    await sizeBecomes(2);
  });
});

describe.skipIf(!hasKubectl)("a webhook", () => {
  it("receives the fleet's status and sets its size", async () => {
    const seen: unknown[] = [];
    const answer: { response: object; seen: unknown[] } = { response: { scale: true, replicas: 2 }, seen };
    const url = await serve(answer);
    await apply(fleetWith(1, {}, { labels: { tier: "gold" }, annotations: { owner: "ops" } }));
    await apply(autoscaler({ type: "Webhook", webhook: { url: `${url}/scale` } }));
    await sizeBecomes(2);
    await statusBecomes({ lastAppliedPolicy: "Webhook", desiredReplicas: 2 });
    const labels = { tier: "gold" };
    const request = expect.objectContaining({ name: "arena", namespace: "default", labels });
    expect(seen[0]).toEqual({ request, response: null });
    expect(seen[0]).toHaveProperty("request.annotations.owner", "ops");
    expect(seen[0]).toHaveProperty("request.status.allocatedReplicas", 0);
    answer.response = { scale: true, replicas: 0 };
    await sizeBecomes(0);
  });

  it("over TLS is trusted by its CA bundle", { tags: "slow" }, async () => {
    const authority = await createAuthority({ commonName: "studio", clock: systemClock });
    const certificate = await authority.issue({ commonName: "oracle", addresses: ["127.0.0.1"] });
    const url = await serve({ response: { scale: true, replicas: 1 } }, certificate);
    const caBundle = Buffer.from(authority.certificate).toString("base64");
    await apply(fleetWith(0));
    await apply(autoscaler({ type: "Webhook", webhook: { url: `${url}/scale`, caBundle } }));
    await sizeBecomes(1);
  });

  it("that returns 404 is reported in one event and in the status", { tags: "slow" }, async () => {
    const url = await serve({ response: undefined });
    await apply(fleetWith(0));
    await apply(autoscaler({ type: "Webhook", webhook: { url: `${url}/nowhere` } }));
    await statusBecomes({ ableToScale: false });
    await severalSyncs();
    await eventually(async () => {
      const query = "fieldSelector=involvedObject.name%3Dauto%2Creason%3DFleetAutoscaler";
      const { items } = await cluster.get<{
        readonly items: readonly { readonly message: string; readonly count: number }[];
      }>(`/api/v1/namespaces/default/events?${query}`);
      const ours = items.filter(({ message }) => message.includes(url));
      const message = `Error calculating desired fleet size on FleetAutoscaler auto. Error: bad status code 404 from the server: ${url}/nowhere`;
      expect(ours.map((event) => [event.message, event.count])).toEqual([[message, 1]]);
    });
    expect((await get<Fleet>("fleet arena")).spec.replicas).toBe(0);
  });
});

describe.skipIf(!hasKubectl)("Counter and List policies", { tags: "slow" }, () => {
  const room = { bufferSize: 3, minCapacity: 11, maxCapacity: 100 };

  it.each([
    ["counters", { type: "Counter", counter: { key: "seats", ...room } }, { seats: { count: 0, capacity: 5 } }],
    ["lists", { type: "List", list: { key: "seats", ...room } }, { seats: { values: [], capacity: 5 } }],
  ])("scale an empty fleet with %s to minCapacity and no further", async (member, policy, entry) => {
    await apply(fleetWith(0, { [member]: entry }));
    await apply(autoscaler(policy));
    await sizeBecomes(3);
    await cluster.servers("arena", 3);
    await severalSyncs();
    expect((await get<Fleet>("fleet arena")).spec.replicas).toBe(3);
    await statusBecomes({ desiredReplicas: 3, lastAppliedPolicy: policy.type, ableToScale: true });
  });

  it("treat same-named fleets in two namespaces separately", async () => {
    const policy = (minCapacity: number) => ({ type: "Counter", counter: { key: "seats", ...room, minCapacity } });
    const counters = { seats: { count: 0, capacity: 5 } };
    await kubectl("create namespace other");
    for (const [namespace, min] of [
      ["default", 5],
      ["other", 10],
    ] as const) {
      await apply(fleetWith(0, { counters }), namespace);
      await apply(autoscaler(policy(min)), namespace);
    }
    await sizeBecomes(1);
    await sizeBecomes(2, "other");
    await kubectl("delete fas auto -n other");
    await kubectl('patch fas auto --type=merge -p {"spec":{"policy":{"counter":{"minCapacity":11}}}}');
    await sizeBecomes(3);
    expect((await get<Fleet>("fleet arena", "other")).spec.replicas).toBe(2);
    await kubectl("delete namespace other");
  });
});

describe.skipIf(!hasKubectl)("schedules", { tags: "slow" }, () => {
  const schedule = (replicas: number, more: object) => ({
    type: "Schedule",
    schedule: { ...more, policy: bufferOf(1, { minReplicas: replicas, maxReplicas: replicas }) },
  });
  const inSeconds = (seconds: number) => `${new Date(systemClock.now() + seconds * 1000).toISOString().slice(0, 19)}Z`;

  it("apply during their active period, and leave the fleet unchanged outside it", async () => {
    const minute = new Date(systemClock.now()).getUTCMinutes();
    await apply(fleetWith(0));
    await apply(autoscaler(schedule(1, { activePeriod: { startCron: `${minute} * * * *`, duration: "2m" } })));
    await sizeBecomes(1);
    await apply(
      autoscaler(
        schedule(2, { activePeriod: { startCron: `${Math.max(0, minute - 1)}-${minute} * * * *`, duration: "" } }),
      ),
    );
    await sizeBecomes(2);
    const later = (minute + 30) % 60;
    await apply(autoscaler(schedule(3, { activePeriod: { startCron: `${later} * * * *`, duration: "5m" } })));
    await kubectl(
      'wait fas/auto --for=jsonpath={.status.conditions[?(@.type=="ScalingActive")].reason}=ScheduleInactive --timeout=30s',
    );
    expect((await get<Fleet>("fleet arena")).spec.replicas).toBe(2);
  });

  it("in a chain apply only while active, and the next entry takes over when one ends", async () => {
    const chain = [
      { id: "past", ...schedule(3, { between: { start: inSeconds(3600) } }) },
      { id: "now", ...schedule(1, { between: { end: inSeconds(8) } }) },
      { id: "rest", ...schedule(2, {}) },
    ];
    await apply(fleetWith(0));
    await apply(autoscaler({ type: "Chain", chain }));
    await sizeBecomes(1);
    await statusBecomes({ lastAppliedPolicy: "Chain:now:Schedule" });
    await sizeBecomes(2);
    await statusBecomes({ lastAppliedPolicy: "Chain:rest:Schedule" });
    // Normal events are deferred by a second.
    await eventually(async () => {
      const described = await kubectl("describe fas auto");
      for (const id of ["now", "rest"])
        expect(described).toContain(
          `FleetAutoscaler 'auto' successfully applied ChainPolicy | ID: ${id} | Type: Schedule`,
        );
    });
  });

  it("leave the fleet unchanged when none is active", async () => {
    const chain = [{ id: "later", ...schedule(3, { between: { start: inSeconds(3600) } }) }];
    await apply(fleetWith(0));
    await apply(autoscaler({ type: "Chain", chain }));
    await statusBecomes({ ableToScale: false });
    await eventually(async () =>
      expect(await kubectl("describe fas auto")).toContain("failed to apply ChainPolicy | ID: Unknown | Type:"),
    );
    expect((await get<Fleet>("fleet arena")).spec.replicas).toBe(0);
  });
});

describe.skipIf(!hasKubectl)("a Wasm module", { tags: "slow" }, () => {
  it("sets the size from its function and config, and is not used if its hash differs", async () => {
    const url = `${await serve({ response: undefined })}/plugin.wasm`;
    const wasm = (more: object = {}) => apply(autoscaler({ type: "Wasm", wasm: { from: { url: { url } }, ...more } }));
    await apply(fleetWith(0));
    await wasm();
    await sizeBecomes(5);
    await statusBecomes({ lastAppliedPolicy: "Wasm" });
    await wasm({ config: { answer: '{"response":{"scale":true,"replicas":4}}' } });
    await sizeBecomes(4);
    await wasm({ function: "remember", hash: wasmHash(plugin).toUpperCase() });
    await sizeBecomes(5);
    await sizeBecomes(7);
    await wasm({ hash: "0".repeat(64) });
    await statusBecomes({ ableToScale: false });
    await eventually(async () =>
      expect(await kubectl("describe fas auto")).toContain("hash mismatch for module 'main'"),
    );
    expect((await get<Fleet>("fleet arena")).spec.replicas).toBe(7);
  });
});
