/** Validation cases for a new GameServer, with the path, reason and message of each error. */
import type { ContractCase } from "../../meta/testing/contract-case.ts";
import type { FeatureGates } from "../feature-gates.ts";
import type { GameServer, GameServerPort, GameServerSpec } from "../gameserver/gameserver.ts";
import { duel, manifest } from "./gameserver-fixture.ts";

export interface ValidationCase extends ContractCase {
  readonly given: GameServer;
  readonly gates?: Partial<FeatureGates>;
  /** Expected errors in order, as `<reason without FieldValue> <path>: <body>`. Empty if valid. */
  readonly errors: readonly string[];
}

const row = (
  name: string,
  given: GameServer,
  errors: readonly string[] = [],
  gates?: Partial<FeatureGates>,
): ValidationCase => ({ name: `${errors.length > 0 ? "rejects" : "accepts"} ${name}`, given, errors, gates });

const ports = (...ports: readonly GameServerPort[]) => manifest({ ports });
const withResources = (resources: object) => manifest({ template: { spec: { containers: [{ ...duel, resources }] } } });
const withMetadata = (metadata: object) => manifest({ template: { metadata, spec: { containers: [duel] } } });
const two = { spec: { containers: [duel, { name: "tail" }] } };
const sidecars = {
  spec: { containers: [duel], initContainers: [{ name: "query", restartPolicy: "Always" }, { name: "init" }] },
} as const;
const withSidecars = (port: GameServerPort) => manifest({ ports: [port], template: sidecars });
const off = { CountsAndLists: false, PortPolicyNone: false };
const gateError = (gate: string, what = "") =>
  `Forbidden: Value cannot be set${what} unless feature flag ${gate} is enabled`;
const NEGATIVE = "must be greater than or equal to 0";
const NAME_TOO_LONG = "Too long: may not be more than 63 bytes";
const NEEDS_PORT = "Required value: ContainerPort must be defined for Dynamic and Static PortPolicies";
const NO_PORT = "Required value: ContainerPort cannot be specified with Passthrough PortPolicy";
const NO_HOST_PORT = "Forbidden: HostPort cannot be specified with a Dynamic or Passthrough PortPolicy";
const CONTAINER_REQUIRED = "Required value: Container is required when using multiple containers in the pod template";
const UNKNOWN_CONTAINER = "Container must be empty or the name of a container in the pod template";
const resources = "spec.template.spec.containers[0].resources";
const labels = "spec.template.metadata.labels";
const annotations = "spec.template.metadata.annotations";

const gates: readonly ValidationCase[] = [
  row("a name of 64 bytes", manifest({}, { name: "n".repeat(64) }), [`TooLong metadata.name: ${NAME_TOO_LONG}`]),
  row("a name of 63 bytes", manifest({}, { name: "n".repeat(63) })),
  row("a generateName of 64 bytes", manifest({}, { name: undefined, generateName: "n".repeat(64) })),
  row("players when PlayerTracking is off", manifest({ players: { initialCapacity: 1n } }), [
    `Forbidden spec.players: ${gateError("PlayerTracking")}`,
  ]),
  row("players when PlayerTracking is on", manifest({ players: {} }), [], { PlayerTracking: true }),
  row(
    "even empty counters and lists when CountsAndLists is off",
    manifest({ counters: {}, lists: {} }),
    [`Forbidden spec.counters: ${gateError("CountsAndLists")}`, `Forbidden spec.lists: ${gateError("CountsAndLists")}`],
    off,
  ),
  row("null counters and lists when CountsAndLists is off", manifest({ counters: null, lists: null }), [], off),
  row(
    "the port policy None when PortPolicyNone is off",
    ports({ portPolicy: "None", containerPort: 7 }, { portPolicy: "None" }),
    [
      `Forbidden spec.ports[0].portPolicy: ${gateError("PortPolicyNone", " to None")}`,
      `Forbidden spec.ports[1].portPolicy: ${gateError("PortPolicyNone", " to None")}`,
    ],
    off,
  ),
];

const containers: readonly ValidationCase[] = [
  row("two containers without spec.container", manifest({ template: two }), [
    `Required spec.container: ${CONTAINER_REQUIRED}`,
    'Invalid spec.container: Invalid value: "": Could not find a container named ',
  ]),
  row("two containers with spec.container", manifest({ template: two, container: "tail" })),
  row("an unknown spec.container", manifest({ template: two, container: "tial" }), [
    'Invalid spec.container: Invalid value: "tial": Could not find a container named tial',
  ]),
  row(
    "a sidecar as spec.container",
    manifest({ template: { spec: { ...sidecars.spec, containers: two.spec.containers } }, container: "query" }),
    ['Invalid spec.container: Invalid value: "query": Could not find a container named query'],
  ),
  ...[{ spec: { containers: [] } }, {}].map((template) =>
    row(`a template without containers: ${JSON.stringify(template)}`, manifest({ template } as GameServerSpec), [
      'Invalid spec.container: Invalid value: "": Could not find a container named ',
    ]),
  ),
];

