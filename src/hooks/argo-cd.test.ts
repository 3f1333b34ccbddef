import { expect, onTestFinished, test } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyJsonPatch } from "#api/meta/patch/json-patch.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { ensureCertificates, ensureWebhookCertificate } from "./certificates.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
const TRACKED = { "argocd.argoproj.io/tracking-id": "stadion" };
const WEBHOOKS = ["agones-validation-webhook", "agones-mutation-webhook", "zzz-agones-mutation-webhook"];
const API_SERVICE = "v1.allocation.agones.dev";
const ENTRY = "allocator-client.default.crt";
const namespace = "kube-system";

/** The embedded API server has no webhooks or APIServices, so a map holds them. `onSleep` gets the seconds since the Job's start. */
async function setUp(annotations: Record<string, string>) {
  const { client: api, close } = await openTestApi({ clock: systemClock, random: Math.random });
  onTestFinished(close);
  await api.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name: "allocator-client-ca", annotations },
  });
  const objects = new Map();
  const writeRegistration = () => {
    for (const name of WEBHOOKS)
      objects.set(name, { metadata: { name, annotations }, webhooks: [{ clientConfig: {} }] });
    objects.set(API_SERVICE, { metadata: { name: API_SERVICE, annotations }, spec: {} });
  };
  const patch: Client["patch"] = async (type, scope, name, change) => {
    if (type.namespaced) return api.patch(type, scope, name, change);
    const object = objects.get(name);
    if (!object) throw statusError("NotFound", `${name} not found`);
    const isJson = change.type === "json";
    objects.set(name, isJson ? applyJsonPatch(object, change.operations) : applyMergePatch(object, change.patch));
    return objects.get(name);
  };
  const client: Client = new Proxy(api, {
    get: (target, name) => (name === "patch" ? patch : Reflect.get(target, name).bind(target)),
  });
  const context = { client, clock: systemClock, log, namespace };
  const runJob = async (onSleep: (seconds: number) => unknown = () => {}) => {
    let elapsed = 0;
    const sleep = async (ms: number) => {
      elapsed += ms;
      await onSleep(elapsed / 1000);
    };
    await ensureCertificates(
      { ...context, clock: { ...systemClock, monotonic: () => elapsed, sleep } },
      {
        namespaces: "default",
        allocatorHosts: "",
        webhookSecret: "webhook",
        patchWebhooks: true,
        patchApiService: true,
        renewClients: "none",
        renewServers: "none",
      },
    );
    return elapsed;
  };
  const bundles = () => [
    ...WEBHOOKS.map((name) => objects.get(name).webhooks[0].clientConfig.caBundle),
    objects.get(API_SERVICE).spec.caBundle,
  ];
  const secret = (name: string) => api.get(SECRETS, namespace, name);
  return { context, objects, writeRegistration, runJob, bundles, secret };
}

test("without Argo CD, the Job ends at once, and fails if a webhook is missing", async () => {
  const { writeRegistration, runJob, bundles, secret } = await setUp({});
  await expect(runJob()).rejects.toThrow("not found");
  writeRegistration();
  expect(await runJob()).toBe(0);
  expect(new Set(bundles())).toEqual(new Set([(await secret("webhook")).data?.["ca.crt"]]));
});

test.each(["creates", "replaces"])(
  "the bundles are set although Argo CD %s the webhooks after the Job has started",
  async (verb) => {
    const { writeRegistration, runJob, bundles, secret } = await setUp(TRACKED);
    if (verb === "replaces") writeRegistration();
    await runJob((seconds) => seconds <= 20 && writeRegistration());
    expect(new Set(bundles())).toEqual(new Set([(await secret("webhook")).data?.["ca.crt"]]));
  },
);

test("the Job fails if Argo CD never creates the webhooks", async () => {
  await expect((await setUp(TRACKED)).runJob()).rejects.toThrow("not found");
});

test("a Job that is still running does not undo the renewal step of a later one", async () => {
  const { context, writeRegistration, runJob, bundles } = await setUp(TRACKED);
  writeRegistration();
  let prepared = "";
  await runJob(async () => {
    prepared ||= await ensureWebhookCertificate(context, "webhook", "prepare");
  });
  expect(atob(prepared).match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
  expect(new Set(bundles())).toEqual(new Set([prepared]));
});

test("Argo CD's records lose the Job's fields, and keep those from the values", async () => {
  const { context, objects, writeRegistration, runJob, secret } = await setUp(TRACKED);
  const recordOfTrustList = async (data: JsonObject) => {
    const annotations = { [LAST_APPLIED]: JSON.stringify({ kind: "Secret", data }) };
    const change = { type: "merge", patch: { metadata: { annotations } } } as const;
    await context.client.patch(SECRETS, namespace, "allocator-client-ca", change);
    await runJob();
    const { metadata, data: entries } = await secret("allocator-client-ca");
    expect(entries).toHaveProperty([ENTRY]);
    return JSON.parse(metadata.annotations?.[LAST_APPLIED] ?? "");
  };
  writeRegistration();
  const owning = (manager: string, spec: JsonObject) => ({ manager, fieldsV1: { "f:spec": spec } });
  const fields = { "f:caBundle": {}, "f:group": {} };
  objects.get(API_SERVICE).metadata.managedFields = [owning("argocd-controller", fields), owning("other", fields)];

  expect(await recordOfTrustList({ [ENTRY]: "a", "studio.crt": "b" })).toEqual({
    kind: "Secret",
    data: { "studio.crt": "b" },
  });
  expect(await recordOfTrustList({})).toEqual({ kind: "Secret" });
  expect(objects.get(API_SERVICE).metadata.managedFields).toEqual([
    owning("argocd-controller", { "f:group": {} }),
    owning("other", fields),
  ]);
});
