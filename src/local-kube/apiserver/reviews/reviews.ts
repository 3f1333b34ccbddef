/** Create-only review kinds. They report a single administrator with full access. */
import type { ApiRequest, ApiResponse, UserInfo } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { apiVersionOf } from "#api/meta/object.ts";
import { identified } from "../metadata/identity.ts";
import { decodeBody, objectBody } from "../request/body.ts";
import type { ResourcePath } from "../request/path.ts";
import type { ResourceDefinition } from "../resource-definition.ts";
import { objectAt } from "../resources/object-fields.ts";
import { builtinSchema } from "../schema/builtin.ts";
import { methodNotAllowed, pathNotFound } from "../serve/server-context.ts";

export interface Review {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
  /** The published definition. */
  readonly schema: string;
  readonly evaluate: (spec: JsonObject, user: UserInfo) => JsonObject;
}

const authorization = { group: "authorization.k8s.io", version: "v1" };
const authentication = { group: "authentication.k8s.io", version: "v1" };
const ADMINISTRATORS = "system:masters";

const userOf = (user: UserInfo): JsonObject => ({
  username: user.username,
  groups: user.groups,
  ...(user.uid && { uid: user.uid }),
});

const decision = (groups: readonly unknown[]): JsonObject =>
  groups.includes(ADMINISTRATORS)
    ? { allowed: true, reason: `members of ${ADMINISTRATORS} have full access` }
    : { allowed: false, reason: `only members of ${ADMINISTRATORS} have access` };

const everything = [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"] }];
const everyPath = [{ verbs: ["*"], nonResourceURLs: ["*"] }];

function review(
  base: { readonly group: string; readonly version: string },
  kind: string,
  evaluate: Review["evaluate"],
): Review {
  const schema = `io.k8s.api.${base.group === authorization.group ? "authorization" : "authentication"}.v1.${kind}`;
  return { ...base, kind, plural: `${kind.toLowerCase()}s`, namespaced: false, schema, evaluate };
}

export const reviews: readonly Review[] = [
  review(authorization, "SelfSubjectAccessReview", (_spec, user) => decision(user.groups)),
  review(authorization, "SubjectAccessReview", (spec) => decision(Array.isArray(spec.groups) ? spec.groups : [])),
  review(authorization, "SelfSubjectRulesReview", (_spec, user) => {
    const may = user.groups.includes(ADMINISTRATORS);
    return {
      incomplete: false,
      resourceRules: may ? everything : [],
      nonResourceRules: may ? everyPath : [],
    };
  }),
  review(authentication, "SelfSubjectReview", (_spec, user) => ({ userInfo: userOf(user) })),
  review(authentication, "TokenReview", () => ({
    authenticated: false,
    error: "token review is not supported by this server",
  })),
];

/** The review's resource definition, for OpenAPI. */
export function reviewDefinition({ group, version, kind, plural, namespaced, schema }: Review): ResourceDefinition {
  return {
    group,
    version,
    kind,
    listKind: `${kind}List`,
    plural,
    singular: kind.toLowerCase(),
    shortNames: [],
    categories: [],
    namespaced,
    schema: builtinSchema(schema),
    columns: [],
    subresources: { status: false },
    custom: false,
  };
}

/** The review with its status filled in. */
export function completeReview(review: Review, body: JsonObject, user: UserInfo): JsonObject {
  return {
    kind: review.kind,
    apiVersion: apiVersionOf(review),
    metadata: { ...objectAt(body, "metadata"), creationTimestamp: null },
    ...(body.spec !== undefined && { spec: body.spec }),
    status: review.evaluate(objectAt(body, "spec"), user),
  };
}

export function reviewAt({ group, version, resource }: ResourcePath): Review | undefined {
  return reviews.find((each) => each.group === group && each.version === version && each.plural === resource);
}

export function serveReview(request: ApiRequest, path: ResourcePath, review: Review): ApiResponse {
  if (path.name !== undefined || review.namespaced !== (path.namespace !== undefined)) throw pathNotFound();
  if (request.method !== "POST") throw methodNotAllowed();
  const body = identified(review, objectBody(decodeBody(request, { findDuplicates: false })), {
    namespace: path.namespace,
  });
  return { type: "json", status: 201, value: completeReview(review, body, request.user) };
}
