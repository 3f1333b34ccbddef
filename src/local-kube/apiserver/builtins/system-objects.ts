/** The objects that every cluster starts with. */
import { semanticEqual } from "#api/meta/equality.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isAlreadyExists, StatusError } from "#api/meta/status.ts";
import type { Logger } from "#runtime/logger.ts";
import { metaOf, objectAt } from "../resources/object-fields.ts";
import { keyOf, type ServedResource } from "../resources/served-resource.ts";
import type { ServerContext } from "../serve/server-context.ts";
import { type Creation, createObject } from "../write/create.ts";
import { updateObject } from "../write/update.ts";
import { SYSTEM_NAMESPACES } from "./namespaces.ts";

const SERVER = { username: "system:apiserver", groups: ["system:masters"] };
const OPTIONS = { dryRun: false, fieldValidation: "Strict" } as const;

/** Creates the system namespaces and the API's Service if they are missing. */
export async function makeSystemObjects(context: ServerContext): Promise<void> {
  const namespaces = servedAt(context, "", "namespaces");
  await Promise.all(SYSTEM_NAMESPACES.map((name) => make(context, namespaces, { metadata: { name } })));
  await make(
    context,
    servedAt(context, "", "services"),
    {
      metadata: { name: "kubernetes", labels: { component: "apiserver", provider: "kubernetes" } },
      spec: { type: "ClusterIP", ports: [{ name: "https", port: 443, targetPort: 443, protocol: "TCP" }] },
    },
    { namespace: "default" },
  );
}

/**
 * Creates or updates the trusted `definitions`. If a stored CRD was edited so that it cannot be updated, this is logged
 * and startup continues, because the API is needed to fix it.
 */
export async function makeDefinitions(
  context: ServerContext,
  definitions: readonly JsonObject[],
  log: Logger,
): Promise<void> {
  const resource = servedAt(context, "apiextensions.k8s.io", "customresourcedefinitions");
  await Promise.all(
    definitions.map(async (wanted) => {
      const spec = objectAt(wanted, "spec");
      const { name = "" } = metaOf(wanted);
      const brought = (stored: JsonObject): JsonObject => ({
        ...stored,
        spec: { ...objectAt(stored, "spec"), ...spec },
      });
      const stored = context.objects.get(resource.collection, keyOf(undefined, name))?.object;
      if (!stored) await make(context, resource, wanted, { valid: true });
      else if (metaOf(stored).deletionTimestamp)
        log.warn({ definition: name }, "CRD is being deleted; it will be recreated at the next start");
      else if (!semanticEqual(brought(stored), stored))
        await updateObject(context, {
          resource,
          name,
          half: "main",
          options: OPTIONS,
          propose: brought,
          policy: { validation: "Strict", warnings: new Set() },
          whole: true,
          user: SERVER,
          warnings: new Set(),
        }).catch((error: unknown) => {
          if (!(error instanceof StatusError)) throw error;
          log.error({ definition: name, error }, "failed to update CRD; keeping the stored version");
        });
    }),
  );
}

function servedAt({ registry }: ServerContext, group: string, plural: string): ServedResource {
  const resource = registry.find(group, "v1", plural);
  if (!resource) throw new Error(`${plural} are not served`);
  return resource;
}

async function make(
  context: ServerContext,
  resource: ServedResource,
  body: JsonObject,
  further: Pick<Creation, "namespace" | "valid"> = {},
): Promise<void> {
  try {
    await createObject(context, {
      ...further,
      resource,
      body,
      duplicates: [],
      options: OPTIONS,
      user: SERVER,
      warnings: new Set(),
    });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}
