/** Names of a CustomResourceDefinition. */
import { child, type FieldError, index, invalid, required } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isDns1123Subdomain } from "#api/meta/names.ts";
import { textAt } from "../resources/object-fields.ts";
import { groupOf, namesOf, textsOf } from "./definition.ts";

const DNS_1035 = /^[a-z]([-a-z0-9]*[a-z0-9])?$/;

/** Validates a DNS-1035 label, with Kubernetes' messages. */
export function dns1035Errors(text: string): readonly string[] {
  const errors: string[] = [];
  if (text.length > 63) errors.push("must be no more than 63 characters");
  if (!DNS_1035.test(text)) {
    errors.push(
      "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')",
    );
  }
  return errors;
}

/** Validates `metadata.name`, which must match the plural name and group. */
export function objectNameErrors(definition: JsonObject): readonly FieldError[] {
  const name = textAt(definition, "metadata", "name");
  const errors = [...isDns1123Subdomain(name)];
  if (name !== `${textAt(namesOf(definition), "plural")}.${groupOf(definition)}`) {
    errors.push('must be spec.names.plural+"."+spec.group');
  }
  return errors.map((error) => invalid("metadata.name", name, error));
}

export function groupErrors(definition: JsonObject): readonly FieldError[] {
  const group = groupOf(definition);
  if (group === "") return [required("spec.group", "")];
  const errors = isDns1123Subdomain(group);
  if (errors.length > 0) return [invalid("spec.group", group, errors.join(","))];
  if (!group.includes(".")) return [invalid("spec.group", group, "should be a domain with at least one dot")];
  return approvalErrors(definition, group);
}

const APPROVAL = "api-approved.kubernetes.io";

/** Groups of the Kubernetes community need an approval. */
function approvalErrors(definition: JsonObject, group: string): readonly FieldError[] {
  if (!/(^|\.)(k8s|kubernetes)\.io$/.test(group)) return [];
  const field = `metadata.annotations[${APPROVAL}]`;
  const approval = textAt(definition, "metadata", "annotations", APPROVAL);
  if (approval === "") {
    const where = "see https://github.com/kubernetes/enhancements/pull/1111";
    return [required(field, `protected groups must have approval annotation "${APPROVAL}", ${where}`)];
  }
  if (approval.startsWith("unapproved") || URL.canParse(approval)) return [];
  const text = `protected groups must have approval annotation "${APPROVAL}" with either a URL or a reason starting with "unapproved", see https://github.com/kubernetes/enhancements/pull/1111`;
  return [invalid(field, approval, text)];
}

const FIELD = "spec.names";

export function nameErrors(definition: JsonObject): readonly FieldError[] {
  const names = namesOf(definition);
  const text = (name: string) => textAt(names, name);
  const kind = text("kind");
  const absent = ["plural", "singular", "kind", "listKind"].filter((name) => text(name) === "");
  return [
    ...absent.map((name) => required(child(FIELD, name), "")),
    ...["plural", "singular"].flatMap((name) => labelErrors(child(FIELD, name), text(name))),
    ...["kind", "listKind"].flatMap((name) => kindErrors(child(FIELD, name), text(name))),
    ...textsOf(names.shortNames).flatMap((name, at) => labelErrors(index(child(FIELD, "shortNames"), at), name)),
    ...(kind !== "" && kind === text("listKind")
      ? [invalid(child(FIELD, "listKind"), kind, "kind and listKind may not be the same")]
      : []),
    ...textsOf(names.categories).flatMap((name, at) => labelErrors(index(child(FIELD, "categories"), at), name)),
  ];
}

function labelErrors(field: string, text: string): readonly FieldError[] {
  const errors = text === "" ? [] : dns1035Errors(text);
  return errors.length > 0 ? [invalid(field, text, errors.join(","))] : [];
}

function kindErrors(field: string, text: string): readonly FieldError[] {
  const errors = text === "" ? [] : dns1035Errors(text.toLowerCase());
  const rule = "may have mixed case, but should otherwise match: ";
  return errors.length > 0 ? [invalid(field, text, rule + errors.join(","))] : [];
}
