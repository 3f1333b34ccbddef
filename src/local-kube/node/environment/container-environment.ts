/** Builds a container's environment from the pod, the node and the API. */

import type { Container, EnvVar, EnvVarSource, Pod } from "#api/core/pod.ts";
import { expandVariables, portVariable } from "#api/core/variables.ts";
import type { Reader } from "#kube/client.ts";
import { ContainerConfigError, fieldValue, type NodeFacts, resourceValue } from "./downward-api.ts";
import { environmentFrom } from "./environment-from.ts";
import { storedData } from "./stored-data.ts";

export type Environment = Readonly<Record<string, string>>;

export interface EnvironmentSources {
  readonly pod: Pod;
  readonly container: Container;
  readonly node: NodeFacts;
  /** Lowest precedence: variables from the machine, the image and the ports. */
  readonly defaults: Environment;
  /** Highest precedence: variables from the pod's handler containers. */
  readonly overrides: Environment;
  readonly reader: Pick<Reader, "get">;
  /** Called for `envFrom` keys that are not valid variable names. */
  readonly skipped: (message: string) => void;
}

/**
 * `env` overrides `envFrom`. An entry can refer to earlier ones with `$(NAME)`. Rejects with `ContainerConfigError` if
 * a required source is missing, or with the client's error if an API request fails.
 */
export async function containerEnvironment(sources: EnvironmentSources): Promise<Environment> {
  const result: Record<string, string> = {
    ...sources.defaults,
    ...(await environmentFrom(sources)),
    ...sources.overrides,
  };
  for (const entry of sources.container.env ?? []) {
    if (Object.hasOwn(sources.overrides, entry.name)) continue;
    const value = await entryValue(entry, result, sources);
    if (value !== undefined) result[entry.name] = value;
  }
  return result;
}

/** `PORT` is the container's first host port; each named port with a host port is `STADION_PORT_<NAME>`. */
export function portEnvironment({ ports = [] }: Container): Environment {
  const result: Record<string, string> = {};
  for (const { name, hostPort } of ports) {
    if (!hostPort) continue;
    result.PORT ??= String(hostPort);
    if (name) result[portVariable(name)] = String(hostPort);
  }
  return result;
}

async function entryValue(
  { value, valueFrom }: EnvVar,
  known: Environment,
  sources: EnvironmentSources,
): Promise<string | undefined> {
  if (!valueFrom) return expandVariables(value ?? "", known);
  const { pod, container, node } = sources;
  if (valueFrom.fieldRef) return fieldValue(pod, valueFrom.fieldRef.fieldPath, node);
  if (valueFrom.resourceFieldRef) return resourceValue(pod, container, valueFrom.resourceFieldRef, node);
  return storedValue(valueFrom, pod.metadata.namespace ?? "", sources.reader);
}

async function storedValue(
  { configMapKeyRef, secretKeyRef }: EnvVarSource,
  namespace: string,
  reader: Pick<Reader, "get">,
): Promise<string | undefined> {
  const reference = configMapKeyRef ?? secretKeyRef;
  if (!reference) throw new ContainerConfigError("valueFrom has no supported source");
  const { name = "", key, optional = false } = reference;
  const kind = configMapKeyRef ? "configmap" : "secret";
  const data = await storedData({ kind, namespace, name, optional }, reader);
  const text = data?.get(key);
  if (text !== undefined || optional) return text;
  throw new ContainerConfigError(`couldn't find key ${key} in ${kind} ${namespace}/${name}`);
}
