/** The example plugin in a real Nakama. It needs root, PostgreSQL's server, and the path of a Nakama 3.40 binary in `NAKAMA`. */
import { join, resolve } from "node:path";
import { expect, inject, test } from "vitest";
import { inOwnNetwork } from "#tests/kubernetes/neighbours/own-network.ts";
import { NAKAMA_EXAMPLE, NAKAMA_ID } from "./nakama.ts";
import { isSelected } from "./sdk.ts";
import { BUILD_TIMEOUT_MS, Workspace } from "./workspace.ts";

const { NAKAMA = "", AGONES_GAME } = process.env;

test.runIf(NAKAMA && isSelected(NAKAMA_ID))(
  "players of a real Nakama are matched, join from a list, and play",
  { timeout: 2 * BUILD_TIMEOUT_MS },
  async ({ skip }) => {
    const [workspace, nakama] = [new Workspace(NAKAMA_ID), resolve(NAKAMA)];
    const builtWith = /go\d\S+/.exec(await workspace.run(["go", "version", nakama]))?.[0];
    const installed = (await workspace.run(["go", "env", "GOVERSION"], { cwd: NAKAMA_EXAMPLE })).trim();
    skip(builtWith !== installed, `Nakama was built with ${builtWith}, so it cannot load a plugin of ${installed}`);
    const plugin = workspace.path("modules", "stadion.so");
    await workspace.run(["go", "build", "-trimpath", "-buildmode=plugin", "-o", plugin], { cwd: NAKAMA_EXAMPLE });

    const script = join(import.meta.dirname, "real-nakama.ts");
    const args = [
      inject("runFolder"),
      nakama,
      workspace.path("modules"),
      ...(AGONES_GAME ? [resolve(AGONES_GAME)] : []),
    ];
    // In a PID namespace, every program ends with the script.
    const contained = [
      "--pid",
      "--fork",
      "--kill-child",
      "--mount-proc",
      ...inOwnNetwork([process.execPath, script, ...args]),
    ];
    const output = await workspace.run(["unshare", ...contained]);
    console.log(output);
    expect(output).toMatch(/All steps passed\n$/);
  },
);
