import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { memoryWarnings } from "./game-options.ts";

test.for([
  ["2048Mi", "2Gi", "128Mi"],
  ["0.5Gi", "512Mi", "128Mi"],
  ["100M", "100M", "100M"],
  ["2G", "2G", "128Mi"],
  ["512m", "512Mi", "128Mi"],
  ...["2g", "2gb", "2GB", "2GiB", "2gi"].map((size) => [size, "2Gi", "128Mi"]),
])("--memory %s is the limit %s, with a request of %s", async ([size, limit, request]) => {
  const { out } = await startCommand(`init -f - --memory ${size}`).ended;
  expect(parseAllDocuments(out)[0]?.toJS().spec.template.spec.template).toMatchObject({
    metadata: { annotations: { "stadion.dev/enforce-memory-limit": "true" } },
    spec: { containers: [{ resources: { limits: { memory: limit }, requests: { memory: request } } }] },
  });
});

test.for(["512", "512k", "0", "2b", "1Ei"])("--memory %s is refused", async (size) => {
  const { code, err } = await startCommand(`init -f - --memory ${size}`).ended;
  expect([code, err]).toEqual([2, expect.stringContaining("such as 512Mi")]);
});

test("a choice is accepted in any letter case", async () => {
  const { out } = await startCommand("init -f - --strategy recreate --protocol tcp").ended;
  expect(parseAllDocuments(out)[0]?.toJS().spec).toMatchObject({
    strategy: { type: "Recreate" },
    template: { spec: { ports: [{ protocol: "TCP" }] } },
  });
});

test("--memory says that the game cannot see its limit, or that it has no effect", () => {
  expect(memoryWarnings({}, "linux")).toEqual([]);
  expect(memoryWarnings({ memory: "2G" }, "linux")).toEqual([expect.stringMatching(/1907 MiB.*heap limit/)]);
  expect(memoryWarnings({ memory: "1Gi" }, "darwin")).toEqual([expect.stringContaining("no effect")]);
});
