/** Creates the bearer tokens of the allocator service. */
import { randomBytes } from "node:crypto";
import { ALLOCATORTOKENS, TOKEN_PREFIX } from "#api/allocation/token.ts";
import { isAlreadyExists } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Writer } from "#kube/client.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import { StadionError } from "./errors.ts";

/** Returns the token, of which the cluster gets only the hash. `expiresAt` is in milliseconds since the epoch. */
export async function createToken(
  client: Pick<Writer, "create">,
  name: string,
  namespaces: readonly string[],
  expiresAt?: number,
): Promise<string> {
  const token = TOKEN_PREFIX + randomBytes(32).toString("hex");
  const { group, version, kind } = ALLOCATORTOKENS;
  const spec = {
    sha256: tokenHash(token),
    namespaces: [...new Set(namespaces)],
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
