/**
 * Failures before the first upload. tests/kubernetes/pods/registry.full.test.ts pushes with real builders.
 * @module-tag extra
 */
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "#tests/process-harness/program.ts";

const REGISTRY = "--registry=registry.invalid/games";

test.for([
  { args: ["--registry=studio/games"], error: /--registry .*'studio\/games'.* a host before the path/ },
  { args: [REGISTRY, "--tag=latest"], error: /--tag .*'latest'.* a version/ },
  { args: [REGISTRY, "--tag=1.2.3-rc.1"], error: /--tag .*'1.2.3-rc.1'.* lowercase letters, digits and hyphens/ },
  { args: [REGISTRY], error: /needs Docker with Buildx, or Podman/ },
  { args: [REGISTRY], programs: ["podman"], error: /needs Helm/ },
])("push $args with the programs $programs fails with $error", async ({ args, programs = [], error }) => {
  using bin = mkdtempDisposableSync(join(tmpdir(), "stadion-push-"));
  for (const program of programs) writeFileSync(join(bin.path, program), "#!/bin/sh\n", { mode: 0o755 });
  const script = join(import.meta.dirname, "push.ts");
  const result = await run(process.execPath, [script, ...args], { env: { PATH: bin.path } });
  expect(result).toEqual({ code: 1, out: "", err: expect.stringMatching(error) });
});
