/** The check of the Argo CD Application that owns Agones. Some sync options erase what the certificate Job writes. */
import type { KubeObject } from "#api/meta/object.ts";
import { type Finding, nameOf, warning } from "./finding.ts";
import { listAt, textAt } from "./helm-values.ts";
import type { Snapshot } from "./snapshot.ts";

/** The kinds to which the Job writes. `*` is Argo CD's wildcard. */
const WRITTEN_KINDS = ["Secret", "APIService", "ValidatingWebhookConfiguration", "MutatingWebhookConfiguration", "*"];
const GUIDE = "see docs/guides/argo-cd-and-flux.md";

export function* checkSyncOptions({ applications }: Snapshot): Generator<Finding> {
  for (const application of applications) yield* checkApplication(application);
}

function* checkApplication(application: KubeObject): Generator<Finding> {
  const subject = nameOf("Application", application);
  const options = listAt(application, "spec.syncPolicy.syncOptions");
  if (options.includes("Replace=true"))
    yield warning(
      "SyncReplaces",
      subject,
      "With Replace=true, a sync erases the CA bundles and allocator-client-ca, and allocations fail until the certificate Job has restored them. Entries that were added by hand are lost.",
      `Stadion's chart does not need it. Use ServerSideApply=true instead once the switch has finished; ${GUIDE}.`,
    );
  const ignored = listAt(application, "spec.ignoreDifferences").map((each) => textAt(each, "kind") ?? "");
  if (options.includes("RespectIgnoreDifferences=true") && ignored.some((kind) => WRITTEN_KINDS.includes(kind)))
    yield warning(
      "SyncIgnoresDifferences",
      subject,
      "While RespectIgnoreDifferences=true covers allocator-client-ca, a change to agones.allocator.clientCAs has no effect. The first sync without ignoreDifferences deletes the trusted certificates that come from neither that value nor a game namespace.",
      `Put your own CAs in agones.allocator.clientCAs. Keep ignoreDifferences until the switch has finished, and then remove it; ${GUIDE}.`,
    );
}
