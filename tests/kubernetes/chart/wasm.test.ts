import { expect, test } from "vitest";
import { render } from "./render.ts";

test.for([
  ["3", ["Deployment/agones-allocator", "Deployment/agones-extensions", "Deployment/agones-processor"]],
  // As after an upgrade with --reuse-values.
  ["null", []],
] as const)("wasmCacheSize=%s reaches %j", async ([size, expected]) => {
  const gates = "agones.featureGates=WasmAllocation=true&ProcessorAllocator=true";
  const objects = Object.entries(await render([gates, `agones.allocator.wasmCacheSize=${size}`]));
  const withSize = objects.filter(([, each]) => JSON.stringify(each).includes("WASM_CACHE_SIZE"));
  expect(withSize.map(([name]) => name).sort()).toEqual(expected);
  for (const [, each] of withSize) expect(JSON.stringify(each)).toContain(`"WASM_CACHE_SIZE","value":"${size}"`);
});
