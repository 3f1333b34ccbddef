/** Real clients against the certificates of each provider, and their renewal and revocation. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { allocatorTls } from "#local/control-plane/allocator-certificates.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { GrpcClient } from "#tests/process-harness/allocator-clients.ts";
import { allocates, buildMatchmakers } from "./matchmakers/clients.ts";
import { Release, serve } from "./matchmakers/release.ts";
import { renewEverything } from "./matchmakers/renewal.ts";

const expectAllToAllocate = await buildMatchmakers();
const openRelease = await Release.startCluster();
const timeout = 300_000;

test("all clients allocate with the local certificates, also when the client certificate is trusted instead of its CA", {
  timeout,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-certificates-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const start = async () => serve(await allocatorTls(folder, ["127.0.0.1", "localhost"], { clock, log }));
  const port = await start();
  const read = (name: string) => readFileSync(join(folder, name), "utf8");
  const credentials = { ca: read("ca.crt"), certificate: read("client.crt"), key: read("client.key") };
  await expectAllToAllocate(port, credentials);

  writeFileSync(join(folder, "client-ca/stadion.crt"), credentials.certificate);
  await expectAllToAllocate(await start(), credentials);

  // Under this name, the CA counts as a game namespace's own, and is announced by a placeholder.
  rmSync(join(folder, "client-ca/stadion.crt"));
  writeFileSync(join(folder, "client-ca/allocator-client.red.crt"), credentials.ca);
  await expectAllToAllocate(await start(), credentials);
});

test.each(["helm", "job"])(
  "provider %s: all clients allocate, and keys are renewed and revoked",
  { timeout },
  async (name) => {
    const release = openRelease();
    const provider = `stadion.certificates.provider=${name}`;
    await release.upgrade(provider);
    expect((await release.kubectl("get", "jobs", "--output=name")) !== "").toBe(name === "job");
    const port = await release.serve();
    expect((await release.credentials("red")).key).not.toBe((await release.credentials("blue")).key);
    await expectAllToAllocate(port, await release.credentials("blue"));

    await renewEverything(release, port, provider);

    const [red, blue] = [await release.credentials("red"), await release.credentials("blue")];
    using connected = new GrpcClient(port, red);
    await connected.allocate();
    await release.upgrade(provider, "gameservers.namespaces={blue}");
    await expect(connected.allocate()).rejects.toMatchObject({ code: 14 });
    expect([await allocates(port, red), await allocates(port, blue)]).toEqual([false, true]);
  },
);

test("a namespace's oversized certificate is not copied by Helm, or when it hands over to the Job", {
  timeout,
}, async () => {
  const release = openRelease();
  await release.upgrade();
  const [port, blue] = [await release.serve(), await release.credentials("blue")];
  const bundle = (await release.credentials("red")).certificate.repeat(20);
  await release.store("allocator-client.default", "red", "tls.crt", bundle);
  for (const provider of ["helm", "job"]) {
    await release.upgrade(`stadion.certificates.provider=${provider}`);
    expect(await release.helm("get", "notes", "games")).toContain(
      `Secret red/allocator-client.default: tls.crt is not trusted: it must be at most 8192 bytes, but has ${bundle.length}.`,
    );
    expect(Object.values(await release.secret("allocator-client-ca")).join("").length).toBeLessThan(8192);
    expect(await allocates(port, blue)).toBe(true);
  }
});

test("with the job provider, helm template output is deterministic and contains no private key", async () => {
  const release = openRelease();
  const withoutGeneration = ["controller.generateTLS", "allocator.generateTLS", "allocator.generateClientTLS"];
  for (const settings of [[], withoutGeneration.map((path) => `agones.${path}=false`)]) {
    const render = () => release.template("stadion.certificates.provider=job", ...settings);
    const rendered = await render();
    expect(await render()).toBe(rendered);
    expect(rendered).not.toMatch(/(tls|server)\.key:|# WARNING/);
  }
});

test("by default, helm template renders every Secret, so that none is pruned, and warns", { timeout }, async () => {
  const release = openRelease();
  const rendered = await release.template();
  const objects = parseAllDocuments(rendered).map((document) => document.toJS());
  const secrets = objects.filter((object) => object?.kind === "Secret").map(({ metadata }) => metadata.name);
  expect(secrets).toEqual(
    expect.arrayContaining(["allocator-client.default", "allocator-tls", "allocator-tls-ca", "games-agones-cert"]),
  );
  expect(rendered).toContain("# WARNING: stadion.certificates.provider:");
  await release.install([]);
  expect(await release.helm("get", "notes", "games")).not.toContain("WARNING");
});
