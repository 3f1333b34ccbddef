import { expect, test } from "vitest";
import { kubernetesWarnings } from "./kubernetes-warnings.ts";

const reuse = { maxMatches: 2 };

test.each<[object, object, string[], Record<string, string>?]>([
  [{}, {}, []],
  [{ reuse }, {}, ["containers[0].command"]],
  [{ reuse }, { image: "stadion.local/arena:1" }, []],
  [{ reuse }, { command: ["./game", "$(PORT)"] }, []],
  [{}, { args: ["$(PORT)"] }, ["would not be replaced"]],
  [{}, { args: ["$$(PORT)"] }, []],
  [{}, { args: ["$(PORT)"], env: [{ name: "PORT", value: "7654" }] }, ["env PORT"]],
  [{}, {}, ["nodeSdkServer.enabled"], { "stadion.dev/sdk-server": "node" }],
])("%j with the container %j warns of %j", (fields, container, expected, annotations = {}) => {
  const template = { spec: { containers: [{ name: "game", image: "a:1", ...container }] } };
  const spec = { ports: [{ containerPort: 7654 }], template, ...fields };
  expect(kubernetesWarnings({ metadata: { annotations }, spec }, "spec.template")).toEqual(
    expected.map((text) => expect.stringContaining(text)),
  );
});
