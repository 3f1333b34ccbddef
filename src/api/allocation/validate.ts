/** Validates an allocation request. All errors are reported together; the older selector form is checked even where it is ignored. */

import type { Priority } from "../agones/common.ts";
import type { FeatureGates } from "../agones/feature-gates.ts";
import {
  MAX_PARAMETER_BYTES,
  MAX_PARAMETER_NAME_LENGTH,
  MAX_PARAMETERS,
  PARAMETER_NAME,
} from "../agones/gameserver/launch.ts";
import { validateMetadata } from "../agones/gameserver/validate-metadata.ts";
import { validateUrl } from "../autoscaling/validate-url.ts";
import {
  child,
  type FieldError,
  forbidden,
  index,
  invalid,
  key,
  notSupported,
  required,
  tooLong,
  tooMany,
} from "../meta/field.ts";
import { isDns1123Subdomain } from "../meta/names.ts";
import type {
  CounterAction,
  GameServerAllocation,
  GameServerAllocationSpec,
  ListAction,
} from "./gameserverallocation.ts";
import {
  MAX_CLAIM_TIMEOUT_SECONDS,
  MAX_CLAUSES,
  MAX_EXCLUDED_SERVERS,
  MAX_HELD_BYTES,
  MAX_HOLD_SECONDS,
  MAX_KEY_LENGTH,
  MAX_LOAD_SECONDS,
  MAX_MATCH_ID_LENGTH,
  MAX_SELECTORS,
  MAX_WAIT_SECONDS,
} from "./limits.ts";
import { validateLatencies } from "./placement.ts";
import { notNegative, validateSelector } from "./validate-selector.ts";

/** A defaulted request, before its older selectors are converted. */
export function validateAllocation({ spec = {} }: GameServerAllocation, gates: FeatureGates): readonly FieldError[] {
  const oversized = validateSize(spec);
  if (oversized.length > 0) return oversized;
  const preferred = (spec.preferred ?? []).map((each, at) => [each, index("spec.preferred", at)] as const);
  const selectors = (spec.selectors ?? []).map((each, at) => [each, index("spec.selectors", at)] as const);
  return [
    ...validateScheduling(spec.scheduling),
    ...[[spec.required ?? {}, "spec.required"] as const, ...preferred, ...selectors].flatMap(([selector, path]) =>
      validateSelector(selector, gates, path),
    ),
    ...validateGates(spec, gates),
    ...(spec.priorities ?? []).flatMap((each, at) => validatePriority(each, index("spec.priorities", at))),
    ...Object.entries(spec.counters ?? {}).flatMap(([name, each]) =>
      validateCounterAction(each, key("spec.counters", name)),
    ),
    ...Object.entries(spec.lists ?? {}).flatMap(([name, each]) => validateListAction(each, key("spec.lists", name))),
    ...validateHeldBytes(spec),
    ...validateWasm(spec, gates),
    ...validateMetadata(spec.metadata, "spec.metadata"),
    ...validateLatencies(spec.multiClusterSetting),
    ...validateKey(spec.idempotencyKey, "spec.idempotencyKey"),
    ...validateKey(spec.exclusiveKey, "spec.exclusiveKey"),
    ...(spec.excludeServers ?? []).flatMap((name, at) =>
      isDns1123Subdomain(name).map((rule) => invalid(index("spec.excludeServers", at), name, rule)),
    ),
    ...validateCombinations(spec),
    ...validateSeconds(spec.waitSeconds, MAX_WAIT_SECONDS, "spec.waitSeconds"),
    ...validateSeconds(spec.claimTimeoutSeconds, MAX_CLAIM_TIMEOUT_SECONDS, "spec.claimTimeoutSeconds"),
    ...validateSeconds(spec.loadSeconds, MAX_LOAD_SECONDS, "spec.loadSeconds"),
    ...validateMatchId(spec),
    ...validateParameters(spec.parameters ?? {}),
  ];
}

const VARIABLE_NAME = new RegExp(PARAMETER_NAME);

