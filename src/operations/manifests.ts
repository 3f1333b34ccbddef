import { createReadStream } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { attempt } from "#api/meta/attempt.ts";
import { checkJsonLimits, InputLimitError, MAX_FILE_VALUES } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonObject, type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { quoted } from "#api/meta/quote.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { nearestName } from "#runtime/nearest-word.ts";
import { decodeText, EncodingError, readBytes } from "#runtime/text-file.ts";
import { StadionError } from "./errors.ts";
import { manifestError, type Problem, SOURCES, type Source, SourceText } from "./manifest-errors/source.ts";

export const MAX_FILE_BYTES = 64 * 1024 * 1024;

/**
 * Reads the objects in a YAML or JSON file, or standard input for `-`, and expands Lists. YAML is parsed as in kubectl:
 * `on` and `yes` are true, while dates and `12:30` are strings. Throws `StadionError`: `Refused` for invalid content,
 * and `Usage` if the file cannot be read.
 */
export async function readManifests(file: string): Promise<readonly KubeObject[]> {
  const objects = await objectsIn(file);
  if (objects.length === 0) throw new StadionError("Refused", `${inputName(file)} contains no manifests`);
  return objects;
}

async function objectsIn(file: string): Promise<readonly KubeObject[]> {
  return parseManifests(inputName(file), await contentOf(file), file.endsWith(".json"));
}

/** How messages name a file argument. */
export const inputName = (file: string): string => (file === "-" ? "standard input" : file);

/** The objects in YAML or JSON text. `file` names the text in errors. */
export async function parseManifests(file: string, content: string, isJson = false): Promise<readonly KubeObject[]> {
  const text = new SourceText(file, content);
  const documents = await documentsOf(file, content, isJson);
  return checked(
    documents.flatMap((value, document) => (value === null ? [] : itemsOf(value, { text, document, root: [] }))),
  );
}

/** Checks manifests that were given as values, within the same limits as a file. `name` names them in errors. */
export async function checkManifests(name: string, given: unknown): Promise<readonly KubeObject[]> {
  const [values] = await documentsOf(name, stringifyJson([given].flat()), true);
  return checked(
    (values as readonly JsonValue[]).flatMap((value, at) =>
      itemsOf(value, { text: Array.isArray(given) ? `${name}[${at}]` : name, document: 0, root: [] }),
    ),
  );
}

type Item = readonly [JsonValue, Source];

function itemsOf(value: JsonValue, source: Source): readonly Item[] {
  const isList = isJsonObject(value) && Array.isArray(value.items) && String(value.kind).endsWith("List");
  if (!isList) return [[value, source]];
  return (value.items as readonly JsonValue[]).map((item, at) => [item, { ...source, root: ["items", at] }]);
}

export interface AllManifests {
  /** At least one, unless no file was given. */
  readonly manifests: readonly KubeObject[];
  /** One error per invalid file. Such a file contributes no manifests. */
  readonly fileErrors: readonly StadionError[];
}

/**
 * Reads all files before anything is sent. A folder expands to its manifests in name order, without recursion. As in
 * kubectl, empty files are skipped and an invalid file does not block the others. Throws `StadionError` if a file is
 * missing or no manifest is found.
 */
export async function readAllManifests(given: readonly string[]): Promise<AllManifests> {
  const files = (await Promise.all(given.map(filesAt))).flat();
  const kustomization = files.find((file) => /^kustomization\.ya?ml$/.test(basename(file)));
  if (kustomization)
    throw new StadionError(
      "Refused",
      `${kustomization} is a kustomization, so nothing was changed: use kubectl apply -k ${dirname(kustomization)} (or delete -k)`,
    );
  const manifests: KubeObject[] = [];
  const fileErrors: StadionError[] = [];
  for (const file of files) {
    try {
      for (const object of await objectsIn(file)) manifests.push(object);
    } catch (error) {
      if (!(error instanceof StadionError && error.code === "Refused")) throw error;
      fileErrors.push(error);
    }
  }
  if (manifests.length > 0 || files.length === 0) return { manifests, fileErrors };
  const messages = fileErrors.map(({ message }) => message).join("\nerror: ");
  const nothing = `${given.map(inputName).join(", ")} ${given.length === 1 ? "contains" : "contain"} no manifests`;
  throw new StadionError("Refused", messages || nothing, { cause: fileErrors[0] });
}

