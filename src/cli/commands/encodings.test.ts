/** Every command that reads YAML or JSON refuses a file that is in neither UTF-8 nor UTF-16. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { fleetManifest, openCommandLine, startCommand } from "#tests/cli-harness/command-line.ts";

const AUTOSCALER = {
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name: "arena" },
  spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 9 } } },
};
const ALLOCATION = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", spec: {} };

test.each([
  ["--data-dir DIR apply -f FILE", fleetManifest("other", 1)],
  ["--data-dir DIR delete -f FILE", fleetManifest("arena", 1)],
  ["--data-dir DIR allocate -f FILE", ALLOCATION],
  ["simulate -f FILE --trace TRACE", AUTOSCALER],
  ["migrate check --values FILE", {}],
])("%s", async (command, content) => {
  vi.stubEnv("KUBECONFIG", "/nowhere/kubeconfig");
  onTestFinished(() => void vi.unstubAllEnvs());
  const results = [];
  for (const encoding of ["utf8", "latin1"] as const) {
    const { run, dataDir } = await openCommandLine();
    const write = (name: string, text: string) => {
      writeFileSync(join(dataDir, name), text, encoding);
      return join(dataDir, name);
    };
    await run(["apply", "-f", write("arena.json", JSON.stringify(fleetManifest("arena", 1)))]);
    const files = {
      DIR: dataDir,
      FILE: write("input.yaml", `---\n# château\n${JSON.stringify(content)}`),
      TRACE: write("trace.csv", "time,servers\n2026-01-01T00:00:00Z,1\n2026-01-01T00:10:00Z,2\n"),
    };
    results.push(await startCommand(command.split(" ").map((word) => files[word as "FILE"] ?? word)).ended);
  }
  const [control, result] = results;
  expect(control?.err).not.toContain("UTF-8");
  expect(result?.err).toMatch(/^error: \S+input\.yaml .*save it as UTF-8/m);
  expect(result?.err).not.toContain("teau");
  expect(result).toMatchObject({ code: 1, out: "" });
});
