/** The options beside a request's body, which the allocator service and the aggregated API read alike. */

import { Counter, type Registry } from "@prometheus-io/client";
import { shown } from "#api/meta/quote.ts";
import { badRequest } from "#api/meta/status.ts";
import type { CallHint } from "../call.ts";
import type { Mistake } from "../protocol/mistakes.ts";

const VALIDATIONS = ["Strict", "Warn", "Ignore"] as const;
export type FieldValidation = (typeof VALIDATIONS)[number];

/** Throws BadRequest. */
export function fieldValidationOf(value: string | null | undefined): FieldValidation {
  if (!value) return "Warn";
  const validation = VALIDATIONS.find((each) => each.toLowerCase() === value.toLowerCase());
  if (validation) return validation;
  throw badRequest(`fieldValidation must be Strict, Warn or Ignore, found ${shown(value)}`);
}

/** A caller that asks for a dry run in any spelling must not get a server. */
export const isDryRunName = (name: string): boolean => /^dry[-_]?run$/i.test(name);

export const dryRunValues = (query: URLSearchParams): string[] =>
  [...query].flatMap(([name, value]) => (isDryRunName(name) ? value : []));

/** Throws BadRequest for any value but All. */
export function isDryRun(values: readonly string[]): boolean {
  const wrong = values.find((value) => value !== "All");
  if (wrong !== undefined) throw badRequest(`dryRun must be All, found ${shown(wrong)}`);
  return values.length > 0;
}

/** Throws BadRequest if the body, where it would be an unknown field, asks for a dry run. */
export function refuseDryRunField(...objects: readonly unknown[]): void {
  const name = objects
    .flatMap((each) => (each && typeof each === "object" ? Object.keys(each) : []))
    .find(isDryRunName);
  if (name) throw badRequest(`${name} is not a field; for a dry run, add ?dryRun=All to the URL`);
}

/** A header that cannot be read is ignored, so that it never costs a player a match. */
export function callHintOf(header: string | string[] | undefined): CallHint | undefined {
  const [id = "", ...parameters] = String(header ?? "").split(/; */);
  if (!/^[\w-]{1,64}$/.test(id)) return undefined;
  const next = (["url", "wait"] as const).find((each) => parameters.includes(`next=${each}`));
  const read = (pattern: RegExp): string | undefined => parameters.find((each) => pattern.test(each))?.split("=")[1];
  const retryMs = Number(read(/^retry=\d{1,9}$/));
  const [nonce, server] = [read(/^nonce=[\da-f]{1,32}$/), read(/^server=[\w.-]{1,253}$/)];
  const followsOverload = parameters.includes("after=overload");
  return {
    id,
    next,
    followsOverload,
    ...(retryMs > 0 && { retryMs }),
    ...(nonce && { nonce }),
    ...(server && { server }),
  };
}

export type CountMistakes = (mistakes: readonly Mistake[]) => void;

export function mistakeMetric(registry: Registry): CountMistakes {
  const counter = new Counter({
    name: "stadion_allocation_mistakes_total",
    help: "Unknown fields, values and parameters, and malformed deadlines, in allocation requests, by the word that was probably meant",
    labelNames: ["type", "suggestion"],
    registers: [registry],
  });
  return (mistakes) => {
    for (const { type, suggestion = "none" } of mistakes) counter.inc({ type, suggestion });
  };
}
