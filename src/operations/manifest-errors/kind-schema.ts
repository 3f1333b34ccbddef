/** A kind's schema from the server's OpenAPI document. It only explains an error; the server decides what is valid. */
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { nearestName } from "#runtime/nearest-word.ts";
import type { FieldPath } from "#runtime/yaml/lines.ts";

interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly type?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly "x-kubernetes-group-version-kind"?: readonly { readonly kind: string }[];
}

export interface Mismatch {
  readonly path: FieldPath;
  readonly expected: string;
  readonly value: JsonValue;
}

/** How far below its written position a misplaced field is searched for. From a Fleet's spec to its Pod's spec is 4. */
const MAX_MISPLACED_LEVELS = 4;

/** Bounds the search of a whole schema, which may be recursive. */
const MAX_SEARCHED_FIELDS = 20_000;

export class KindSchema {
  readonly #components: Readonly<Record<string, Schema>>;
  readonly #root: Schema | undefined;

  /** Without a document, or without the kind, nothing is found. */
  constructor(document: JsonObject | undefined, kind: string) {
    this.#components = (document as { components?: { schemas?: Record<string, Schema> } })?.components?.schemas ?? {};
    this.#root = Object.values(this.#components).find((schema) =>
      schema["x-kubernetes-group-version-kind"]?.some((each) => each.kind === kind),
    );
  }

  /**
   * What an unknown field may have meant: the only field of that name, if there is one. Otherwise a similar name at its
   * position, and its own name elsewhere.
   */
  alternatives(path: FieldPath): readonly FieldPath[] {
    const name = String(path.at(-1));
    const parents = [this.#root];
    for (const step of path.slice(0, -1)) parents.push(this.#member(parents.at(-1), step));
    const parent = path.slice(0, -1);
    const siblings = Object.keys(parents.at(-1)?.properties ?? {});
    const similar = nearestName(name, siblings);
    const above = parents.findLastIndex((schema) => Object.hasOwn(schema?.properties ?? {}, name));
    const moved = this.#below(parents.at(-1), parent, name) ?? (above < 0 ? undefined : path.slice(0, above));
    const named = this.#named(name);
    const elsewhere = moved ? [[...moved, name]] : named.length <= 2 ? named : [];
    return similar && named.length !== 1 ? [[similar], ...elsewhere] : elsewhere;
  }

  /** The paths of all fields of this name outside `status`. Empty if the schema is too large. */
  #named(name: string): readonly FieldPath[] {
    const fields = [{ schema: this.#root, path: [] as FieldPath }];
    for (const { schema, path } of fields) {
      if (fields.length > MAX_SEARCHED_FIELDS) return [];
      for (const step of schema?.items ? [0] : Object.keys(schema?.properties ?? {}))
        if (step !== "status") fields.push({ schema: this.#member(schema, step), path: [...path, step] });
    }
    return fields.map(({ path }) => path).filter((path) => path.at(-1) === name);
  }

  /** The values of the wrong type. As in Kubernetes, `null` stands for an absent field, but not for a map's value. */
  *mismatches(value: JsonValue, schema = this.#root, path: FieldPath = []): Generator<Mismatch> {
    const expected = schema?.type;
    if (expected === undefined) return;
    if (!hasType(value, expected)) return yield { path, expected, value };
    if (typeof value !== "object" || value === null) return;
    for (const [name, member] of Object.entries(value)) {
      const step = isJsonObject(value) ? name : Number(name);
      const inner = this.#member(schema, step);
      if (inner && member !== undefined && !(member === null && schema?.properties))
        yield* this.mismatches(member, inner, [...path, step]);
    }
  }

  /** The path of the nearest descendant that has a field of this name. Lists and `status` are not searched. */
  #below(start: Schema | undefined, path: FieldPath, name: string): FieldPath | undefined {
    let level = [{ schema: start, path }];
    for (let depth = 0; depth < MAX_MISPLACED_LEVELS; depth++) {
      level = level.flatMap(({ schema, path }) =>
        Object.keys(schema?.properties ?? {})
          .filter((step) => step !== "status")
          .map((step) => ({ schema: this.#member(schema, step), path: [...path, step] })),
      );
      const found = level.find(({ schema }) => Object.hasOwn(schema?.properties ?? {}, name));
      if (found) return found.path;
    }
    return undefined;
  }

  #member(parent: Schema | undefined, step: string | number): Schema | undefined {
    const { properties = {}, additionalProperties, items } = parent ?? {};
    const others = typeof additionalProperties === "object" ? additionalProperties : undefined;
    const schema = typeof step === "number" ? items : Object.hasOwn(properties, step) ? properties[step] : others;
    const reference = (schema?.$ref ?? schema?.allOf?.[0]?.$ref)?.split("/").at(-1);
    if (reference === undefined) return schema;
    // These accept numbers too, although some servers publish them as strings.
    return /\.(Quantity|IntOrString)$/.test(reference) ? undefined : this.#components[reference];
  }
}

function hasType(value: JsonValue, type: string): boolean {
  if (type === "object") return isJsonObject(value);
  if (type === "array") return Array.isArray(value);
  if (typeof value === "bigint" || Number.isInteger(value)) return type === "integer" || type === "number";
  return typeof value === type;
}
