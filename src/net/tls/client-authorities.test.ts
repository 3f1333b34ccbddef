/** @module-tag extra */
import "reflect-metadata";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { BasicConstraintsExtension, X509Certificate, X509CertificateGenerator } from "@peculiar/x509";
import { describe, expect, onTestFinished, test } from "vitest";
import { createLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { openDualProtocolServer } from "../connect/dual-protocol-server.ts";
import { loadClientAuthorities } from "./client-authorities.ts";
import type { KeyAndCertificate } from "./self-signed.ts";
import { createCertificate, type Signer } from "./x509.ts";

const YEAR_MS = 365 * 86_400_000;
const issue = (profile: "ca" | "leaf", commonName: string, issuer?: { signer: Signer }, issuedAt = Date.now()) =>
  createCertificate({
    profile,
    subject: { commonName, addresses: ["127.0.0.1"] },
    issuedAt,
    ...(issuer && { issuer: issuer.signer }),
  });
const withChain = ({ key, certificate }: KeyAndCertificate, issuer: KeyAndCertificate) => ({
  key,
  certificate: certificate + issuer.certificate,
});

async function bundle(count: number, nameLength: number): Promise<string> {
  const names = Array.from({ length: count }, () => crypto.randomUUID().padEnd(nameLength, "x"));
  return (await Promise.all(names.map((name) => issue("ca", name)))).map((each) => each.certificate).join("");
}

/** A self-signed CA with the same name. Without a key identifier, it matches every certificate that the original issued. */
async function lookalike(original: KeyAndCertificate, isWeak = false): Promise<string> {
  const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const { subjectName: name } = new X509Certificate(original.certificate);
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: isWeak ? "secp112r1" : "P-256" });
  const signer = isWeak ? generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey : privateKey;
  const created = await X509CertificateGenerator.create({
    subject: name,
    issuer: name,
    notBefore: new Date(Date.now() - 60_000),
    publicKey: publicKey.export({ type: "spki", format: "der" }),
    signingKey: signer.toCryptoKey(algorithm, false, ["sign"]),
    signingAlgorithm: algorithm,
    extensions: [new BasicConstraintsExtension(true)],
  });
  return `${created.toString("pem")}\n`;
}

const serverCa = await issue("ca", "server-ca");
const serving = await issue("leaf", "server", serverCa);
// As the Job and Helm generate them.
const jobCa = await issue("ca", `allocator-client-ca-${crypto.randomUUID()}`);
const jobClient = await issue("leaf", "allocator-client", jobCa);
const helmClient = await issue("leaf", `allocator-client-${crypto.randomUUID()}`);
const root = await issue("ca", "root");
const intermediate = await issue("ca", "intermediate", root);
const studioClient = withChain(await issue("leaf", "studio", intermediate), intermediate);
const HEALTHY = {
  "allocator-client.job.crt": jobCa.certificate,
  "allocator-client.helm.crt": helmClient.certificate,
  "studio.crt": root.certificate,
};
const CLIENTS = [jobClient, helmClient, studioClient];
const tooLarge = await bundle(17, 4000);
/** It sorts before the other files. */
const HOSTILE = "allocator-client.a.crt";

