import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { attempt } from "#api/meta/attempt.ts";
import { CERTIFICATE, namesOf, parseCertificates } from "./pem.ts";
import { placeholderNamed } from "./x509.ts";

/** DER for `SEQUENCE { SEQUENCE { id-kp-clientAuth } }`: what `openssl x509 -addtrust clientAuth` appends to a certificate. */
const TRUSTED_FOR_CLIENT_AUTH = Buffer.from("300c300a06082b06010505070302", "hex");
/** The extended key usages `clientAuth` and `anyExtendedKeyUsage`. */
const CLIENT_USAGES = ["1.3.6.1.5.5.7.3.2", "2.5.29.37.0"];
/** The name of a certificate that the chart or its Job generated for a game namespace. */
const GENERATED_SUBJECT = /^CN=allocator-client-(ca-)?[0-9a-f-]{36}$/;
/** What DER adds to the text `CN=…`. */
const COMMON_NAME_OVERHEAD = 10;
/** The most certificates of a client that are followed towards an isolated one. */
export const MAX_CHAIN_LENGTH = 4;

/**
 * Converts a PEM bundle into the `ca` option of a TLS server, so that intermediate CAs are trusted as well as roots.
 * Node's servers ignore `allowPartialTrustChain`, but accept OpenSSL's `TRUSTED CERTIFICATE` format.
 */
export function clientTrustAnchors(bundle: string): string[] {
  return [...bundle.matchAll(CERTIFICATE)].map(([, base64 = ""]) => {
    const der = Buffer.concat([Buffer.from(base64, "base64"), TRUSTED_FOR_CLIENT_AUTH]);
    const lines = der.toString("base64").replace(/.{1,64}/g, "$&\n");
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
  });
}

/**
 * The CAs and individual certificates that a server trusts. With none, every client is refused.
 *
 * OpenSSL finds an issuer by name and tries only one, also for the server's own chain. A game namespace could therefore hide any CA
 * by copying its name. So its certificates are isolated: kept from OpenSSL and checked here, unless their names are generated and
 * unique.
 */
export class ClientTrust {
  readonly certificates: readonly X509Certificate[];
  /** The server's `ca` option. */
  readonly ca: readonly string[];
  /** Fingerprints of the certificates that are not self-signed. OpenSSL refuses such a client unless it also trusts the issuer. */
  readonly #pinned: ReadonlySet<string>;
  readonly #isolated: readonly X509Certificate[];

  private constructor(
    certificates: readonly X509Certificate[],
    ca: readonly string[],
    pinned: readonly X509Certificate[],
    isolated: readonly X509Certificate[],
  ) {
    this.certificates = certificates;
    this.ca = ca;
    this.#pinned = new Set(pinned.map(({ fingerprint256 }) => fingerprint256));
    this.#isolated = isolated;
  }

  static async of(
    own: readonly X509Certificate[],
    fromNamespaces: readonly X509Certificate[] = [],
  ): Promise<ClientTrust> {
    const all = [...own, ...fromNamespaces];
    const bySubject = Map.groupBy(all, ({ subject }) => subject);
    const isolated = fromNamespaces.filter(
      (each) => !looksGenerated(each) || bySubject.get(each.subject)?.length !== 1,
    );
    const pinned = all.filter((each) => !isSelfSigned(each));
    // Node announces the subjects in `ca`, and Go and Java send a certificate only if its issuer is among them. OpenSSL's
    // option to announce no names sends an empty extension in TLS 1.3, which the protocol forbids.
    const names = [...pinned.map((each) => namesOf(each).issuer), ...isolated.map((each) => namesOf(each).subject)];
    const anchors = all.filter((each) => !isolated.includes(each));
    return new ClientTrust(
      all,
      [...clientTrustAnchors(anchors.join("")), ...(await placeholders(names))],
      pinned,
      isolated,
    );
  }

  /** Whether every client that OpenSSL cannot verify is to be refused. */
  get reliesOnOpenSsl(): boolean {
    return this.#pinned.size === 0 && this.#isolated.length === 0;
  }

