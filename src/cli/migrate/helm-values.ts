/** Reads Helm values from a release's Secret or from files. Values can hold private keys, so errors never quote them. */
import { gunzipSync } from "node:zlib";
import type { Secret } from "#api/core/resources.ts";
import { attempt } from "#api/meta/attempt.ts";
import { InputLimitError, MAX_OBJECT_VALUES } from "#api/meta/input-limits.ts";
import { asObject, isJsonObject, type JsonObject, type JsonValue, stringifyJson, valueAt } from "#api/meta/json.ts";
import { StadionError } from "#operations/errors.ts";
import { contentOf } from "#operations/manifests.ts";
import { yamlDocuments } from "#runtime/yaml/documents.ts";

export interface Release {
  readonly name: string;
  readonly revision: number;
  readonly status: string;
  /** Empty if the Secret cannot be decoded. */
  readonly chartName: string;
  readonly chartVersion: string;
  /** The user's values, without the chart's defaults. */
  readonly values: JsonObject;
}

const MAX_RELEASE_BYTES = 64 * 1024 * 1024;
const AS_HELM = { version: "1.1", maxValues: MAX_OBJECT_VALUES, allowRepeatedKeys: true, isSecret: true } as const;

/** The value at a dotted path, or `undefined` if it is absent or null. */
export const settingAt = (values: unknown, path: string): JsonValue | undefined =>
  valueAt(values, ...path.split(".")) ?? undefined;

export function textAt(value: unknown, path: string): string | undefined {
  const text = settingAt(value, path);
  return typeof text === "string" ? text : undefined;
}

export function listAt(value: unknown, path: string): readonly JsonValue[] {
  const list = settingAt(value, path);
  return Array.isArray(list) ? list : [];
}

/** Helm stores a release as gzipped JSON in base64, which the Secret encodes once more. */
export function decodeRelease({ metadata: { labels }, data }: Secret): Release {
  const packed = Buffer.from(Buffer.from(data?.release ?? "", "base64").toString(), "base64");
  const release = attempt(() => JSON.parse(gunzipSync(packed, { maxOutputLength: MAX_RELEASE_BYTES }).toString()));
  return {
    name: textAt(labels, "name") ?? "",
    revision: Number(textAt(labels, "version")),
    status: textAt(labels, "status") ?? "",
    chartName: textAt(release, "chart.metadata.name") ?? "",
    chartVersion: textAt(release, "chart.metadata.version") ?? "",
    values: asObject(settingAt(release, "config")),
  };
}

/** Later files and documents override earlier ones, as with Helm's `-f`. Rejects with `StadionError`. */
export async function readValuesFiles(files: readonly string[]): Promise<JsonObject> {
  let values: JsonObject = {};
  for (const file of files) values = documentsOf(file, await contentOf(file)).reduce(merge, values);
  // Helm reads every number as a double.
  return JSON.parse(stringifyJson(values));
}

function documentsOf(file: string, text: string): JsonObject[] {
  const refuse = (why: string): StadionError => new StadionError("Usage", `--values ${file}: ${why}`);
  try {
    return Array.from(yamlDocuments(text, AS_HELM), (document) => {
      const values = document ?? {};
      if (!isJsonObject(values)) throw refuse("must be a YAML mapping");
      if ("USER-SUPPLIED VALUES" in values) throw refuse("has Helm's heading; save it with helm get values -o yaml");
      return values;
    });
  } catch (error) {
    throw error instanceof InputLimitError || error instanceof SyntaxError ? refuse(error.message) : error;
  }
}

function merge(base: JsonObject, over: JsonObject): JsonObject {
  const entries = Object.entries(over).map(([key, value]) => {
    const before = base[key];
    return [key, isJsonObject(before) && isJsonObject(value) ? merge(before, value) : value];
  });
  return { ...base, ...Object.fromEntries(entries) };
}