const portCases: readonly ValidationCase[] = [
  ...(["Dynamic", "Static"] as const).flatMap((portPolicy) => [
    row(`a ${portPolicy} port without a container port`, ports({ portPolicy }), [
      `Required spec.ports[0].containerPort: ${NEEDS_PORT}`,
    ]),
    row(`a ${portPolicy} port`, ports({ portPolicy, containerPort: 7 })),
  ]),
  row("an empty port, which defaults to Dynamic and so needs a container port", ports({}), [
    `Required spec.ports[0].containerPort: ${NEEDS_PORT}`,
  ]),
  row("a None port without port numbers", ports({ portPolicy: "None" })),
  row("a Passthrough port with a container port", ports({ portPolicy: "Passthrough", containerPort: 7 }), [
    `Required spec.ports[0].containerPort: ${NO_PORT}`,
  ]),
  row("a Passthrough port", ports({ portPolicy: "Passthrough" })),
  row("a Dynamic port with a host port", ports({ portPolicy: "Dynamic", containerPort: 7, hostPort: 7 }), [
    `Forbidden spec.ports[0].hostPort: ${NO_HOST_PORT}`,
  ]),
  row("a Passthrough port with a host port", ports({ portPolicy: "Passthrough", hostPort: 7 }), [
    `Forbidden spec.ports[0].hostPort: ${NO_HOST_PORT}`,
  ]),
  row(
    "Static and None ports with host ports",
    ports(
      { portPolicy: "Static", containerPort: 7, hostPort: 7 },
      { portPolicy: "None", containerPort: 7, hostPort: 7 },
    ),
  ),
  row("a port of an init container that is not a sidecar", withSidecars({ containerPort: 7, container: "init" }), [
    `Invalid spec.ports[0].container: Invalid value: "init": ${UNKNOWN_CONTAINER}`,
  ]),
  row("a port of a sidecar", withSidecars({ containerPort: 7, container: "query" })),
  row(
    "a missing spec.container, without also reporting a port's unknown container",
    manifest({ template: two, ports: [{ containerPort: 7, container: "nope" }] }),
    [
      `Required spec.container: ${CONTAINER_REQUIRED}`,
      'Invalid spec.container: Invalid value: "": Could not find a container named ',
    ],
  ),
  row(
    "two Static ports with the same host port and protocol",
    ports(
      { portPolicy: "Static", containerPort: 1, hostPort: 7000, protocol: "TCPUDP" },
      { portPolicy: "Static", containerPort: 2, hostPort: 7000, protocol: "TCP" },
    ),
    ["Duplicate spec.ports[1].hostPort: Duplicate value: 7000"],
  ),
  row(
    "two Static ports with the same host port and different protocols",
    ports(
      { portPolicy: "Static", containerPort: 1, hostPort: 7000, protocol: "UDP" },
      { portPolicy: "Static", containerPort: 1, hostPort: 7000, protocol: "TCP" },
    ),
  ),
  row("an unknown port range", ports({ containerPort: 7, range: "nowhere" })),
  row("duplicate port names", ports({ name: "a", containerPort: 7 }, { name: "a", containerPort: 7 })),
];

