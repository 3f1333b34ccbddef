/** Server-side apply as a pure function of the live object and the applied configuration. */
import { isJsonObject, type JsonObject, parseJson, stringifyJson } from "#api/meta/json.ts";
import { LAST_APPLIED } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { metaOf, withMeta } from "../resources/object-fields.ts";
import type { SchemaNode } from "../schema/node.ts";
import { displayPath, type FieldSet, flatten } from "./field-set.ts";
import { changesBetween, type FieldWriter, type Owner, ownersOf, withOwnership } from "./managed-fields.ts";
import { merge, removeAbandoned } from "./merge.ts";

/** All annotations together are limited to 256 KiB. */
const MAX_LAST_APPLIED_BYTES = 200 * 1024;
const NO_FIELDS: FieldSet = new Set();

/** The new object with its `managedFields`. Unless forced, throws Conflict if it changes a field that another manager owns. */
export function applyConfiguration(
  live: JsonObject,
  applied: JsonObject,
  writer: FieldWriter,
  force: boolean,
): JsonObject {
  const { id, root: node } = writer;
  const owners = ownersOf(live, id);
  const inherited = id.manager === "kubectl" && !id.subresource ? clientSideFields(live, node) : undefined;
  const configuration = inherited ? withLastApplied(applied, undefined) : applied;
  const fields = appliedFields(configuration, node);
  const others = owners.others.map((owner) =>
    inherited && owner.operation === "Update" ? { ...owner, fields: owner.fields.difference(inherited) } : owner,
  );
  const previous = (owners.own?.fields ?? NO_FIELDS).union(inherited ?? NO_FIELDS);
  const kept = fields.union(entriesOf(live, node).difference(previous));
  const owned = others.reduce<FieldSet>((all, owner) => all.union(owner.fields), kept);
  const merged = merge({ value: live, node }, { value: configuration, node });
  const object = removeAbandoned({ value: merged, node }, previous, owned) as JsonObject;
  const changes = changesBetween(live, object, node);
  if (!force) checkConflicts(others, changes.changed);
  const result = withOwnership(object, writer, { ...owners, others }, { ...changes, fields });
  if (!inherited) return result;
  // The annotation stays current, so that client-side apply keeps working.
  const text = stringifyJson(configuration);
  return withLastApplied(result, Buffer.byteLength(text) <= MAX_LAST_APPLIED_BYTES ? text : undefined);
}

function withLastApplied(object: JsonObject, text: string | undefined): JsonObject {
  const { [LAST_APPLIED]: _, ...others } = metaOf(object).annotations ?? {};
  const annotations = text === undefined ? others : { ...others, [LAST_APPLIED]: text };
  return withMeta(object, { annotations: Object.keys(annotations).length > 0 ? annotations : undefined });
}

function appliedFields(configuration: JsonObject, root: SchemaNode): FieldSet {
  const fields = new Set<string>();
  for (const [path, { value, isAtomic, isEntry }] of flatten(configuration, root)) {
    if (isAtomic || isEntry || (isJsonObject(value) && Object.keys(value).length === 0)) fields.add(path);
  }
  return fields;
}

/** Map entries and list items from before the first apply have no owner, but must outlive the applied ones beside them. */
function entriesOf(object: JsonObject, root: SchemaNode): FieldSet {
  return new Set([...flatten(object, root)].flatMap(([path, { isEntry }]) => (isEntry ? [path] : [])));
}

/** The fields that a client-side `kubectl apply` set and that are unchanged since. `undefined` if there was none. */
function clientSideFields(live: JsonObject, root: SchemaNode): FieldSet | undefined {
  const text = metaOf(live).annotations?.[LAST_APPLIED];
  if (!text) return undefined;
  try {
    const last = parseJson(text) as JsonObject;
    return appliedFields(last, root).difference(changesBetween(live, last, root).changed);
  } catch {
    return NO_FIELDS;
  }
}

/** Uses the message format of Kubernetes, which clients parse. */
function checkConflicts(others: readonly Owner[], changed: FieldSet): void {
  const conflicts = others
    .map((owner) => ({
      owner: displayOwner(owner),
      paths: [...owner.fields.intersection(changed)].map(displayPath).sort(),
    }))
    .filter(({ paths }) => paths.length > 0)
    .sort((a, b) => (a.owner < b.owner ? -1 : 1));
  const causes = conflicts.flatMap(({ owner, paths }) =>
    paths.map((field) => ({ reason: "FieldManagerConflict", message: `conflict with ${owner}`, field })),
  );
  const [first] = causes;
  if (!first) return;
  const list = conflicts.map(({ owner, paths }) => [`conflicts with ${owner}:`, ...paths].join("\n- ")).join("\n");
  const summary =
    causes.length === 1 ? `1 conflict: ${first.message}: ${first.field}` : `${causes.length} conflicts: ${list}`;
  throw statusError("Conflict", `Apply failed with ${summary}`, { causes });
}

function displayOwner({ manager, operation, subresource, apiVersion }: Owner): string {
  const name = JSON.stringify(manager) + (subresource ? ` with subresource "${subresource}"` : "");
  return operation === "Update" ? `${name} using ${apiVersion}` : name;
}
