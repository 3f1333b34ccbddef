/** @module-tag extra */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { type Logger, silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { loadClientAuthorities } from "./client-authorities.ts";
import type { KeyAndCertificate } from "./self-signed.ts";
import { createAuthority } from "./tls-authority.ts";
import { CertificateError, type CertificateFiles, loadCertificate } from "./tls-reload.ts";
import { createCertificate } from "./x509.ts";

const clock = systemClock;
const authority = await createAuthority({ commonName: "test", clock });
const issue = (commonName: string) => authority.issue({ commonName });

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), "tls-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

const filesIn = (path: string): CertificateFiles => ({ certFile: join(path, "a.crt"), keyFile: join(path, "a.key") });

/** A clock whose sleeps end at once and whose timers never fire, so only file system events trigger a reload. */
const instantClock = { ...clock, sleep: async () => {}, after: () => () => {} };

/** Resolves after the reload at start, so that only the folder watch can find a later change. */
async function reloading(files: CertificateFiles, log: Logger = silentLogger) {
  const schedulePoll = vi.fn(instantClock.after);
  const certificate = await loadCertificate(files, { clock: { ...instantClock, after: schedulePoll }, log });
  runDuringTest(certificate);
  // A poll is scheduled after each reload.
  await vi.waitFor(() => expect(schedulePoll).toHaveBeenCalled());
  return certificate;
}

test.each<[string, (old: KeyAndCertificate) => Promise<KeyAndCertificate>]>([
  ["a new key", () => issue("second")],
  [
    "the same key",
    async ({ key }) => {
      const request = { profile: "leaf", subject: { commonName: "second" }, issuedAt: clock.now() } as const;
      return { key, certificate: (await createCertificate({ ...request, key: createPrivateKey(key) })).certificate };
    },
  ],
  [
    "a longer chain",
    async ({ key, certificate }) => ({ key, certificate: `${certificate}\n${authority.certificate}` }),
  ],
])("a certificate that is renewed with %s is passed to onChange listeners", { tags: "main" }, async (_, renew) => {
  const files = filesIn(folder());
  const first = await issue("first");
  const second = await renew(first);
  writeFileSync(files.certFile, first.certificate);
  writeFileSync(files.keyFile, first.key);
  const certificate = await reloading(files);
  expect(certificate.current).toEqual(first);
  const changes: unknown[] = [];
  certificate.onChange((next) => changes.push(next));
  writeFileSync(files.keyFile, second.key);
  writeFileSync(files.certFile, second.certificate);
  await vi.waitFor(() => expect(changes.at(-1)).toEqual(second));
  expect(certificate.current).toEqual(second);
});

test("a key pair written between the first load and the start of the watch is loaded without delay", async () => {
  const files = filesIn(folder());
  const [first, second] = [await issue("first"), await issue("second")];
  writeFileSync(files.certFile, first.certificate);
  writeFileSync(files.keyFile, first.key);
  const certificate = await loadCertificate(files, { clock: new FakeClock(clock.now()), log: silentLogger });
  writeFileSync(files.certFile, second.certificate);
  writeFileSync(files.keyFile, second.key);
  runDuringTest(certificate);
  await expect.poll(() => certificate.current).toEqual(second);
});

test("a client CA written between the first load and the start of the watch is trusted", async () => {
  const path = folder();
  const authorities = await loadClientAuthorities(path, { clock: instantClock, log: silentLogger });
  writeFileSync(join(path, "client.crt"), authority.certificate);
  runDuringTest(authorities);
  await expect.poll(() => authorities.current.certificates.map(({ subject }) => subject)).toEqual(["CN=test"]);
});

test("reloads when symbolic links are swapped, as in a mounted Secret", async () => {
  const path = folder();
  const [first, second] = [await issue("first"), await issue("second")];
  for (const [version, { key, certificate }] of Object.entries({ v1: first, v2: second })) {
    writeFileSync(join(path, `${version}.crt`), certificate);
    writeFileSync(join(path, `${version}.key`), key);
  }
  const link = (version: string) => {
    for (const kind of ["crt", "key"]) {
      symlinkSync(`${version}.${kind}`, join(path, `next.${kind}`));
      renameSync(join(path, `next.${kind}`), join(path, `a.${kind}`));
    }
  };
  link("v1");
  const certificate = await reloading(filesIn(path));
  link("v2");
  await vi.waitFor(() => expect(certificate.current).toEqual(second));
});

test("a mismatched key and certificate are logged, and the old pair stays in use", async () => {
  const files = filesIn(folder());
  const [first, second] = [await issue("first"), await issue("second")];
  writeFileSync(files.certFile, first.certificate);
  writeFileSync(files.keyFile, first.key);
  const errors: string[] = [];
  const certificate = await reloading(files, { ...silentLogger, error: (_, message) => errors.push(message) });
  writeFileSync(files.certFile, second.certificate);
  await vi.waitFor(() => expect(errors).toContain("failed to reload the certificate"));
  expect(certificate.current).toEqual(first);
  writeFileSync(files.keyFile, second.key);
  await vi.waitFor(() => expect(certificate.current).toEqual(second));
});

test.each([
  ["absent", undefined],
  ["not PEM", "hello"],
])("at start-up, files that are %s cause an error that names them", async (_what, content) => {
  const files = filesIn(folder());
  if (content) writeFileSync(files.certFile, content);
  if (content) writeFileSync(files.keyFile, content);
  const error = await loadCertificate(files, { clock, log: silentLogger }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(CertificateError);
  expect((error as Error).message).toContain(files.certFile);
});

test.each([0, 30_000])("logs an error when a certificate loaded with %i ms left expires", async (remainingMs) => {
  const files = filesIn(folder());
  const { certificate, key } = await issue("expiring");
  writeFileSync(files.certFile, certificate);
  writeFileSync(files.keyFile, key);
  const notAfter = new X509Certificate(certificate).validToDate;
  const [clock, error] = [new FakeClock(notAfter.getTime() - remainingMs), vi.fn()];
  await loadCertificate(files, { clock, log: { ...silentLogger, error } });
  expect(error).toHaveBeenCalledTimes(remainingMs > 0 ? 0 : 1);
  await clock.advance(remainingMs);
  expect(error).toHaveBeenCalledExactlyOnceWith(
    { certFile: files.certFile, notAfter },
    expect.stringContaining("expired"),
  );
});
