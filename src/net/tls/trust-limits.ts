/** Chooses the client certificates to trust, so that no file can make the handshake fail for the clients of another. */
import type { X509Certificate } from "node:crypto";
import type { Logger } from "#runtime/logger.ts";
import { namesOf, parseCertificates } from "./pem.ts";
import { isSelfSigned } from "./trust-anchors.ts";

/** For each key of a game namespace's Secret. The chart's template `stadion.checkedPem` has the first two as well. */
export const KEY_LIMITS = { bytes: 8192, certificates: 4, nameBytes: 512 };
/** A namespace's file joins its current, next and previous certificates, and any from the chart's values. */
export const KEYS_PER_FILE = 4;
/** The files that the chart and its Job copy from game namespaces. */
const NAMESPACE_FILE = /^(allocator-client|handed-over)\..+\.crt$/;

/** The handshake lists the name of every trusted certificate, in a message of at most 64 KiB. */
export const MAX_NAMES_BYTES = 64_000;
/** Java's clients accept only 32 KiB. Namespaces that need more than generated certificates do cannot take the list near that. */
export const LARGE_NAMESPACE = { aboveBytes: 256, maxNamesBytes: 24_000 };

export interface Violation {
  readonly rule: string;
  readonly value: number;
}

export interface TrustList {
  /** From the administrator. */
  readonly certificates: readonly X509Certificate[];
  readonly fromNamespaces: readonly X509Certificate[];
}

/** The certificates in `keys` keys of a game namespace's Secret, or the first rule that they break. */
export function checkNamespaceCertificates(pem: string, keys = 1): X509Certificate[] | Violation {
  const [maxBytes, maxCount] = [KEY_LIMITS.bytes * keys, KEY_LIMITS.certificates * keys];
  if (pem.length > maxBytes) return { rule: `must be at most ${maxBytes} bytes`, value: pem.length };
  const count = pem.split("-----BEGIN CERTIFICATE-----").length - 1;
  if (count < 1 || count > maxCount) return { rule: `must hold 1 to ${maxCount} PEM certificates`, value: count };
  const certificates = parseCertificates(pem);
  if (certificates.length < count)
    return { rule: "must hold no unreadable certificates", value: count - certificates.length };
  const longest = Math.max(...certificates.flatMap((each) => Object.values(namesOf(each)).map(({ length }) => length)));
  if (longest > KEY_LIMITS.nameBytes)
    return { rule: `a subject or issuer must be at most ${KEY_LIMITS.nameBytes} bytes`, value: longest };
  return certificates;
}

/** The bytes that certificates add to the handshake, by what each name belongs to. Many certificates may share an issuer. */
function announcedNames(certificates: readonly X509Certificate[]): Map<string, number> {
  const names = new Map<string, number>();
  for (const certificate of certificates) {
    const { subject, issuer } = namesOf(certificate);
    names.set(certificate.fingerprint256, subject.length + 2);
    if (!isSelfSigned(certificate)) names.set(issuer.toString("hex"), issuer.length + 2);
  }
  return names;
}

const sum = (sizes: Iterable<number>): number => Iterator.from(sizes).reduce((total, size) => total + size, 0);

function readEntry(file: string, pem: string, log: Logger) {
  const isNamespace = NAMESPACE_FILE.test(file);
  const certificates = isNamespace ? checkNamespaceCertificates(pem, KEYS_PER_FILE) : parseCertificates(pem);
  if ("rule" in certificates || certificates.length === 0) {
    const violation = "rule" in certificates ? certificates : { rule: "must hold a PEM certificate", value: 0 };
    log.warn({ file, ...violation }, "skipping client CA file");
    return [];
  }
  const names = announcedNames(certificates);
  const bytes = sum(names.values());
  const limit = isNamespace && bytes > LARGE_NAMESPACE.aboveBytes ? LARGE_NAMESPACE.maxNamesBytes : MAX_NAMES_BYTES;
  return [{ file, isNamespace, certificates, names, bytes, limit }];
}

/**
 * A certificate that is in no file is never trusted. Those in `previous` that are still in one stay trusted, and the other files
 * are added, smallest first, while the handshake has room. Logs each file that is left out.
 */
export function chooseTrusted(
  files: ReadonlyMap<string, string>,
  previous: readonly X509Certificate[],
  log: Logger,
): TrustList {
  const entries = [...files].flatMap(([file, pem]) => readEntry(file, pem, log));
  const before = new Set(previous.map(({ fingerprint256 }) => fingerprint256));
  const listed = entries.flatMap(({ certificates }) => certificates);
  const announced = announcedNames(listed.filter(({ fingerprint256 }) => before.has(fingerprint256)));
  let total = sum(announced.values());
  for (const { file, names, limit } of entries.toSorted((a, b) => b.limit - a.limit || a.bytes - b.bytes)) {
    const added = [...names].filter(([key]) => !announced.has(key));
    const value = total + sum(added.map(([, size]) => size));
    if (value > limit && added.length > 0) {
      const rule = `the names of all trusted certificates must be at most ${limit} bytes`;
      log.error({ file, rule, value }, "not trusting the new certificates of a client CA file");
      continue;
    }
    for (const [key, size] of added) announced.set(key, size);
    total = value;
  }
  // Each certificate counts once, and as the administrator's if both have it.
  const take = (fromNamespaces: boolean): X509Certificate[] =>
    entries
      .flatMap(({ isNamespace, certificates }) => (isNamespace === fromNamespaces ? certificates : []))
      .filter(({ fingerprint256 }) => announced.delete(fingerprint256));
  return { certificates: take(false), fromNamespaces: take(true) };
}