const resourceAndMetadataCases: readonly ValidationCase[] = [
  row("negative resource quantities", withResources({ limits: { cpu: "-1" }, requests: { memory: "-64Mi" } }), [
    `Invalid ${resources}.limits[cpu]: Invalid value: "-1": ${NEGATIVE}`,
    `Invalid ${resources}.requests[memory]: Invalid value: "-64Mi": ${NEGATIVE}`,
  ]),
  row(
    "negative resource quantities, with init containers reported first",
    manifest({
      template: {
        spec: {
          containers: [{ ...duel, resources: { limits: { cpu: "-1" } } }],
          initContainers: [{ name: "init", resources: { limits: { cpu: "-2" } } }],
        },
      },
    }),
    [
      `Invalid spec.template.spec.initContainers[0].resources.limits[cpu]: Invalid value: "-2": ${NEGATIVE}`,
      `Invalid ${resources}.limits[cpu]: Invalid value: "-1": ${NEGATIVE}`,
    ],
  ),
  row("zero resource quantities", withResources({ limits: { cpu: "0" }, requests: { cpu: "0" } })),
  row("a request above its limit", withResources({ limits: { cpu: "1" }, requests: { cpu: "1500m" } }), [
    `Invalid ${resources}.requests: Invalid value: "1500m": must be less than or equal to cpu limit of 1`,
  ]),
  row("a request at its limit", withResources({ limits: { cpu: "1" }, requests: { cpu: "1000m" } })),
  row("a request without a limit", withResources({ limits: { memory: "1" }, requests: { cpu: "9" } })),
  row("Distributed scheduling without a cloud product", manifest({ scheduling: "Distributed" })),
  row("a label value of 64 characters", withMetadata({ labels: { ok: "y".repeat(64) } }), [
    `Invalid ${labels}: Invalid value: "${"y".repeat(64)}": must be no more than 63 characters`,
  ]),
  row("a label with an invalid key and an invalid value", withMetadata({ labels: { "a/b/c": "-" } }), [
    `Invalid ${labels}: Invalid value: "a/b/c": a qualified name must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]') with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`,
    `Invalid ${labels}: Invalid value: "-": a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')`,
  ]),
  row("a label key with an uppercase prefix", withMetadata({ labels: { "Example.com/Key": "v" } }), [
    `Invalid ${labels}: Invalid value: "Example.com/Key": prefix part a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')`,
  ]),
  row("an annotation key with an uppercase prefix", withMetadata({ annotations: { "Example.com/Key": "any !" } })),
  row("an empty annotation key", withMetadata({ annotations: { "": "x" } }), [
    `Invalid ${annotations}: Invalid value: "": name part must be non-empty`,
    invalidNameError(annotations),
  ]),
  row("annotations of 256 KiB", withMetadata({ annotations: { big: "b".repeat(256 * 1024 - 3) } })),
  row("annotations one byte over 256 KiB", withMetadata({ annotations: { big: "b".repeat(256 * 1024 - 2) } }), [
    `TooLong ${annotations}: Too long: may not be more than 262144 bytes`,
  ]),
];

/** The second error reported for an empty key. */
function invalidNameError(path: string): string {
  return `Invalid ${path}: Invalid value: "": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')`;
}

const dev = (spec: Partial<GameServerSpec>, address = "10.0.0.1") =>
  manifest(spec, { annotations: { "agones.dev/dev-address": address } });
const fixed = { portPolicy: "Static", hostPort: 7000 } as const;

const development: readonly ValidationCase[] = [
  row(
    "a development server with an unknown container and no container port",
    dev({ ports: [fixed], container: "nobody" }, "::1"),
  ),
  row("a missing spec.container when dev-address is empty, as for any other server", dev({ template: two }, ""), [
    `Required spec.container: ${CONTAINER_REQUIRED}`,
    'Invalid spec.container: Invalid value: "": Could not find a container named ',
  ]),
  row(
    "a development server with a gated field",
    dev({ counters: {} }),
    [`Forbidden spec.counters: ${gateError("CountsAndLists")}`],
    off,
  ),
  row("a development server with a host name as its address", dev({}, "localhost"), [
    'Invalid metadata.annotations.agones.dev/dev-address: Invalid value: "localhost": must be a valid IP address',
  ]),
  row("a development server with an IPv4 address", dev({})),
  row("a development server without a host port", dev({ ports: [{ portPolicy: "Static" }] }), [
    "Required spec.ports[0].hostPort: Required value: agones.dev/dev-address",
  ]),
  row("a development server with a Dynamic port", dev({ ports: [{ portPolicy: "Dynamic", hostPort: 7000 }] }), [
    "Required spec.ports[0].portPolicy: Required value: PortPolicy must be Static",
  ]),
  row(
    "a development server with an invalid template label",
    dev({ template: { metadata: { labels: { a: "y".repeat(64) } }, ...two } }),
    [`Invalid ${labels}: Invalid value: "${"y".repeat(64)}": must be no more than 63 characters`],
  ),
];

const combinedCases: readonly ValidationCase[] = [
  row("one container and nothing else", manifest()),
  row(
    "a server with several errors and reports them all",
    manifest(
      { ports: [{ portPolicy: "Static" }, { portPolicy: "Passthrough", hostPort: 4 }] },
      { name: "n".repeat(64) },
    ),
    [
      `TooLong metadata.name: ${NAME_TOO_LONG}`,
      `Required spec.ports[0].containerPort: ${NEEDS_PORT}`,
      `Forbidden spec.ports[1].hostPort: ${NO_HOST_PORT}`,
    ],
  ),
];

export const gameServers: readonly ValidationCase[] = [
  ...gates,
  ...containers,
  ...portCases,
  ...resourceAndMetadataCases,
  ...development,
  ...combinedCases,
];