/** The limits that hold for every template. */
function validateParameters(parameters: Readonly<Record<string, string>>): FieldError[] {
  const entries = Object.entries(parameters);
  if (entries.length > MAX_PARAMETERS) return [tooMany("spec.parameters", entries.length, MAX_PARAMETERS)];
  return entries.flatMap(([name, value]) => {
    if (name.length > MAX_PARAMETER_NAME_LENGTH || !VARIABLE_NAME.test(name))
      return invalid(
        "spec.parameters",
        name,
        `must be a variable name of at most ${MAX_PARAMETER_NAME_LENGTH} characters`,
      );
    return Buffer.byteLength(value) > MAX_PARAMETER_BYTES
      ? tooLong(key("spec.parameters", name), MAX_PARAMETER_BYTES)
      : [];
  });
}

function validateSize(spec: GameServerAllocationSpec): readonly FieldError[] {
  const size = (collection: object | undefined): number => Object.keys(collection ?? {}).length;
  const limit =
    (max: number) => (name: "selectors" | "preferred" | "priorities" | "counters" | "lists" | "excludeServers") =>
      size(spec[name]) > max ? [tooMany(`spec.${name}`, size(spec[name]), max)] : [];
  const errors = [
    ...(["selectors", "preferred", "priorities"] as const).flatMap(limit(MAX_SELECTORS)),
    ...(["counters", "lists"] as const).flatMap(limit(MAX_CLAUSES)),
    ...limit(MAX_EXCLUDED_SERVERS)("excludeServers"),
  ];
  if (errors.length > 0) return errors;
  let clauses = 0;
  for (const each of [spec.required ?? {}, ...(spec.preferred ?? []), ...(spec.selectors ?? [])])
    clauses += size(each.matchLabels) + size(each.matchExpressions) + size(each.counters) + size(each.lists);
  return clauses > MAX_CLAUSES
    ? [invalid("spec.selectors", clauses, `must have at most ${MAX_CLAUSES} conditions in total`)]
    : [];
}

function validateCombinations(spec: GameServerAllocationSpec): readonly FieldError[] {
  const errors: FieldError[] = [];
  if (spec.confirm && !spec.idempotencyKey && (!spec.matchId || spec.exclusiveKey))
    errors.push(required("spec.idempotencyKey", "spec.confirm needs the key of the request that it confirms"));
  if (spec.loadSeconds && spec.claimTimeoutSeconds && spec.claimTimeoutSeconds <= spec.loadSeconds)
    errors.push(
      invalid(
        "spec.claimTimeoutSeconds",
        spec.claimTimeoutSeconds,
        "must be more than spec.loadSeconds, because it includes the load",
      ),
    );
  const { enabled, policySelector: policies } = spec.multiClusterSetting ?? {};
  const namesCluster = Object.keys(policies?.matchLabels ?? {}).length > 0 || policies?.matchExpressions?.length;
  if (spec.exclusiveKey && enabled && !namesCluster)
    errors.push(
      forbidden(
        "spec.exclusiveKey",
        "cannot be combined with spec.multiClusterSetting.enabled unless its policySelector selects the world's cluster, for example by region",
      ),
    );
  return errors;
}

function validateMatchId({ matchId, metadata }: GameServerAllocationSpec): readonly FieldError[] {
  if (!matchId) return [];
  if (matchId.length > MAX_MATCH_ID_LENGTH) return [tooLong("spec.matchId", MAX_MATCH_ID_LENGTH)];
  return metadata?.labels?.match === undefined
    ? []
    : [forbidden(key("spec.metadata.labels", "match"), "spec.matchId sets this label")];
}

function validateKey(value: string | undefined, path: string): readonly FieldError[] {
  if (!value) return [];
  if (value.length > MAX_KEY_LENGTH) return [tooLong(path, MAX_KEY_LENGTH)];
  return /^[!-~]+$/.test(value)
    ? []
    : [invalid(path, value, "must consist of visible ASCII characters, without spaces")];
}

function validateSeconds(value: number | undefined, max: number, path: string): readonly FieldError[] {
  return value == null || (Number.isInteger(value) && value >= 0 && value <= max)
    ? []
    : [invalid(path, value, `must be a whole number of seconds from 0 to ${max}`)];
}

function validateScheduling(scheduling: string | undefined): readonly FieldError[] {
  const known = ["Packed", "Distributed"];
  return known.includes(scheduling ?? "") ? [] : [notSupported("spec.scheduling", scheduling ?? "", known)];
}