  /** Whether the client's certificate is verified or pinned, and is valid for client use at `now`. */
  accepts(socket: TLSSocket, now: number): boolean {
    const certificate = socket.getPeerX509Certificate();
    // OpenSSL skips the check of the usage when the certificate is itself an anchor.
    if (!certificate || !isForClients(certificate)) return false;
    if (socket.authorized) return true;
    if (this.#pinned.has(certificate.fingerprint256)) return isValidAt(certificate, now);
    return chainsTo(this.#isolated, certificate, now);
  }

  /** The certificates that `next` no longer trusts. */
  removedIn(next: ClientTrust): X509Certificate[] {
    const kept = new Set(next.certificates.map(({ fingerprint256 }) => fingerprint256));
    return this.certificates.filter(({ fingerprint256 }) => !kept.has(fingerprint256));
  }
}

/**
 * Whether an accepted client may owe its acceptance to one of `anchors`. A verified chain ends at the first anchor, which is
 * therefore a certificate that the client sent, or the signer of one.
 */
export function reliesOn(socket: TLSSocket, anchors: readonly X509Certificate[]): boolean {
  if (anchors.length === 0) return false;
  // `issuerCertificate` is simply the next certificate that the client sent.
  for (let sent = socket.getPeerX509Certificate(); sent; sent = sent.issuerCertificate) {
    for (const anchor of anchors)
      if (sent.raw.equals(anchor.raw) || (sent.checkIssued(anchor) && isSignedBy(sent, anchor) !== false)) return true;
  }
  return false;
}

/** Whether `client` is one of `anchors`, or the certificates that were sent with it lead to one. */
function chainsTo(anchors: readonly X509Certificate[], client: X509Certificate, now: number): boolean {
  const hasIssued = (issuer: X509Certificate, certificate: X509Certificate): boolean =>
    certificate.checkIssued(issuer) && issuer.ca && isValidAt(issuer, now) && isSignedBy(certificate, issuer) === true;
  if (anchors.length === 0 || !isValidAt(client, now)) return false;
  let sent = client;
  for (let length = 1; length <= MAX_CHAIN_LENGTH; length++) {
    if (anchors.some((anchor) => anchor.raw.equals(sent.raw) || hasIssued(anchor, sent))) return true;
    const issuer = sent.issuerCertificate;
    if (!issuer || !isForClients(issuer) || !hasIssued(issuer, sent)) return false;
    sent = issuer;
  }
  return false;
}

/** One certificate for each distinct name. A name that cannot be encoded again in as many bytes gets none. */
async function placeholders(names: readonly Buffer[]): Promise<string[]> {
  const created: string[] = [];
  for (const name of new Map(names.map((each) => [each.toString("hex"), each])).values()) {
    const [placeholder] = parseCertificates(await placeholderNamed(name).catch(() => ""));
    if (placeholder && namesOf(placeholder).subject.length <= name.length) created.push(placeholder.toString());
  }
  return created;
}

/** The length rules out other encodings of the name, which some clients cannot parse. */
const looksGenerated = (certificate: X509Certificate): boolean =>
  GENERATED_SUBJECT.test(certificate.subject) &&
  namesOf(certificate).subject.length === certificate.subject.length + COMMON_NAME_OVERHEAD &&
  isSelfSigned(certificate);

const isForClients = ({ keyUsage }: X509Certificate): boolean =>
  !keyUsage || keyUsage.some((usage) => CLIENT_USAGES.includes(usage));

const isValidAt = ({ validFromDate, validToDate }: X509Certificate, now: number): boolean =>
  validFromDate.getTime() <= now && now <= validToDate.getTime();

/** Also true if OpenSSL cannot read the key. */
export const isSelfSigned = (certificate: X509Certificate): boolean => isSignedBy(certificate, certificate) !== false;

/** Undefined if OpenSSL cannot read the signer's key. */
function isSignedBy(certificate: X509Certificate, signer: X509Certificate): boolean | undefined {
  return attempt(() => certificate.verify(signer.publicKey));
}
