/** Names erased CA bundles and an emptied trust list as the cause of the failures that follow from them. */
import type { Finding, Symptom } from "./decide-fleet-cause.ts";

/** What fails while a registration has no CA bundle. */
type Dependent = "servers" | "allocationApi" | "passthroughPorts";

export interface LostTrust {
  /** Of the installation. */
  readonly namespace: string;
  readonly withoutBundle: readonly { readonly name: string; readonly dependent: Dependent }[];
  /** Set if `allocator-client-ca` has no entry. `wasFilled`: it still has the certificate Job's record of its entries. */
  readonly emptyTrustList?: { readonly wasFilled: boolean } | undefined;
}

const EFFECTS: Readonly<Record<Dependent, string>> = {
  servers: "No server can be created.",
  allocationApi: "Allocation through the Kubernetes API fails.",
  passthroughPorts: "On GKE Autopilot, servers with Passthrough ports cannot start.",
};

/** The API server's and the allocator's words for these failures. */
const UNTRUSTED_WEBHOOK = /failed calling webhook "[a-z]+\.agones\.dev"/;
const UNTRUSTED_CLIENT = /client certificate is not trusted/;

/**
 * Replaces the findings that lost trust explains, and adds it if there is none.
 *
 * @param idleFleets the fleets that have served no call just now. Most of these failures leave no trace in the allocators' reports.
 */
export function withLostTrust(
  symptoms: readonly Symptom[],
  lost: LostTrust | undefined,
  idleFleets: readonly string[],
): readonly Symptom[] {
  if (!lost) return symptoms;
  const { withoutBundle, emptyTrustList } = lost;
  const explain = (all: readonly Symptom[], sign: RegExp, finding: Finding, fleets: readonly string[]): Symptom[] => [
    ...all.map((each) => (sign.test(each.finding.message) ? { ...each, finding } : each)),
    ...[undefined, ...fleets].map((fleet) => ({ finding, fleet, requests: 0, ongoing: true })),
  ];
  let explained = symptoms;
  if (withoutBundle.length > 0) {
    const affectsAll = withoutBundle.some(({ dependent }) => dependent !== "passthroughPorts");
    explained = explain(explained, UNTRUSTED_WEBHOOK, bundlesMissing(lost), affectsAll ? idleFleets : []);
  }
  // An installation whose matchmakers use no client certificates may never have had an entry.
  const rejectsClients = symptoms.some(({ finding }) => UNTRUSTED_CLIENT.test(finding.message));
  if (emptyTrustList && (emptyTrustList.wasFilled || rejectsClients || withoutBundle.length > 0))
    explained = explain(explained, UNTRUSTED_CLIENT, trustListEmpty(lost), idleFleets);
  return explained;
}

const remedy = (namespace: string): string =>
  `Run the certificate Job again, which keeps the keys: sync the whole Argo CD Application, or run "kubectl delete jobs -n ${namespace} -l component=certificates" and apply the chart again`;

function bundlesMissing({ namespace, withoutBundle }: LostTrust): Finding {
  const names = withoutBundle.map(({ name }) => name).join(", ");
  const dependents = new Set(withoutBundle.map(({ dependent }) => dependent));
  if (dependents.has("servers")) dependents.delete("passthroughPorts");
  return {
    reason: "CaBundleMissing",
    subject: "",
    message: `The API server has no CA bundle for ${names}. ${[...dependents].map((each) => EFFECTS[each]).join(" ")}`,
    advice: remedy(namespace),
  };
}

const trustListEmpty = ({ namespace }: LostTrust): Finding => ({
  reason: "TrustListEmpty",
  subject: "",
  message: `The Secret ${namespace}/allocator-client-ca is empty, so the allocator accepts no client certificate.`,
  advice: remedy(namespace),
});
