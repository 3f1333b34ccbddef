import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { memoryWarnings } from "./game-options.ts";

test.for([
  ["2048Mi", "2Gi", "128Mi"],
  ["0.5Gi", "512Mi", "128Mi"],
  ["100M", "100M", "100M"],
])("--memory %s is the limit %s, with a request of %s", async ([size, limit, request]) => {
  const { out } = await startCommand(`init -f - --memory ${size}`).ended;
  expect(parseAllDocuments(out)[0]?.toJS().spec.template.spec.template).toMatchObject({
    metadata: { annotations: { "stadion.dev/enforce-memory-limit": "true" } },
    spec: { containers: [{ resources: { limits: { memory: limit }, requests: { memory: request } } }] },
  });
});

test.for(["512m", "512", "0", "2GB", "1Ei"])("--memory %s is refused", async (size) => {
  const { code, err } = await startCommand(`init -f - --memory ${size}`).ended;
  expect([code, err]).toEqual([2, expect.stringContaining("such as 512Mi")]);
});

test("--memory warns where it has no effect", () => {
  expect(memoryWarnings({ memory: "1Gi" }, "linux")).toEqual([]);
  expect(memoryWarnings({ memory: "1Gi" }, "darwin")).toEqual([expect.stringContaining("no effect")]);
});
