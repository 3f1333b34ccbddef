/** What `migrate check` reports. These types are also its JSON output. */
import type { KubeObject } from "#api/meta/object.ts";

export type CheckName =
  | "values"
  | "namespaces"
  | "images"
  | "resources"
  | "policies"
  | "certificates"
  | "windows"
  | "autoscalers"
  | "permissions"
  | "fleets"
  | "versions";

export interface Finding {
  /** A blocker would make the switch fail, or break something that works today. */
  readonly severity: "blocker" | "warning";
  /** Identifies the kind of finding for scripts. */
  readonly code: string;
  /** A values path, a program and its version, or `KIND NAMESPACE/NAME`. */
  readonly subject: string;
  readonly effect: string;
  readonly action: string;
}

export interface CheckResult {
  readonly name: CheckName;
  readonly findings: readonly Finding[];
  /** What could not be read or checked, and what to do. If not empty, findings may be missing. */
  readonly notChecked: readonly string[];
}

export interface Report {
  readonly result: "ready" | "blocked" | "incomplete";
  readonly namespace: string;
  /** The deployed Helm release, if there is one and it could be read. */
  readonly release?: { readonly name: string; readonly revision: number; readonly chart: string };
  readonly checks: readonly CheckResult[];
}

export const nameOf = (kind: string, { metadata }: Pick<KubeObject, "metadata">): string =>
  `${kind} ${metadata.namespace}/${metadata.name}`;

const findingOf =
  (severity: Finding["severity"]) =>
  (code: string, subject: string, effect: string, action: string): Finding => ({
    severity,
    code,
    subject,
    effect,
    action,
  });

export const blocker = findingOf("blocker");
export const warning = findingOf("warning");
