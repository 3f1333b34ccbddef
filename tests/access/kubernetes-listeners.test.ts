/** The table's callers against the aggregated API and the node SDK server. */
import { once } from "node:events";
import { expect, test } from "vitest";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { createExtensionsHandler } from "#extensions/extensions-handler.ts";
import { createFrontProxy } from "#extensions/front-proxy.ts";
import { createExtensionsServer } from "#extensions/https-server.ts";
import type { Reader } from "#kube/client.ts";
import { AllocationService } from "#proto/gen/allocation/allocation_pb.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { SDK_SERVICES } from "#sdkserver/sdk-handlers.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";
import { openTestCluster, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { Backend } from "./backend.ts";
import { AUTHORITY, Connection, GAMES, issue, present } from "./callers.ts";
import { nameOf, requestFor, sdkRoutes } from "./routes.ts";
import { AGGREGATED_API, CALLS, NODE_SDK_SERVER } from "./table.ts";

const GROUP = "/apis/allocation.agones.dev/v1";
const OPEN_TO_ALL = [`GET ${GROUP}`, "GET /openapi/v2", "GET /openapi/v3", "POST /mutate", "POST /validate"];

async function openExtensions({ allocate, matches }: Backend) {
  const data = { "requestheader-client-ca-file": AUTHORITY, "requestheader-allowed-names": '["front-proxy"]' };
  const frontProxy = createFrontProxy({
    client: { get: (async () => ({ data })) as unknown as Reader["get"] },
    clock,
    log,
  });
  const group = allocationGroup({ allocate, matches, gates, clock });
  const server = createExtensionsServer({
    handler: createExtensionsHandler({ admission: [], groups: [group], log }),
    certificate: { current: await issue("allocator"), onChange() {} },
    ...{ frontProxy, host: "127.0.0.1", port: 0, clock, log },
  });
  runDuringTest(frontProxy, server);
  await Promise.all([frontProxy.ready(), server.ready()]);
  return { port: server.port, resources: group.resources.map(({ name }) => name) };
}

test("only the API server reaches the aggregated API, with each call at its own path and in that path's namespace", async () => {
  const [backend, { client }] = [new Backend(), await openTestCluster([])];
  const { port, resources } = await openExtensions(backend);
  expect(resources).toEqual([CALLS[nameOf(AllocationService.method.allocate)]?.aggregated]);
  // Discovery does not list subresources, so every method of the match service is tried.
  const calls = [
    { method: AllocationService.method.allocate, path: resources[0], body: { metadata: { namespace: "other" } } },
    ...MatchService.methods.map((method) => ({
      method,
      path: `${resources[0]}/matches/${method.name.toLowerCase()}`,
      body: requestFor(method, { namespace: "other" }),
    })),
  ];
  for (const [name, caller] of Object.entries(AGGREGATED_API)) {
    using connection = new Connection(port, await present(caller, client), AUTHORITY);
    for (const { method, path, body } of calls) {
      const send = (verb: string) =>
        backend.during(GAMES, () => connection.rest(`${verb} ${GROUP}/namespaces/${GAMES}/${path}`, body));
      const hasRow = CALLS[nameOf(method)]?.aggregated === path;
      const result = caller.isServed ? (hasRow ? "OK" : "HTTP 404") : "Unauthenticated";
      const methods = result === "OK" ? [method.localName] : [];
      expect(await send("POST"), `${name}, ${path}`).toEqual({ result, methods });
      // Reads need no certificate, and RBAC grants other verbs separately.
      for (const verb of caller.isServed ? ["GET", "PUT", "DELETE"] : [])
        expect((await send(verb)).methods, `${name}, ${verb} ${path}`).toEqual([]);
    }
    for (const route of OPEN_TO_ALL)
      expect(await connection.rest(route), `${name}, ${route}`).toMatch(/^(OK|HTTP 500)$/);
  }
});

test("the node SDK server serves only the games of its node", { tags: ["linux", "slow"] }, async () => {
  const node = await TestNode.open();
  for (const [at, { address, pod, waitMs, isServed }] of Object.values(NODE_SDK_SERVER).entries()) {
    if (pod) await node.addGame(`game-${at}`, address, pod);
    // A malformed request shows that a caller is let in, without changing its server.
    for (const { route, body } of sdkRoutes()) {
      const socket = await node.connect(address);
      await node.clock.advance(waitMs);
      const response = await node.send(socket, route, body ? [body] : undefined);
      expect(response.statusCode !== 403, `${address}, ${route}`).toBe(isServed);
      socket.destroy();
    }
    for (const method of isServed ? [] : SDK_SERVICES.flatMap(({ methods }) => methods)) {
      const call = await node.grpc(address, "", { ":path": `/${nameOf(method)}` });
      const responded = once(call, "response");
      await node.clock.advance(waitMs);
      const [headers] = await responded;
      expect(headers["grpc-status"], `${address}, ${method.name}`).toBe("7");
    }
  }
});
