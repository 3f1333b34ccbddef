/** Describes the public kinds for their reference pages. */
import { GROUP, VERSION } from "#api/allocation/gameserverallocation.ts";
import { gameServerAllocationSchema } from "#api/allocation/resources.ts";
import type { CustomResourceVersion } from "#api/core/custom-resource-definition.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { JsonObject } from "#api/meta/json.ts";

export interface Kind {
  readonly kind: string;
  readonly apiVersion: string;
  readonly plural: string;
  readonly shortNames: readonly string[];
  readonly schema: JsonObject;
  readonly subresources: CustomResourceVersion["subresources"];
  /** Whether objects of this kind are persisted. */
  readonly stored: boolean;
}

export function contractKinds(): readonly Kind[] {
  // The other kinds of stadion.dev are internal state, not part of the contract.
  const definitions = buildCustomResourceDefinitions().filter(
    ({ spec }) => spec.group !== "stadion.dev" || spec.names.kind === "GameServerRecord",
  );
  const stored = definitions.flatMap(({ spec: { group, names, versions } }) =>
    versions.map(({ name, schema, subresources }) => ({
      kind: names.kind,
      apiVersion: `${group}/${name}`,
      plural: names.plural,
      shortNames: names.shortNames ?? [],
      schema: schema?.openAPIV3Schema ?? {},
      subresources,
      stored: true,
    })),
  );
  const allocation: Kind = {
    kind: "GameServerAllocation",
    apiVersion: `${GROUP}/${VERSION}`,
    plural: "gameserverallocations",
    shortNames: ["gsa"],
    schema: gameServerAllocationSchema(),
    subresources: undefined,
    stored: false,
  };
  return [...stored, allocation];
}
