/** A Wasm module and the hash that its policy names. */
import { createHash } from "node:crypto";
import type { WasmPolicy } from "#api/autoscaling/policy.ts";

/** The module does not match the policy's hash. */
export class WasmHashError extends Error {
  override readonly name = "WasmHashError";
  readonly code = "WasmHashMismatch";
}

/** SHA-256 of a module, in lower-case hexadecimal. */
export const wasmHash = (module: Uint8Array): string => createHash("sha256").update(module).digest("hex");

/** Throws `WasmHashError` if the policy has a hash and the module's differs, ignoring case. */
export function checkWasmHash({ hash }: Pick<WasmPolicy, "hash">, module: Uint8Array): void {
  if (!hash) return;
  const found = wasmHash(module);
  if (found !== hash.toLowerCase()) {
    throw new WasmHashError(`hash mismatch for module 'main': expected ${hash.toLowerCase()}, found ${found}`);
  }
}
