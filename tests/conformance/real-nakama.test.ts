/** Plugins in a real Nakama. These tests need root, PostgreSQL's server, and the path of a Nakama 3.40 binary in `NAKAMA`. */
import { join, resolve } from "node:path";
import { describe, expect, inject, test } from "vitest";
import { inOwnNetwork } from "#tests/kubernetes/neighbours/own-network.ts";
import { NAKAMA_ID } from "./nakama.ts";
import { writeGuidePlugin } from "./nakama-guide.ts";
import { buildPlugin, NAKAMA } from "./nakama-programs.ts";
import { isSelected } from "./sdk.ts";
import { BUILD_TIMEOUT_MS, Workspace } from "./workspace.ts";

const { AGONES_EXAMPLE_GAME } = process.env;

async function play(scenario: string, modules: string): Promise<void> {
  const script = [process.execPath, join(import.meta.dirname, "real-nakama.ts"), scenario];
  const game = AGONES_EXAMPLE_GAME ? [resolve(AGONES_EXAMPLE_GAME)] : [];
  const command = inOwnNetwork([...script, inject("runFolder"), modules, ...game]);
  // In a PID namespace, every program ends with the script.
  const unshare = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"] as const;
  const output = await new Workspace(NAKAMA_ID).run([...unshare, ...command], { env: { NAKAMA, NAKAMA_PORT: "7350" } });
  console.log(output);
  expect(output).toMatch(/All steps passed\n$/);
}

describe.runIf(NAKAMA && isSelected(NAKAMA_ID))("a real Nakama", { timeout: 2 * BUILD_TIMEOUT_MS }, () => {
  test("matches players, who join from a list and play", async ({ skip }) => play("example", await buildPlugin(skip)));

  test("runs the guide's snippets", async ({ skip }) =>
    play("guide", await buildPlugin(skip, await writeGuidePlugin())));

  test("hears of twenty ends through faults", async ({ skip }) => play("faults", await buildPlugin(skip)));
});
