/**
 * The warning about `UpdateList` reaches the API server from both kinds of SDK server, over real connections.
 *
 * @module-tag linux
 */
import { once } from "node:events";
import { connect } from "node:http2";
import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { EVENTS } from "#api/core/resources.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { UpdateListRequestSchema } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { silentLogger } from "#runtime/logger.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";
import { runSidecar } from "../sidecar/sidecar.ts";

const ADDRESS = "127.0.0.2";

/** A game with a claim, and a seat for `ana`. */
async function openMatch(mode: string): Promise<TestNode> {
  const node = await TestNode.open();
  await node.addGame("game", ADDRESS, { mode, spec: { lists: { players: { capacity: 2n } } } });
  const request = { claimTimeoutSeconds: 20, lists: { players: { addValues: ["ana"], holdSeconds: 60 } } };
  await node.client.update(GAMESERVERS, applyAllocation(await node.get("game"), request, 1000, gates).gameServer);
  await node.clock.advance(0);
  return node;
}

async function warnings({ client }: TestNode) {
  const { items } = await client.list(EVENTS, { namespace: "default", fieldSelector: "reason=UpdateListWithSeats" });
  return items.map(({ type, message }) => `${type} ${message}`);
}

test("a node SDK server warns of a seat that a REST call kept", async () => {
  const node = await openMatch("node");
  expect((await node.send(ADDRESS, "PATCH /v1beta1/lists/players", { values: ["ana"] })).statusCode).toBe(200);
  await node.clock.advance(61_000);
  expect(await warnings(node)).toEqual([expect.stringMatching(/^Warning UpdateList .* at its expiry/)]);
});

test("a sidecar that stops after the claim timeout warns of a seat that a gRPC call kept", async () => {
  const node = await openMatch("sidecar");
  const { client, clock } = node;
  const port = Promise.withResolvers<number>();
  const log = { ...silentLogger, info: ({ grpcPort }: { grpcPort?: number }) => grpcPort && port.resolve(grpcPort) };
  const place = { namespace: "default", name: "game", host: "127.0.0.1", grpcPort: 0, httpPort: 0, healthPort: 0 };
  const stop = new AbortController();
  const stateFile = join(node.stateDir, "sidecar.json");
  const options = { ...place, gates, intervalMs: 0, outlivesSignal: false, stateFile, client, clock, log };
  const running = runSidecar(options, stop.signal, new AbortController().signal);
  running.catch(port.reject);
  const session = connect(`http://127.0.0.1:${await port.promise}`).on("error", () => {});
  onTestFinished(() => session.destroy());
  const roster = { list: { name: "players", values: ["ana"] }, updateMask: { paths: ["values"] } };
  const body = toBinary(UpdateListRequestSchema, create(UpdateListRequestSchema, roster));
  const call = session
    .request({ ":method": "POST", ":path": "/agones.dev.sdk.beta.SDK/UpdateList", "content-type": "application/grpc" })
    .end(Buffer.from([0, 0, 0, 0, body.length, ...body]));
  await node.during(once(call.resume(), "close"));
  await clock.advance(20_000);
  expect(await warnings(node)).toEqual([]);
  await client.update(GAMESERVERS, endedBy(await node.get("game"), "Shutdown", "ClaimTimeout"));
  await clock.advance(0);
  stop.abort();
  await node.during(running, 50);
  expect(await warnings(node)).toEqual([expect.stringMatching(/^Warning UpdateList .* at the claim timeout/)]);
});
