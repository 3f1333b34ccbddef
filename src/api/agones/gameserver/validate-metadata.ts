/** The Kubernetes rules for labels and annotations, on templates and on what is merged into a GameServer. */

import { child, type FieldError, forbidden, invalid, key, tooLong } from "../../meta/field.ts";
import { isLabelValue, isQualifiedName } from "../../meta/names.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes, type ObjectMeta } from "../../meta/object.ts";
import { WORLD_LABEL } from "../constants.ts";

type StringMap = Readonly<Record<string, string>> | null | undefined;

/** Longest name of a GameServer, GameServerSet or Fleet: it becomes a label value and a host name. */
export const NAME_MAX_BYTES = 63;

/** `generateName` is not checked: the API server cuts its base to fit. */
export function validateName(metadata: ObjectMeta): readonly FieldError[] {
  return Buffer.byteLength(metadata.name ?? "") > NAME_MAX_BYTES ? [tooLong("metadata.name", NAME_MAX_BYTES)] : [];
}

/** Validates the labels and annotations at `path`. Errors use the map's path and quote the invalid key or value. */
export function validateMetadata(metadata: LabelsAndAnnotations | undefined, path: string): readonly FieldError[] {
  return [
    ...validateLabels(metadata?.labels, child(path, "labels")),
    ...validateAnnotations(metadata?.annotations, child(path, "annotations")),
  ];
}

interface LabelsAndAnnotations {
  readonly labels?: StringMap;
  readonly annotations?: StringMap;
}

function validateLabels(labels: StringMap, path: string): readonly FieldError[] {
  return Object.entries(labels ?? {}).flatMap(([name, value]) => [
    ...isQualifiedName(name).map((message) => invalid(path, name, message)),
    ...isLabelValue(value).map((message) => invalid(path, value, message)),
    ...(name === WORLD_LABEL ? [forbidden(key(path, name), "is set only by an allocation's exclusiveKey")] : []),
  ]);
}

function validateAnnotations(annotations: StringMap, path: string): readonly FieldError[] {
  const entries = Object.entries(annotations ?? {});
  const size = entriesBytes(annotations ?? {});
  return [
    ...entries.flatMap(([name]) => isQualifiedName(name.toLowerCase()).map((message) => invalid(path, name, message))),
    ...(size > ANNOTATIONS_MAX_BYTES ? [tooLong(path, ANNOTATIONS_MAX_BYTES)] : []),
  ];
}
