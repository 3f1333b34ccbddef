/** Runs the checks on a snapshot, and formats the result for people. */
import { counted } from "#api/meta/wording.ts";
import { explainError } from "#runtime/explain-error.ts";
import { oneLine } from "../output.ts";
import { checkSyncOptions } from "./check-argo-cd.ts";
import { checkCertificates } from "./check-certificates.ts";
import {
  checkAutoscalers,
  checkFleets,
  checkNamespaces,
  checkPermissions,
  checkPolicies,
  checkWindows,
} from "./check-objects.ts";
import { checkImages, checkResources, checkValues } from "./check-values.ts";
import { checkVersions } from "./check-versions.ts";
import type { CheckName, CheckResult, Finding, Report } from "./finding.ts";
import type { Part, Snapshot } from "./snapshot.ts";

type Check = readonly [
  name: CheckName,
  run: (snapshot: Snapshot, now: number) => Iterable<Finding>,
  needs: readonly Part[],
];

export const MAX_PRINTED_FINDINGS = 20;

function* checkTrust(snapshot: Snapshot, now: number): Generator<Finding> {
  yield* checkCertificates(snapshot, now);
  yield* checkSyncOptions(snapshot);
}

const checksOf = ({ policies, isPlanned }: Snapshot): readonly Check[] => [
  ["values", checkValues, ["values", "deployments"]],
  ["namespaces", checkNamespaces, isPlanned ? ["namespaces", "servers"] : []],
  ["images", checkImages, ["values", "deployments"]],
  ["resources", checkResources, ["values", "deployments", "servers"]],
  ["policies", checkPolicies, policies.length > 0 ? ["policies", "values", "deployments"] : ["policies"]],
  ["certificates", checkTrust, ["certificates", "values", "deployments"]],
  ["windows", checkWindows, ["fleets", "servers", "nodes"]],
  ["autoscalers", checkAutoscalers, ["autoscalers"]],
  ["permissions", checkPermissions, ["sdkRole"]],
  ["fleets", checkFleets, ["fleets"]],
  ["versions", checkVersions, []],
];

const isBlocker = ({ severity }: Finding): boolean => severity === "blocker";

/** A check that fails keeps what it has found, and is incomplete. */
function runCheck([name, run, needs]: Check, snapshot: Snapshot, now: number): CheckResult {
  const findings: Finding[] = [];
  const notChecked = needs.flatMap((part) => snapshot.gaps.get(part) ?? []);
  try {
    for (const finding of run(snapshot, now)) findings.push(finding);
  } catch (error) {
    notChecked.push(explainError(error));
  }
  return { name, findings: findings.sort((a, b) => Number(isBlocker(b)) - Number(isBlocker(a))), notChecked };
}

/** `now` is in milliseconds since the epoch. */
export function buildReport(snapshot: Snapshot, now: number): Report {
  const { namespace, release } = snapshot;
  const checks = checksOf(snapshot).map((check) => runCheck(check, snapshot, now));
  const isBlocked = checks.some(({ findings }) => findings.some(isBlocker));
  return {
    result: isBlocked ? "blocked" : checks.some(({ notChecked }) => notChecked.length > 0) ? "incomplete" : "ready",
    namespace,
    ...(release && {
      release: {
        name: release.name,
        revision: release.revision,
        chart: `${release.chartName}-${release.chartVersion}`,
      },
    }),
    checks,
  };
}

export function reportText({ result, namespace, release, checks }: Report, server: string): string {
  const helm = release ? `, Helm release ${release.name}, revision ${release.revision}, chart ${release.chart}` : "";
  const findings = checks.flatMap((check) => check.findings);
  const blockers = findings.filter(isBlocker).length;
  const incomplete = checks.filter(({ notChecked }) => notChecked.length > 0).length;
  const totals = [
    counted(blockers, "blocker"),
    counted(findings.length - blockers, "warning"),
    ...(incomplete > 0 ? [counted(incomplete, "incomplete check")] : []),
  ];
  const verdict = { ready: "Ready to switch", blocked: "Not ready to switch", incomplete: "Not fully checked" }[result];
  return [
    oneLine(`Agones in namespace ${namespace} of ${server}${helm}`),
    "",
    ...checks.flatMap(checkLines),
    "",
    `${verdict}: ${totals.join(", ")}. Nothing was changed.`,
  ].join("\n");
}

function checkLines({ name, findings, notChecked }: CheckResult): string[] {
  const status = [
    ...(findings.length > 0 ? [counted(findings.length, "finding")] : []),
    ...(notChecked.length > 0 ? ["incomplete"] : []),
  ];
  const hidden = findings.length - MAX_PRINTED_FINDINGS;
  return [
    `${name}: ${status.join(", ") || "ok"}`,
    ...notChecked.map((reason) => `  Not checked: ${oneLine(reason)}`),
    ...findings
      .slice(0, MAX_PRINTED_FINDINGS)
      .flatMap(({ severity, subject, effect, action }) => [
        `  ${severity.toUpperCase()} ${oneLine(subject)}`,
        `    ${oneLine(effect)}`,
        `    To do: ${oneLine(action)}`,
      ]),
    ...(hidden > 0 ? [`  and ${hidden} more; -o json lists all`] : []),
  ];
}
