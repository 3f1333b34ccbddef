import { createHash } from "node:crypto";
import type { WasmPolicy } from "#api/autoscaling/policy.ts";
import type { PolicyServer } from "./policy-server.ts";

export const MAX_MODULE_BYTES = 64 * 1024 * 1024;

/** Throws as `PolicyServer.request` does, or `WasmHashError`. */
export async function downloadModule(
  server: PolicyServer,
  policy: Pick<WasmPolicy, "hash">,
  signal: AbortSignal,
): Promise<Uint8Array<ArrayBuffer>> {
  const bytes = new Uint8Array(await server.request({ method: "GET", maxBytes: MAX_MODULE_BYTES, signal }));
  checkWasmHash(policy, bytes);
  return bytes;
}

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
