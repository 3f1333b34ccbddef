/** Describes the project's kinds, as a CustomResourceDefinition and as a client's resource type. All are namespaced, with one version. */
import type { TSchema } from "typebox";
import * as Type from "typebox";
import type { CustomResourceDefinition, CustomResourceVersion } from "../../core/custom-resource-definition.ts";
import { int64Decoder } from "../../meta/int64.ts";
import type { JsonObject } from "../../meta/json.ts";
import type { KubeObject, ResourceType } from "../../meta/object.ts";
import { VERSION } from "../constants.ts";

export interface DefinitionNames {
  readonly group: string;
  readonly kind: string;
  readonly plural: string;
  readonly singular?: string;
  readonly shortNames: readonly string[];
}

export function customResourceDefinition(
  { group, kind, plural, ...names }: DefinitionNames,
  version: Omit<CustomResourceVersion, "name" | "served" | "storage">,
): CustomResourceDefinition {
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}`, labels: { component: "crd" } },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind, listKind: `${kind}List`, plural, ...names },
      versions: [{ name: VERSION, served: true, storage: true, ...version }],
    },
  };
}

/** The schema of a whole object, before placeholders are substituted. */
export function objectSchema(
  description: string,
  { spec, status }: { readonly spec: TSchema; readonly status?: TSchema },
  required: readonly string[] = [],
): JsonObject {
  const properties = {
    spec: { ...spec, description: "The desired state." },
    ...(status && { status: { ...status, description: "The observed state." } }),
  };
  return { type: "object", description, properties, ...(required.length > 0 && { required }) } as unknown as JsonObject;
}

/** Describes a namespaced custom resource with the schemas of its spec and, where it has one, its status. */
export function customResource<T extends KubeObject>(
  names: Pick<ResourceType<T>, "group" | "version" | "kind" | "plural">,
  spec: TSchema,
  status?: TSchema,
): ResourceType<T> {
  const decode = int64Decoder(Type.Object({ spec, ...(status && { status }) }) as unknown as JsonObject);
  return { ...names, namespaced: true, decode: (json) => decode(json) as unknown as T };
}
