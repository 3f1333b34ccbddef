/** Reads whether the API server still trusts the extensions, and the allocator its clients. A sync of the chart can erase both. */
import { builtIn, SECRETS } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { isNotFound, StatusError } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { Unchecked } from "../problems/problem.ts";
import { whyUnreadable } from "../source.ts";
import type { LostTrust } from "./decide-lost-trust.ts";

/** How the API server reaches a webhook or an aggregated API. */
interface Target {
  readonly service?: { readonly namespace?: string };
  readonly caBundle?: string;
  readonly insecureSkipTLSVerify?: boolean;
}

interface Registration extends KubeObject {
  readonly spec?: Target;
  readonly webhooks?: readonly { readonly clientConfig?: Target }[];
}

const registration = (group: string, kind: string) =>
  builtIn<Registration>(group, kind, `${kind.toLowerCase()}s`, false);
const VALIDATING = registration("admissionregistration.k8s.io", "ValidatingWebhookConfiguration");
const MUTATING = registration("admissionregistration.k8s.io", "MutatingWebhookConfiguration");

const REGISTRATIONS = [
  [VALIDATING, "agones-validation-webhook", "servers"],
  [MUTATING, "agones-mutation-webhook", "servers"],
  [MUTATING, "zzz-agones-mutation-webhook", "passthroughPorts"],
  [registration("apiregistration.k8s.io", "APIService"), "v1.allocation.agones.dev", "allocationApi"],
] as const;

/** An object that is missing counts as intact. One that cannot be read is unchecked. */
export async function readLostTrust(
  client: Pick<Reader, "get">,
): Promise<{ readonly lostTrust: LostTrust; readonly unchecked: readonly Unchecked[] }> {
  const unchecked = new Map<string, Unchecked>();
  const ifReadable = <T>(what: string, request: Promise<T>): Promise<T | undefined> =>
    request.catch((error: unknown) => {
      if (!(error instanceof StatusError)) throw error;
      if (!isNotFound(error)) unchecked.set(what, { what, why: whyUnreadable(error) });
      return undefined;
    });
  const registrations = await Promise.all(
    REGISTRATIONS.map(async ([type, name, dependent]) => {
      const { spec, webhooks = [] } = (await ifReadable("CA bundles", client.get(type, "", name))) ?? {};
      const targets = [spec, ...webhooks.map(({ clientConfig }) => clientConfig)].filter((each) => each?.service);
      const lacksBundle = targets.some((each) => !each?.caBundle && !each?.insecureSkipTLSVerify);
      return { name, dependent, lacksBundle, namespace: targets[0]?.service?.namespace };
    }),
  );
  const namespace = registrations.find((each) => each.namespace)?.namespace ?? "agones-system";
  const trustList = await ifReadable(
    "the allocator's trust list",
    client.get(SECRETS, namespace, "allocator-client-ca"),
  );
  const isEmpty = trustList !== undefined && !Object.values(trustList.data ?? {}).some(Boolean);
  const lostTrust = {
    namespace,
    withoutBundle: registrations.filter((each) => each.lacksBundle).map(({ name, dependent }) => ({ name, dependent })),
    ...(isEmpty && {
      emptyTrustList: { wasFilled: !!trustList.metadata.annotations?.["stadion.dev/client-namespaces"] },
    }),
  };
  return { lostTrust, unchecked: [...unchecked.values()] };
}
