/**
 * Checks that a container's resources are non-negative and that requests do not exceed limits. Malformed quantities are
 * reported elsewhere.
 */
import { quantityOf } from "#api/meta/quantity.ts";
import type { ResourceList, ResourceRequirements } from "../../core/pod.ts";
import { child, type FieldError, invalid, key } from "../../meta/field.ts";
import { compareQuantities, type Quantity, quantityToString } from "../../meta/quantity.ts";

export const NOT_NEGATIVE = "must be greater than or equal to 0";

export function validateResources(resources: ResourceRequirements | undefined, path: string): readonly FieldError[] {
  const limits = readList(resources?.limits, child(path, "limits"));
  const requests = readList(resources?.requests, child(path, "requests"));
  const excesses = [...requests.quantities].flatMap(([name, request]) => {
    const limit = limits.quantities.get(name);
    if (!limit || compareQuantities(request, limit) <= 0) return [];
    const rule = `must be less than or equal to ${name} limit of ${quantityToString(limit)}`;
    return [invalid(child(path, "requests"), quantityToString(request), rule)];
  });
  return [...limits.errors, ...requests.errors, ...excesses];
}

function readList(list: ResourceList | undefined, path: string) {
  const quantities = new Map<string, Quantity>();
  const errors: FieldError[] = [];
  for (const [name, text] of Object.entries(list ?? {})) {
    const quantity = quantityOf(text);
    if (!quantity) continue;
    quantities.set(name, quantity);
    if (quantity.nano < 0n) errors.push(invalid(key(path, name), quantityToString(quantity), NOT_NEGATIVE));
  }
  return { quantities, errors };
}
