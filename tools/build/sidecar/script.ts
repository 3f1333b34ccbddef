/** Runs the sidecar's script, from its V8 code cache if that fits. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import type { EarlySdkPorts } from "#sdkserver/listeners.ts";
import type * as program from "../../../src/bin/wiring/sdk-server-program.ts";
import { SIDECAR_FILES } from "./command.ts";

/** The modules that every sidecar uses. They are loaded before the flags change, while their own bytecode is still valid. */
const BUILT_INS = ["cluster", "dns", "http", "http2", "https", "timers/promises"];

/**
 * V8 reads these flags whenever it compiles or collects, so they can change after start-up. `--regexp-interpret-all` cannot: V8 then
 * aborts on a pattern that already has machine code.
 */
const V8_FLAGS = [
  // Machine code would cost memory, and at start-up more time than it saves.
  "--no-turbofan",
  "--no-maglev",
  "--no-sparkplug",
  // Optimizing the IPv6 pattern of Node.js takes several milliseconds.
  "--no-regexp-optimization",
  "--no-regexp-peephole-optimization",
  // Keep the heap small, and keep little of the functions that run only at start-up.
  "--optimize-for-size",
  "--invocation-count-for-feedback-allocation=100",
  "--bytecode-old-age=2",
];

const DIGEST_BYTES = 32;

/** V8 checks its version and flags, but not the source text or the integrity of the cache. */
const digestOf = (source: Buffer, bytecode: Buffer): Buffer =>
  createHash("sha256").update(process.arch).update(source).update(bytecode).digest();

/** `require` resolves the script's imports. */
export function runScript(folder: string, require: (id: string) => unknown, early?: EarlySdkPorts): Script {
  for (const name of BUILT_INS) process.getBuiltinModule(name);
  setFlagsFromString(V8_FLAGS.join(" "));
  const filename = join(folder, SIDECAR_FILES.script);
  const source = readFileSync(filename);
  const script = new Script(source.toString(), { filename, cachedData: readCache(folder, source) });
  const module = { exports: {} as typeof program };
  script.runInThisContext()(require, module);
  module.exports.runSdkServer(early);
  return script;
}

function readCache(folder: string, source: Buffer): Buffer | undefined {
  try {
    const file = readFileSync(join(folder, SIDECAR_FILES.cache));
    const bytecode = file.subarray(DIGEST_BYTES);
    return digestOf(source, bytecode).equals(file.subarray(0, DIGEST_BYTES)) ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

/** The content of a cache file with every function of `script` that has run so far. */
export function cacheOf(folder: string, script: Script): Buffer {
  const bytecode = script.createCachedData();
  return Buffer.concat([digestOf(readFileSync(join(folder, SIDECAR_FILES.script)), bytecode), bytecode]);
}
