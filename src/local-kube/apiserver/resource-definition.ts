/** Describes a served resource, whether built-in or custom. */
import type { FieldError } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { SchemaNode } from "./schema/node.ts";

/**
 * A schema compiled for pruning, defaulting and validation, and published to clients. No function mutates its input.
 */
export interface ObjectSchema {
  readonly root: SchemaNode;
  /** The OpenAPI v3 schema of the kind (with `x-kubernetes-group-version-kind`), as `/openapi/v3` shows it. */
  openApi(): JsonObject;
  /** Drops members the schema does not know; `unknown` lists their paths (`spec.foo`), in document order. Returns the same object when there were none. */
  prune(object: JsonObject): { readonly object: JsonObject; readonly unknown: readonly string[] };
  /** Fills schema defaults; the same object when nothing was missing. */
  applyDefaults(object: JsonObject): JsonObject;
  /**
   * Returns all errors, with Kubernetes' paths, reasons and messages. Given `old`, errors in unchanged values are
   * ignored (ratcheting), so that a stricter schema does not block updates to stored objects.
   */
  validate(object: JsonObject, old?: JsonObject): readonly FieldError[];
  /** Validates only `status`. Paths in messages are relative to it. */
  validateStatus(object: JsonObject, old: JsonObject): readonly FieldError[];
}

/** One `additionalPrinterColumns` entry of a CRD. */
export interface PrinterColumn {
  readonly name: string;
  readonly type: "string" | "integer" | "number" | "boolean" | "date";
  readonly jsonPath: string;
  readonly format?: string;
  readonly description?: string;
  readonly priority?: number;
}

/** A cell and its column in a Table reply, for built-ins whose cells are computed rather than looked up. */
export interface TableColumn {
  readonly name: string;
  readonly type: PrinterColumn["type"];
  readonly format?: string;
  readonly description?: string;
  readonly priority?: number;
  /** `now`: milliseconds since the epoch. */
  readonly cell: (object: JsonObject, now: number) => string | number | boolean | null;
}

/** The paths of a scale subresource, with the leading dot (`.spec.replicas`). */
export interface ScalePaths {
  readonly specReplicasPath: string;
  readonly statusReplicasPath: string;
  readonly labelSelectorPath?: string;
}

export interface ResourceDefinition {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly listKind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  readonly schema: ObjectSchema;
  readonly columns: readonly TableColumn[];
  readonly subresources: { readonly status: boolean; readonly scale?: ScalePaths };
  /** JSON paths, such as `.status.state`, that a CustomResourceDefinition allows in field selectors. */
  readonly selectablePaths?: readonly string[];
  /** Custom resources refuse strategic merge patches and protobuf bodies. */
  readonly custom: boolean;
}
