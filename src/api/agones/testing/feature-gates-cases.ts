/** Cases for feature gate stages, defaults and parsing. */
import type { ContractCase } from "../../meta/testing/contract-case.ts";
import type { FEATURE_GATES, FeatureGates, FeatureStage } from "../feature-gates.ts";

interface GateCase extends ContractCase {
  readonly name: keyof typeof FEATURE_GATES;
  readonly stage: FeatureStage;
  readonly on: boolean;
}

const stage = (stage: FeatureStage, on: boolean, ...names: readonly GateCase["name"][]): readonly GateCase[] =>
  names.map((name) => ({ name, stage, on }));

/** The complete list of gates. */
export const gates: readonly GateCase[] = [
  ...stage(
    "stable",
    true,
    "DisableResyncOnSDKServer",
    "AutopilotPassthroughPort",
    "RollingUpdateFix",
    "PortRanges",
    "PortPolicyNone",
  ),
  ...stage(
    "beta",
    true,
    "CountsAndLists",
    "GKEAutopilotExtendedDurationPods",
    "ScheduledAutoscaler",
    "FleetAutoscaleRequestMetaData",
    "SidecarContainers",
  ),
  ...stage(
    "alpha",
    false,
    "PlayerTracking",
    "PlayerAllocationFilter",
    "RollingUpdateSurge",
    "WasmAllocation",
    "WasmAutoscaler",
  ),
  ...stage("dev", false, "ProcessorAllocator"),
  ...stage("example", false, "Example"),
];

interface TextCase extends ContractCase {
  readonly text: string;
  /** Expected gates that differ from their defaults. */
  readonly gates?: Partial<FeatureGates>;
  readonly error?: string;
}

export const texts: readonly TextCase[] = [
  { name: "an empty string gives the defaults", text: "", gates: {} },
  {
    name: "unlisted gates keep their defaults",
    text: "CountsAndLists=false&PlayerTracking=true",
    gates: { CountsAndLists: false, PlayerTracking: true },
  },
  {
    name: "the first value wins when a gate is listed twice",
    text: "Example=1&Example=0",
    gates: { Example: true },
  },
  ...["1", "t", "T", "TRUE", "true", "True"].map((value) => ({
    name: `parses ${value} as enabled`,
    text: `Example=${value}`,
    gates: { Example: true },
  })),
  ...["0", "f", "F", "FALSE", "false", "False"].map((value) => ({
    name: `parses ${value} as disabled`,
    text: `PortRanges=${value}`,
    gates: { PortRanges: false },
  })),
  ...["Nope", "toString", "countsandlists"].map((name) => ({
    name: `rejects the unknown gate ${name}`,
    text: `${name}=true`,
    error: `Feature Gate "${name}" is not a valid Feature Gate`,
  })),
  ...["yes", "", "tRUE", "2"].map((value) => ({
    name: `rejects the non-boolean value ${JSON.stringify(value)}`,
    text: `Example=${value}`,
    error: `Feature Gate "Example" must be true or false, not ${JSON.stringify(value)}`,
  })),
];
