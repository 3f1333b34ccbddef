/** The objects and files that running components follow. */
import { mkdirSync, mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, describe, test } from "vitest";
import { multiCluster } from "#allocation/route/multi-cluster.ts";
import { callerOfHash } from "#allocation/serve/authenticate.ts";
import { TokenStore, VERIFY_INTERVAL_MS } from "#allocation/serve/token-store.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { CONFIG_MAPS, NODES, SECRETS } from "#api/core/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { IMAGE_MAP_NAME, IMAGE_MAP_NAMESPACE, imageMapData } from "#api/stadion/image-map.ts";
import { createFrontProxy } from "#extensions/front-proxy.ts";
import type { Client } from "#kube/client.ts";
import { inClusterAccess } from "#kube/config/in-cluster.ts";
import { clusterImages } from "#local/node-agent/image-resolver.ts";
import { openDualProtocolServer } from "#net/connect/dual-protocol-server.ts";
import { loadClientAuthorities } from "#net/tls/client-authorities.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { loadCertificate } from "#net/tls/tls-reload.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import {
  type AllocationWorld,
  openAllocationWorld,
  requestOf,
  serverOf,
} from "#tests/controller-harness/allocation.ts";
import { Bench } from "#tests/controller-harness/autoscaler-bench.ts";
import { sender } from "#tests/controller-harness/calls.ts";
import { FakeEndpoint, policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { Credentials } from "../../clients/node/src/credentials.ts";
import { Transport } from "../../clients/node/src/transport.ts";
import { expectEditsEqualFreshStarts, type Scope } from "./live-edit.ts";

/** Creates, replaces or deletes the object. */
async function put<T extends KubeObject>(client: Client, type: ResourceType<T>, object: T, exists = true) {
  const { namespace = "", name = "" } = object.metadata;
  const stored = await client.get(type, namespace, name).catch(() => undefined);
  if (!exists) return stored && client.delete(type, namespace, name);
  if (!stored) return client.create(type, object);
  return client.update(type, { ...stored, ...object, metadata: { ...stored.metadata, ...object.metadata } });
}

const folderIn = (scope: Scope): string => scope.use(mkdtempDisposableSync(join(tmpdir(), "stadion-edit-"))).path;

const [red, blue] = [
  await createAuthority({ commonName: "red", clock: systemClock }),
  await createAuthority({ commonName: "blue", clock: systemClock }),
];

describe("objects", () => {
  let opening: Promise<AllocationWorld> | undefined;
  /** The components of one test use the same API server. */
  const sharedWorld = (): Promise<AllocationWorld> => (opening ??= openAllocationWorld());
  beforeEach(() => {
    opening = undefined;
  });

  const hashes = ["a".repeat(64), "b".repeat(64)] as const;
  test.each([
    ["a watch", false],
    ["a watch that stalls", true],
  ])("a token, through %s", (_, stalls) =>
    expectEditsEqualFreshStarts({
      fields: {
        sha256: [...hashes],
        namespaces: [["red"], ["blue"], ["red", "blue"]],
        permissions: [undefined, ["read-only" as const]],
        expiresAt: [undefined, "2020-01-01T00:00:00Z", "2040-01-01T00:00:00Z"],
        exists: [true, false],
      },
      async start(value, scope) {
        const { api, clock } = await sharedWorld();
        const write = ({ exists, ...spec }: typeof value) => {
          const token = { apiVersion: "stadion.dev/v1", kind: "AllocatorToken", metadata: { name: "a" }, spec };
          return put(api.client, ALLOCATORTOKENS, token as never, exists);
        };
        await write(value);
        // With no token at all, the store has nothing to revoke and makes no list.
        const spec = { sha256: "c".repeat(64), namespaces: ["red"] };
        await put(api.client, ALLOCATORTOKENS, {
          apiVersion: "stadion.dev/v1",
          kind: "AllocatorToken",
          metadata: { name: "other" },
          spec,
        });
        let edits = 0;
        /** Delivers nothing once the token has been edited. A new watch works. */
        const watch: Client["watch"] = async (type, options) => {
          const [opened, batches] = [edits, await api.client.watch(type, options)];
          return (async function* () {
            for await (const batch of batches) if (!stalls || edits === opened) yield batch;
          })();
        };
        const store = new TokenStore({ ...api.client, watch }, { clock, log });
        scope.run(store);
        await store.ready();
        return {
          edit: async (next) => {
            edits++;
            await write(next);
            await clock.advance(stalls ? 2 * VERIFY_INTERVAL_MS : 0);
          },
          decide: () => hashes.map((hash) => callerOfHash(hash, { store }, clock.now())),
        };
      },
    }),
  );

  test("an allocation policy and its Secret", () =>
    expectEditsEqualFreshStarts({
      fields: {
        region: ["eu", "us"],
        priority: [1, 3],
        weight: [1, 0],
        clusterName: ["near", "renamed"],
        namespace: ["default", "other"],
        allocationEndpoints: [["a"], ["b"], ["b", "a"], undefined],
        secretName: ["first", "client", "missing"],
        serverCa: ["AAAA", "BBBB"],
        hasPolicy: [true, false],
        "tls.crt": ["AAAA", "BBBB"],
        "tls.key": ["AAAA", "BBBB"],
        "ca.crt": ["AAAA", "BBBB"],
        token: ["AAAA", "BBBB"],
        hasSecret: [true, false],
      },
      async start(value, scope) {
        const world = await sharedWorld();
        const { clock, random, api } = world;
        const secret = (name: string, data = {}) => ({
          apiVersion: "v1",
          kind: "Secret",
          metadata: { namespace: "default", name },
          data,
        });
        const write = async ({ region, priority, weight, hasPolicy, hasSecret, ...rest }: typeof value) => {
          const { clusterName, namespace, allocationEndpoints, secretName, serverCa, ...data } = rest;
          const connectionInfo = { clusterName, namespace, allocationEndpoints, secretName, serverCa };
          const { metadata, ...policy } = policyOf(region, priority);
          const spec = { priority, weight: BigInt(weight), connectionInfo };
          await put(api.client, SECRETS, secret("first", data), hasSecret);
          await put(
            api.client,
            GAMESERVERALLOCATIONPOLICIES,
            { ...policy, metadata: { ...metadata, name: "near" }, spec },
            hasPolicy,
          );
        };
        await put(api.client, SECRETS, secret("client"));
        await put(api.client, GAMESERVERALLOCATIONPOLICIES, policyOf("far", 2));
        await write(value);
        const { engine } = await world.engine();
        const endpoints: FakeEndpoint[] = [];
        const { route, monitor } = multiCluster(engine.keys, {
          client: api.client,
          // An endpoint's address comes back as the source of its server.
          endpointsOf: ({ allocationEndpoints = [], serverCa }, { data }) => {
            const own = allocationEndpoints.map(
              (each) => new FakeEndpoint(JSON.stringify([each, serverCa, data]), clock),
            );
            endpoints.push(...own);
            return own;
          },
          random,
          clock,
          log,
        });
        const stop = new AbortController();
        const running = monitor.run(stop.signal);
        scope.defer(() => {
          stop.abort();
          return world.until(running);
        });
        await clock.advance(1000);
        const send = sender((request, call) => route(request, call, engine.allocate), clock);
        const spec = { multiClusterSetting: { enabled: true }, explain: true };
        const allocate = async () => {
          for (const { calls } of endpoints) calls.length = 0;
          const { status } = await world.until(send({ ...requestOf(spec), metadata: { namespace: "default" } }));
          const namespaces = endpoints.flatMap(({ calls }) => calls.map(({ request }) => request.namespace));
          const clusters = status?.clusters?.map(({ cluster, result }) => [cluster, result === "Allocated"]);
          return { source: status?.source, region: status?.region, clusters: clusters?.sort(), namespaces };
        };
        return {
          // A request makes the allocator read the Secret again, and does not wait for that.
          edit: async (next) => {
            await write(next);
            await clock.advance(2000);
            await allocate();
            await clock.advance(0);
          },
          decide: allocate,
        };
      },
    }));

  test("the node and the metadata of a Ready server, in the allocator", () =>
    expectEditsEqualFreshStarts({
      fields: {
        fleet: ["arena", "duel"],
        map: ["dust", "snow"],
        rooms: [0, 2],
        address: ["10.0.0.1", "10.0.0.2"],
        nodeName: ["a", "b"],
        unschedulable: [false, true],
        taints: [[], [{ key: "ToBeDeletedByClusterAutoscaler", effect: "NoSchedule" as const }]],
        ready: ["True" as const, "False" as const, "Unknown" as const],
      },
      async start(value) {
        const world = await sharedWorld();
        const { client } = world.api;
        const writeNode = async (name: string, { unschedulable, taints, ready }: Partial<typeof value>) => {
          const status = { conditions: [{ type: "Ready", status: ready ?? "True" }] };
          const node = { apiVersion: "v1", kind: "Node", metadata: { name }, spec: { unschedulable, taints } };
          await put(client, NODES, node as never);
          await client.updateStatus(NODES, { ...(await client.get(NODES, "", name)), status } as never);
        };
        const write = async ({ fleet, map, rooms, address, nodeName, ...node }: typeof value) => {
          await writeNode("a", node);
          const status = { address, nodeName, counters: { rooms: { count: BigInt(rooms), capacity: 2n } } };
          const server = serverOf("edited", status, { "agones.dev/fleet": fleet, map });
          const stored = await world.get("edited").catch(() => undefined);
          await put(client, GAMESERVERS, { ...server, spec: stored?.spec ?? server.spec });
        };
        await writeNode("b", {});
        await world.get("other").catch(() => world.make(serverOf("other", { nodeName: "b" })));
        await write(value);
        const { allocate } = await world.engine();
        await world.settle();
        const selectors = [
          { matchLabels: { "agones.dev/fleet": "arena" } },
          { matchLabels: { map: "dust" } },
          { counters: { rooms: { minAvailable: 1n } } },
        ];
        const preview = async (selector: object) => {
          const result = await allocate("default", requestOf({ selectors: [selector] }), { dryRun: true });
          const { metadata, status } = result.state === "Allocated" ? result.gameServer : {};
          return [metadata?.name, status?.address, status?.nodeName];
        };
        return {
          edit: (next) => write(next).then(() => world.settle()),
          decide: () => Promise.all(selectors.map(preview)),
        };
      },
    }));

  test("an autoscaler", async () => {
    const bench = await new Bench().start();
    bench.webhooks.responses = { "http://four": async () => 4, "http://six": async () => 6 };
    let count = 0;
    await expectEditsEqualFreshStarts({
      fields: {
        fleet: ["a" as const, "b" as const],
        bufferSize: [3, 5, "50%"],
        minReplicas: [5, 9],
        maxReplicas: [20, 6],
        url: [undefined, "http://four", "http://six", "http://silent"],
      },
      mixedEdits: 5,
      // An autoscaler with new fleets stands in for a new controller.
      async start(value, scope) {
        const name = `scaler-${count++}`;
        const policyFor = ({ bufferSize, minReplicas, maxReplicas, url }: typeof value) => {
          const buffer = {
            type: "Buffer",
            buffer: { bufferSize, minReplicas: Math.min(minReplicas, maxReplicas), maxReplicas },
          } as const;
          const chain = [
            { id: "ask", type: "Webhook", webhook: { url } },
            { id: "else", ...buffer },
          ] as const;
          return url ? ({ type: "Chain", chain } as never) : buffer;
        };
        let fleet = `${name}-${value.fleet}`;
        for (const [each, allocated] of Object.entries({ a: 4, b: 6 })) {
          await bench.fleet(`${name}-${each}`, 1);
          await bench.allocated(`${name}-${each}`, allocated);
        }
        await bench.pass(100);
        await bench.autoscaler(name, policyFor(value), { fleet });
        scope.defer(async () => void (await bench.client.delete(FLEETAUTOSCALERS, "default", name)));
        const edit = async (next: typeof value): Promise<void> => {
          fleet = `${name}-${next.fleet}`;
          const stored = await bench.client.get(FLEETAUTOSCALERS, "default", name);
          const spec = { ...stored.spec, fleetName: fleet, policy: policyFor(next) };
          await bench.client.update(FLEETAUTOSCALERS, { ...stored, spec });
          await bench.pass(200);
        };
        await bench.pass(200);
        return { edit, decide: () => bench.sizeOf(fleet) };
      },
    });
  });

  test("the API server's front proxy settings", () =>
    expectEditsEqualFreshStarts({
      fields: {
        "requestheader-client-ca-file": [red.certificate, blue.certificate, ""],
        "requestheader-allowed-names": ['["proxy"]', '["other"]', "[]"],
        "requestheader-username-headers": ["", '["X-User"]'],
        "requestheader-group-headers": ["", '["X-Group"]'],
      },
      async start(value, scope) {
        const clock = new FakeClock();
        let data = value;
        const proxy = createFrontProxy({ client: { get: async () => ({ data }) as never }, clock, log });
        scope.run(proxy);
        await proxy.ready();
        // The listener learns of a new CA only through this event.
        let served = proxy.authority;
        proxy.onChange(() => {
          served = proxy.authority;
        });
        const rawHeaders = ["X-Remote-User", "a", "X-User", "b", "X-Remote-Group", "c", "X-Group", "d"];
        const requests = ["proxy", "other"].map((CN) => {
          const socket = { authorized: true, getPeerCertificate: () => ({ subject: { CN } }) };
          return { method: "POST", url: "/apis/allocation", rawHeaders, socket } as unknown as IncomingMessage;
        });
        return {
          edit: (next) => {
            data = next;
            return clock.advance(60_000);
          },
          decide: () => [served, ...requests.map((request) => JSON.stringify(proxy.guard(request)))],
        };
      },
    }));

  test("the local cluster's image map", () =>
    expectEditsEqualFreshStarts({
      fields: {
        image: ["game:1", "game", "other"],
        command: [["./game"], ["./game", "--fast"]],
        env: [{ MAP: "dust" }, { MAP: "snow" }],
        exists: [true, false],
      },
      async start(value, scope) {
        const { api, clock } = await sharedWorld();
        const { client } = api;
        const metadata = { name: IMAGE_MAP_NAME, namespace: IMAGE_MAP_NAMESPACE };
        const write = ({ image, exists, ...mapped }: typeof value) =>
          put(
            client,
            CONFIG_MAPS,
            { apiVersion: "v1", kind: "ConfigMap", metadata, data: imageMapData({ [image]: mapped }) },
            exists,
          );
        await write(value);
        const paths = { dataDir: "/data", simpleGameServer: "server.mjs", wrapper: "wrap.mjs" };
        const images = clusterImages({ ...paths, client, nodeAddress: undefined, clock, log });
        scope.run(images.runnable);
        await images.runnable.ready();
        return {
          edit: (next) => write(next).then(() => clock.advance(0)),
          decide: () => Promise.all(["game:1", "game:2"].map((image) => images.resolve(image))),
        };
      },
    }));
});

describe("files", () => {
  test("a Pod's service account", () =>
    expectEditsEqualFreshStarts({
      fields: { token: ["first", "second\n"], "ca.crt": [red.certificate, blue.certificate] },
      async start(value, scope) {
        const [folder, clock] = [folderIn(scope), new FakeClock()];
        const edit = (files: typeof value): Promise<void> => {
          for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
          return clock.advance(60_000);
        };
        await edit(value);
        const env = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: "443" };
        const access = await inClusterAccess({ env, clock, folder });
        return { edit, decide: async () => [await access.token?.(), await access.certificates?.()] };
      },
    }));

  test("the certificates and the token of an allocator and its Node.js client", async () => {
    const authorities = { red, blue };
    const subject = (commonName: string) => ({ commonName, addresses: ["127.0.0.1"] });
    const pairs = {
      red: await red.issue(subject("red")),
      renewed: await red.issue(subject("renewed")),
      blue: await blue.issue(subject("blue")),
    };
    await expectEditsEqualFreshStarts<{
      serving: keyof typeof pairs;
      clientCas: (keyof typeof authorities)[];
      client: keyof typeof pairs;
      serverCa: keyof typeof authorities;
      token: string;
    }>({
      fields: {
        serving: ["red", "blue"],
        clientCas: [["red"], ["blue"], ["blue", "red"], []],
        client: ["red", "renewed", "blue"],
        serverCa: ["red", "blue"],
        token: ["first", "second"],
      },
      mixedEdits: 5,
      async start(value, scope) {
        const folder = folderIn(scope);
        const file = (name: string): string => join(folder, name);
        const stored = new Map<string, string | undefined>();
        /** Leaves an unchanged file alone, so that only the edit can cause a reload. */
        const store = (name: string, content: string | undefined): void => {
          if (stored.get(name) === content) return;
          stored.set(name, content);
          if (content) writeFileSync(file(name), content);
          else rmSync(file(name));
        };
        const write = ({ serving, clientCas, client, serverCa, token }: typeof value): void => {
          for (const name of ["red", "blue"] as const)
            store(`cas/${name}.crt`, clientCas.includes(name) ? authorities[name].certificate : undefined);
          for (const [name, pair] of Object.entries({ serving: pairs[serving], client: pairs[client] })) {
            store(`${name}.crt`, pair.certificate);
            store(`${name}.key`, pair.key);
          }
          store("ca.crt", authorities[serverCa].certificate);
          store("token", token);
        };
        const pairOf = (name: string) => ({ certFile: file(`${name}.crt`), keyFile: file(`${name}.key`) });
        mkdirSync(file("cas"));
        write(value);
        // A reload does not wait for the files to settle.
        const surroundings = { clock: { ...systemClock, sleep: async () => {} }, log };
        const certificate = await loadCertificate(pairOf("serving"), surroundings);
        const clientAuthorities = await loadClientAuthorities(file("cas"), surroundings);
        scope.run(certificate, clientAuthorities);
        const server = await openDualProtocolServer(
          ({ headers }, response, { certificate: own }) => {
            response.setHeader("connection", "close");
            response.end(JSON.stringify({ token: headers.authorization, name: own?.isTrusted && own.commonName }));
          },
          { host: "127.0.0.1", port: 0, clock: systemClock, tls: { certificate, clientAuthorities } },
        );
        scope.defer(() => server.close(0));
        const credentials = new Credentials({ ...pairOf("client"), caFile: file("ca.crt"), tokenFile: file("token") });
        const transport = new Transport(`https://127.0.0.1:${server.port}`, credentials);
        scope.defer(() => transport.close());
        return {
          edit: write,
          decide: async () => {
            const response = await transport.send({ limitMs: 60_000 });
            return response instanceof Error ? "refused" : response.body;
          },
        };
      },
    });
  });
});
