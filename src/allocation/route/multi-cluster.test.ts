/** @module-tag extra */
import { beforeEach, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { SECRETS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { type ConnectionInfo, GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { selectorMatcher } from "#rules/allocation/selectors.ts";
import { readMatch } from "#rules/match/read.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { aborted } from "#runtime/runnable.ts";
import { countOnlyRunningTime } from "#tests/clients/running-time.ts";
import { requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, callFor, sender } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import {
  allocatedAs,
  HeldAllocator,
  openTestCluster,
  openTestService,
} from "#tests/process-harness/allocator-fixtures.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { noServer, overloaded, refusesKeys } from "../failure.ts";
import { type Allocate, outcomeOfError, refused } from "../outcome.ts";
import { forwardedRequest } from "../protocol/forwarded-request.ts";
import { fromRequest } from "../protocol/request.ts";
import { testAllocation } from "../protocol/test-allocation.ts";
import type { RemoteTimeouts } from "./decide-time.ts";
import { withPort } from "./remote-endpoint.ts";

const authority = await createAuthority({ commonName: "clusters", clock: systemClock });
const identity = await authority.issue({ commonName: "cluster", addresses: ["127.0.0.1"] });
const stranger = await createAuthority({ commonName: "stranger", clock: systemClock });

beforeEach(countOnlyRunningTime);

type Target = Partial<ConnectionInfo>;
const LOCAL: Target = {};
const at = (port: number): Target => ({ allocationEndpoints: [`127.0.0.1:${port}`] });
const empty: Allocate = async () => refused(noServer("UnAllocated"));

async function remote(allocate: Allocate, unallocatedStatus?: number): Promise<Target> {
  const onChange = (): void => {};
  const tls = {
    certificate: { current: identity, onChange },
    clientAuthorities: { current: await ClientTrust.of(parseCertificates(authority.certificate)), onChange },
  };
  return at((await openTestService(allocate, { tls, unallocatedStatus })).port);
}

/** A cluster with one server, `home`, and a policy for each target in order of priority. Retry pauses are recorded and skipped. */
async function openOrigin(targets: readonly Target[], remoteTimeouts?: RemoteTimeouts) {
  const pauses: number[] = [];
  const caller = new AbortController();
  const clock: Clock = {
    ...systemClock,
    sleep: async (ms, signal) => (signal === caller.signal ? void pauses.push(ms) : systemClock.sleep(ms, signal)),
  };
  const { client, allocate } = await openTestCluster([serverOf("home")], { clock, remoteTimeouts });
  const namespace = "default";
  const pair = { "tls.crt": btoa(identity.certificate), "tls.key": btoa(identity.key) };
  const secrets = {
    pair,
    withca: { ...pair, "ca.crt": btoa(authority.certificate) },
    blank: {},
    half: { "tls.key": "eA==" },
    bad: { ...pair, "tls.key": "eA==" },
  };
  for (const [name, data] of Object.entries(secrets))
    await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace, name }, data });
  for (const [priority, target] of targets.entries()) {
    const name = `cluster-${priority}`;
    await client.create(GAMESERVERALLOCATIONPOLICIES, {
      apiVersion: "multicluster.agones.dev/v1",
      kind: "GameServerAllocationPolicy",
      metadata: { namespace, name, labels: { name } },
      spec: { priority, weight: 1n, connectionInfo: { clusterName: name, namespace, secretName: "withca", ...target } },
    });
  }
  const send = async (spec: GameServerAllocationSpec = {}, options: CallOptions = {}) => {
    const request = { ...requestOf({ multiClusterSetting: { enabled: true }, ...spec }), metadata: { namespace } };
    return (await sender(allocate, clock)(request, { signal: caller.signal, ...options })).status;
  };
  return { allocate: send, pauses, caller, pipeline: allocate };
}

const only = (position: number): GameServerAllocationSpec => ({
  multiClusterSetting: { enabled: true, policySelector: { matchLabels: { name: `cluster-${position}` } } },
});

