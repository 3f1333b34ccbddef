/**
 * Refuses a new or changed stop command that stands for a signal. This is part of the mutating step, because defaulting
 * erases the difference between a new object and a restored one.
 */
import { FLEET_LABEL, SDK_VERSION_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { AdmissionRequest } from "#api/meta/admission.ts";
import type { FieldError } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { digestOf } from "#rules/fleet/restarts.ts";
import { stopCommandErrors } from "#rules/pod/stop-command.ts";

/** `object` is the request's, after decoding. */
export function newStopCommandErrors(
  { kind, operation, oldObject }: AdmissionRequest,
  object: JsonObject,
): FieldError[] {
  if (!["Fleet", "GameServerSet", "GameServer"].includes(kind.kind)) return [];
  const isServer = kind.kind === "GameServer";
  const specOf = (each: unknown): GameServerSpec | undefined =>
    isServer ? (each as Partial<GameServer> | null)?.spec : (each as Partial<Fleet> | null)?.spec?.template?.spec;
  const errors = stopCommandErrors(specOf(object), isServer ? "spec" : "spec.template.spec", specOf(oldObject));
  if (errors.length === 0) return errors;
  const next = object as unknown as Fleet;
  return (operation === "CREATE" ? isCopy(next) : isUndo(next, oldObject as Partial<Fleet> | null)) ? [] : errors;
}

/** A controller has made it from a stored template, or it comes from a backup. */
const isCopy = ({ metadata: { ownerReferences, labels, annotations }, status }: Fleet): boolean =>
  Boolean(
    ownerReferences?.length ||
      labels?.[FLEET_LABEL] ||
      annotations?.[SDK_VERSION_ANNOTATION] ||
      status?.replicas !== undefined,
  );

function isUndo({ spec }: Fleet, old: Partial<Fleet> | null): boolean {
  const digest = digestOf(spec.template);
  return old?.status?.rollout?.earlierRevisions?.some((each) => each.templateDigest === digest) ?? false;
}
