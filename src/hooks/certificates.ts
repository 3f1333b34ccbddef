/** Generates an installation's certificates inside the cluster. Every step can be repeated, and keeps existing keys. */

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { SECRETS, type Secret } from "#api/core/resources.ts";
import { StatusError, unlessNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { isBundled } from "#net/tls/agones-certificates.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { outlastSync } from "./argo-cd.ts";
import { type CompletedObject, setCaBundles } from "./ca-bundles.ts";
import { checkedBundle, namespaceShare } from "./client-trust.ts";
import {
  isRenewing,
  type Renewable,
  type RenewalStep,
  renew,
  type SecretData,
  trustBundle,
  trustedKeys,
} from "./renewal.ts";

export interface CertificateContext {
  readonly client: Client;
  readonly clock: Clock;
  readonly log: Logger;
  /** The namespace of the installation. */
  readonly namespace: string;
}

const TLS_SECRET = "kubernetes.io/tls";
const CLIENT_SECRET = "allocator-client.default";
const TRUST_LIST = "allocator-client-ca";
/** A Secret left by Agones holds no CA. The API server can trust the certificate itself. */
const WEBHOOK_ANCHORS = ["ca.crt", "server.crt"];
const HOSTS_ANNOTATION = "stadion.dev/certificate-hosts";
/** On `allocator-client-ca`: the namespaces whose entries were added here. No other entry is ever removed. */
const NAMESPACES_ANNOTATION = "stadion.dev/client-namespaces";
/** On `allocator-client-ca`: removed namespaces. They keep their Secret, whose key must not be trusted if they are added again. */
const REVOKED_ANNOTATION = "stadion.dev/revoked-namespaces";
const KEEPING_OWN = "Keeping a certificate that was not generated. To have one generated, delete its Secret.";

const split = (list: string): string[] => list.split(",").filter(Boolean);
const entryOf = (gameNamespace: string): string => `allocator-client.${gameNamespace}.crt`;

/** The flags of the `hooks` program. Lists are comma-separated, and an empty value skips its certificate. */
export interface CertificateSettings {
  readonly namespaces: string;
  readonly allocatorHosts: string;
  readonly webhookSecret: string;
  readonly patchWebhooks: boolean;
  readonly patchApiService: boolean;
  readonly renewClients: RenewalStep;
  readonly renewServers: RenewalStep;
}

export async function ensureCertificates(context: CertificateContext, settings: CertificateSettings): Promise<void> {
  const { namespaces, allocatorHosts, webhookSecret, renewClients, renewServers } = settings;
  // The allocator's Pods start once their serving certificate exists, so client CAs go in before it. kubelet may have mounted
  // the client CA Secret while it was empty, and then updates it as the container starts.
  const failed = await ensureClientCertificates(context, split(namespaces), renewClients);
  if (allocatorHosts) await ensureAllocatorCertificate(context, split(allocatorHosts), renewServers);
  if (webhookSecret) await ensureWebhookCertificate(context, webhookSecret, renewServers);
  await outlastSync(
    context,
    () => readTrustList(context),
    () => publishWebhookCa(context, settings),
  );
  if (failed.length > 0)
    throw new Error(`Failed to update the Secrets ${failed.join(", ")}. All other certificates are up to date.`);
}

/** Creates the serving certificate of the extensions if it is missing. Returns its base64 CA bundle. Never renews a user's own. */
export async function ensureWebhookCertificate(
  { client, clock, log, namespace }: CertificateContext,
  name: string,
  step: RenewalStep = "none",
): Promise<string> {
  const certificate: Renewable = {
    anchors: WEBHOOK_ANCHORS,
    issue: async () => {
      const issued = await issue("admission-controller", [`agones-controller-service.${namespace}.svc`], clock);
      return { "ca.crt": issued["ca.crt"], "server.crt": issued["tls.crt"], "server.key": issued["tls.key"] };
    },
  };
  const existing = await readSecret(client, namespace, name);
  if (existing && !trustBundle(existing.data ?? {}, certificate))
    throw new Error(`Secret ${name} has no ca.crt. Delete it to have a new one generated.`);
  if (isOwnCertificate(existing?.data?.["server.crt"], "admission-controller")) {
    log.info({ secret: name }, KEEPING_OWN);
    return trustBundle(existing?.data ?? {}, certificate);
  }
  const data = await renew(existing?.data ?? (await certificate.issue()), step, certificate);
  await writeSecret(client, existing, { metadata: { namespace, name }, data });
  return trustBundle(data, certificate);
}

/**
 * Creates the allocator's certificate if it is missing, or if it was issued here for different hosts. One that Helm or
 * Agones generated is replaced only by a renewal, and a user's own never.
 */
export async function ensureAllocatorCertificate(
  { client, clock, log, namespace }: CertificateContext,
  hosts: readonly string[],
  step: RenewalStep = "none",
): Promise<void> {
  const certificate: Renewable = { anchors: ["ca.crt", "tls.crt"], issue: () => issue("allocation", hosts, clock) };
  const existing = await readSecret(client, namespace, "allocator-tls");
  if (isOwnCertificate(existing?.data?.["tls.crt"], "allocation"))
    return log.info({ secret: "allocator-tls" }, KEEPING_OWN);
  const published = await readSecret(client, namespace, "allocator-tls-ca");
  const issuedFor = existing?.metadata.annotations?.[HOSTS_ANNOTATION];
  // The `helm` provider writes the annotation as JSON.
  const isForeign = existing !== undefined && (issuedFor === undefined || issuedFor.startsWith("{"));
  let before = existing?.data ?? {};
  if (isForeign) {
    if (step !== "prepare" && !isRenewing(before)) return;
    const ca = published?.data?.["tls-ca.crt"];
    if (ca && !isRenewing(before)) before = { "ca.crt": ca, ...before };
  } else if (issuedFor !== hosts.join()) before = await certificate.issue();

  const data = await renew(before, step, certificate);
  const isIssuedHere = !isForeign || data["tls.crt"] !== before["tls.crt"];
  await writeSecret(client, existing, {
    metadata: {
      namespace,
      name: "allocator-tls",
      annotations: isIssuedHere ? { [HOSTS_ANNOTATION]: hosts.join() } : {},
    },
    type: TLS_SECRET,
    data,
  });
  await writeSecret(client, published, {
    metadata: { namespace, name: "allocator-tls-ca" },
    data: { ...published?.data, "tls-ca.crt": trustBundle(data, certificate) },
  });
}

/**
 * Gives each game namespace a client certificate that the allocator trusts, and revokes those of removed namespaces. No namespace
 * can stop this for the others. Returns the Secrets that could not be read or written, and for which a retry may help.
 */
export async function ensureClientCertificates(
  { client, clock, log, namespace }: CertificateContext,
  gameNamespaces: readonly string[],
  step: RenewalStep = "none",
): Promise<string[]> {
  const certificate: Renewable = {
    anchors: ["issuer.crt", "tls.crt"],
    issue: async () => {
      // Multi-cluster allocation reads `ca.crt` as the server's CA, so the client's issuer gets another key.
      const { "ca.crt": issuer, ...pair } = await issue("allocator-client", [], clock);
      return { ...pair, "issuer.crt": issuer };
    },
  };
  const trustList = await readSecret(client, namespace, TRUST_LIST);
  const namespacesIn = (annotation: string): string[] => split(trustList?.metadata.annotations?.[annotation] ?? "");
  const [managed, revoked] = [namespacesIn(NAMESPACES_ANNOTATION), new Set(namespacesIn(REVOKED_ANNOTATION))];
  if (managed.length === 0 && gameNamespaces.length === 0) return [];
  const trusted = { ...trustList?.data };
  for (const each of [...managed, ...gameNamespaces]) delete trusted[entryOf(each)];
  if (Object.keys(trusted).length > 0)
    log.info({ entries: Object.keys(trusted) }, "Keeping other entries of allocator-client-ca");
  const share = namespaceShare(trusted, gameNamespaces.length);

  const failed: string[] = [];
  for (const each of gameNamespaces) {
    const secret = `${each}/${CLIENT_SECRET}`;
    // What is trusted if the next call fails. At first, that is the namespace's present entry.
    let data: SecretData = { "tls.crt": trustList?.data?.[entryOf(each)] ?? "" };
    try {
      const existing = await readSecret(client, each, CLIENT_SECRET);
      const kept = revoked.has(each) ? undefined : existing?.data;
      const renewed = await renew(kept ?? (await certificate.issue()), step, certificate);
      // The end of a renewal revokes the old key, even if the Secret cannot be written.
      data = kept && step === "none" ? renewed : (kept ?? {});
      await writeSecret(client, existing, {
        metadata: { namespace: each, name: CLIENT_SECRET },
        type: TLS_SECRET,
        data: renewed,
      });
      data = renewed;
      revoked.delete(each);
    } catch (error) {
      log.warn({ secret, error }, "Failed to update a client certificate");
      // An immutable or full Secret stays so.
      if (!(error instanceof StatusError && error.code === "Invalid")) failed.push(secret);
    }
    const bundle = checkedBundle(data, trustedKeys(data, certificate), { secret, share, log });
    if (bundle) trusted[entryOf(each)] = bundle;
  }
  const annotations = {
    [NAMESPACES_ANNOTATION]: gameNamespaces.join(),
    [REVOKED_ANNOTATION]: [...revoked.union(new Set(managed).difference(new Set(gameNamespaces)))].join(),
  };
  await writeSecret(client, trustList, {
    metadata: { namespace, name: TRUST_LIST, annotations },
    data: trusted,
  });
  return failed;
}

/** The trust list, if it exists, with the entries that were added here. */
async function readTrustList({ client, namespace }: CertificateContext): Promise<CompletedObject[]> {
  const object = await readSecret(client, namespace, TRUST_LIST);
  const fields = split(object?.metadata.annotations?.[NAMESPACES_ANNOTATION] ?? "").map(entryOf);
  return object ? [{ type: SECRETS, object, fields }] : [];
}

/** Sets the CA bundles to what the Secret holds now, so that a Job never undoes the renewal step of a later one. */
async function publishWebhookCa(
  context: CertificateContext,
  settings: CertificateSettings,
): Promise<CompletedObject[]> {
  if (!settings.webhookSecret) return [];
  const { data = {} } = await context.client.get(SECRETS, context.namespace, settings.webhookSecret);
  return setCaBundles(context.client, settings, trustBundle(data, { anchors: WEBHOOK_ANCHORS }));
}

/** Secret data for a certificate with a CA of its own. The CA's key is discarded. */
async function issue(
  commonName: string,
  hosts: readonly string[],
  clock: Clock,
): Promise<Record<"ca.crt" | "tls.crt" | "tls.key", string>> {
  // Verifiers look up a CA by name, and a bundle holds several.
  const authority = await createAuthority({ commonName: `${commonName}-ca-${crypto.randomUUID()}`, clock });
  const { certificate, key } = await authority.issue({
    commonName,
    names: hosts.filter((host) => !isIP(host)),
    addresses: hosts.filter((host) => isIP(host)),
  });
  return { "ca.crt": btoa(authority.certificate), "tls.crt": btoa(certificate), "tls.key": btoa(key) };
}

/** Whether this is a certificate that came from neither Stadion nor Agones. The chart's `stadion.holdsOwnCertificate` does the same. */
function isOwnCertificate(base64: string | undefined, commonName: string): boolean {
  if (!base64) return false;
  try {
    const certificate = new X509Certificate(atob(base64));
    return !isBundled(certificate) && !new RegExp(`^CN=${commonName}-ca(-[-0-9a-f]{36})?$`).test(certificate.issuer);
  } catch {
    return true;
  }
}

function readSecret(client: Client, namespace: string, name: string): Promise<Secret | undefined> {
  return unlessNotFound(client.get(SECRETS, namespace, name));
}

/** Creates the Secret, or replaces the data of `existing` and adds the annotations. Fails if it has changed meanwhile. */
async function writeSecret(
  client: Client,
  existing: Secret | undefined,
  secret: Pick<Secret, "metadata" | "type"> & { readonly data: SecretData },
): Promise<void> {
  if (!existing) return void (await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", ...secret }));
  const { namespace = "", name = "", annotations = {} } = secret.metadata;
  const { resourceVersion = "", annotations: before = {} } = existing.metadata;
  if (isDeepStrictEqual([existing.data ?? {}, before], [secret.data, { ...before, ...annotations }])) return;
  const removals = Object.fromEntries(Object.keys(existing.data ?? {}).map((key) => [key, null]));
  await client.patch(SECRETS, namespace, name, {
    type: "merge",
    patch: { metadata: { annotations, resourceVersion }, data: { ...removals, ...secret.data } },
  });
}
