/** Selects a response representation from the Accept header and Kubernetes' `as`, `g` and `v` parameters. */
import { statusError } from "#api/meta/status.ts";
import { preferredMediaType } from "#net/http/media-type.ts";

export type Representation = "json" | "table" | "partial" | "partialList";

const PARAMETERS = ["as", "g", "v"];
const JSON_TYPE = "application/json";
const TABLE_TYPE = `${JSON_TYPE};as=Table;v=v1;g=meta.k8s.io`;
const DISCOVERY_TYPE = `${JSON_TYPE};as=APIGroupDiscoveryList;v=v2;g=apidiscovery.k8s.io`;
const REPRESENTATIONS: Readonly<Record<string, Representation>> = {
  [JSON_TYPE]: "json",
  [TABLE_TYPE]: "table",
  [`${JSON_TYPE};as=PartialObjectMetadata;v=v1;g=meta.k8s.io`]: "partial",
  [`${JSON_TYPE};as=PartialObjectMetadataList;v=v1;g=meta.k8s.io`]: "partialList",
};

/** Throws NotAcceptable if the client accepts no supported representation. */
export function representationOf(accept: string | undefined): Representation {
  if (!accept || accept === JSON_TYPE || accept === "*/*") return "json";
  const representation = REPRESENTATIONS[preferredMediaType(accept, Object.keys(REPRESENTATIONS), PARAMETERS) ?? ""];
  if (representation) return representation;
  throw statusError("NotAcceptable", `only the following media types are accepted: ${JSON_TYPE}, ${TABLE_TYPE}`);
}

/** True if the client prefers aggregated discovery to a plain list. */
export const wantsAggregatedDiscovery = (accept: string | undefined): boolean =>
  preferredMediaType(accept ?? "", [JSON_TYPE, DISCOVERY_TYPE], PARAMETERS) === DISCOVERY_TYPE;
