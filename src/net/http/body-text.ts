/** Decodes JSON and YAML request bodies. */
import { checkJsonLimits, InputLimitError, MAX_OBJECT_VALUES } from "#api/meta/input-limits.ts";
import { type JsonValue, parseJson } from "#api/meta/json.ts";
import { badRequest, StatusError, statusError } from "#api/meta/status.ts";
import { yamlDocuments } from "#runtime/yaml/documents.ts";
import { duplicateMembers, mayHaveDuplicateKeys } from "./json-text.ts";

/** YAML is slow to parse, and a larger body would block the event loop. Clients can send JSON instead. */
export const MAX_YAML_BYTES = 512 * 1024;

export const JSON_TYPE = "application/json";
export const YAML_TYPE = "application/yaml";

export interface DecodedBody {
  readonly value: JsonValue;
  /** Duplicate fields. Detected only on request. */
  readonly duplicates: readonly string[];
}

/** The media type of a header without its parameters, lower-case; JSON when the header is absent. */
export function mediaTypeOf(contentType: string | undefined): string {
  return (contentType ?? JSON_TYPE).split(";", 1)[0]!.trim().toLowerCase();
}

/**
 * Decodes JSON regardless of the content type. Throws BadRequest if it is malformed, not UTF-8 or beyond a limit.
 * `check` runs, and may throw, before duplicate detection.
 */
export function decodeJson(
  body: Uint8Array,
  options: {
    readonly findDuplicates: boolean;
    readonly maxValues?: number;
    readonly check?: (value: JsonValue) => void;
  },
): DecodedBody {
  const text = decodeText(body);
  const value = decoding("JSON", () => {
    checkJsonLimits(text, options.maxValues ?? MAX_OBJECT_VALUES);
    return parseJson(text);
  });
  options.check?.(value);
  return {
    value,
    duplicates: options.findDuplicates && mayHaveDuplicateKeys(text, value) ? duplicateMembers(text) : [],
  };
}

/** Decodes YAML to a JSON value. Throws BadRequest or RequestEntityTooLarge. */
export function decodeYaml(body: Uint8Array, maxValues = MAX_OBJECT_VALUES): JsonValue {
  if (body.length > MAX_YAML_BYTES)
    throw statusError(
      "RequestEntityTooLarge",
      `a YAML body must not exceed ${MAX_YAML_BYTES} bytes; send JSON instead`,
    );
  const text = decodeText(body);
  return decoding("YAML", () => {
    const [value = null, second] = yamlDocuments(text, { version: "1.2", maxValues });
    if (second !== undefined) throw new SyntaxError("it has more than one document");
    return value;
  });
}

function decodeText(body: Uint8Array): string {
  return decoding("UTF-8", () => new TextDecoder("utf-8", { fatal: true }).decode(body));
}

/** Converts decoder errors to a BadRequest that names the format. */
export function decoding<T>(format: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (error instanceof StatusError) throw error;
    if (error instanceof InputLimitError)
      throw new StatusError(badRequest(`the body ${error.message}`).status, { cause: error });
    const why = error instanceof Error ? error.message.split("\n", 1)[0] : "";
    throw badRequest(`the body is not valid ${format}: ${why}`);
  }
}
