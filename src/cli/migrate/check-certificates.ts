/** The check of the certificates that the switch keeps. Only public fields are read. */
import type { X509Certificate } from "node:crypto";
import { isJsonObject } from "#api/meta/json.ts";
import { isBundled } from "#net/tls/agones-certificates.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { type Finding, warning } from "./finding.ts";
import { settingAt } from "./helm-values.ts";
import type { Snapshot } from "./snapshot.ts";

const EXPIRY_NOTICE_MS = 90 * 86_400_000;
const ALLOCATOR_CA = "CN=allocation-ca";

export function* checkCertificates(
  { certificates, values, release, isRendered, namespace }: Snapshot,
  now: number,
): Generator<Finding> {
  for (const { metadata, data } of certificates)
    for (const [key, content] of Object.entries(data ?? {}))
      for (const certificate of parseCertificates(Buffer.from(content ?? "", "base64").toString())) {
        const finding = checkCertificate(
          certificate,
          metadata.name,
          `Secret ${namespace}/${metadata.name}, ${key}`,
          now,
        );
        if (finding) yield finding;
      }
  const provider = settingAt(values, "stadion.certificates.provider") ?? "helm";
  const isAtRisk = isRendered && certificates.length > 0;
  if (isAtRisk && provider === "helm" && generatesKeys(values))
    yield warning(
      "KeysRegenerated",
      "stadion.certificates.provider",
      "Without a Helm release, the helm provider generates new keys on every render, and matchmakers would lose access.",
      "Set it to job, and protect the Secrets before the first sync; see docs/reference/certificates.md.",
    );
  else if (isAtRisk && provider !== "helm" && settingAt(values, "agones.allocator.disableSecretCreation") !== true)
    yield warning(
      "SecretsPruned",
      `Secret ${namespace}/allocator-tls`,
      "With this provider the rendered chart holds no keys, so a sync that prunes would delete the allocator's Secrets, and matchmakers would lose access.",
      "Protect the Secrets before the first sync; see docs/reference/certificates.md.",
    );
  const clientCAs = settingAt(values, "agones.allocator.clientCAs");
  const isIgnoredToday =
    settingAt(release?.values ?? values, "agones.allocator.generateTLS") !== false &&
    settingAt(values, "agones.allocator.disableSecretCreation") !== true;
  if (isIgnoredToday && isJsonObject(clientCAs) && Object.keys(clientCAs).length > 0)
    yield warning(
      "ClientCAsApplied",
      "agones.allocator.clientCAs",
      "Agones ignores these CAs while generateTLS is true. Stadion trusts them, so their clients could allocate.",
      "Remove any that should not be trusted.",
    );
  if (release && provider === "cert-manager")
    yield warning(
      "CertificateProvider",
      "stadion.certificates.provider",
      "cert-manager does not take over the certificates that Agones' release generated, so matchmakers need new ones.",
      "Remove the value, or plan to distribute the new certificates.",
    );
}

/** Whether the chart generates any key that matchmakers depend on. */
function generatesKeys(values: Snapshot["values"]): boolean {
  const allocator = (key: string) => settingAt(values, `agones.allocator.${key}`);
  const isSupplied = allocator("generateTLS") === false && Boolean(allocator("tlsCert"));
  return allocator("disableSecretCreation") !== true && (!isSupplied || allocator("generateClientTLS") !== false);
}

function checkCertificate(
  certificate: X509Certificate,
  secret: string | undefined,
  subject: string,
  now: number,
): Finding | undefined {
  if (isBundled(certificate))
    return secret === "allocator-client-ca"
      ? warning(
          "BundledCertificate",
          subject,
          "This matches Agones' bundled client certificate, whose key is public. Stadion's chart lacks it, so matchmakers that use it lose access.",
          "Give them a certificate of your own before the switch, and add it to agones.allocator.clientCAs.",
        )
      : warning(
          "BundledCertificate",
          subject,
          "This matches a certificate that Agones bundles, whose key is public. The switch keeps it.",
          "Renew the certificates after the switch; see docs/guides/certificates.md.",
        );
  const { validToDate, issuer } = certificate;
  const remaining = validToDate.getTime() - now;
  if (remaining < EXPIRY_NOTICE_MS)
    return warning(
      "CertificateExpiry",
      subject,
      `The certificate ${remaining < 0 ? "expired" : "expires"} on ${validToDate.toISOString().slice(0, 10)}. Unlike Agones' chart, Stadion's does not replace it in an upgrade.`,
      "Renew it, unless cert-manager or another tool does.",
    );
  if (secret !== "allocator-tls" || issuer !== ALLOCATOR_CA || certificate.ca) return undefined;
  return warning(
    "NoCaKey",
    subject,
    "The certificate is kept, but Agones did not store its CA's key. The first change of the allocator's hosts creates a new CA.",
    "Nothing now. After such a change, give matchmakers the new allocator-tls-ca.",
  );
}
