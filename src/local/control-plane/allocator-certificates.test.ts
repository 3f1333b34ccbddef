import "reflect-metadata";
import { KeyObject, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BasicConstraintsExtension, X509CertificateGenerator } from "@peculiar/x509";
import { expect, onTestFinished, test, vi } from "vitest";
import { hasKeyIdentifier } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { allocatedAs, openTestService, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { allocatorTls } from "./allocator-certificates.ts";

/** A folder as earlier releases wrote it, without key identifiers. */
async function oldFolder() {
  const folder = mkdtempSync(join(tmpdir(), "stadion-certificates-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const signingAlgorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const generate = () => crypto.subtle.generateKey(signingAlgorithm, true, ["sign"]);
  const keys = { ca: await generate(), client: await generate() };
  const issuer = "CN=stadion-allocator-ca";
  for (const [name, { publicKey, privateKey }] of Object.entries(keys)) {
    const certificate = await X509CertificateGenerator.create({
      subject: name === "ca" ? issuer : "CN=matchmaker",
      issuer,
      publicKey,
      signingKey: keys.ca.privateKey,
      signingAlgorithm,
      notBefore: new Date(Date.now() - 60_000),
      extensions: [new BasicConstraintsExtension(name === "ca")],
    });
    writeFileSync(join(folder, `${name}.crt`), certificate.toString("pem"));
    writeFileSync(join(folder, `${name}.key`), KeyObject.from(privateKey).export({ type: "pkcs8", format: "pem" }));
  }
  const read = (name: string) => readFileSync(join(folder, name), "utf8");
  mkdirSync(join(folder, "client-ca"));
  writeFileSync(join(folder, "client-ca/stadion.crt"), read("ca.crt"));
  return { folder, files: () => ({ ca: read("ca.crt"), certificate: read("client.crt"), key: read("client.key") }) };
}

test("client certificates of earlier releases keep working when the CA gains a key identifier, and after a renewal", {
  tags: "extra",
}, async () => {
  const { folder, files } = await oldFolder();
  const old = files();
  const tls = await allocatorTls(folder, ["127.0.0.1"], { clock, log });
  runDuringTest({ name: "certificates", run: tls.run });
  const { port } = await openTestService(async (request) => allocatedAs(request, "a"), { tls });
  const upgraded = files();
  expect(await hasKeyIdentifier(new X509Certificate(old.ca))).toBe(false);
  expect(await hasKeyIdentifier(new X509Certificate(upgraded.ca))).toBe(true);
  expect(upgraded).toEqual({ ...old, ca: expect.anything() });

  rmSync(join(folder, "client.crt"));
  const renewed = await eventually(files);
  expect([renewed.ca === upgraded.ca, renewed.key === old.key]).toEqual([false, false]);
  for (const each of [old, upgraded, renewed])
    expect(await postAllocation(port, undefined, { tls: each })).toMatchObject({ status: 200 });
});

test("a renewal does not restore a CA that was removed from the trusted ones", async () => {
  const { folder } = await oldFolder();
  for (const name of ["client.crt", "client-ca/stadion.crt"]) rmSync(join(folder, name));
  const { clientAuthorities } = await allocatorTls(folder, ["127.0.0.1"], { clock, log });
  expect(existsSync(join(folder, "client.crt"))).toBe(true);
  expect(clientAuthorities?.current.certificates).toEqual([]);
});

test("a failed renewal is retried after a minute, not after its own writes", { tags: "extra" }, async () => {
  const { folder } = await oldFolder();
  for (const name of ["client.crt", "client.key"]) rmSync(join(folder, name));
  mkdirSync(join(folder, "client.key"));
  const [clock, error] = [new FakeClock(Date.now()), vi.fn()];
  const after = vi.spyOn(clock, "after");
  const tls = await allocatorTls(folder, ["127.0.0.1"], { clock, log: { ...log, error } });
  runDuringTest({ name: "certificates", run: tls.run });
  // Each of the two watched folders schedules a poll after its first pass.
  await vi.waitFor(() => expect(after.mock.calls.filter(([delay]) => delay === 60_000)).toHaveLength(2));
  expect(error).toHaveBeenCalledExactlyOnceWith(expect.anything(), "failed to renew the allocator certificates");

  rmSync(join(folder, "client.key"), { recursive: true });
  await eventually(async () => {
    await clock.advance(60_000);
    expect(existsSync(join(folder, "client.crt"))).toBe(true);
  });
});
