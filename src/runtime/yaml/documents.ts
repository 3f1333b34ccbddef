/**
 * Reads YAML as JSON values, within the input limits and in linear time. The `yaml` package parses the text. Its checks
 * for duplicate keys and its alias resolution are quadratic, so `values.ts` does both instead.
 */
import {
  Composer,
  type CST,
  type Document,
  type ErrorCode,
  Lexer,
  LineCounter,
  Parser,
  type Tags,
  YAMLError,
  YAMLParseError,
} from "yaml";
import { InputLimitError, MAX_DEPTH, MAX_YAML_TOKENS, tooDeep } from "#api/meta/input-limits.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { unusualSpace } from "./spaces.ts";
import { YamlValues } from "./values.ts";

export interface YamlOptions {
  /** With 1.1, as in kubectl, `on` and `yes` are true. Dates and `12:30` are always strings. */
  readonly version: "1.1" | "1.2";
  /** For all documents together, with aliases expanded. */
  readonly maxValues: number;
  /** The last of a repeated key counts, as in Helm. By default it is an error. */
  readonly allowRepeatedKeys?: boolean;
  /** Errors give the position but quote nothing. */
  readonly isSecret?: boolean;
}

/** Yields the value of each document. Throws `InputLimitError`, or `SyntaxError` with the position of the first error. */
export function* yamlDocuments(text: string, options: YamlOptions): Generator<JsonValue> {
  const { version, maxValues, allowRepeatedKeys, isSecret } = options;
  const source = withLineFeeds(text);
  const lines = new LineCounter();
  const values = new YamlValues(maxValues, allowRepeatedKeys);
  try {
    for (const document of composeYaml(source, version, lines)) yield values.of(document.contents);
  } catch (error) {
    throw error instanceof YAMLError ? located(error, source, lines, isSecret) : error;
  }
}

/** YAML counts a lone CR as a line break, but the parser does not. */
export const withLineFeeds = (text: string): string => text.replace(/\r(?!\n)/g, "\n");

/** Yields each document's syntax tree. Throws `InputLimitError` or `YAMLError`. */
export function* composeYaml(
  source: string,
  version: YamlOptions["version"],
  lines: LineCounter,
): Generator<Document.Parsed, void> {
  const composer = new Composer({ version, intAsBigInt: true, uniqueKeys: false, customTags });
  stopAtFirstError(composer);
  for (const document of composer.compose(tokensOf(source, lines))) {
    if (document.errors[0]) throw document.errors[0];
    yield document;
  }
}

type Position = number | readonly number[] | { readonly offset: number };

/** The composer would create an `Error` for every problem, up to one for each character, and has no option to stop. */
function stopAtFirstError(composer: Composer): void {
  let first: YAMLError | undefined;
  const onError = (at: Position, code: ErrorCode, message: string, isWarning?: boolean): void => {
    if (isWarning) return;
    const offset = typeof at === "number" ? at : "offset" in at ? at.offset : (at[0] ?? 0);
    // The composer catches the error in each enclosing collection, and reports it again.
    first ??= new YAMLParseError([offset, offset], code, message);
    throw first;
  };
  Object.assign(composer, { onError });
}

function* tokensOf(source: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let tokens = 0;
  for (const lexeme of new Lexer().lex(source)) {
    if (++tokens > MAX_YAML_TOKENS) throw new InputLimitError(`has a document of more than ${MAX_YAML_TOKENS} tokens`);
    for (const token of parser.next(lexeme)) {
      if (token.type === "document") tokens = 0;
      yield token;
      // The composer attaches the error to its document. The rest of the text would only add more errors.
      if (token.type === "error") return yield* parser.end();
    }
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > MAX_DEPTH + 2) throw tooDeep();
  }
  yield* parser.end();
}

/** An ordered map is read as the list that it is written as. The package's own tag compares every pair of keys. */
const ORDERED_MAP = { tag: "tag:yaml.org,2002:omap", collection: "seq" } as const;

const customTags = (tags: Tags): Tags => [
  ORDERED_MAP,
  ...tags.filter((tag) => typeof tag === "string" || !(tag.tag.endsWith(":timestamp") || tag.format === "TIME")),
];

const MAX_EXCERPT = 80;

/** A manifest that was copied from a web page or a chat can include one. */
function markdownFence(source: string, lines: LineCounter): string | undefined {
  const offset = source.search(/^```/m);
  const line = offset < 0 ? undefined : lines.lineStarts.indexOf(offset) + 1;
  return line ? `line ${line} is a Markdown code fence: remove it` : undefined;
}

function located(
  { message, pos: [offset] }: YAMLError,
  source: string,
  lines: LineCounter,
  isSecret = false,
): SyntaxError {
  const { line, col } = lines.linePos(offset);
  const indent = Math.min(col - 1, MAX_EXCERPT / 2);
  const [excerpt] = source.slice(offset - indent, offset - indent + MAX_EXCERPT).split(/\r?\n/, 1);
  // The parser notices such a space on its own line or the next.
  const hint = unusualSpace(source, lines, [line, line - 1]) ?? markdownFence(source, lines);
  const position = `at line ${line}, column ${col}${hint ? ` (${hint})` : ""}`;
  // A message quotes the input after a colon, or as an alias.
  if (isSecret) return new SyntaxError(`${message.replace(/: .*| \*\S+/gs, "")} ${position}`);
  return new SyntaxError(`${message} ${position}:\n\n${excerpt}\n${" ".repeat(indent)}^`);
}
