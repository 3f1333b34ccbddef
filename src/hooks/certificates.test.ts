/** @module-tag extra */
import { X509Certificate } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import {
  ensureAllocatorCertificate,
  ensureCertificates,
  ensureClientCertificates,
  ensureWebhookCertificate,
} from "./certificates.ts";

async function setUp(secrets: Record<string, Record<string, string>> = {}) {
  const { client, close } = await openTestApi({ clock, random: Math.random });
  onTestFinished(close);
  const namespace = "kube-system";
  for (const [name, data] of Object.entries(secrets))
    await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace, name }, data });
  const read = async (name: string, from = namespace) => (await client.get(SECRETS, from, name)).data ?? {};
  return { context: { client, clock, log, namespace }, read };
}

const parse = (base64 = "") => new X509Certificate(atob(base64));

test("the allocator's certificate is reissued only when its hosts change", { tags: "main" }, async () => {
  const { context, read } = await setUp();
  await ensureAllocatorCertificate(context, ["a.example"]);
  const first = await read("allocator-tls");
  await ensureAllocatorCertificate(context, ["a.example"]);
  expect(await read("allocator-tls")).toEqual(first);

  await ensureAllocatorCertificate(context, ["a.example", "192.0.2.1"]);
  const certificate = parse((await read("allocator-tls"))["tls.crt"]);
  expect([certificate.checkHost("a.example"), certificate.checkIP("192.0.2.1")]).toEqual(["a.example", "192.0.2.1"]);
  expect(certificate.verify(parse((await read("allocator-tls-ca"))["tls-ca.crt"]).publicKey)).toBe(true);
});

test("existing certificates that the hook did not create are kept", { tags: "main" }, async () => {
  const theirs = btoa("theirs");
  const { context, read } = await setUp({ "allocator-tls": { "tls.crt": theirs }, webhook: { "server.crt": theirs } });
  await ensureAllocatorCertificate(context, ["a.example"]);
  expect(await read("allocator-tls")).toEqual({ "tls.crt": theirs });
  expect(await ensureWebhookCertificate(context, "webhook")).toBe(theirs);
});

test.each([
  ["studio-allocation-ca", "studio-admission-controller-ca", true],
  ["allocation-ca", "admission-controller-ca", false],
])("certificates from %s and %s that replace the hook's survive new hosts and a renewal: %s", async (...row) => {
  const [allocatorCa, webhookCa, survive] = row;
  const { context, read } = await setUp();
  await ensureAllocatorCertificate(context, ["a.example"]);
  await ensureWebhookCertificate(context, "webhook");
  const replace = async (name: string, key: string, commonName: string) => {
    const { certificate } = await (await createAuthority({ commonName, clock })).issue({ commonName: "server" });
    const patch = { data: { [key]: btoa(certificate) } };
    await context.client.patch(SECRETS, context.namespace, name, { type: "merge", patch });
    return async () => (await read(name))[key] === btoa(certificate);
  };
  const checks = [
    await replace("allocator-tls", "tls.crt", allocatorCa),
    await replace("webhook", "server.crt", webhookCa),
  ];
  for (const step of ["none", "prepare", "switch"] as const) {
    await ensureAllocatorCertificate(context, ["b.example"], step);
    await ensureWebhookCertificate(context, "webhook", step);
  }
  expect(await Promise.all(checks.map((isKept) => isKept()))).toEqual([survive, survive]);
});

test.each([
  ["2018-02-14", true],
  ["2021-06-30", true],
  ["2025-01-01", false],
])(
  "a renewal replaces a certificate from %s with the name of Agones' bundled one: %s",
  { tags: "main" },
  async (date, isReplaced) => {
    const subject = { commonName: "agones-controller-service.agones-system.svc" };
    const issuedAt = Date.parse(`${date}T12:00Z`);
    const certificate = btoa((await createCertificate({ profile: "standalone", subject, issuedAt })).certificate);
    const { context, read } = await setUp({ webhook: { "server.crt": certificate } });
    for (const step of ["prepare", "switch"] as const) await ensureWebhookCertificate(context, "webhook", step);
    expect((await read("webhook"))["server.crt"] !== certificate).toBe(isReplaced);
  },
);

