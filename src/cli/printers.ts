import type { Command } from "commander";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { AnyResource } from "#operations/resources.ts";
import { compileTemplate } from "./json-path-template.ts";
import {
  type Column,
  columnWriter,
  formatted,
  isTable,
  isTemplate,
  type Output,
  serverTable,
  type Terminal,
} from "./output.ts";
import { withOwnColumns } from "./own-columns.ts";
import type { Session } from "./session.ts";

/** Formats a response. Returns `undefined` if it is empty. */
export type Printer = (response: JsonValue) => Promise<string | undefined>;

/** Creates a printer for one command's responses. `resource` is absent for a list of mixed kinds. */
export function printerFor(options: ShowOptions, resource: AnyResource | undefined): Printer {
  const { output } = options;
  if (isTable(output)) {
    const print = rowPrinter(options);
    return resource ? (response) => print(withOwnColumns(resource, output, response)) : print;
  }
  if (!isTemplate(output)) return textPrinter(output, resource);
  const template = compileTemplate(output.slice(output.indexOf("=") + 1));
  // The template may already end with a newline.
  return async (response) => template(response).replace(/\n$/, "");
}

/** Writes what a `Printer` returned. A template's result is data, so a pipe gets it unchanged. */
export function writeResult(terminal: Terminal, output: Output, text: string): void {
  if (isTemplate(output) && terminal.outBytes) terminal.outBytes(Buffer.from(`${text}\n`));
  else terminal.out(text);
}

/** Prints the header only once. */
function rowPrinter({ output, allNamespaces, headers }: ShowOptions): Printer {
  const style = { wide: output === "wide", namespaces: allNamespaces === true };
  const write = columnWriter();
  let headed = headers === false;
  let known: readonly Column[] = [];
  return async (response) => {
    const { head, rows, columns } = serverTable(response, { ...style, known });
    known = columns;
    if (rows.length === 0) return undefined;
    const text = write(headed ? rows : [head, ...rows]);
    headed = true;
    return text;
  };
}

function textPrinter(format: Output, resource: AnyResource | undefined): Printer {
  return async (response) => {
    if (format !== "name") return formatted(response, format);
    const object = isJsonObject(response) ? response : {};
    const items = Array.isArray(object.items) ? object.items.filter(isJsonObject) : [object];
    if (items.length === 0) return undefined;
    return items.map(({ metadata }) => `${resource?.plural}/${(metadata as JsonObject | undefined)?.name}`).join("\n");
  };
}

/** Which objects are shown, and how. */
export interface ShowOptions {
  readonly namespace: string;
  readonly allNamespaces?: boolean;
  readonly selector?: string;
  readonly output: Output;
  /** False with `--no-headers`. */
  readonly headers?: boolean;
}

export function addShowOptions(command: Command, session: Session): Command {
  return command
    .addOption(session.namespaceOption())
    .option("-A, --all-namespaces", "list objects in all namespaces")
    .option("-l, --selector <labels>", "label selector, such as agones.dev/fleet=arena")
    .option("--no-headers", "print a table without its header")
    .addOption(session.templateOption());
}
