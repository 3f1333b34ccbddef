/** Runs the Argo CD health check as Argo CD does: with the Fleet in `obj`, and no library but `os`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { LuaFactory, LuaLibraries } from "wasmoon";
import { timeText } from "#api/meta/time.ts";
import type { RolloutPhase } from "#rules/fleet/rollout.ts";

const script = readFileSync(join(import.meta.dirname, "../../deploy/argocd/fleet-health.lua"), "utf8");
const factory = new LuaFactory();

async function healthOf(status: object | undefined) {
  const lua = await factory.createEngine({ openStandardLibs: false, enableProxy: false });
  try {
    lua.global.loadLibrary(LuaLibraries.OS);
    await lua.doString(
      "local safe = { time = os.time, date = os.date }; os = nil; require = function() return safe end",
    );
    lua.global.set("obj", { metadata: { generation: 2 }, ...(status && { status }) });
    return await lua.doString(script);
  } finally {
    lua.global.close();
  }
}

const HEALTH: Record<RolloutPhase, string> = {
  Progressing: "Progressing",
  Paused: "Suspended",
  Blocked: "Degraded",
  Aborted: "Degraded",
  Complete: "Healthy",
};

test.for(Object.entries(HEALTH))("maps phase %s to %s and passes on its message", async ([phase, status]) => {
  const rollout = { observedGeneration: 2, phase, message: "why" };
  expect(await healthOf({ rollout })).toEqual({ status, message: "why" });
});

test.for([
  ["no status", undefined],
  ["no rollout status", { readyReplicas: 1 }],
  ["an empty rollout status", { rollout: {} }],
  ["a complete earlier generation", { rollout: { observedGeneration: 1, phase: "Complete" } }],
  ["an aborted earlier generation", { rollout: { observedGeneration: 1, phase: "Aborted" } }],
  ["no phase", { rollout: { observedGeneration: 2 } }],
  ["an unknown phase", { rollout: { observedGeneration: 2, phase: "Other" } }],
] as const)("a fleet with %s is progressing", async ([, status]) => {
  expect(await healthOf(status)).toEqual({ status: "Progressing", message: expect.any(String) });
});

test.for([
  [7, "Progressing"],
  [9, "Degraded"],
] as const)("a rollout that slow servers have blocked for %i minutes is %s", async ([minutes, status]) => {
  const rollout = { observedGeneration: 2, phase: "Blocked", slowSince: timeText(Date.now() - minutes * 60_000) };
  expect(await healthOf({ rollout })).toMatchObject({ status });
});
