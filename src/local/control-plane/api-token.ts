import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { ConfigError } from "#runtime/config.ts";
import { readPrivateFile, writePrivateFile } from "#runtime/private-file.ts";

/** RFC 6750, section 2.1. */
const BEARER = /^[A-Za-z0-9\-._~+/]+=*$/;

/** Loads the API's bearer token, or generates one of 256 random bits. Rejects with `ConfigError` if it is unreadable or invalid. */
export async function apiToken(dataDir: string): Promise<string> {
  const file = join(dataDir, "token");
  const stored = (await readPrivateFile(file))?.trim();
  if (stored && !BEARER.test(stored))
    throw new ConfigError([
      `${file} does not contain a valid token: only letters, digits and -._~+/ are allowed. Delete it to generate a new one at the next start`,
    ]);
  if (stored) return stored;
  const made = randomBytes(32).toString("base64url");
  await writePrivateFile(file, made);
  return made;
}
