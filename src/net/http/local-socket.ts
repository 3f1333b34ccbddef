/**
 * Local sockets are named by a file path. On Windows, the path stands for a named pipe. A pipe is not protected by the folder's
 * permissions, so requests on it carry the token from the file `token` in that folder.
 */
import { createHash } from "node:crypto";
import { realpathSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { attempt } from "#api/meta/attempt.ts";

export const usesNamedPipes = (): boolean => process.platform === "win32";

/** The address to listen on or connect to. Every spelling of a path gives the same pipe. */
export function socketAddress(path: string): string {
  if (!usesNamedPipes()) return path;
  const folder = createHash("sha256")
    .update(canonical(dirname(path)).toLowerCase())
    .digest("hex");
  return `\\\\.\\pipe\\stadion-${folder.slice(0, 32)}-${basename(path)}`;
}

/** `undefined` for a Unix socket, and if the token cannot be read. */
export async function socketToken(path: string): Promise<string | undefined> {
  if (!usesNamedPipes()) return undefined;
  const text = await readFile(join(dirname(path), "token"), "utf8").catch(() => "");
  return text.trim() || undefined;
}

/** Options for an HTTP transport to the socket. */
export function socketTarget(path: string): { socketPath: string; token?: () => Promise<string | undefined> } {
  return { socketPath: socketAddress(path), ...(usesNamedPipes() && { token: () => socketToken(path) }) };
}

function canonical(folder: string): string {
  return attempt(() => realpathSync.native(folder)) ?? resolve(folder);
}
