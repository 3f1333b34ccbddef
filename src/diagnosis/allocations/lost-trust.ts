/** Reads whether the API server still trusts the extensions, and the allocator its clients. A sync of the chart can erase both. */
import { builtIn, SECRETS } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { StatusError } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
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

/** An object that is missing, or that the user may not read, counts as intact. */
export async function readLostTrust(client: Pick<Reader, "get">): Promise<LostTrust> {
  const registrations = await Promise.all(
    REGISTRATIONS.map(async ([type, name, dependent]) => {
      const { spec, webhooks = [] } = (await ifReadable(client.get(type, "", name))) ?? {};
      const targets = [spec, ...webhooks.map(({ clientConfig }) => clientConfig)].filter((each) => each?.service);
      const lacksBundle = targets.some((each) => !each?.caBundle && !each?.insecureSkipTLSVerify);
      return { name, dependent, lacksBundle, namespace: targets[0]?.service?.namespace };
    }),
  );
  const namespace = registrations.find((each) => each.namespace)?.namespace ?? "agones-system";
  const trustList = await ifReadable(client.get(SECRETS, namespace, "allocator-client-ca"));
  const isEmpty = trustList !== undefined && !Object.values(trustList.data ?? {}).some(Boolean);
  return {
    namespace,
    withoutBundle: registrations.filter((each) => each.lacksBundle).map(({ name, dependent }) => ({ name, dependent })),
    ...(isEmpty && {
      emptyTrustList: { wasFilled: !!trustList.metadata.annotations?.["stadion.dev/client-namespaces"] },
    }),
  };
}

async function ifReadable<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof StatusError) return undefined;
    throw error;
  }
}
