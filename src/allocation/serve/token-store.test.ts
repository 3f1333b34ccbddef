import { expect, test } from "vitest";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import type { Client, Reader } from "#kube/client.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import { createToken } from "#operations/tokens.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openTestCluster, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { TokenStore, VERIFY_INTERVAL_MS } from "./token-store.ts";

/** A store that has loaded the tokens `a` and `b`, or the first `count` of them. */
async function open(changes: (client: Client) => Partial<Reader> = () => ({}), count = 2) {
  const { client } = await openTestCluster([]);
  const tokens = [await createToken(client, "a", ["red"])];
  if (count > 1) tokens.push(await createToken(client, "b", ["red", "blue"]));
  const clock = new FakeClock();
  const store = new TokenStore({ ...client, ...changes(client) }, { clock, log });
  runDuringTest(store);
  await store.ready();
  return { client, clock, scopes: () => tokens.map((token) => store.find(tokenHash(token))?.spec.namespaces) };
}

const stalled: Reader["watch"] = async (_, { signal }) => {
  await aborted(signal as AbortSignal);
  throw signal?.reason;
};

test("a revocation and a narrower scope apply although the watch delivers nothing", async () => {
  const { client, clock, scopes } = await open(() => ({ watch: stalled }));
  await client.delete(ALLOCATORTOKENS, "", "a");
  await client.patch(ALLOCATORTOKENS, "", "b", { type: "merge", patch: { spec: { namespaces: ["blue"] } } });
  expect(scopes()).toEqual([["red"], ["red", "blue"]]);
  await clock.advance(VERIFY_INTERVAL_MS);
  await eventually(() => expect(scopes()).toEqual([undefined, ["blue"]]));
});

test("the only token stops working when its hash is replaced, although the watch delivers nothing", async () => {
  const { client, clock, scopes } = await open(() => ({ watch: stalled }), 1);
  await client.patch(ALLOCATORTOKENS, "", "a", { type: "merge", patch: { spec: { sha256: tokenHash("other") } } });
  await clock.advance(VERIFY_INTERVAL_MS);
  await eventually(() => expect(scopes()).toEqual([undefined]));
});

test("a revocation applies after a list that never ends, although the watch delivers nothing", async () => {
  let hangs = false;
  const { client, clock, scopes } = await open((client) => ({
    watch: stalled,
    list: async (resource, options) => {
      if (hangs) await stalled(resource, { ...options, resourceVersion: "" });
      return client.list(resource, options);
    },
  }));
  await client.delete(ALLOCATORTOKENS, "", "a");
  hangs = true;
  await clock.advance(VERIFY_INTERVAL_MS);
  hangs = false;
  expect(scopes()).toEqual([["red"], ["red", "blue"]]);
  await clock.advance(2 * VERIFY_INTERVAL_MS);
  await eventually(() => expect(scopes()).toEqual([undefined, ["red", "blue"]]));
});

test("tokens stay valid while the API server is down", async () => {
  let isDown = false;
  const { clock, scopes } = await open((client) => ({
    watch: () => Promise.reject(new TransportError("connection refused")),
    list: (...call) => (isDown ? Promise.reject(new TransportError("connection refused")) : client.list(...call)),
  }));
  isDown = true;
  await clock.advance(60_000);
  expect(scopes()).toEqual([["red"], ["red", "blue"]]);
});

test("a finalizer does not delay a revocation", async () => {
  const { client, scopes } = await open();
  await client.patch(ALLOCATORTOKENS, "", "a", {
    type: "merge",
    patch: { metadata: { finalizers: ["example.com/x"] } },
  });
  await client.delete(ALLOCATORTOKENS, "", "a");
  await eventually(() => expect(scopes()).toEqual([undefined, ["red", "blue"]]));
});
