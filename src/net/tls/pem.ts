/** Reads certificates, and their names as a TLS handshake carries them. */
import { X509Certificate } from "node:crypto";
import { attempt } from "#api/meta/attempt.ts";

/** A PEM block. The group is its base64 text. */
export const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g;
/** The tag of the optional version field. */
const VERSION = 0xa0;

/** The valid certificates in PEM text. Anything else in it is skipped. */
export function parseCertificates(pem: string): X509Certificate[] {
  return (pem.match(CERTIFICATE) ?? []).flatMap((block) => attempt(() => new X509Certificate(block)) ?? []);
}

/** Splits the content of a DER element into its elements. Throws for BER's indefinite length. */
function elementsOf(der: Buffer = Buffer.alloc(0)): Buffer[] {
  const headerOf = (at: number): { readonly start: number; readonly length: number } => {
    const first = der.readUInt8(at + 1);
    if (first < 0x80) return { start: at + 2, length: first };
    return { start: at + 2 + (first - 0x80), length: der.readUIntBE(at + 2, first - 0x80) };
  };
  const elements: Buffer[] = [];
  for (let at = headerOf(0).start; at < der.length;) {
    const { start, length } = headerOf(at);
    elements.push(der.subarray(at, start + length));
    at = start + length;
  }
  return elements;
}

/**
 * The encoded names, which Node.js gives only as text. If they cannot be found, each is the whole certificate, so that its size is
 * not underestimated.
 */
export function namesOf({ raw }: X509Certificate): { readonly subject: Buffer; readonly issuer: Buffer } {
  try {
    const fields = elementsOf(elementsOf(raw)[0]);
    const [, , issuer = raw, , subject = raw] = fields[0]?.[0] === VERSION ? fields.slice(1) : fields;
    return { subject, issuer };
  } catch {
    return { subject: raw, issuer: raw };
  }
}