async function serve(initial: Readonly<Record<string, string>>) {
  const folder = mkdtempSync(join(tmpdir(), "client-ca-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (files: typeof initial): void => {
    for (const name of readdirSync(folder)) rmSync(join(folder, name));
    for (const [name, pem] of Object.entries(files)) writeFileSync(join(folder, name), pem);
  };
  write(initial);
  const problems: unknown[] = [];
  const log = createLogger({
    source: "test",
    level: "warn",
    destination: { write: (line) => problems.push(JSON.parse(line)) },
  });
  const clock = new FakeClock(Date.now());
  const clientAuthorities = await loadClientAuthorities(folder, { clock, log });
  const tls = { certificate: { current: serving, onChange() {} }, clientAuthorities };
  const { port, close } = await openDualProtocolServer((_, response) => response.end(), {
    host: "127.0.0.1",
    port: 0,
    clock,
    tls,
  });
  onTestFinished(() => close(0));
  const dial = (client?: KeyAndCertificate) => {
    const socket = connect({
      host: "127.0.0.1",
      port,
      ca: serverCa.certificate,
      key: client?.key,
      cert: client?.certificate,
    });
    onTestFinished(() => void socket.destroy());
    socket.on("error", () => {}).write("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
    return socket;
  };
  const isServed = (client: KeyAndCertificate) =>
    new Promise((resolve) =>
      dial(client)
        .once("data", () => resolve(true))
        .once("close", () => resolve(false)),
    );
  return {
    problems,
    dial,
    clientAuthorities,
    served: (clients: readonly KeyAndCertificate[] = CLIENTS) => Promise.all(clients.map(isServed)),
    reload: async (files: typeof initial) => {
      write(files);
      const changed = new Promise<void>((resolve) => clientAuthorities.onChange(resolve));
      runDuringTest(clientAuthorities);
      await changed;
    },
  };
}

test("with generated certificates, a client without one is told that it is required", { tags: "main" }, async () => {
  const { dial, served, problems } = await serve(HEALTHY);
  expect([await served(), problems]).toEqual([[true, true, true], []]);
  expect(await once(dial(), "error")).toMatchObject([{ message: expect.stringContaining("certificate required") }]);
});

test.each([
  [HOSTILE, tooLarge, "must be at most 32768 bytes", tooLarge.length],
  ["handed-over.a.crt", tooLarge, "must be at most 32768 bytes", tooLarge.length],
  [HOSTILE, root.certificate.repeat(17), "must hold 1 to 16 PEM certificates", 17],
  [HOSTILE, await bundle(1, 600), "a subject or issuer must be at most 512 bytes", 621],
  [HOSTILE, root.certificate.replace("MII", "AAA"), "must hold no unreadable certificates", 1],
  ["bundle.crt", tooLarge, "the names of all trusted certificates must be at most 64000 bytes", expect.any(Number)],
  ["bundle.crt", "text", "must hold a PEM certificate", 0],
])(
  "a listener that starts with a bad %s serves the other clients (%#)",
  { tags: "main" },
  async (file, pem, rule, value) => {
    const { served, problems } = await serve({ ...HEALTHY, [file]: pem });
    expect(await served()).toEqual([true, true, true]);
    expect(problems).toMatchObject([{ file, rule, value }]);
  },
);

test("a list that just fits completes a handshake", async () => {
  const { served, problems } = await serve({ ...HEALTHY, "bundle.crt": await bundle(16, 3967) });
  expect([await served(), problems]).toEqual([[true, true, true], []]);
});

test("namespaces that are each within their limits do not crowd out the others, or Java's clients", async () => {
  const files: Record<string, string> = { ...HEALTHY };
  for (let each = 0; each < 3; each++) files[`allocator-client.a${each}.crt`] = await bundle(16, 490);
  const { served, clientAuthorities, problems } = await serve(files);
  expect(await served()).toEqual([true, true, true]);
  expect(clientAuthorities.current.certificates).toHaveLength(3 + 2 * 16);
  expect(problems).toMatchObject([{ file: "allocator-client.a2.crt", rule: expect.stringContaining("24000 bytes") }]);
});

test("a reload that does not fit keeps what worked, and still revokes", async () => {
  const other = await issue("leaf", "other");
  const { served, reload, dial, problems } = await serve({
    ...HEALTHY,
    "studio.crt": root.certificate + other.certificate,
  });
  const open = dial(other);
  await once(open, "data");
  const closed = once(open, "close");
  await reload({ "allocator-client.job.crt": jobCa.certificate, "studio.crt": root.certificate + tooLarge });
  await closed;
  expect(await served([...CLIENTS, other])).toEqual([true, false, true, false]);
  expect(problems).toMatchObject([{ severity: "error", file: "studio.crt" }]);
});

test.each([
  ["the Job's CA", jobCa, false],
  ["Helm's client certificate", helmClient, false],
  ["the administrator's root", root, false],
  ["an intermediate CA that is not in the list", intermediate, false],
  ["the server's CA, with a weak key", serverCa, true],
])("a namespace that copies the name of %s hides nothing", async (_, original, isWeak) => {
  const { served } = await serve({ ...HEALTHY, [HOSTILE]: await lookalike(original, isWeak) });
  expect(await served()).toEqual([true, true, true]);
});

describe("a namespace's own CA", () => {
  test("admits its clients, also through an intermediate CA, until it is removed", async () => {
    const clients = [await issue("leaf", "direct", root), studioClient];
    const { served, reload } = await serve({ [HOSTILE]: root.certificate });
    expect(await served(clients)).toEqual([true, true]);
    await reload({});
    expect(await served(clients)).toEqual([false, false]);
  });

  test("admits no client that is forged or expired, or whose issuer is not a valid CA", async () => {
    const past = Date.now() - 11 * YEAR_MS;
    const [impostor, leaf] = [await issue("ca", "root"), await issue("leaf", "leaf", root)];
    const [expiredRoot, expired] = [
      await issue("ca", "old", undefined, past),
      await issue("ca", "expired", root, past),
    ];
    const unidentified = await lookalike(impostor);
    const { served } = await serve({
      [HOSTILE]: root.certificate + unidentified + expiredRoot.certificate + helmClient.certificate,
    });
    const forged = await issue("leaf", "forged", impostor);
    const clients = [
      forged,
      withChain(forged, impostor),
      withChain(forged, root),
      withChain(forged, intermediate),
      withChain(await issue("leaf", "of a leaf", leaf), leaf),
      await issue("leaf", "of a trusted leaf", helmClient),
      await issue("leaf", "expired", root, past),
      await issue("leaf", "of an expired root", expiredRoot),
      withChain(await issue("leaf", "of an expired intermediate", expired), expired),
    ];
    expect(await served([leaf, ...clients])).toEqual([true, ...clients.map(() => false)]);
  });
});
