import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { FLEETS } from "#api/agones/resources.ts";
import { offlineAdmission } from "#local/offline-admission.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";

/** Has a number in each kind of quantity. */
const POD = `{ spec: {
  containers: [{ name: game, image: game, resources: { requests: { cpu: 0.5 }, limits: { cpu: 2, memory: 1000000 } } }],
  volumes: [{ name: scratch, emptyDir: { sizeLimit: 4096 } }] } }`;

function manifest(kind: string, { metadata = "", server = "" }): string {
  const spec = `{ ${server} template: ${POD} }`;
  return `{ apiVersion: agones.dev/v1, kind: ${kind}, metadata: { ${metadata} name: arena },
    spec: ${kind === "GameServer" ? spec : `{ replicas: 1, template: { spec: ${spec} } }`} }`;
}

const WRONG_TYPE = { server: "health: { periodSeconds: often }," };

describe.each(["GameServer", "GameServerSet", "Fleet"])("a %s with numbers as quantities", (kind) => {
  test.each([
    ["an annotation without a value", { metadata: "annotations: { description: }," }, "description"],
    ["a number as a label", { metadata: "labels: { tier: 1 }," }, "tier"],
    ["a wrong type in its spec", WRONG_TYPE, "periodSeconds"],
  ])("and %s gets only that error", async (_, mistake, field) => {
    const { run, dataDir } = await openCommandLine();
    const file = join(dataDir, "arena.yaml");
    writeFileSync(file, manifest(kind, mistake));
    const { code, err } = await run(["apply", "--dry-run", "-f", file]);
    expect(code).toBe(1);
    expect(err.match(/\S+(?=: expected )/g), err).toEqual([expect.stringContaining(field)]);
  });
});

test("without a cluster, a wrong type is also the only error", () => {
  const admit = offlineAdmission("0.0.0", 0);
  expect(() => admit(FLEETS, parse(manifest("Fleet", {})))).not.toThrow();
  const causes = [{ field: "spec.template.spec.health.periodSeconds" }].map((cause) => expect.objectContaining(cause));
  expect(() => admit(FLEETS, parse(manifest("Fleet", WRONG_TYPE)))).toThrow(
    expect.objectContaining({ status: expect.objectContaining({ details: expect.objectContaining({ causes }) }) }),
  );
});
