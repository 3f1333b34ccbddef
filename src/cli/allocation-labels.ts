/** The two label options of `allocate`: `--selector` chooses a server, and `--label` labels it. */
import { InvalidArgumentError } from "commander";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import type { Requirement } from "#api/meta/label-requirement.ts";
import { type Labels, parseLabelSelector } from "#api/meta/label-selector.ts";
import { isLabelValue, isQualifiedName } from "#api/meta/names.ts";
import { StatusError } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { StadionError } from "#operations/errors.ts";
import { readableBy } from "./arguments.ts";

export type Requirements = readonly Requirement[];

/** Parses a `--selector`. If it is repeated, all must match. */
export function addRequirements(text: string, before: Requirements = []): Requirements {
  const requirements = parseLabelSelector(readableBy(parseLabelSelector)(text));
  // An unset shell variable must not select every server.
  if (requirements.length === 0) throw new InvalidArgumentError("It must not be empty.");
  if (requirements.some(({ operator }) => operator === "Gt" || operator === "Lt"))
    throw new InvalidArgumentError("An allocation cannot compare labels with < or >.");
  return [...before, ...requirements];
}

/** Parses a `--label`. */
export function addLabel(text: string, before: Labels = {}): Labels {
  const [, key, value] = /^([^=!]*)=([^=]*)$/.exec(text) ?? [];
  if (key === undefined || value === undefined)
    throw new InvalidArgumentError(
      "It must be one KEY=VALUE to set. To choose a server by its labels, use --selector.",
    );
  const [problem] = [
    ...isQualifiedName(key).map((rule) => `Invalid key: ${rule}`),
    ...isLabelValue(value).map((rule) => `Invalid value: ${rule}`),
  ];
  if (problem) throw new InvalidArgumentError(problem);
  return { ...before, [key]: value };
}

/** Equalities become `matchLabels`, which the allocator has an index for. */
export function selectorOf(fleet: string | undefined, requirements: Requirements = []): GameServerSelector {
  const labels = new Map(fleet === undefined ? [] : [[FLEET_LABEL, fleet]]);
  const matchExpressions = requirements.flatMap(({ key, operator, values }) => {
    const [value, other] = values;
    if (operator !== "In" || value === undefined || other !== undefined || labels.has(key))
      return { key, operator, ...(values.length > 0 && { values }) };
    labels.set(key, value);
    return [];
  });
  return { matchLabels: Object.fromEntries(labels), ...(matchExpressions.length > 0 && { matchExpressions }) };
}

interface Candidates {
  readonly namespace: string;
  readonly fleet: string | undefined;
  readonly selector: Requirements | undefined;
}

/**
 * Throws `StadionError` for a `--label` that was probably meant to select: servers have its key from their template, and the selector
 * does not mention it. The request would take any server and overwrite its label.
 */
export async function checkLabelsAreNew(client: Reader, candidates: Candidates, labels: Labels): Promise<void> {
  const { namespace, fleet, selector = [] } = candidates;
  const fleets = await client.list(FLEETS, { namespace }).catch((error: unknown) => {
    if (!(error instanceof StatusError)) throw error;
  });
  for (const { metadata, spec } of fleets?.items ?? []) {
    if (fleet !== undefined && metadata.name !== fleet) continue;
    const inherited = { ...spec.template.metadata?.labels, [FLEET_LABEL]: metadata.name };
    const key = Object.keys(labels).find(
      (each) => Object.hasOwn(inherited, each) && !selector.some((requirement) => requirement.key === each),
    );
    if (key !== undefined)
      throw new StadionError(
        "Usage",
        `--label sets a label, but the servers of fleet ${metadata.name} already have ${key}. To choose a server by it, use --selector ${key}=${labels[key]}. To overwrite it, add --selector ${key}`,
      );
  }
}
