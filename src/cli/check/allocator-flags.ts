/** The flags with which `stadion check` reaches the allocator service. */
import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import type { AllocatorService } from "#check/allocators.ts";
import { StadionError } from "#operations/errors.ts";
import { explainError } from "#runtime/explain-error.ts";

export interface AllocatorFlags {
  readonly allocator?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly tokenFile?: string;
}

const usage = (message: string): StadionError => new StadionError("Usage", message);

/** Throws `StadionError`. */
export function readAllocatorFlags(flags: AllocatorFlags): AllocatorService | undefined {
  const { allocator, cacert, cert, key, tokenFile } = flags;
  if (allocator === undefined) {
    if (cacert ?? cert ?? key ?? tokenFile) throw usage("--cacert, --cert, --key and --token-file need --allocator");
    return undefined;
  }
  const url = URL.parse(allocator);
  if (!url || !/^https?:$/.test(url.protocol))
    throw usage(`--allocator must be an https:// or http:// URL, not "${allocator}"`);
  if (url.protocol === "http:" && (cacert ?? cert)) throw usage("--cacert and --cert need an https:// URL");
  if (!cert !== !key) throw usage("--cert and --key must be given together");
  const tls = { ca: read("--cacert", cacert), cert: read("--cert", cert), key: read("--key", key) };
  try {
    createSecureContext(tls);
  } catch (error) {
    throw usage(`--cert and --key must be a certificate and its key in PEM: ${explainError(error)}`);
  }
  const token = read("--token-file", tokenFile)?.trim();
  if (token !== undefined && !/^[!-~]+$/.test(token)) throw usage(`--token-file: ${tokenFile} must hold one token`);
  return { url, token, tls };
}

function read(flag: string, file: string | undefined): string | undefined {
  try {
    return file === undefined ? undefined : readFileSync(file, "utf8");
  } catch (error) {
    throw usage(`${flag}: ${explainError(error)}`);
  }
}
