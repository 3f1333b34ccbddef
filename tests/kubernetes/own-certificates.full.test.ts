/** Another program, such as cert-manager, writes a certificate into a Secret that the chart made. */
import { X509Certificate } from "node:crypto";
import { describe, expect, test, vi } from "vitest";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { CHART } from "../../tools/chart/files.ts";
import { Release } from "./matchmakers/release.ts";
import { releasedChart } from "./pod-cluster/last-release.ts";

const openRelease = await Release.startCluster();
vi.setConfig({ testTimeout: 600_000 });

const WEBHOOK_SECRET = "games-agones-cert";
const NEW_HOST = "stadion.certificates.allocatorHosts={games.example.com}";

const secretsOf = (release: Release) =>
  Promise.all(["allocator-tls", "allocator-tls-ca", WEBHOOK_SECRET].map((name) => release.secret(name)));

/** Returns the Secrets' data afterwards. The CA's name resembles that of a generated one. */
async function writeOwnCertificates(release: Release) {
  const authority = await createAuthority({ commonName: "studio-allocation-ca", clock });
  const { certificate, key } = await authority.issue({ commonName: "allocator", names: ["own.example.com"] });
  const write = (name: string, stringData: object) =>
    release.kubectl("patch", "secret", name, "--field-manager=issuer", `--patch=${JSON.stringify({ stringData })}`);
  await write("allocator-tls", { "tls.crt": certificate, "tls.key": key });
  await write("allocator-tls-ca", { "tls-ca.crt": authority.certificate });
  await write(WEBHOOK_SECRET, { "server.crt": certificate, "server.key": key, "ca.crt": authority.certificate });
  return secretsOf(release);
}

describe.each(["helm", "helm3"])("with %s", (helm) => {
  test.each([
    ["helm", "the last release", releasedChart()],
    ["helm", "the chart", CHART],
    ["job", "the chart", CHART],
  ])("and provider %s, certificates written into %s stay until their Secrets are deleted", async (name, _, chart) => {
    const release = openRelease(helm);
    const provider = `stadion.certificates.provider=${name}`;
    const notes = () => release.helm("get", "notes", "games");
    await release.install([provider], chart);
    await release.settle();
    const own = await writeOwnCertificates(release);

    await release.upgrade(provider, "stadion.certificates.allocatorHosts=null");
    expect(await secretsOf(release)).toEqual(own);
    expect(await notes()).not.toContain("WARNING");

    await release.upgrade(provider, NEW_HOST);
    expect(await secretsOf(release)).toEqual(own);
    expect(await notes()).toMatch(/WARNING: stadion.certificates.allocatorHosts: .*allocator-tls/);

    await release.helm("rollback", "games");
    await release.settle();
    expect(await secretsOf(release)).toEqual(own);

    for (const step of ["prepare", "switch"]) {
      await release.upgrade(provider, `stadion.certificates.renewal.servers=${step}`);
      expect(await secretsOf(release)).toEqual(own);
      expect((await notes()).match(/WARNING: stadion.certificates.renewal.servers/g)).toHaveLength(2);
    }

    await release.kubectl("delete", "secret", "allocator-tls", "allocator-tls-ca");
    await release.upgrade(provider, "stadion.certificates.allocatorHosts={other.example.com}");
    const generated = new X509Certificate((await release.secret("allocator-tls"))["tls.crt"] ?? "");
    const ca = new X509Certificate((await release.secret("allocator-tls-ca"))["tls-ca.crt"] ?? "");
    expect([generated.checkHost("other.example.com"), generated.verify(ca.publicKey)]).toEqual([
      "other.example.com",
      true,
    ]);
  });

  test("they stay when the chart is told to create no Secrets", async () => {
    const release = openRelease(helm);
    await release.install([]);
    const own = await writeOwnCertificates(release);
    for (let upgrades = 0; upgrades < 2; upgrades++) {
      await release.install(["agones.allocator.disableSecretCreation=true", "agones.controller.disableSecret=true"]);
      expect(await secretsOf(release)).toEqual(own);
    }
  });

  test("a Secret that was created again with another type stays", async () => {
    const release = openRelease(helm);
    await release.install([]);
    const [own = {}] = await writeOwnCertificates(release);
    await release.kubectl("delete", "secret", "allocator-tls");
    const literals = Object.entries(own).map(([key, value]) => `--from-literal=${key}=${value}`);
    await release.kubectl("create", "secret", "generic", "allocator-tls", ...literals);
    await release.install([]);
    await release.install([NEW_HOST]);
    expect(await release.secret("allocator-tls")).toEqual(own);
  });

  test.each([
    ["2018-02-14", true],
    ["2021-06-30", true],
    ["2025-01-01", false],
  ])("a renewal replaces a certificate from %s with the name of Agones' bundled one: %s", async (date, isReplaced) => {
    const release = openRelease(helm);
    const subject = { commonName: "agones-controller-service.agones-system.svc" };
    const issuedAt = Date.parse(`${date}T12:00Z`);
    const { certificate, key } = await createCertificate({ profile: "standalone", subject, issuedAt });
    const supplied = ["generateTLS=false", `tlsCert=${certificate}`, `tlsKey=${key}`];
    await release.install(supplied.map((setting) => `agones.controller.${setting}`));
    for (const step of ["prepare", "switch"]) await release.install([`stadion.certificates.renewal.servers=${step}`]);
    expect((await release.secret(WEBHOOK_SECRET))["server.crt"] !== certificate).toBe(isReplaced);
  });

  test("a generated certificate follows the hosts, and keeps its CA", async () => {
    const release = openRelease(helm);
    await release.install([], releasedChart());
    const ca = await release.secret("allocator-tls-ca");
    await release.install([NEW_HOST]);
    const certificate = new X509Certificate((await release.secret("allocator-tls"))["tls.crt"] ?? "");
    expect(certificate.checkHost("games.example.com")).toBe("games.example.com");
    expect(await release.secret("allocator-tls-ca")).toEqual(ca);
  });
});

test("Helm 4 refuses a rollback to a revision from before they were written", async () => {
  const release = openRelease();
  await release.install([]);
  const own = await writeOwnCertificates(release);
  await release.install([NEW_HOST]);
  await expect(release.helm("rollback", "games")).rejects.toThrow(/conflicts? with "issuer"/);
  expect(await secretsOf(release)).toEqual(own);
});

test("Helm 3 restores the generated certificate in such a rollback", async () => {
  const release = openRelease("helm3");
  await release.install([]);
  const generated = await release.secret("allocator-tls");
  await writeOwnCertificates(release);
  await release.install([NEW_HOST]);
  await release.helm("rollback", "games");
  expect(await release.secret("allocator-tls")).toEqual(generated);
});
