/** Resolves a container's `envFrom` to the entries of ConfigMaps and Secrets (core/v1 EnvFromSource). */
import type { Container, EnvFromSource, Pod } from "#api/core/pod.ts";
import type { Reader } from "#kube/client.ts";
import { type StoredReference, storedData } from "./stored-data.ts";

export interface EnvironmentFromOptions {
  readonly pod: Pod;
  readonly container: Container;
  readonly reader: Pick<Reader, "get">;
  /** Called for keys that are skipped because they are not valid variable names. */
  readonly skipped: (message: string) => void;
}

/** A C_IDENTIFIER that also allows dots and dashes, as the API server accepts under `env`. */
const VARIABLE = /^[-._a-zA-Z][-._a-zA-Z0-9]*$/;

/** Later sources override earlier ones. Rejects as `storedData` does, including for a source without a name. */
export async function environmentFrom(options: EnvironmentFromOptions): Promise<Readonly<Record<string, string>>> {
  const { pod, container, reader, skipped } = options;
  const result: [string, string][] = [];
  for (const source of container.envFrom ?? []) {
    const reference = referenceOf(source, pod);
    const entries = [...((await storedData(reference, reader)) ?? [])].map(([key, value]): [string, string] => [
      `${source.prefix ?? ""}${key}`,
      value,
    ]);
    result.push(...entries.filter(([name]) => VARIABLE.test(name)));
    const wrong = entries.flatMap(([name]) => (VARIABLE.test(name) ? [] : [name])).sort();
    if (wrong.length > 0)
      skipped(
        `Keys [${wrong.join(", ")}] from the EnvFrom ${reference.kind === "secret" ? "secret" : "configMap"} ${reference.namespace}/${reference.name} were skipped since they are considered invalid environment variable names.`,
      );
  }
  return Object.fromEntries(result);
}

function referenceOf({ configMapRef, secretRef }: EnvFromSource, { metadata }: Pod): StoredReference {
  const { name = "", optional = false } = configMapRef ?? secretRef ?? {};
  return { kind: configMapRef ? "configmap" : "secret", namespace: metadata.namespace ?? "", name, optional };
}
