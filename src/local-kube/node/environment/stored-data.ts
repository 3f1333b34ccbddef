import { CONFIG_MAPS, type ConfigMap, SECRETS, type Secret } from "#api/core/resources.ts";
import { isNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { ContainerConfigError } from "./downward-api.ts";

/** A reference to a ConfigMap or Secret in the pod's namespace. */
export interface StoredReference {
  readonly kind: "configmap" | "secret";
  readonly namespace: string;
  readonly name: string;
  readonly optional: boolean;
}

/** The text entries of a ConfigMap or Secret, decoded. `undefined` if it is missing and optional. */
export async function storedData(
  reference: StoredReference,
  reader: Pick<Reader, "get">,
): Promise<ReadonlyMap<string, string> | undefined> {
  const found = await read(reference, reader);
  return (
    found && new Map(decode(found.data, reference.kind === "secret").map(([key, bytes]) => [key, bytes.toString()]))
  );
}

/** All entries as bytes, including `binaryData`. Empty if the object is missing and optional. */
export async function storedFiles(
  reference: StoredReference,
  reader: Pick<Reader, "get">,
): Promise<ReadonlyMap<string, Buffer>> {
  const found = await read(reference, reader);
  return new Map([...decode(found?.data, reference.kind === "secret"), ...decode(found?.binaryData, true)]);
}

const decode = (data: ConfigMap["data"], isBase64: boolean): readonly (readonly [string, Buffer])[] =>
  Object.entries(data ?? {}).map(([key, value]) => [key, Buffer.from(value, isBase64 ? "base64" : "utf8")]);

/** Rejects with `ContainerConfigError` if a required object is missing. */
async function read(
  { kind, namespace, name, optional }: StoredReference,
  reader: Pick<Reader, "get">,
): Promise<(ConfigMap & Secret) | undefined> {
  try {
    return await reader.get(kind === "secret" ? SECRETS : CONFIG_MAPS, namespace, name);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    if (optional) return undefined;
    throw new ContainerConfigError(`${kind} "${name}" not found`, { cause: error });
  }
}
