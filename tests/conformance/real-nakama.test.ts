/** The example plugin in a real Nakama. It needs root, PostgreSQL's server, and the path of a Nakama 3.40 binary in `NAKAMA`. */
import { join, resolve } from "node:path";
import { expect, inject, test } from "vitest";
import { inOwnNetwork } from "#tests/kubernetes/neighbours/own-network.ts";
import { NAKAMA_ID } from "./nakama.ts";
import { buildPlugin, NAKAMA } from "./nakama-programs.ts";
import { isSelected } from "./sdk.ts";
import { BUILD_TIMEOUT_MS, Workspace } from "./workspace.ts";

const { AGONES_EXAMPLE_GAME } = process.env;

test.runIf(NAKAMA && isSelected(NAKAMA_ID))(
  "players of a real Nakama are matched, join from a list, and play",
  { timeout: 2 * BUILD_TIMEOUT_MS },
  async ({ skip }) => {
    const script = [process.execPath, join(import.meta.dirname, "real-nakama.ts")];
    const game = AGONES_EXAMPLE_GAME ? [resolve(AGONES_EXAMPLE_GAME)] : [];
    const command = inOwnNetwork([...script, inject("runFolder"), await buildPlugin(skip), ...game]);
    // In a PID namespace, every program ends with the script.
    const unshare = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"] as const;
    const output = await new Workspace(NAKAMA_ID).run([...unshare, ...command], { env: { NAKAMA } });
    console.log(output);
    expect(output).toMatch(/All steps passed\n$/);
  },
);