test("a request skips a cluster that is down and one that is slow, and allocates in the third", {
  tags: "slow",
}, async () => {
  const slow = new HeldAllocator();
  const third = await remote((await openTestCluster([serverOf("far")])).allocate);
  const { allocate } = await openOrigin([at(await freePort()), await remote(slow.allocate), third], {
    callMs: 1000,
    totalMs: 30_000,
  });
  expect(await allocate({ metadata: { labels: { mode: "duel" } } })).toMatchObject({
    gameServerName: "far",
    source: third.allocationEndpoints?.[0],
    ports: [{ name: "play", port: 7000 }],
    metadata: { labels: { mode: "duel" } },
  });
  await aborted((await slow.call(0)).signal);
});

test("a cluster that is down is retried with backoff only if no other follows", { tags: "main" }, async () => {
  const { allocate, pauses } = await openOrigin([at(await freePort()), LOCAL]);
  expect(await allocate({ idempotencyKey: "never-sent" })).toMatchObject({ gameServerName: "home", source: "local" });
  expect(await allocate()).toMatchObject({ state: "UnAllocated" });
  expect(pauses).toEqual([]);
  await expect(allocate(only(0))).rejects.toThrow("cannot connect");
  expect(pauses).toEqual([100, 200, 400, 800, 1600, 3200]);
});

test("a cluster without an available server is not retried, whatever its unallocated status code", async () => {
  const { allocate, pauses } = await openOrigin(
    await Promise.all([200, 409, 503, 429].map((status) => remote(empty, status))),
  );
  await expect(allocate()).rejects.toMatchObject({ code: "ResourceExhausted" });
  expect(pauses).toEqual([]);
});

test("a request skips an unreachable endpoint, uses the policy's namespace, and is canceled with its caller", {
  tags: "main",
}, async () => {
  const held = new HeldAllocator();
  const allocationEndpoints = [at(await freePort()), await remote(held.allocate)].flatMap(
    (each) => each.allocationEndpoints ?? [],
  );
  const target = { allocationEndpoints, namespace: "games", secretName: "pair", serverCa: btoa(authority.certificate) };
  const { allocate, caller } = await openOrigin([target, LOCAL]);
  const spec = {
    selectors: [{ matchExpressions: [{ key: "map", operator: "DoesNotExist" }] }],
    claimTimeoutSeconds: 9,
  } as const;
  const response = allocate(spec);
  const { request, signal } = await held.call(0);
  expect(request).toMatchObject({ metadata: { namespace: "games" }, spec });
  expect(request.spec?.multiClusterSetting?.enabled).toBeFalsy();
  caller.abort();
  await expect(response).rejects.toThrow("interrupted");
  await aborted(signal);
});

test.each([
  ["an unknown outcome", new Error("write lost")],
  ["a reused key", statusError("Conflict", "key reused")],
])("after %s, only a request without a key moves to the next cluster", { tags: "main" }, async (_, error) => {
  const { allocate } = await openOrigin([await remote(async () => outcomeOfError(error)), LOCAL]);
  await expect(allocate({ idempotencyKey: "key" })).rejects.toThrow(error.message);
  expect(await allocate()).toMatchObject({ gameServerName: "home" });
});

test("a request waits only when no cluster has a server, and waits in the highest-priority cluster first", async () => {
  const first = await remote(async (request, options) =>
    request.spec?.waitSeconds ? allocatedAs(request, "late") : empty(request, options),
  );
  const { allocate } = await openOrigin([first, LOCAL]);
  expect(await allocate({ waitSeconds: 50 })).toMatchObject({ gameServerName: "home" });
  expect(await allocate({ waitSeconds: 50 })).toMatchObject({ gameServerName: "late" });
});

test.each([undefined, "key"])("a waiting request with key %s waits in each empty cluster in turn", async (key) => {
  const calls: string[] = [];
  const cluster = (name: string, startsAfterWaits: number) =>
    remote(async (request, options) => {
      calls.push(`${name} ${request.spec?.waitSeconds ?? 0}`);
      return request.spec?.waitSeconds && --startsAfterWaits === 0
        ? allocatedAs(request, name)
        : empty(request, options);
    });
  const { allocate } = await openOrigin([await cluster("main", 99), await cluster("spare", 2)]);
  expect(await allocate({ waitSeconds: 50, idempotencyKey: key })).toMatchObject({ gameServerName: "spare" });
  expect(calls).toEqual(["main 0", "spare 0", "main 2", "spare 2", "main 4", "spare 4"]);
});

