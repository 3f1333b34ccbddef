/** Creates and copies the bearer tokens of the allocator service. */
import { randomBytes } from "node:crypto";
import { ALLOCATORTOKENS, type AllocatorToken, TOKEN_PREFIX, type TokenPermission } from "#api/allocation/token.ts";
import { isAlreadyExists, unlessDeleted } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client, Writer } from "#kube/client.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import { StadionError } from "./errors.ts";

/** Returns the token, of which the cluster gets only the hash. `expiresAt` is in milliseconds since the epoch. */
export async function createToken(
  client: Pick<Writer, "create">,
  name: string,
  namespaces: readonly string[],
  expiresAt?: number,
  permissions: readonly TokenPermission[] = [],
): Promise<string> {
  const token = TOKEN_PREFIX + randomBytes(32).toString("hex");
  const { group, version, kind } = ALLOCATORTOKENS;
  const spec = {
    sha256: tokenHash(token),
    namespaces: [...new Set(namespaces)],
    ...(permissions.length > 0 && { permissions: [...new Set(permissions)] }),
    ...(expiresAt !== undefined && { expiresAt: timeText(Math.ceil(expiresAt / 1000) * 1000) }),
  };
  await client
    .create(ALLOCATORTOKENS, { apiVersion: `${group}/${version}`, kind, metadata: { name }, spec })
    .catch((cause: unknown) => {
      if (!isAlreadyExists(cause)) throw cause;
      throw new StadionError("Refused", `a token named ${name} exists: choose another name, or revoke it first`, {
        cause,
      });
    });
  return token;
}

/** Gives another cluster the token's hash, namespaces, permissions and expiry. It never replaces a different token. */
export async function copyToken(
  { apiVersion, kind, metadata: { name = "" }, spec }: AllocatorToken,
  target: Client,
): Promise<"copied" | "updated"> {
  const existing = await unlessDeleted(target.get(ALLOCATORTOKENS, "", name));
  if (existing && existing.spec.sha256 !== spec.sha256)
    throw new StadionError("Refused", `the other cluster has a different token named ${name}: revoke it there first`);
  await (existing
    ? target.update(ALLOCATORTOKENS, { ...existing, spec })
    : target.create(ALLOCATORTOKENS, { apiVersion, kind, metadata: { name }, spec }));
  return existing ? "updated" : "copied";
}
