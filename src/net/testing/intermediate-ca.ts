import "reflect-metadata";
import { KeyObject } from "node:crypto";
import { BasicConstraintsExtension, SubjectAlternativeNameExtension, X509CertificateGenerator } from "@peculiar/x509";
import type { KeyAndCertificate } from "../tls/self-signed.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/** An intermediate CA whose root is not available, and a certificate for 127.0.0.1 that it issued. */
export async function intermediateCa(): Promise<{ authority: string; client: KeyAndCertificate }> {
  const generate = () => crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const keys = { root: await generate(), intermediate: await generate(), client: await generate() };
  const issue = async (subject: keyof typeof keys, issuer: keyof typeof keys): Promise<string> => {
    const certificate = await X509CertificateGenerator.create({
      subject: `CN=${subject}`,
      issuer: `CN=${issuer}`,
      publicKey: keys[subject].publicKey,
      signingKey: keys[issuer].privateKey,
      signingAlgorithm: ALGORITHM,
      notBefore: new Date(Date.now() - 60_000),
      extensions: [
        new BasicConstraintsExtension(subject !== "client"),
        new SubjectAlternativeNameExtension([{ type: "ip", value: "127.0.0.1" }]),
      ],
    });
    return certificate.toString("pem");
  };
  const key = KeyObject.from(keys.client.privateKey).export({ type: "pkcs8", format: "pem" }).toString();
  return {
    authority: await issue("intermediate", "root"),
    client: { key, certificate: await issue("client", "intermediate") },
  };
}