test("a request that has waited in other clusters goes before a newer one that was there first", async () => {
  const far = await openTestCluster([]);
  const { pipeline } = await openOrigin([await remote(far.allocate)]);
  const spec = { multiClusterSetting: { enabled: true }, waitSeconds: 50 };
  const request = { ...requestOf(spec), metadata: { namespace: "default" } };
  const wait = async (name: string, ageMs: number) => {
    const call = callFor(request, systemClock);
    return [name, (await pipeline(request, { ...call, firstArrived: call.arrived - ageMs })).type];
  };
  const waiting = async () => (await far.client.list(ALLOCATIONDEMANDS)).items[0]?.spec.requests?.[0]?.count;
  const newer = wait("newer", 0);
  await expect.poll(waiting).toBe(1);
  const older = wait("older", 30_000);
  await expect.poll(waiting).toBe(2);
  await far.client.create(GAMESERVERS, serverOf("a"));
  expect(await Promise.race([newer, older])).toEqual(["older", "allocated"]);
  await far.client.create(GAMESERVERS, serverOf("b"));
  expect(await newer).toEqual(["newer", "allocated"]);
});

test("waits in each cluster fit the caller's deadline, and a cluster that is down does not use up the wait", async () => {
  const waits: (number | undefined)[] = [];
  const recording: Allocate = (request, options) => {
    waits.push(request.spec?.waitSeconds ?? 0);
    return empty(request, options);
  };
  const { allocate, pauses } = await openOrigin([await remote(recording), await remote(empty), at(await freePort())]);
  await expect(allocate()).rejects.toThrow("cannot connect");
  pauses.length = waits.length = 0;
  await expect(allocate({ waitSeconds: 20 }, { timeoutMs: 2000 })).rejects.toMatchObject({ code: "ResourceExhausted" });
  expect([waits.slice(0, 2), pauses]).toEqual([[0, 1], []]);
});

test("a request without a key takes one server in a cluster whose responses are lost", async () => {
  const far = await openTestCluster([serverOf("a"), serverOf("b"), serverOf("c")]);
  let lost = 0;
  const { allocate } = await openOrigin([
    await remote(async (request, options) => {
      const response = await far.allocate(request, options);
      return lost++ < 2 ? outcomeOfError(new Error("response lost")) : response;
    }),
  ]);
  const status = await allocate();
  expect(status).not.toHaveProperty("replayed");
  const { items } = await far.client.list(GAMESERVERS);
  const taken = items.filter((server) => server.status?.state === "Allocated");
  expect(taken.map(({ metadata }) => metadata.name)).toEqual([status?.gameServerName]);
});

test("a cluster that may not store keys is called without one, and not retried after an unknown outcome", async () => {
  const { client } = await openTestCluster([serverOf("a"), serverOf("b")]);
  const restricted = withFaults(client, ({ resource, verb }) => {
    const error = statusError("Forbidden", `forbidden: User "x" cannot ${verb} resource "${resource}"`);
    return resource === "allocationkeys" ? { type: "refuse", error } : undefined;
  });
  const far = await openTestCluster([], { client: restricted });
  let served = 0;
  const { allocate, pauses } = await openOrigin([
    await remote(async (request, options) => {
      const response = await far.allocate(request, options);
      if (response.type !== "allocated" && refusesKeys(response.failure)) return response;
      return ++served !== 2 ? response : outcomeOfError(new Error("response lost"));
    }),
  ]);
  expect(await allocate()).toMatchObject({ state: "Allocated" });
  await expect(allocate()).rejects.toMatchObject({ message: "response lost", outcomeUnknown: true });
  await expect(allocate()).rejects.toMatchObject({ code: "ResourceExhausted" });
  expect([served, pauses]).toEqual([3, []]);
});

test("an overloaded cluster is called once with the caller's deadline, and a keyed request moves to the next cluster", async () => {
  const timeouts: (number | undefined)[] = [];
  const busy = await remote(async (_, { deadline }) => {
    timeouts.push(deadline.remainingMs);
    return refused(overloaded("requests"));
  });
  const { allocate } = await openOrigin([busy, LOCAL]);
  expect(await allocate({ idempotencyKey: "key" }, { timeoutMs: 9000 })).toMatchObject({ gameServerName: "home" });
  expect(timeouts).toHaveLength(1);
  expect(timeouts[0]).toBeLessThanOrEqual(9000);
});