/** The file itself, or the manifest files of a folder. */
export async function filesAt(given: string): Promise<readonly string[]> {
  const isFolder = given !== "-" && (await stat(given).catch(() => undefined))?.isDirectory();
  if (!isFolder) return [given];
  const names = (await readdir(given)).filter((name) => /\.(ya?ml|json)$/.test(name)).sort();
  if (names.length === 0) throw new StadionError("Usage", `${given} contains no .yaml, .yml or .json files`);
  return names.map((name) => join(given, name));
}

/** The value of each document. */
async function documentsOf(file: string, content: string, isJson: boolean): Promise<readonly JsonValue[]> {
  try {
    const json = isJson ? jsonOf(content) : undefined;
    if (json !== undefined) return [json];
    const { yamlDocuments } = await import("#runtime/yaml/documents.ts");
    return [...yamlDocuments(content, { version: "1.1", maxValues: MAX_FILE_VALUES })];
  } catch (cause) {
    throw new StadionError("Refused", `${file}${cause instanceof InputLimitError ? "" : ":"} ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** Returns `undefined` for invalid JSON, because the YAML parser gives better errors. */
function jsonOf(content: string): JsonValue | undefined {
  checkJsonLimits(content, MAX_FILE_VALUES);
  return attempt(() => parseJson(content));
}

/** The text of a file, or of standard input for `-`. Rejects with `StadionError`. */
export async function contentOf(file: string): Promise<string> {
  try {
    return decodeText(await readBytes(file === "-" ? process.stdin : createReadStream(file), MAX_FILE_BYTES));
  } catch (cause) {
    if (cause instanceof InputLimitError || cause instanceof EncodingError)
      throw new StadionError("Refused", `${inputName(file)} ${cause.message}`, { cause });
    const { code, message } = cause as NodeJS.ErrnoException;
    const why = code === "ENOENT" ? "no such file" : code === "EISDIR" ? "it is a folder" : message;
    throw new StadionError("Usage", `cannot read ${file}: ${why}`, { cause });
  }
}

async function checked(items: readonly Item[]): Promise<readonly KubeObject[]> {
  const objects: KubeObject[] = [];
  for (const [item, source] of items) {
    const problem = problemOf(item);
    if (problem) throw await manifestError(source, [problem]);
    const { metadata = {} } = item as JsonObject;
    const object = { ...(item as JsonObject), metadata } as unknown as KubeObject;
    SOURCES.set(object, source);
    objects.push(object);
  }
  return objects;
}

/** Checks the fields that are needed to send a manifest. The server checks the rest. */
function problemOf(item: JsonValue): Problem | undefined {
  if (!isJsonObject(item)) return { path: [], message: "a manifest must be an object" };
  for (const member of ["apiVersion", "kind"]) {
    if (typeof item[member] === "string" && item[member] !== "") continue;
    const typed = Object.keys(item).find((name) => name !== member && nearestName(name, [member]));
    const found = typed === undefined ? "" : `, found ${quoted(typed)}`;
    return { path: [typed ?? member], message: `${member} is required${found}` };
  }
  const { metadata = {} } = item;
  if (!isJsonObject(metadata)) return { path: ["metadata"], message: "metadata must be an object" };
  const annotations = metadata.annotations ?? {};
  if (!isJsonObject(annotations) && Object.keys(annotations).length > 0)
    return { path: ["metadata", "annotations"], message: "metadata.annotations must be an object" };
  return undefined;
}
