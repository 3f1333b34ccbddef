/** `AllocatorToken` of stadion.dev/v1. It is cluster-scoped, so that rights in one namespace cannot create a token for another. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { customResource, customResourceDefinition, objectSchema } from "../agones/schema/definition.ts";
import { ArrayOf } from "../agones/schema/schema.ts";
import type { CustomResourceDefinition } from "../core/custom-resource-definition.ts";
import type { KubeObject, ResourceType } from "../meta/object.ts";
import { PERMISSIONS, type Permission } from "./permissions.ts";

/** Tells Stadion's tokens from other credentials, and lets secret scanners find them. */
export const TOKEN_PREFIX = "stadion_";
export const MAX_TOKEN_NAMESPACES = 100;

export const isToken = (text: string): boolean => /^stadion_[0-9a-f]{64}$/.test(text);

/** It is a permission and not a field, so that a CRD without it refuses the token instead of storing it with more rights. */
export const READ_ONLY = "read-only";
export type TokenPermission = Permission | typeof READ_ONLY;

export const isReadOnly = (spec: Pick<AllocatorToken["spec"], "permissions"> | undefined): boolean =>
  spec?.permissions?.includes(READ_ONLY) ?? false;

const Spec = Type.Object({
  sha256: Type.String({ pattern: "^[0-9a-f]{64}$", description: "The token's SHA-256 hash, in hexadecimal." }),
  namespaces: ArrayOf(Type.String({ maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" }), {
    minItems: 1,
    maxItems: MAX_TOKEN_NAMESPACES,
    description: "The namespaces in which the token may allocate.",
  }),
  permissions: Type.Optional(
    ArrayOf(Type.Unsafe<TokenPermission>({ type: "string", enum: [...PERMISSIONS, READ_ONLY] }), {
      description:
        "What it may do with matches there, besides allocating and confirming them. With read-only, it can only get and list them.",
    }),
  ),
  expiresAt: Type.Optional(Type.String({ format: "date-time", description: "When it expires. Default: never." })),
});

export interface AllocatorToken extends KubeObject {
  readonly spec: Readonly<Static<typeof Spec>>;
}

/** A time that cannot be read counts as past. */
export const hasExpired = ({ spec: { expiresAt } }: AllocatorToken, now: number): boolean =>
  expiresAt !== undefined && !(now < Date.parse(expiresAt));

const NAMES = { group: "stadion.dev", kind: "AllocatorToken", plural: "allocatortokens" };

export const ALLOCATORTOKENS: ResourceType<AllocatorToken> = {
  ...customResource<AllocatorToken>({ ...NAMES, version: "v1" }, Spec),
  namespaced: false,
};

export function allocatorTokenDefinition(): CustomResourceDefinition {
  const description = "A bearer token that the allocator service accepts. Deleting it revokes the token.";
  const definition = customResourceDefinition(
    { ...NAMES, shortNames: ["gstoken"] },
    {
      schema: { openAPIV3Schema: objectSchema(description, { spec: Spec }, ["spec"]) },
      additionalPrinterColumns: [
        { name: "Namespaces", type: "string", jsonPath: ".spec.namespaces" },
        { name: "Expires", type: "string", jsonPath: ".spec.expiresAt" },
        { name: "Age", type: "date", jsonPath: ".metadata.creationTimestamp" },
      ],
    },
  );
  return { ...definition, spec: { ...definition.spec, scope: "Cluster" } };
}