test("a test allocation takes no server and causes no write, but needs the API server", async () => {
  const { client } = await openTestCluster([serverOf("a")]);
  const verbs = new Set<string>();
  const far = await openTestCluster([], { client: withFaults(client, ({ verb }) => void verbs.add(verb)) });
  const { status } = await sender(far.allocate, systemClock)(fromRequest(testAllocation(), gates));
  expect([status?.state, [...verbs].sort()]).toEqual(["UnAllocated", ["get", "list", "watch"]]);
});

test("a total timeout of 0 makes no call", async () => {
  const { allocate } = await openOrigin([await remote(empty)], { callMs: 1000, totalMs: 0 });
  await expect(allocate()).rejects.toMatchObject({
    code: "DeadlineExceeded",
    message: "remote allocation total timeout exceeded",
  });
});

test("errors in policies, Secrets and requests have specific messages", async () => {
  const cases: [Target, string | RegExp][] = [
    [{}, "spec.x: too large"],
    [{ secretName: undefined }, "spec.connectionInfo.secretName is missing"],
    [{ secretName: "absent" }, 'secret "absent" not found'],
    [{ secretName: "withca," }, 'secret "withca," not found'],
    [{ secretName: "=withca" }, 'secret "=withca" not found'],
    [{ secretName: "blank" }, "secret blank does not have data"],
    [{ secretName: "half" }, "missing client certificate key pair in secret half"],
    [{ secretName: "bad" }, "invalid client certificate key pair in secret bad"],
    [{ serverCa: "eA==" }, "only PEM format is accepted for server CA"],
    [{ secretName: "pair", serverCa: btoa(stranger.certificate) }, /cannot connect.*certificate/],
    [{ allocationEndpoints: ["https://127.0.0.1"] }, "must be a host or host:port"],
  ];
  const target = await remote(async () => outcomeOfError(statusError("Invalid", "spec.x: too large")));
  const { allocate } = await openOrigin(cases.map(([mistake]) => ({ ...target, ...mistake })));
  for (const [position, [, message]] of cases.entries())
    await expect(allocate(only(position))).rejects.toThrow(message);
  await expect(allocate(only(99))).rejects.toThrow("no multi-cluster allocation policy is specified");
  await expect(allocate({}, { dryRun: true })).rejects.toThrow("a dry run cannot be sent");
  const multiClusterSetting = { enabled: true, policySelector: { matchLabels: { $: "" } } };
  await expect(allocate({ multiClusterSetting })).rejects.toThrow("spec.multiClusterSetting.policySelector");
});

test("an endpoint without a port gets 443", () => {
  expect(["eu", "eu:1", "::1", "[::1]", "[::1]:1"].map(withPort)).toEqual([
    "eu:443",
    "eu:1",
    "[::1]:443",
    "[::1]:443",
    "[::1]:1",
  ]);
});

test("another cluster is asked for a named match in a dry run, and an excluded server is not the match", async () => {
  const running = (name: string) => serverOf(name, { state: "Allocated" }, { match: "m1" });
  const far = await openTestCluster([running("lost"), running("match")]);
  const dryRuns: boolean[] = [];
  const recording: Allocate = (request, call) => {
    dryRuns.push(call.dryRun);
    return far.allocate(request, call);
  };
  const { allocate } = await openOrigin([LOCAL, await remote(recording)]);
  const selectors = [{ gameServerState: "Allocated" as const, matchLabels: { match: "m1" } }, {}];
  expect(await allocate({ selectors, excludeServers: ["lost"] })).toMatchObject({ gameServerName: "match" });
  expect(await allocate({ selectors, excludeServers: ["lost", "match"] })).toMatchObject({ gameServerName: "home" });
  expect(dryRuns).toEqual([true, false, true]);
});

