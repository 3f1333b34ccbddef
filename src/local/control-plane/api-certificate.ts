import { createPrivateKey, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { isServiceable, type KeyAndCertificate, selfSignedCertificate } from "#net/tls/self-signed.ts";
import type { Clock } from "#runtime/clock.ts";
import { readPrivateFile, writePrivateFile } from "#runtime/private-file.ts";

/** The API's certificate in a data folder; the kubeconfig hands it to clients. */
export const certificateFile = (dataDir: string): string => join(dataDir, "tls.crt");
const keyFile = (dataDir: string): string => join(dataDir, "tls.key");

/**
 * Loads the API's certificate. Generates a new one if it is missing, invalid, about to expire or lacks an address. Rejects with
 * `ConfigError` if a file cannot be read.
 */
export async function apiCertificate(
  dataDir: string,
  addresses: readonly string[],
  clock: Clock,
): Promise<KeyAndCertificate> {
  const stored = await load(dataDir);
  if (stored && isUsable(stored, addresses, clock)) return stored;
  const made = await selfSignedCertificate({ commonName: "stadion", names: ["localhost"], addresses, clock });
  await writePrivateFile(keyFile(dataDir), made.key);
  await writePrivateFile(certificateFile(dataDir), made.certificate);
  return made;
}

async function load(dataDir: string): Promise<KeyAndCertificate | undefined> {
  const [key, certificate] = await Promise.all([
    readPrivateFile(keyFile(dataDir)),
    readPrivateFile(certificateFile(dataDir)),
  ]);
  return key === undefined || certificate === undefined ? undefined : { key, certificate };
}

/** After a crash, the key and the certificate may not match. */
function isUsable({ key, certificate }: KeyAndCertificate, addresses: readonly string[], clock: Clock): boolean {
  try {
    const parsed = new X509Certificate(certificate);
    return parsed.checkPrivateKey(createPrivateKey(key)) && isServiceable(parsed, addresses, clock);
  } catch {
    return false;
  }
}
