import { isDns1123Subdomain } from "#api/meta/names.ts";
import type { ResourceRules } from "../resources/served-resource.ts";

/** The default rules for built-in resources. */
export const builtinRules: ResourceRules = {
  nameErrors: isDns1123Subdomain,
  hasGeneration: false,
  unconditionalUpdate: true,
};

/** The rules for all custom resources. */
export const customRules: ResourceRules = {
  nameErrors: isDns1123Subdomain,
  hasGeneration: true,
  unconditionalUpdate: false,
};

/** A name that only has to fit a path (events, whose names carry arbitrary suffixes). */
export function pathSegmentErrors(name: string): readonly string[] {
  if (name === "." || name === "..") return [`may not be '${name}'`];
  return ["/", "%"].filter((part) => name.includes(part)).map((part) => `may not contain '${part}'`);
}