test("a dry run whose key or match is in another cluster says that it cannot go there", async () => {
  const far = await openTestCluster([serverOf("far"), serverOf("spare")]);
  const { allocate } = await openOrigin([await remote(far.allocate), LOCAL]);
  for (const spec of [{ idempotencyKey: "k" }, { matchId: "m" }]) {
    await allocate(spec);
    for (const enabled of [false, true])
      await expect(allocate({ ...spec, multiClusterSetting: { enabled } }, { dryRun: true })).rejects.toThrow(
        "a dry run cannot be sent",
      );
  }
});

test("a confirmation follows its key to the other cluster, with or without the multi-cluster setting", async () => {
  const far = await openTestCluster([serverOf("far"), serverOf("spare")]);
  const { allocate } = await openOrigin([await remote(far.allocate), LOCAL]);
  const first = { idempotencyKey: "k", claimTimeoutSeconds: 60 };
  const name = (await allocate(first))?.gameServerName ?? "";
  for (const enabled of [false, true]) {
    const status = await allocate({ ...first, confirm: true, multiClusterSetting: { enabled } });
    expect(status).toMatchObject({ gameServerName: name, replayed: true });
    expect(readMatch(await far.client.get(GAMESERVERS, "default", name)).pendingClaim).toBeUndefined();
  }
  await far.client.delete(GAMESERVERS, "default", name);
  const failure = (reason: string) => ({ code: "FailedPrecondition", reported: { reason } });
  await expect(allocate({ ...first, confirm: true })).rejects.toMatchObject(failure("SERVER_ENDED"));
  await expect(allocate({ idempotencyKey: "other", confirm: true })).rejects.toMatchObject(failure("UNKNOWN_KEY"));
  expect(await allocate(first)).toMatchObject({ gameServerName: name, ended: true });
});

test.each([
  ["Agones", { idempotencyKey: "" }],
  ["Stadion 0.2.0", {}],
])("a confirmation allocates nothing in a cluster of %s", async (_, ignored) => {
  const far = await openTestCluster([serverOf("far"), serverOf("spare")]);
  const older: Allocate = (request, call) =>
    far.allocate({ ...request, spec: { ...request.spec, ...ignored, confirm: false } }, call);
  const { allocate } = await openOrigin([await remote(older), LOCAL]);
  await allocate({ idempotencyKey: "k" });
  await expect(allocate({ idempotencyKey: "k", confirm: true })).rejects.toMatchObject({
    reported: { reason: "CONFIRM_UNSUPPORTED" },
  });
  const { items } = await far.client.list(GAMESERVERS);
  expect(items.map(({ status }) => status?.state).sort()).toEqual(["Allocated", "Ready"]);
});

test("a forwarded party asks for room in a way that Agones understands, and Stadion gets its own selectors", () => {
  const selectors = [
    { gameServerState: "Allocated", lists: { players: { containsValue: "a" } } },
    { gameServerState: "Ready" },
  ];
  const lists = { players: { addValues: ["a", "b", "c"], holdSeconds: 30 }, tags: { addValues: ["x"] } };
  const request = forwardedRequest(requestOf({ selectors, lists }), "default");
  expect(fromRequest({ ...request, originalSelectors: [] }, gates).spec?.selectors?.map((each) => each.lists)).toEqual([
    { players: { containsValue: "a", minAvailable: 2n } },
    { players: { minAvailable: 3n } },
  ]);
  expect(fromRequest(request, gates).spec?.selectors).toEqual(selectors);
});

test.each([
  [2n, [true, false]],
  [1n, [false, false]],
])(
  "a forwarded party of two that sets the capacity %i matches an empty and a running server of Agones: %j",
  (capacity, expected) => {
    const lists = { players: { addValues: ["a", "b"], holdSeconds: 30, capacity } };
    const states = ["Ready", "Allocated"] as const;
    const request = forwardedRequest(
      requestOf({ selectors: states.map((gameServerState) => ({ gameServerState })), lists }),
      "default",
    );
    const selectors = fromRequest({ ...request, originalSelectors: [] }, gates).spec?.selectors ?? [];
    const servers = states.map((state) => serverOf(state, { state, lists: { players: { capacity: 8n } } }));
    expect(servers.map((server) => selectors.some((each) => selectorMatcher(each, gates)(server)))).toEqual(expected);
  },
);
