/** Validates an endpoint: a URL or Service, and its CA bundle. */

import { X509Certificate } from "node:crypto";
import { attempt } from "#api/meta/attempt.ts";
import { child, duplicate, type FieldError, invalid, required } from "../meta/field.ts";
import type { UrlConfiguration } from "./policy.ts";
import { isUrlReference } from "./url-syntax.ts";

export function validateUrl(configuration: UrlConfiguration | null | undefined, path: string): readonly FieldError[] {
  if (!configuration) return [required(path, "webhook policy config params are missing")];
  const { url, service, caBundle } = configuration;
  const errors: FieldError[] = [];
  const hasUrl = typeof url === "string";
  if (!service && !hasUrl) errors.push(required(path, "url should be provided"));
  if (service && hasUrl) {
    errors.push(duplicate(child(path, "url"), "service and url cannot be used simultaneously"));
  }
  if (typeof caBundle === "string" && certificatesOf(caBundle).length === 0) {
    errors.push(invalid(child(path, "caBundle"), caBundle, "CA Bundle is not valid"));
  }
  if (hasUrl && !isUrlReference(url)) errors.push(invalid(child(path, "url"), url, "url is not valid"));
  return errors;
}

/** The PEM certificates in a base64-encoded bundle. Other block types and corrupt blocks are skipped. */
export function certificatesOf(base64: string): readonly string[] {
  const text = Buffer.from(base64, "base64").toString("latin1");
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return blocks.filter((pem) => attempt(() => new X509Certificate(pem)));
}