test("a client certificate is trusted alongside the existing CAs", async () => {
  const { context, read } = await setUp({ "allocator-client-ca": { "studio.crt": btoa("studio") } });
  await ensureClientCertificates(context, ["default"]);
  const trusted = await read("allocator-client-ca");
  const client = parse((await read("allocator-client.default", "default"))["tls.crt"]);
  expect(client.verify(parse(trusted["allocator-client.default.crt"]).publicKey)).toBe(true);
  expect(trusted["studio.crt"]).toBe(btoa("studio"));
});

test("removing a namespace removes only its entry, and adding it again gives it a new key", async () => {
  const manual = { "allocator-client.studio.crt": btoa("studio") };
  const { context, read } = await setUp({ "allocator-client-ca": manual });
  await ensureClientCertificates(context, ["default", "kube-system"]);
  const [before, revoked] = [await read("allocator-client-ca"), await read("allocator-client.default")];
  await ensureClientCertificates(context, ["default"]);
  const { "allocator-client.kube-system.crt": removed, ...remaining } = before;
  expect(await read("allocator-client-ca")).toEqual(remaining);

  await ensureClientCertificates(context, ["default", "kube-system"]);
  expect((await read("allocator-client.default"))["tls.key"]).not.toBe(revoked["tls.key"]);
  expect(Object.values(await read("allocator-client-ca"))).not.toContain(removed);
  await ensureClientCertificates(context, []);
  expect(await read("allocator-client-ca")).toEqual(manual);
});

test("a renewal step can be repeated, skipped or abandoned", async () => {
  const { context, read } = await setUp();
  const after = async (step: "none" | "prepare" | "switch") => {
    await ensureClientCertificates(context, ["kube-system"], step);
    await ensureAllocatorCertificate(context, ["a.example"], step);
    const bundle = await ensureWebhookCertificate(context, "webhook", step);
    const names = ["allocator-client.default", "allocator-client-ca", "allocator-tls", "allocator-tls-ca", "webhook"];
    return { bundle, secrets: await Promise.all(names.map((name) => read(name))) };
  };
  const initial = await after("none");
  expect(await after("switch")).toEqual(initial);
  expect(await after("prepare")).toEqual(await after("prepare"));
  expect(await after("none")).toEqual(initial);
  await after("prepare");
  expect(await after("switch")).toEqual(await after("switch"));
  const renewed = await after("none");
  expect(renewed.secrets.map(Object.keys)).toEqual(initial.secrets.map(Object.keys));
  const old = new Set(initial.secrets.flatMap(Object.values));
  expect(renewed.secrets.flatMap(Object.values).filter((value) => old.has(value))).toEqual([]);
});

test("the APIService gets its CA bundle although the optional webhook is missing", { tags: "main" }, async () => {
  const { context } = await setUp({ webhook: { "server.crt": btoa("theirs") } });
  const patched: string[] = [];
  const patch = async (_type: unknown, _namespace: string, name: string) => {
    if (name === "agones-managed-fields-webhook") throw statusError("NotFound", "missing");
    patched.push(name);
    return { metadata: { name } };
  };
  const client: Client = new Proxy(context.client, {
    get: (target, name) => (name === "patch" ? patch : Reflect.get(target, name).bind(target)),
  });
  await ensureCertificates(
    { ...context, client },
    {
      namespaces: "",
      allocatorHosts: "",
      webhookSecret: "webhook",
      patchWebhooks: true,
      patchApiService: true,
      renewClients: "none",
      renewServers: "none",
    },
  );
  expect(patched).toContain("v1.allocation.agones.dev");
});