function validateGates(spec: GameServerAllocationSpec, gates: FeatureGates): readonly FieldError[] {
  if (gates.CountsAndLists) return [];
  return (["priorities", "counters", "lists"] as const).flatMap((name) => {
    if (!spec[name]) return [];
    const what = `${name[0]?.toUpperCase()}${name.slice(1)}`;
    return [forbidden(`spec.${name}`, `Feature CountsAndLists must be enabled if ${what} is specified`)];
  });
}

function validateWasm({ wasm }: GameServerAllocationSpec, gates: FeatureGates): readonly FieldError[] {
  if (!wasm) return [];
  if (!gates.WasmAllocation) return [forbidden("spec.wasm", "feature WasmAllocation must be enabled")];
  const { from, hash } = wasm;
  if (!from?.url) return [required("spec.wasm.from", "wasm from configuration is missing")];
  const errors = [...validateUrl(from.url, "spec.wasm.from.url")];
  if (from.url.service && !from.url.service.name)
    errors.push(required("spec.wasm.from.url.service.name", "service name was not provided"));
  if (hash && !/^[\da-f]{64}$/i.test(hash))
    errors.push(invalid("spec.wasm.hash", hash, "must be a SHA-256 of 64 hexadecimal digits"));
  return errors;
}

function validatePriority({ type, key: name, order }: Priority, path: string): readonly FieldError[] {
  return [
    ...(type === "Counter" || type === "List" ? [] : [invalid(path, type ?? "", 'type must be "Counter" or "List"')]),
    ...(name ? [] : [invalid(path, type ?? "", "key must not be nil")]),
    ...(order === "Ascending" || order === "Descending"
      ? []
      : [invalid(path, order ?? "", 'order must be "Ascending" or "Descending"')]),
  ];
}

const COUNTER_ACTIONS = ["Increment", "Decrement"];

function validateCounterAction({ action, amount, capacity }: CounterAction, path: string): readonly FieldError[] {
  const errors = [...notNegative(amount, child(path, "amount")), ...notNegative(capacity, child(path, "capacity"))];
  if (action != null && !COUNTER_ACTIONS.includes(action))
    errors.push(notSupported(child(path, "action"), action, COUNTER_ACTIONS));
  if (amount != null && action == null) {
    errors.push(invalid(path, action, 'action must be "Increment" or "Decrement" if the amount is not nil'));
  }
  if (action != null && amount == null) {
    errors.push(invalid(path, amount, "amount must not be nil if action is not nil"));
  }
  return errors;
}

function validateListAction(action: ListAction, path: string): readonly FieldError[] {
  const { addValues, deleteValues, capacity, holdSeconds } = action;
  const errors = [
    ...notNegative(capacity, child(path, "capacity")),
    ...validateSeconds(holdSeconds, MAX_HOLD_SECONDS, child(path, "holdSeconds")),
  ];
  if (!holdSeconds || errors.length > 0) return errors;
  const held = new Set(addValues);
  if (held.size === 0) return [required(child(path, "addValues"), "holdSeconds needs at least one value to hold")];
  const empty = addValues?.indexOf("") ?? -1;
  if (empty >= 0)
    errors.push(
      invalid(index(child(path, "addValues"), empty), "", "must not be empty, because it names the player of a seat"),
    );
  if (capacity != null && capacity < held.size)
    errors.push(
      invalid(child(path, "capacity"), capacity, `must be at least ${held.size}, the number of values to hold`),
    );
  const deleted = deleteValues?.find((value) => held.has(value));
  if (deleted !== undefined)
    errors.push(invalid(child(path, "deleteValues"), deleted, "must not contain a value that the request holds"));
  return errors;
}

function validateHeldBytes({ lists }: GameServerAllocationSpec): readonly FieldError[] {
  let bytes = 0;
  for (const { addValues = [], holdSeconds } of Object.values(lists ?? {}))
    if (holdSeconds) bytes += new TextEncoder().encode(JSON.stringify(addValues)).length;
  return bytes > MAX_HELD_BYTES
    ? [invalid("spec.lists", bytes, `the values to hold must total at most ${MAX_HELD_BYTES} bytes`)]
    : [];
}
