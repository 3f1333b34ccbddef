import { type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { compileJsonPath, JsonPathError } from "#api/meta/json-path.ts";
import { StadionError } from "#operations/errors.ts";

/** Renders a value. */
export type Template = (value: JsonValue) => string;

type Part = { readonly text: string } | { readonly path: string } | { readonly range: string; readonly parts: Part[] };

/**
 * Compiles a kubectl `jsonpath=` template: literal text, `{PATH}`, `{"text"}` and `{range PATH}…{end}`. Multiple
 * results are separated by spaces, and non-scalar values are printed as JSON. A template without braces is treated as a
 * path. Throws `StadionError`.
 */
export function compileTemplate(template: string): Template {
  const parts = parse(template.includes("{") ? template : `{${template}}`);
  return (value) => write(parts, value);
}

function parse(template: string): readonly Part[] {
  const open: Part[][] = [[]];
  const add = (part: Part): void => void open.at(-1)?.push(part);
  for (const [piece, quoted, inside] of template.matchAll(
    /\{\s*(?:"((?:[^"\\]|\\.)*)"\s*|((?:[^}"']|"[^"]*"|'[^']*')*))\}|[^{]+|\{/gu,
  )) {
    if (quoted !== undefined) add({ text: JSON.parse(`"${quoted}"`) as string });
    else if (inside === undefined && piece === "{")
      throw new StadionError("Usage", `jsonpath: unclosed { in ${template}`);
    else if (inside === undefined) add({ text: piece });
    else if (inside.trim() === "end") {
      if (open.length === 1) throw new StadionError("Usage", "jsonpath: {end} without {range}");
      open.pop();
    } else if (/^range\s/.test(inside)) {
      const range = { range: checked(inside.replace(/^range\s+/, "")), parts: [] };
      add(range);
      open.push(range.parts);
    } else add({ path: checked(inside) });
  }
  if (open.length > 1) throw new StadionError("Usage", "jsonpath: {range} without {end}");
  return open[0] ?? [];
}

/** Validates a path relative to the root or current item. As in kubectl, the leading `$` or `@` is optional. */
function checked(path: string): string {
  const plain = path.trim().replace(/^[$@]/, "");
  try {
    compileJsonPath(plain);
  } catch (cause) {
    if (!(cause instanceof JsonPathError)) throw cause;
    throw new StadionError("Usage", `jsonpath: ${cause.message}`, { cause });
  }
  return plain;
}

function write(parts: readonly Part[], value: JsonValue): string {
  return parts
    .map((part) => {
      if ("text" in part) return part.text;
      if ("path" in part) return compileJsonPath(part.path)(value).map(textOf).join(" ");
      return compileJsonPath(part.range)(value)
        .map((item) => write(part.parts, item))
        .join("");
    })
    .join("");
}

const textOf = (value: JsonValue): string => (typeof value === "string" ? value : stringifyJson(value));
