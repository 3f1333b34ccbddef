/** Tells the API server which CA to trust when it calls the webhooks and the allocation API. */

import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Client, Patch } from "#kube/client.ts";

/** An object of the chart, and the names of the fields that the Job has added to it. */
export interface CompletedObject {
  readonly type: ResourceType<KubeObject>;
  readonly object: KubeObject;
  readonly fields: readonly string[];
}

export async function setCaBundles(
  client: Client,
  { patchWebhooks, patchApiService }: { readonly patchWebhooks: boolean; readonly patchApiService: boolean },
  caBundle: string,
): Promise<CompletedObject[]> {
  const completed: CompletedObject[] = [];
  const set = async (type: ResourceType<KubeObject>, name: string, patch: Patch): Promise<void> => {
    const object = await client.patch(type, "", name, patch);
    completed.push({ type, object, fields: ["caBundle"] });
  };
  const setWebhook = (kind: string, name: string): Promise<void> =>
    set(clusterResource("admissionregistration.k8s.io", `${kind}WebhookConfiguration`), name, {
      type: "json",
      operations: [{ op: "add", path: "/webhooks/0/clientConfig/caBundle", value: caBundle }],
    });

  if (patchWebhooks) {
    await setWebhook("Validating", "agones-validation-webhook");
    await setWebhook("Mutating", "agones-mutation-webhook");
    await setWebhook("Mutating", "zzz-agones-mutation-webhook");
    // The chart can leave this one out.
    await unlessNotFound(setWebhook("Mutating", "agones-managed-fields-webhook"));
  }
  if (patchApiService) {
    const type = clusterResource("apiregistration.k8s.io", "APIService");
    await set(type, "v1.allocation.agones.dev", { type: "merge", patch: { spec: { caBundle } } });
  }
  return completed;
}

function clusterResource(group: string, kind: string): ResourceType<KubeObject> {
  const plural = `${kind.toLowerCase()}s`;
  return { group, version: "v1", kind, plural, namespaced: false, decode: (json) => json as unknown as KubeObject };
}
