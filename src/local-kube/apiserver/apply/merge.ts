/** The two tree operations of server-side apply: merging a configuration in, and removing abandoned fields. */
import type { JsonValue } from "#api/meta/json.ts";
import { childrenOf, type Field, type FieldSet, METADATA, pathTo } from "./field-set.ts";

/** The applied value wins. Parts that only the live value has are kept. */
export function merge(live: Field | undefined, applied: Field): JsonValue {
  const before = live && childrenOf(live);
  if (!before) return applied.value;
  if (applied.value === null && before.size > 0) return live.value;
  const wanted = childrenOf(applied);
  if (!wanted || Array.isArray(live.value) !== Array.isArray(applied.value)) return applied.value;
  return assemble(
    applied.value,
    mergedOrder(before, wanted).map(([step, field]) => [
      step,
      wanted.has(step) ? merge(before.get(step), field) : field.value,
    ]),
  );
}

/** Applied parts come in their own order. The others stay near their live neighbours. */
function mergedOrder(
  live: ReadonlyMap<string, Field>,
  applied: ReadonlyMap<string, Field>,
): readonly (readonly [string, Field])[] {
  const order: (readonly [string, Field])[] = [];
  const pending = [...applied].reverse();
  const shared = pending.filter(([step]) => live.has(step));
  for (const [step, field] of live) {
    if (!applied.has(step)) order.push([step, field]);
    if (step !== shared.at(-1)?.[0]) continue;
    shared.pop();
    for (const entry of pending.splice(pending.findLastIndex(([each]) => each === step)).reverse()) order.push(entry);
  }
  return [...order, ...pending.reverse()];
}

/** Removes what `previous` owned and `owned` does not. An object without any owned field goes too, with its defaults. */
export function removeAbandoned(root: Field, previous: FieldSet, owned: FieldSet): JsonValue {
  const abandoned = withParentProperties(previous).difference(withParentProperties(owned));
  abandoned.delete(METADATA);
  const visit = (field: Field, path: string): JsonValue => {
    const children = childrenOf(field);
    if (!children) return field.value;
    const kept = [...children].filter(([step]) => !abandoned.has(pathTo(path, step)));
    return assemble(
      field.value,
      kept.map(([step, child]) => [step, visit(child, pathTo(path, step))]),
    );
  };
  return abandoned.size === 0 ? root.value : visit(root, "");
}

function withParentProperties(fields: FieldSet): FieldSet {
  const all = new Set(fields);
  for (const path of fields) {
    for (const { 0: step, index } of path.matchAll(/\n"f:[^\n]*/g)) all.add(path.slice(0, index + step.length));
  }
  return all;
}

function assemble(like: JsonValue, parts: readonly (readonly [step: string, value: JsonValue])[]): JsonValue {
  return Array.isArray(like)
    ? parts.map(([, value]) => value)
    : Object.fromEntries(parts.map(([step, value]) => [step.slice(2), value]));
}
