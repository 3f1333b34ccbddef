/** @module-tag extra */
import { expect, onTestFinished, test, vi } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { ensureCertificates } from "./certificates.ts";
import { checkedBundle, namespaceShare } from "./client-trust.ts";
import type { RenewalStep } from "./renewal.ts";

const [SYSTEM, HOSTILE, OTHER] = ["kube-system", "kube-public", "default"];
const [KEY, LIST] = ["allocator-client.default", "allocator-client-ca"];
const secret = `${HOSTILE}/${KEY}`;

const caNamed = async (commonName: string) =>
  (await createCertificate({ profile: "ca", subject: { commonName }, issuedAt: clock.now() })).certificate;
const ca = await caNamed("team");

async function setUp() {
  const { client, close } = await openTestApi({ clock, random: Math.random });
  onTestFinished(close);
  const warnings: object[] = [];
  const log = { ...silentLogger, warn: (fields: object) => void warnings.push(fields) };
  const runJob = (renewClients: RenewalStep = "none", through: Client = client, namespaces = [HOSTILE, OTHER]) =>
    ensureCertificates(
      { client: through, clock, log, namespace: SYSTEM },
      {
        namespaces: namespaces.join(),
        allocatorHosts: "a.example",
        webhookSecret: "",
        patchWebhooks: false,
        patchApiService: false,
        renewClients,
        renewServers: renewClients,
      },
    );
  await runJob();
  const read = async (namespace: string, name: string) => (await client.get(SECRETS, namespace, name)).data ?? {};
  return {
    client,
    warnings,
    runJob,
    read,
    store: (namespace: string, name: string, key: string, text: string) =>
      client.patch(SECRETS, namespace, name, { type: "merge", patch: { data: { [key]: btoa(text) } } }),
    freeze: () => client.patch(SECRETS, HOSTILE, KEY, { type: "merge", patch: { immutable: true } }),
    /** The number of trusted certificates of each namespace. */
    counts: async () => {
      const list = await read(SYSTEM, LIST);
      return [HOSTILE, OTHER].map((each) => parseCertificates(atob(list[`allocator-client.${each}.crt`] ?? "")).length);
    },
  };
}

test.each([
  ["must be at most 8192 bytes", ca.repeat(900), ca.length * 900],
  ["must hold 1 to 4 PEM certificates", ca.repeat(5), 5],
  ["must hold 1 to 4 PEM certificates", "\xff\x00", 0],
  ["must hold no unreadable certificates", ca + ca.replace("MII", "AAA"), 1],
  ["a subject or issuer must be at most 512 bytes", await caNamed("x".repeat(600)), 621],
])("an issuer is skipped if it breaks the rule: %s (%#)", async (rule, pem, value) => {
  const { store, runJob, counts, warnings } = await setUp();
  await store(HOSTILE, KEY, "issuer.crt", pem);
  await runJob();
  expect(await counts()).toEqual([0, 1]);
  expect(warnings).toEqual([{ secret, key: "issuer.crt", rule, value }]);
});

test.each(["next.issuer.crt", "next.tls.crt", "previous.crt"])(
  "a bad %s is skipped, and the current key stays",
  async (key) => {
    const { store, runJob, counts, warnings } = await setUp();
    await store(HOSTILE, KEY, key, ca.repeat(900));
    await runJob("prepare");
    expect(await counts()).toEqual([key === "previous.crt" ? 2 : 1, 2]);
    expect(warnings).toMatchObject([{ secret, key }]);
  },
);

test("a renewal replaces a bad issuer", { tags: "main" }, async () => {
  const { store, runJob, counts } = await setUp();
  await store(HOSTILE, KEY, "issuer.crt", "text");
  for (const step of ["prepare", "switch", "none"] as const) {
    await runJob(step);
    expect(await counts()).toEqual([1, step === "none" ? 1 : 2]);
  }
});

test("a bundle that an earlier release copied is removed", async () => {
  const { store, runJob, counts } = await setUp();
  await store(HOSTILE, KEY, "issuer.crt", ca.repeat(900));
  await store(SYSTEM, LIST, `allocator-client.${HOSTILE}.crt`, ca.repeat(900));
  await runJob();
  expect(await counts()).toEqual([0, 1]);
});

test("a namespace gets no more than its share of the Secret", { tags: "main" }, () => {
  const warn = vi.fn();
  const share = namespaceShare({ "studio.crt": btoa("x".repeat(400_000)) }, 400);
  const data = { "issuer.crt": btoa(ca), "previous.crt": btoa(ca.repeat(3)) };
  expect(atob(checkedBundle(data, Object.keys(data), { secret, share, log: { ...silentLogger, warn } }))).toBe(ca);
  expect(warn).toHaveBeenCalledExactlyOnceWith(
    { secret, key: "previous.crt", rule: "must fit the namespace's share of 1500 bytes", value: 4 * ca.length + 1 },
    expect.any(String),
  );
});

test("an immutable Secret keeps its key, and does not stop the renewal of the others", async () => {
  const { freeze, runJob, counts, warnings } = await setUp();
  await freeze();
  await runJob("prepare");
  expect(await counts()).toEqual([1, 2]);
  expect(warnings).toMatchObject([{ secret, error: { code: "Invalid" } }]);
});

test("an immutable Secret does not undo a revocation", async () => {
  const { freeze, runJob, counts, client } = await setUp();
  await runJob("prepare");
  await runJob("switch");
  await freeze();
  await runJob("none");
  expect(await counts()).toEqual([1, 1]);
  await runJob("none", client, [OTHER]);
  for (let again = 0; again < 2; again++) {
    await runJob();
    expect(await counts()).toEqual([0, 1]);
  }
});

test("a Secret that cannot be read keeps its entry, and fails the Job after all other work", async () => {
  const { client, runJob, counts, read } = await setUp();
  const get: Client["get"] = (type, namespace, ...rest) =>
    namespace === HOSTILE ? Promise.reject(statusError("Forbidden", "no role")) : client.get(type, namespace, ...rest);
  const denied = new Proxy(client, {
    get: (target, name) => (name === "get" ? get : Reflect.get(target, name).bind(target)),
  });
  await expect(runJob("prepare", denied)).rejects.toThrow(secret);
  expect(await counts()).toEqual([1, 2]);
  expect(await read(SYSTEM, "allocator-tls")).toHaveProperty(["next.tls.crt"]);
});
