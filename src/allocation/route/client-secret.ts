/** The Secret with which a policy connects to its cluster. Errors have Agones' texts where it has one. */
import { createSecureContext, type SecureContext } from "node:tls";
import { isToken } from "#api/allocation/token.ts";
import { SECRETS, type Secret } from "#api/core/resources.ts";
import { isForbidden } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Reader } from "#kube/client.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { badPolicy } from "../failure.ts";
import { cachedList } from "./cached-list.ts";

const SECRET_ACCESS_HINT =
  "; add the namespace to the Helm value gameservers.namespaces, or set stadion.allocator.clusterWideSecrets";

/** Rejects with `Refusal` if the policy is wrong, and with another error if the API server fails. */
export type SecretReader = (namespace: string, name: string) => Promise<Secret>;

/** `reserved` has the `namespace/name` of Secrets that policies may not use. */
export function secretReader(client: Reader, clock: Clock, reserved: readonly string[] = []): SecretReader {
  const list = cachedList(client, SECRETS, clock);
  return async (namespace, name) => {
    if (!name)
      throw badPolicy("spec.connectionInfo.secretName is missing: a policy with allocationEndpoints needs one");
    if (reserved.includes(`${namespace}/${name}`))
      throw badPolicy(`secret ${name} holds a key of this installation and cannot be used as a client certificate`);
    const [secret] = await list(namespace, name).catch((error: unknown) => {
      throw isForbidden(error) ? badPolicy(messageOf(error) + SECRET_ACCESS_HINT) : error;
    });
    if (!secret) throw badPolicy(`secret ${JSON.stringify(name)} not found`);
    return secret;
  };
}

const decode = (base64 = ""): string => Buffer.from(base64, "base64").toString();

/**
 * Only Stadion's own tokens are sent. Other Secrets have a `token` too, such as a service account's, and a policy's author chooses
 * where it goes.
 */
export function clientToken({ data = {} }: Secret): string | undefined {
  const token = decode(data.token).trim();
  return isToken(token) ? token : undefined;
}

/** Trusts `serverCa` and the Secret's `ca.crt`, or the system's roots without either. Throws `Refusal`. */
export function clientContext(secret: Secret, serverCa = ""): SecureContext {
  const {
    metadata: { name },
    data = {},
  } = secret;
  const [cert, key] = [decode(data["tls.crt"]), decode(data["tls.key"])];
  if (Object.keys(data).length === 0) throw badPolicy(`secret ${name} does not have data`);
  const hasPair = Boolean(cert && key);
  if (!hasPair && !clientToken(secret))
    throw badPolicy(
      data.token
        ? `the token in secret ${name} must be one that "stadion token create" printed`
        : `missing client certificate key pair in secret ${name}`,
    );
  const fromPolicy = parseCertificates(decode(serverCa));
  if (serverCa && fromPolicy.length === 0) throw badPolicy("only PEM format is accepted for server CA");
  const ca = [...fromPolicy, ...parseCertificates(decode(data["ca.crt"]))].map(String);
  try {
    return createSecureContext({
      ...(hasPair && { cert, key }),
      ...((serverCa || data["ca.crt"]) && { ca, allowPartialTrustChain: true }),
    });
  } catch (error) {
    throw badPolicy(`invalid client certificate key pair in secret ${name}: ${messageOf(error)}`);
  }
}

/** Says so if the client certificate has expired. A server does not tell why it refuses one, and one without mTLS accepts it. */
export function expiryOf({ metadata: { name }, data = {} }: Secret, now: number): string | undefined {
  const validTo = parseCertificates(decode(data["tls.crt"]))[0]?.validToDate.getTime() ?? now;
  return validTo < now ? `the client certificate in secret ${name} expired at ${timeText(validTo)}` : undefined;
}
