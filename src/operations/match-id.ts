/** The match ID of `stadion allocate` and `start()`. It sets the same key, label and annotation as the clients' `matchId`. */
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { MATCH_LABEL, matchKeyOf, matchMetadata } from "#rules/match/names.ts";
import { StadionError } from "./errors.ts";

export interface Match {
  readonly namespace: string;
  readonly fleet: string | undefined;
  readonly matchId: string;
}

/** Malformed fields are left for the API to reject. */
export function withMatchId(spec: JsonObject, { namespace, fleet, matchId }: Match): JsonObject {
  if (spec.idempotencyKey)
    throw new StadionError("Usage", "specify a match ID or an idempotency key, not both: the ID sets the key");
  const metadata = spec.metadata ?? {};
  if (!isJsonObject(metadata)) return spec;
  const [labels, annotations] = [metadata.labels ?? {}, metadata.annotations ?? {}];
  if (!isJsonObject(labels) || !isJsonObject(annotations)) return spec;
  if (labels[MATCH_LABEL] !== undefined)
    throw new StadionError("Usage", `the match ID sets the label "${MATCH_LABEL}", so the labels must not`);
  return {
    ...spec,
    // Players may come back to a world, and a replay would not admit them again.
    ...(!spec.exclusiveKey && { idempotencyKey: matchKeyOf(namespace, fleet ?? "", matchId) }),
    metadata: { ...metadata, ...matchMetadata(labels, annotations, matchId) },
  };
}
