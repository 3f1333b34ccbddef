/**
 * Releases of games that call `Ready()` after each match, while the next request already waits for a server.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { inState, versionOf } from "#tests/controller-harness/arena.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";

const NO_SAFEGUARDS = { metadata: { annotations: { "stadion.dev/safeguards": "false" } } };
const SAVES = { metadata: { annotations: { "stadion.dev/always-wait-for-exit": "true" } } };

/** A fleet whose servers are all in matches. */
async function full(replicas: number, change: JsonObject = {}, gates = {}) {
  const { world, traffic } = await fixed(replicas, { matchMs: 1e10, gates: featureGates(gates) });
  const patch = (patch: JsonObject) => world.api.client.patch(FLEETS, "default", "arena", { type: "merge", patch });
  await patch(change);
  for (let match = 0; match < replicas; match++) await traffic.request();
  /** Ends a match of `version` while a request waits. Returns the version that the request gets. */
  const next = async (version: string): Promise<string | undefined> => {
    const [ending] = inState(await world.servers(), "Allocated").filter((server) => versionOf(server) === version);
    const result = world.request("arena", { waitSeconds: 10 });
    await traffic.idle(500);
    if (ending) await world.nodes.setState(ending, "RequestReady");
    await traffic.idle(11_000, 1000);
    const response = await result;
    return response.state === "Allocated" ? versionOf(response.gameServer) : undefined;
  };
  /** Releases `version`, and fills every Ready server with a match. */
  const release = async (version: string) => {
    await traffic.release(version);
    await traffic.idle(40_000, 2000);
    while ((await traffic.ready()).length > 0) await traffic.request();
    return (await traffic.rollout()).phase;
  };
  return { world, traffic, patch, next, release };
}

test.each<[string, ...Parameters<typeof full>]>([
  ["a fleet of one with a save", 1, SAVES],
  ["Recreate", 2, { spec: { strategy: { type: "Recreate", rollingUpdate: null } } }],
  ["no safeguards", 3, NO_SAFEGUARDS],
])("a complete release gives the next request the new build: %s", { tags: "main" }, async (_, ...options) => {
  const { next, release } = await full(...options);
  expect(await release("good2")).toBe("Complete");
  expect(await next("good")).toBe("good2");
});

test.each([true, false])(
  "a rolling update replaces every old server (RollingUpdateFix %s)",
  async (RollingUpdateFix) => {
    const { world, next, release } = await full(3, {}, { RollingUpdateFix });
    expect(await release("good2")).toBe("Complete");
    expect([await next("good"), await next("good"), await next("good")]).not.toContain("good");
    expect((await world.servers()).map(versionOf)).toEqual(["good2", "good2", "good2"]);
  },
);

test("the stable revision takes the next request while the release is blocked", async () => {
  const { next, release } = await full(2);
  expect(await release("exits")).toBe("Blocked");
  expect([await next("good"), await next("good")]).toEqual(["good", "good"]);
});

test("the stable revision takes the next request while the release is on probation", async () => {
  const { traffic, next } = await full(2);
  await traffic.release("good2");
  await traffic.idle(5000);
  await traffic.request();
  expect((await traffic.rollout()).reason).toBe("Verifying");
  expect(await next("good")).toBe("good");
});

test("after an undo, a server of the restored revision takes the next request", async () => {
  const { world, traffic, next, release } = await full(1, SAVES);
  const uids = async () => (await world.servers()).map(({ metadata }) => metadata.uid);
  const before = await uids();
  await release("good2");
  await traffic.release("good");
  await traffic.idle(2000);
  expect([await next("good"), await uids()]).toEqual(["good", before]);
});

test("a fleet that is scaled to zero starts no more matches, until it grows again", async () => {
  const { world, traffic, patch, next } = await full(2);
  await patch({ spec: { replicas: 0 } });
  await traffic.idle(2000);
  expect(await next("good")).toBeUndefined();
  await patch({ spec: { replicas: 1 } });
  await traffic.idle(2000);
  const [server] = await world.servers();
  expect(await next("good")).toBe("good");
  expect((await world.servers()).map(({ metadata }) => metadata.uid)).toEqual([server?.metadata.uid]);
});
