/**
 * Everything that a route depends on fails and returns at random: its policy, its Secret, its endpoints and this cluster's API
 * server. `STADION_CASES=50 npm test -- route/recovery.prop` tries more cases.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { SECRETS, type Secret } from "#api/core/resources.ts";
import { statusError, unlessNotFound } from "#api/meta/status.ts";
import {
  GAMESERVERALLOCATIONPOLICIES as POLICIES,
  REGION_LABEL,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { AllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { sender } from "#tests/controller-harness/calls.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { type Behavior, FakeEndpoint, policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases, IS_LONG_SEARCH } from "#tests/random-cases.ts";
import { badPolicy } from "../failure.ts";
import { chain } from "../outcome.ts";
import { multiCluster } from "./multi-cluster.ts";
import type { Endpoint } from "./remote-endpoint.ts";

const RUNS = cases(2);
/** A changed Secret applies within about 30 seconds, and a cluster that keeps relapsing is held back for 30 more. */
const RECOVERY_MS = 70_000;
const TIMEOUT_MS = 10_000;
/** In order of priority. The local cluster comes last. */
const REGIONS = ["near", "far"] as const;
type Region = (typeof REGIONS)[number];

/** Each of these fails for `ms`, and then works again. */
type Outage = { readonly ms: number; readonly region: Region } & (
  | { readonly of: "endpoints"; readonly as: Behavior; readonly count: number }
  | { readonly of: "secret"; readonly as: "deleted" | "emptied" | "revoked" }
  | { readonly of: "policy"; readonly as: "deleted" | "moved" }
  | { readonly of: "api"; readonly as: "unreachable" | "silent" | "forbidden" }
);

const BEHAVIORS = ["refusing", "silent", "not serving", "hanging", "failing", "overloaded"] as const;

/** For each round, an outage of one kind or none. Every kind occurs once. */
function outagesOf(of: Outage["of"], kinds: readonly string[]): fc.Arbitrary<(Outage | undefined)[]> {
  const details = fc.record({
    region: fc.constantFrom(...REGIONS),
    ms: fc.constantFrom(1500, 6000, 6000, 33_000),
    count: fc.constantFrom(1, 2),
  });
  const all = BEHAVIORS.map((_, round) => kinds[round]);
  const length = { minLength: all.length, maxLength: all.length };
  return fc
    .tuple(fc.shuffledSubarray(all, length), fc.array(details, length))
    .map(([order, each]) => order.map((as, round) => (as ? ({ of, as, ...each[round] } as Outage) : undefined)));
}

/** The outages of a round begin together, and end one after another. */
const scenario = fc
  .tuple(
    outagesOf("endpoints", BEHAVIORS),
    outagesOf("secret", ["deleted", "emptied", "revoked"]),
    outagesOf("policy", ["deleted", "moved"]),
    outagesOf("api", ["unreachable", "silent", "forbidden"]),
    fc.nat(),
  )
  .map(([endpoints, secret, policy, api, seed]) => {
    const random = seededRandom(seed);
    return BEHAVIORS.map((_, round) => {
      const outages = [endpoints, secret, policy, api].flatMap((all) => all[round] ?? []);
      const first = Math.floor(random() * outages.length);
      return { outages: [...outages.slice(first), ...outages.slice(0, first)], hasTraffic: random() < 0.8 };
    });
  });

const inRegion = (region: string) => ({ policySelector: { matchLabels: { [REGION_LABEL]: region } } });

class Run {
  readonly #world: AllocationWorld;
  readonly #stop = new AbortController();
  readonly #endpoints = new Map<string, FakeEndpoint>();
  /** The credentials that each region accepts. */
  readonly #accepted = { near: "near-1", far: "far-1" };
  /** The port on which each region listens. */
  readonly #ports = { near: 1000, far: 2000 };
  #apiFault: Fault | undefined;
  #allocate: ReturnType<typeof sender> | undefined;
  #serial = 1;

  constructor(world: AllocationWorld) {
    this.#world = world;
  }

