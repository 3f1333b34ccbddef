/** Cases for GKE Autopilot: validation, eviction metadata and port assignment. */
import type { ContractCase } from "../../../meta/testing/contract-case.ts";
import type { FeatureGates } from "../../feature-gates.ts";
import type { GameServerPort, GameServerSpec } from "../../gameserver/gameserver.ts";

interface RuleCase extends ContractCase {
  readonly spec: Partial<GameServerSpec>;
  readonly gates?: Partial<FeatureGates>;
  /** Expected errors, with paths relative to the spec. */
  readonly errors: readonly string[];
}

const noExtendedDuration = { GKEAutopilotExtendedDurationPods: false };
const port = (port: GameServerPort): Partial<GameServerSpec> => ({ ports: [{ containerPort: 7000, ...port }] });

export const rules: readonly RuleCase[] = [
  { name: "accepts the defaults", spec: port({}), errors: [] },
  {
    name: "rejects Distributed scheduling",
    spec: { scheduling: "Distributed" },
    errors: ['scheduling: Invalid value: "Distributed": scheduling strategy must be Packed on GKE Autopilot'],
  },
  {
    name: "rejects a Static port",
    spec: port({ portPolicy: "Static" }),
    errors: [
      'ports[0].portPolicy: Invalid value: "Static": portPolicy must be Dynamic, Passthrough, or None on GKE Autopilot',
    ],
  },
  {
    name: "accepts Passthrough and None ports",
    spec: { ports: [{ portPolicy: "Passthrough" }, { portPolicy: "None", containerPort: 7000, range: "other" }] },
    errors: [],
  },
  {
    name: "rejects a None port and its range when PortPolicyNone is off",
    spec: port({ portPolicy: "None", range: "other" }),
    gates: { PortPolicyNone: false },
    errors: [
      "ports[0].portPolicy: Forbidden: Value cannot be set to None unless feature flag PortPolicyNone is enabled",
      "ports[0].portPolicy: Invalid value: \"None\": PortPolicy 'None' is not enabled",
      'ports[0].range: Invalid value: "other": range must not be used on GKE Autopilot',
    ],
  },
  {
    name: "rejects a port range other than the default",
    spec: port({ range: "other" }),
    errors: ['ports[0].range: Invalid value: "other": range must not be used on GKE Autopilot'],
  },
  { name: "accepts eviction.safe OnUpgrade", spec: { eviction: { safe: "OnUpgrade" } }, errors: [] },
  {
    name: "rejects eviction.safe OnUpgrade without extended-duration Pods",
    spec: { eviction: { safe: "OnUpgrade" } },
    gates: noExtendedDuration,
    errors: ['eviction.safe: Invalid value: "OnUpgrade": eviction.safe OnUpgrade not supported on GKE Autopilot'],
  },
];

interface EvictionCase extends ContractCase {
  readonly safe: "Always" | "OnUpgrade" | "Never";
  /** The safe-to-evict annotation already on the template. */
  readonly annotation?: string;
  readonly label?: string;
  readonly gates?: Partial<FeatureGates>;
  readonly expected: { readonly annotation?: string; readonly label: string };
}

export const evictions: readonly EvictionCase[] = [
  {
    name: "Always sets the annotation and the label to true",
    safe: "Always",
    expected: { annotation: "true", label: "true" },
  },
  {
    name: "OnUpgrade sets the annotation to false and the label to true",
    safe: "OnUpgrade",
    expected: { annotation: "false", label: "true" },
  },
  {
    name: "Never sets the annotation and the label to false",
    safe: "Never",
    expected: { annotation: "false", label: "false" },
  },
  {
    name: "keeps the template's annotation and label",
    safe: "Never",
    annotation: "true",
    label: "true",
    expected: { annotation: "true", label: "true" },
  },
  {
    name: "Always sets only the label without extended-duration Pods",
    safe: "Always",
    gates: noExtendedDuration,
    expected: { label: "true" },
  },
  {
    name: "Never sets only the label without extended-duration Pods",
    safe: "Never",
    gates: noExtendedDuration,
    expected: { label: "false" },
  },
  {
    name: "removes a false annotation without extended-duration Pods",
    safe: "Always",
    annotation: "false",
    gates: noExtendedDuration,
    expected: { label: "true" },
  },
  {
    name: "keeps any other annotation without extended-duration Pods",
    safe: "Never",
    annotation: "true",
    label: "mine",
    gates: noExtendedDuration,
    expected: { annotation: "true", label: "mine" },
  },
];

interface PlaceholderCase extends ContractCase {
  readonly ports: readonly GameServerPort[] | undefined;
  /** Name, protocol and host port of each port, or undefined if the server is unchanged. */
  readonly placed?: readonly string[];
}

const dynamic = (name: string, protocol: "UDP" | "TCP" | "TCPUDP" = "UDP"): GameServerPort => ({
  name,
  portPolicy: "Dynamic",
  containerPort: 7000,
  protocol,
});

export const placeholders: readonly PlaceholderCase[] = [
  {
    name: "numbers ports from 1 and splits a TCPUDP port into adjacent entries",
    ports: [dynamic("a"), dynamic("b", "TCPUDP"), { ...dynamic("c", "TCP"), portPolicy: "Passthrough" }],
    placed: ["a UDP 1", "b-tcp TCP 2", "b-udp UDP 2", "c TCP 3"],
  },
  { name: "leaves a server with an empty port list unchanged", ports: [] },
  { name: "leaves a server without spec.ports unchanged", ports: undefined },
  {
    name: "assigns no placeholders if any port has another policy",
    ports: [dynamic("a"), { ...dynamic("b"), portPolicy: "None" }],
  },
];

interface AssignedCase extends ContractCase {
  /** The annotation on the Pod. */
  readonly assignment?: string;
  /** How many ports the status has. */
  readonly statusPorts?: number;
  readonly hostPorts: readonly number[];
}

/** A server whose ports hold the placeholders 1, 2, 2. */
export const assigned: readonly AssignedCase[] = [
  {
    name: "replaces placeholders with the assigned ports",
    assignment: '{"min":7000,"max":8000,"portsAssigned":{"1":7321,"2":7999}}',
    hostPorts: [7321, 7999, 7999],
  },
  { name: "keeps placeholders when the annotation is missing", hostPorts: [1, 2, 2] },
  {
    name: "keeps placeholders when the annotation has no portsAssigned",
    assignment: '{"min":7000,"max":8000}',
    hostPorts: [1, 2, 2],
  },
  {
    name: "keeps the placeholders that have no assigned port",
    assignment: '{"portsAssigned":{"2":7999}}',
    hostPorts: [1, 7999, 7999],
  },
  {
    name: "ignores the assignment once the status has ports",
    assignment: '{"portsAssigned":{"1":7321}}',
    statusPorts: 3,
    hostPorts: [1, 2, 2],
  },
];
