import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonPatchOperation } from "#api/meta/patch/json-patch.ts";
import { annotationsForGame } from "#rules/match/game-view.ts";
import { exampleGameServer } from "./example-game-server.ts";
import { LocalGameServer } from "./local-game-server.ts";

function open() {
  const server = new LocalGameServer(exampleGameServer({ now: 0, gates: featureGates() }));
  const versions: (string | undefined)[] = [];
  server.subscribe("", "", (seen) => versions.push(seen?.metadata.resourceVersion));
  const patch = (...operations: readonly JsonPatchOperation[]) =>
    server.patch(GAMESERVERS, "default", "local", { type: "json", operations });
  return { server, versions, patch };
}

const state = (value: string): JsonPatchOperation => ({ op: "replace", path: "/status/state", value });

test("RequestReady becomes Ready at once, and other states are stored as given", async () => {
  const { server, patch } = open();
  expect((await patch(state("Allocated"))).status?.state).toBe("Allocated");
  expect((await patch(state("RequestReady"))).status?.state).toBe("Ready");
  expect(server.current.status?.state).toBe("Ready");
});

test("each write publishes a new version, and only status changes raise the generation", async () => {
  const { server, versions, patch } = open();
  await patch(state("Allocated"));
  await patch({ op: "add", path: "/metadata/labels/a", value: "1" });
  expect(versions).toEqual(["v2", "v3"]);
  expect(server.current.metadata.generation).toBe(2);
});

test("a patch whose test fails changes nothing", async () => {
  const { server, versions, patch } = open();
  const stale: JsonPatchOperation = { op: "test", path: "/metadata/resourceVersion", value: "v0" };
  await expect(patch(stale, state("Shutdown"))).rejects.toMatchObject({ code: "Conflict" });
  expect(server.current.status?.state).toBe("Ready");
  expect(versions).toEqual([]);
});

test("the game does not see the sdk-write annotation", async () => {
  const { server, patch } = open();
  await patch({ op: "add", path: "/metadata/annotations/stadion.dev~1sdk-write", value: "life.1" }, state("Allocated"));
  expect(annotationsForGame(server.current)).toEqual({ annotation: "true" });
});

test("replace swaps the object but keeps its UID", () => {
  const { server, versions } = open();
  server.replace({ ...server.current, metadata: { name: "other", uid: "another" }, status: {} });
  expect(server.current).toMatchObject({ metadata: { name: "other", uid: "1234", resourceVersion: "v2" }, status: {} });
  expect(versions).toEqual(["v2"]);
});
