/**
 * Feature gates: names, stages and defaults, and their text form, a URL query string (`CountsAndLists=true&Example=false`).
 * A set of gates is a value that is passed to whatever depends on it.
 */
import { quoted } from "../meta/quote.ts";

export type FeatureStage = "stable" | "beta" | "alpha" | "dev" | "example";

export const FEATURE_GATES = {
  DisableResyncOnSDKServer: { stage: "stable", default: true },
  AutopilotPassthroughPort: { stage: "stable", default: true },
  CountsAndLists: { stage: "beta", default: true },
  GKEAutopilotExtendedDurationPods: { stage: "beta", default: true },
  PortPolicyNone: { stage: "stable", default: true },
  PortRanges: { stage: "stable", default: true },
  RollingUpdateFix: { stage: "stable", default: true },
  ScheduledAutoscaler: { stage: "beta", default: true },
  FleetAutoscaleRequestMetaData: { stage: "beta", default: true },
  SidecarContainers: { stage: "beta", default: true },
  PlayerTracking: { stage: "alpha", default: false },
  PlayerAllocationFilter: { stage: "alpha", default: false },
  RollingUpdateSurge: { stage: "alpha", default: false },
  WasmAllocation: { stage: "alpha", default: false },
  WasmAutoscaler: { stage: "alpha", default: false },
  ProcessorAllocator: { stage: "dev", default: false },
  Example: { stage: "example", default: false },
} as const satisfies Readonly<Record<string, { readonly stage: FeatureStage; readonly default: boolean }>>;

/**
 * Gates that Agones has removed, which are accepted and have no effect. They are never passed to a sidecar, which may not
 * know them.
 */
export const IGNORED_GATES: readonly string[] = [
  "ContainerPortAllocation",
  "CustomFasSyncInterval",
  "FleetAllocationOverflow",
  "NodeExternalDNS",
  "PodHostname",
  "ResetMetricsOnDelete",
  "RollingUpdateOnReady",
  "SDKGracefulTermination",
  "SDKWatchSendOnExecute",
  "SafeToEvict",
  "SplitControllerAndExtensions",
  "StateAllocationFilter",
];

type FeatureGate = keyof typeof FEATURE_GATES;
/** Every gate, on or off. */
export type FeatureGates = Readonly<Record<FeatureGate, boolean>>;

/** An invalid feature gate string. Programs exit with its message. */
export class FeatureGateError extends Error {
  override readonly name = "FeatureGateError";
  readonly code = "FeatureGateError";
}

/** The default gates, with overrides. */
export function featureGates(overrides: Partial<FeatureGates> = {}): FeatureGates {
  const defaults = Object.entries(FEATURE_GATES).map(([name, gate]) => [name, gate.default]);
  return { ...(Object.fromEntries(defaults) as FeatureGates), ...overrides };
}

const booleans: ReadonlyMap<string, boolean> = new Map([
  ...["1", "t", "T", "TRUE", "true", "True"].map((text) => [text, true] as const),
  ...["0", "f", "F", "FALSE", "false", "False"].map((text) => [text, false] as const),
]);

/**
 * Parses a query string. Omitted gates keep their defaults, and the first of duplicate entries wins. Throws
 * `FeatureGateError` for an unknown gate or a non-boolean value.
 */
export function parseFeatureGates(text: string): FeatureGates {
  const given: Partial<Record<FeatureGate, boolean>> = {};
  for (const [name, value] of new URLSearchParams(text)) {
    if (!isFeatureGate(name) && !IGNORED_GATES.includes(name)) {
      throw new FeatureGateError(`Feature Gate ${quoted(name)} is not a valid Feature Gate`);
    }
    const on = booleans.get(value);
    if (on === undefined) {
      throw new FeatureGateError(`Feature Gate ${quoted(name)} must be true or false, not ${quoted(value)}`);
    }
    if (isFeatureGate(name)) given[name] ??= on;
  }
  return featureGates(given);
}

/** Gates that a sidecar does not use, and that its image may be too old to know. */
export const NOT_FOR_SIDECARS: readonly FeatureGate[] = ["RollingUpdateSurge", "WasmAllocation"];

/** The gates as a query string with sorted names. */
export function encodeFeatureGates(gates: FeatureGates, omitted: readonly FeatureGate[] = []): string {
  return (Object.keys(FEATURE_GATES) as FeatureGate[])
    .filter((name) => !omitted.includes(name))
    .sort()
    .map((name) => `${name}=${gates[name]}`)
    .join("&");
}

function isFeatureGate(name: string): name is FeatureGate {
  return Object.hasOwn(FEATURE_GATES, name);
}
