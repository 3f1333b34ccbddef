import stringWidth from "fast-string-width";
import { isJsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { oneLine, printable } from "#api/meta/printable.ts";
import type { Printer } from "#operations/outage.ts";

export type OutputFormat = "table" | "json" | "yaml" | "name" | "wide";
export const OUTPUT_FORMATS: readonly OutputFormat[] = ["table", "wide", "json", "yaml", "name"];

/** An output format or a JSONPath template. */
export type Output = OutputFormat | `jsonpath=${string}`;

export const isTemplate = (output: Output): output is `jsonpath=${string}` => output.startsWith("jsonpath=");
export const isTable = (output: Output): boolean => output === "table" || output === "wide";

/** The Accept header for server-side tables. */
export const TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io";

/** Command output, which tests can capture. */
export interface Terminal extends Printer {
  /** Writes bytes unchanged. Absent if standard output is a terminal. */
  readonly outBytes?: (bytes: Uint8Array) => void;
  /** Resolves when standard output has room for more, or is closed. A command that prints a stream must wait for it. */
  readonly drained?: () => Promise<void>;
  /** Reads a line, which is empty at the end of input or on abort. Absent unless a person can reply. */
  readonly ask?: (prompt: string, signal: AbortSignal) => Promise<string>;
}

export { oneLine };

/** Rows of cells as aligned lines, as kubectl prints them. */
export type ColumnWriter = (rows: readonly (readonly string[])[]) => string;

/** Aligns columns without borders, with one line for each row. Each column stays as wide as its widest cell so far. */
export function columnWriter(): ColumnWriter {
  const widths: number[] = [];
  const measure = (cell: string, position: number) => {
    const text = printable(cell).replace(/[\n\t]/g, " ");
    // Emoji and CJK characters are wider than their length.
    const width = stringWidth(text);
    widths[position] = Math.max(widths[position] ?? 0, width);
    return { text, width };
  };
  return (rows) =>
    rows
      .map((row) => row.map(measure))
      .map((row) => row.map(({ text, width }, position) => text + " ".repeat((widths[position] ?? 0) - width)))
      .map((row) => row.join("  ").trimEnd())
      .join("\n");
}

export const textTable = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  columnWriter()([head, ...rows]);

export interface Column {
  readonly name: string;
  readonly priority?: number;
}

export interface ServerTable {
  readonly columns: readonly Column[];
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/**
 * Reads a Table response. Columns with a priority above 0 are included only if `wide`. In a watch, only the first Table
 * has column definitions, so later ones use `known`.
 */
export function serverTable(
  table: JsonValue,
  options: { readonly wide: boolean; readonly namespaces: boolean; readonly known?: readonly Column[] },
): ServerTable {
  // Servers written in Go send an empty list as null.
  const { columnDefinitions, rows } = (isJsonObject(table) ? table : {}) as {
    columnDefinitions?: readonly Column[] | null;
    rows?: readonly { cells: readonly JsonValue[]; object?: { metadata?: { namespace?: string } } }[] | null;
  };
  const columns = columnDefinitions?.length ? columnDefinitions : (options.known ?? []);
  const shown = columns.flatMap(({ priority = 0 }, position) => (options.wide || priority === 0 ? [position] : []));
  const namespaced = (row: readonly string[], namespace: string) => (options.namespaces ? [namespace, ...row] : row);
  return {
    columns,
    head: namespaced(
      shown.map((position) => columns[position]?.name.toUpperCase() ?? ""),
      "NAMESPACE",
    ),
    rows: (rows ?? []).map(({ cells, object }) =>
      namespaced(
        shown.map((position) => cellText(cells[position])),
        object?.metadata?.namespace ?? "",
      ),
    ),
  };
}

const cellText = (cell: JsonValue | undefined): string =>
  cell === null || cell === undefined || cell === ""
    ? "<none>"
    : typeof cell === "object"
      ? stringifyJson(cell)
      : oneLine(String(cell));

/** Serializes an object in the requested format. The result is printable, and parses to the same value. */
export async function formatted(value: JsonValue, format: Output): Promise<string> {
  if (format !== "yaml") return withEscapes(stringifyJson(value, 2));
  const { Document, visit } = await import("yaml");
  const document = new Document(value, { version: "1.1" });
  visit(document, {
    Scalar: (_, node) => {
      // A block scalar cannot hold white space alone.
      if (typeof node.value === "string" && (!isPrintable(node.value) || /^\s+$/.test(node.value)))
        node.type = "QUOTE_DOUBLE";
    },
  });
  return withEscapes(document.toString({ lineWidth: 0, doubleQuotedAsJSON: true })).replace(/\n$/, "");
}

/** One of several values on a line. It is quoted as in JSON if it could be taken for another value, for two, or for none. */
export const listedValue = (value: string): string =>
  /^[^\s,"]+$/.test(value) && isPrintable(value) ? value : withEscapes(JSON.stringify(value));

const isPrintable = (text: string): boolean => printable(text) === text;

/** JSON and YAML escape only ASCII's control characters. The others must be within double quotes. */
export const withEscapes = (text: string): string =>
  text.replace(/[\x7f-\uffff]/g, (found) =>
    isPrintable(found) ? found : `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
