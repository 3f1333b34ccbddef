/** The host ports that a server gets from a one-port `default` range and a one-port `tools` range. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import type { ContractCase } from "#api/meta/testing/contract-case.ts";

interface PortsCase extends ContractCase {
  readonly ports: readonly GameServerPort[];
  readonly gates?: Pick<FeatureGates, "PortRanges">;
  readonly become: readonly GameServerPort[];
}

const DEFAULT = 7000;
const TOOLS = 8000;
export const RANGES = { standard: { min: DEFAULT, max: DEFAULT }, additional: `{"tools":[${TOOLS},${TOOLS}]}` };

const dynamic: GameServerPort = { name: "play", portPolicy: "Dynamic", containerPort: 7654, protocol: "UDP" };
const passthrough: GameServerPort = { name: "pass", portPolicy: "Passthrough", protocol: "UDP" };
const fixed: GameServerPort = { portPolicy: "Static", containerPort: 1, hostPort: DEFAULT, protocol: "TCPUDP" };
const none: GameServerPort = { portPolicy: "None", containerPort: 2, protocol: "TCPUDP" };

export const ports: readonly PortsCase[] = [
  {
    name: "a Dynamic port gets a host port from the default range",
    ports: [dynamic],
    become: [{ ...dynamic, hostPort: DEFAULT }],
  },
  {
    name: "a Passthrough port uses the same host and container port",
    ports: [passthrough],
    become: [{ ...passthrough, hostPort: DEFAULT, containerPort: DEFAULT }],
  },
  { name: "Static and None ports are left alone", ports: [fixed, none], become: [fixed, none] },
  {
    name: "a Dynamic TCPUDP port becomes TCP in place and UDP at the end",
    ports: [{ ...dynamic, protocol: "TCPUDP" }, none],
    become: [
      { ...dynamic, name: "play-tcp", protocol: "TCP", hostPort: DEFAULT },
      none,
      { ...dynamic, name: "play-udp", protocol: "UDP", hostPort: DEFAULT },
    ],
  },
  {
    name: "a Passthrough TCPUDP port becomes a TCP and a UDP port with the same number",
    ports: [{ ...passthrough, protocol: "TCPUDP" }],
    become: [
      { ...passthrough, name: "pass-tcp", protocol: "TCP", hostPort: DEFAULT, containerPort: DEFAULT },
      { ...passthrough, name: "pass-udp", protocol: "UDP", hostPort: DEFAULT, containerPort: DEFAULT },
    ],
  },
  {
    name: "a port of a named range gets a host port from that range",
    ports: [{ ...dynamic, range: "tools" }],
    become: [{ ...dynamic, range: "tools", hostPort: TOOLS }],
  },
  {
    name: "named ranges are ignored without their gate",
    ports: [{ ...dynamic, range: "tools" }],
    gates: { PortRanges: false },
    become: [{ ...dynamic, range: "tools", hostPort: DEFAULT }],
  },
  {
    name: "a port of an unknown range gets no host port",
    ports: [{ ...dynamic, range: "nowhere" }],
    become: [{ ...dynamic, range: "nowhere" }],
  },
];

interface RangesCase extends ContractCase {
  readonly min: number;
  readonly max: number;
  readonly additional?: string;
  /** Absent if the ranges are valid. */
  readonly error?: string;
}

const wide = { min: 7000, max: 8000 };

export const ranges: readonly RangesCase[] = [
  { name: "a range of one port is accepted", min: 7000, max: 7000 },
  { name: "ranges that share only a boundary port are accepted", ...wide, additional: '{"tools":[8000,9000]}' },
  { name: "a minimum port of 0 is rejected", min: 0, max: 10, error: "min Port and Max Port values are required" },
  {
    name: "a reversed range is rejected",
    min: 10,
    max: 9,
    error: "max Port cannot be set less that the Min Port",
  },
  {
    name: "a named range with a minimum port of 0 is rejected",
    ...wide,
    additional: '{"tools":[0,1]}',
    error: "min Port and Max Port values are required for port range tools",
  },
  {
    name: "a reversed named range is rejected",
    ...wide,
    additional: '{"tools":[9,8]}',
    error: "max Port cannot be set less that the Min Port for port range tools",
  },
  {
    name: "a named range that overlaps the default one is rejected",
    ...wide,
    additional: '{"tools":[7500,9000]}',
    error: "port range tools overlaps with min/max port",
  },
  {
    name: "two overlapping named ranges are rejected",
    min: 1,
    max: 2,
    additional: '{"a":[10,20],"b":[15,30]}',
    error: "port range b overlaps with port range of a",
  },
  {
    name: "a range that is not a pair is rejected",
    ...wide,
    additional: '{"a":[10]}',
    error: "port range a must be two whole numbers [min, max], found [10]",
  },
  {
    name: "ranges that are not JSON are rejected",
    ...wide,
    additional: "[",
    error: "additional-port-ranges is not JSON: [",
  },
];
