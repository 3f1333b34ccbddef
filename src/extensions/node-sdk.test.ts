import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { createKinds } from "./admission-kinds.ts";

const admission = (kind: string, nodeSdkServer = true) =>
  createKinds({ gates: featureGates(), version: "1", nodeSdkServer }).get(`${kind}.agones.dev`);
const metadata = (mode?: string) => ({
  name: "arena",
  ...(mode !== undefined && { annotations: { [SDK_SERVER_KEY]: mode } }),
});
const server = (mode: string, { hostNetwork = false, podMetadata = {}, sdkServer = {} } = {}): JsonObject => ({
  metadata: metadata(mode),
  spec: {
    container: "game",
    sdkServer,
    template: { metadata: podMetadata, spec: { hostNetwork, containers: [{ name: "game", image: "game" }] } },
  },
});
const owner = (template: JsonObject, mode?: string): JsonObject => ({
  metadata: metadata(mode),
  spec: { replicas: 1, strategy: { type: "Recreate" }, template },
});
const ANNOTATION = `metadata.annotations[${SDK_SERVER_KEY}]`;

test.each([
  ["node mode", true, server("node"), []],
  ["sidecar mode", false, server("sidecar", { hostNetwork: true }), []],
  ["node mode without the DaemonSet", false, server("node"), [ANNOTATION]],
  ["an unknown mode", true, server("Node"), [ANNOTATION]],
  ["host networking", true, server("node", { hostNetwork: true }), ["spec.template.spec.hostNetwork"]],
  [
    "the annotation on the Pod",
    true,
    server("sidecar", { podMetadata: metadata("node") }),
    [`spec.template.${ANNOTATION}`],
  ],
])("validates %s alike in a GameServer, a Fleet and a GameServerSet", (_name, installed, object, fields) => {
  const rejected = (kind: string, json: JsonObject) =>
    admission(kind, installed)
      ?.createErrors(json)
      .map(({ field }) => field);
  expect(rejected("GameServer", object)).toEqual(fields);
  for (const kind of ["Fleet", "GameServerSet"])
    expect(rejected(kind, owner(object))).toEqual(fields.map((field) => `spec.template.${field}`));
});

test("the annotation on a Fleet itself is rejected", () => {
  expect(admission("Fleet")?.createErrors(owner(server("sidecar"), "node"))).toMatchObject([{ field: ANNOTATION }]);
});

test("without the DaemonSet a Fleet cannot opt in, but one that already has can be updated", () => {
  const [fleets, node] = [admission("Fleet", false), owner(server("node"))];
  expect(fleets?.updateErrors(node, owner(server("sidecar")))).toHaveLength(1);
  expect(fleets?.updateErrors(node, node)).toEqual([]);
});

test("a non-default sdkServer port produces a warning in node mode", () => {
  expect(
    admission("GameServer")?.warnings?.(server("node", { sdkServer: { grpcPort: 9000, httpPort: 9358 } })),
  ).toEqual(["spec.sdkServer.grpcPort: has no effect with the node SDK server"]);
});
