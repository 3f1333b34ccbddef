/** Checks what is copied from a game namespace into the allocator's trust list. Whoever can write Secrets there controls it. */
import { checkNamespaceCertificates } from "#net/tls/trust-limits.ts";
import type { Logger } from "#runtime/logger.ts";
import type { SecretData } from "./renewal.ts";

/** A Secret holds 1 MiB. */
export const MAX_TRUST_LIST_BYTES = 1_000_000;

/** The bytes that each of `count` namespaces may add to a trust list that holds `others`. */
export function namespaceShare(others: SecretData, count: number): number {
  const used = Object.values(others).reduce((total, value) => total + Buffer.byteLength(value, "base64"), 0);
  return Math.floor((MAX_TRUST_LIST_BYTES - used) / count);
}

/** The certificates under `keys`, as one PEM bundle in base64 of at most `share` bytes. Logs each key that it skips. */
export function checkedBundle(
  data: SecretData,
  keys: readonly string[],
  { secret, share, log }: { readonly secret: string; readonly share: number; readonly log: Logger },
): string {
  let bundle = "";
  for (const key of keys.length > 0 ? keys : ["tls.crt"]) {
    const skip = (violation: object): void =>
      log.warn({ secret, key, ...violation }, "Not trusting a client certificate");
    const certificates = checkNamespaceCertificates(atob(data[key] ?? ""));
    if ("rule" in certificates) {
      skip(certificates);
      continue;
    }
    const extended = [bundle, certificates.join("")].filter(Boolean).join("\n");
    if (extended.length <= share) bundle = extended;
    else skip({ rule: `must fit the namespace's share of ${share} bytes`, value: extended.length });
  }
  return btoa(bundle);
}
