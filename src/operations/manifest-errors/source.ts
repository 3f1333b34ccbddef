/** Where each manifest was read. Lines are computed only for an error, by parsing the text again. */
import { printable } from "#api/meta/printable.ts";
import type { FieldPath, YamlLines } from "#runtime/yaml/lines.ts";
import { StadionError } from "../errors.ts";

/** A file's content. */
export class SourceText {
  readonly name: string;
  readonly #content: string;
  #lines: YamlLines | undefined;

  constructor(name: string, content: string) {
    this.name = name;
    this.#content = content;
  }

  async lines(): Promise<YamlLines> {
    const { YamlLines } = await import("#runtime/yaml/lines.ts");
    this.#lines ??= new YamlLines(this.#content);
    return this.#lines;
  }
}

export interface Source {
  /** A string names a manifest that was not given as text. */
  readonly text: SourceText | string;
  readonly document: number;
  /** The manifest's position in a List. */
  readonly root: FieldPath;
}

export const SOURCES = new WeakMap<object, Source>();

export interface Problem {
  /** Empty for the manifest as a whole. */
  readonly path: FieldPath;
  readonly message: string;
}

/** Its message has one line per problem, which starts with the file and line. */
export class ManifestError extends StadionError {}

/** Further problems are only counted. */
export const MAX_PROBLEMS = 20;

/** `subject` names the object. */
export async function manifestError(
  source: Source | undefined,
  problems: readonly Problem[],
  { subject, cause }: { readonly subject?: string; readonly cause?: unknown } = {},
): Promise<ManifestError> {
  const { text, document = 0, root = [] } = source ?? {};
  const lines = text instanceof SourceText ? await text.lines() : undefined;
  const file = text instanceof SourceText ? text.name : text;
  const described = problems.slice(0, MAX_PROBLEMS).map(({ path, message }) => {
    const { line, hint } = lines?.find(document, [...root, ...path]) ?? {};
    const parts = [line ? `${file}:${line}` : file, subject, hint ? `${message} (${hint})` : message];
    return {
      line: line ?? 0,
      text: printable(parts.filter(Boolean).join(": ")).replace(/[\n\t]+/g, " "),
    };
  });
  const messages = [...new Set(described.toSorted((a, b) => a.line - b.line).map(({ text }) => text))];
  if (problems.length > MAX_PROBLEMS) messages.push(`and ${problems.length - MAX_PROBLEMS} more`);
  return new ManifestError("Refused", messages.join("\n"), { cause });
}