  async start(): Promise<void> {
    const { api, clock, random } = this.#world;
    for (const region of REGIONS) {
      await this.#putSecret(region, this.#accepted[region]);
      await this.#putPolicy(region);
    }
    await api.client.create(POLICIES, policyOf("local", REGIONS.length));
    const client = withFaults(api.client, () => this.#apiFault);
    const { engine } = await this.#world.engine(() => client);
    const { route, monitor } = multiCluster(engine.keys, {
      client,
      endpointsOf: ({ allocationEndpoints = [] }, secret) => allocationEndpoints.map((at) => this.#dial(at, secret)),
      replicaName: "replica",
      random,
      clock,
      log,
    });
    this.#allocate = sender(chain([route], engine.allocate), clock);
    void monitor.run(this.#stop.signal);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#world.close();
  }

  async play(outages: readonly Outage[], hasTraffic: boolean): Promise<void> {
    const repairs = [];
    for (const each of outages) repairs.push({ ms: each.ms, repair: await this.#begin(each) });
    const spared = REGIONS.filter((region) => outages.every((each) => spares(each, region)));
    for (const { ms, repair } of repairs) {
      for (let third = 0; third < 3; third++) {
        await this.#world.clock.advance(ms / 3);
        if (!hasTraffic) continue;
        const source = await this.#send();
        if (spared.length > 0 && outages.every(({ of }) => of !== "api"))
          assert.match(source, /^(near|far)$/, "a working cluster was skipped");
        for (const region of spared) assert.equal(await this.#send(inRegion(region)), region, "an outage spread");
      }
      await repair();
    }
    await this.#world.clock.advance(RECOVERY_MS);
  }

  /** With everything working, the preferred cluster gets the requests, and each cluster can be reached. */
  async checkService(): Promise<void> {
    await this.#world.make(serverOf(`server-${++this.#serial}`));
    assert.equal(await this.#send(), "near");
    assert.equal(await this.#send({}, { idempotencyKey: `key-${++this.#serial}` }), "near");
    for (const region of [...REGIONS, "local"]) assert.equal(await this.#send(inRegion(region)), region);
  }

  /** Resolves with the cluster that gave a server, or else with the state or the error. */
  async #send(setting = {}, spec: GameServerAllocationSpec = {}): Promise<string> {
    const { clock } = this.#world;
    const request = requestOf({ ...spec, multiClusterSetting: { enabled: true, ...setting } });
    let result: string | undefined;
    this.#allocate?.({ ...request, metadata: { namespace: "default" } }, { timeoutMs: TIMEOUT_MS }).then(
      ({ status }) => (result = status?.source?.replace(/-\d$/, "") || String(status?.state)),
      (error: unknown) => (result = String(error)),
    );
    await clock.advance(0);
    for (let waited = 0; result === undefined && waited <= TIMEOUT_MS; waited += 500) await clock.advance(500);
    return result ?? assert.fail("a request outlived its deadline");
  }

  /** Resolves with the function that ends the outage. */
  async #begin(outage: Outage): Promise<() => unknown> {
    const { region } = outage;
    if (outage.of === "endpoints") {
      const failing = [1, 2].slice(0, outage.count).map((serial) => this.#endpoint(`${region}-${serial}`));
      for (const endpoint of failing) endpoint.behavior = outage.as;
      return () => failing.map((endpoint) => (endpoint.behavior = "working"));
    }
    if (outage.of === "policy") {
      if (outage.as === "moved") this.#ports[region]++;
      else await this.#world.api.client.delete(POLICIES, "default", region);
      return () => this.#putPolicy(region);
    }
    if (outage.of === "secret") {
      if (outage.as === "revoked") this.#accepted[region] = `${region}-${++this.#serial}`;
      else await this.#putSecret(region, outage.as === "deleted" ? undefined : "");
      return () => this.#putSecret(region, this.#accepted[region]);
    }
    const { promise: until, resolve } = Promise.withResolvers<void>();
    const error = outage.as === "forbidden" ? statusError("Forbidden", "the role is missing") : undefined;
    this.#apiFault = outage.as === "silent" ? { type: "delay", until } : { type: "refuse", error };
    return () => {
      this.#apiFault = undefined;
      resolve();
    };
  }

  #endpoint(address: string): FakeEndpoint {
    return this.#endpoints.getOrInsertComputed(address, () => new FakeEndpoint(address, this.#world.clock));
  }

  /** A connection keeps the credentials that it was made with. */
  #dial(address: string, { data }: Secret): Endpoint {
    if (!data?.token) throw badPolicy("the secret has no data");
    const token = atob(data.token);
    const refusing = Object.assign(new FakeEndpoint(address, this.#world.clock), { behavior: "refusing" });
    const [host = "", port] = address.split(":");
    const region = host.slice(0, -2) as Region;
    const isAccepted = () => token === this.#accepted[region] && Number(port) === this.#ports[region];
    const target = () => (isAccepted() ? this.#endpoint(host) : refusing);
    return {
      address,
      honorsKeys: true,
      probe: () => target().probe(),
      connect: (timeoutMs) => target().connect(timeoutMs),
      allocate: (request, timeoutMs, signal) => target().allocate(request, timeoutMs, signal),
      disconnect: () => {},
    };
  }

  async #putSecret(name: Region, token: string | undefined): Promise<void> {
    const { client } = this.#world.api;
    await unlessNotFound(client.delete(SECRETS, "default", name));
    if (token === undefined) return;
    const metadata = { namespace: "default", name };
    await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data: { token: btoa(token) } });
  }

  async #putPolicy(name: Region): Promise<void> {
    const { client } = this.#world.api;
    if (!(await unlessNotFound(client.get(POLICIES, "default", name))))
      await client.create(POLICIES, policyOf(name, REGIONS.indexOf(name)));
    const allocationEndpoints = [1, 2].map((serial) => `${name}-${serial}:${this.#ports[name]}`);
    const connectionInfo = { secretName: name, allocationEndpoints };
    await client.patch(POLICIES, "default", name, { type: "merge", patch: { spec: { connectionInfo } } });
  }
}

/** Whether the region must keep serving. Its second endpoint and the cached Secret are enough. */
function spares(outage: Outage, region: Region): boolean {
  if (outage.of === "api") return outage.as !== "forbidden";
  // The fake's overload has a status, which ends the cluster's turn.
  return outage.region !== region || (outage.of === "endpoints" && outage.count === 1 && outage.as !== "overloaded");
}

test("an outage stays with the clusters that depend on it, and service resumes when it ends", {
  timeout: Math.max(20_000, RUNS * 10_000),
}, async () => {
  await fc.assert(
    fc.property(fc.noBias(scenario), async (rounds) => {
      const clock = new FakeClock();
      const run = new Run(new AllocationWorld(await openTestApi({ clock, random: seededRandom(5) }), clock));
      try {
        await run.start();
        await clock.advance(1000);
        for (const { outages, hasTraffic } of rounds) {
          await run.play(outages, hasTraffic);
          await run.checkService();
        }
      } finally {
        await run.stop();
      }
    }),
    { numRuns: RUNS, endOnFailure: !IS_LONG_SEARCH },
  );
});
