/** The values that the chart's templates refuse although they match its schema. See templates/validate.yaml. */
import { FeatureGateError, featureGates, parseFeatureGates } from "#api/agones/feature-gates.ts";
import { parseQuantity } from "#api/meta/quantity.ts";
import chart from "./chart.generated.json" with { type: "json" };

export type Values = typeof chart.defaults;
type Conflicts = Generator<readonly [path: string, message: string]>;

const MIN_SIDECAR_MEMORY = "32Mi";

export const conflicts = (values: Values): (readonly [path: string, message: string])[] => [
  ...imageConflicts(values),
  ...gameServerConflicts(values),
  ...componentConflicts(values),
  ...allocatorConflicts(values),
];

function* imageConflicts({ agones: { image } }: Values): Conflicts {
  if (image.registry.includes(chart.rules.agonesRegistry))
    yield ["agones.image.registry", `must be the registry that holds your Stadion images, got "${image.registry}"`];
  const amount = (quantity: string | number): bigint => parseQuantity(String(quantity)).nano;
  for (const resource of ["cpu", "memory"] as const) {
    const [request, limit] = [image.sdk[`${resource}Request`], image.sdk[`${resource}Limit`]];
    const path = `agones.image.sdk.${resource}Limit`;
    if (amount(limit) === 0n) continue;
    if (resource === "memory" && amount(limit) < amount(MIN_SIDECAR_MEMORY))
      yield [
        path,
        `must be 0 or at least ${MIN_SIDECAR_MEMORY}, or the sidecar can be killed during a match, got ${limit}`,
      ];
    else if (amount(limit) < amount(request))
      yield [path, `must be 0 or at least ${resource}Request (${request}), got ${limit}`];
  }
}

function* gameServerConflicts({ agones, gameservers, stadion }: Values): Conflicts {
  let gates = featureGates();
  try {
    gates = parseFeatureGates(agones.featureGates);
  } catch (error) {
    if (!(error instanceof FeatureGateError)) throw error;
    yield ["agones.featureGates", error.message];
  }
  const { minPort, maxPort, additionalPortRanges = {}, selectableFields = [] } = gameservers;
  if (minPort > maxPort)
    yield ["gameservers.minPort", `must not exceed gameservers.maxPort (${maxPort}), got ${minPort}`];
  const ranges = new Map([["default", [minPort, maxPort] as const]]);
  const named = Object.entries<readonly [number, number]>(additionalPortRanges).sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [name, [first, last]] of named) {
    const path = `gameservers.additionalPortRanges.${name}`;
    const [overlapped] = [...ranges].find(([, [min, max]]) => first <= max && min <= last) ?? [];
    if (!gates.PortRanges) yield [path, "needs the PortRanges feature gate"];
    else if (name === "default") yield [path, "this name is reserved for the range from minPort to maxPort"];
    else if (first > last) yield [path, `the first port must not exceed the last, got [${first} ${last}]`];
    else if (overlapped) yield [path, `must not overlap the range "${overlapped}", got [${first} ${last}]`];
    ranges.set(name, [first, last]);
  }
  if (stadion.nodeSdkServer.enabled && !selectableFields.includes(".status.nodeName"))
    yield ["gameservers.selectableFields", "must include .status.nodeName for stadion.nodeSdkServer"];
}

function* componentConflicts({ agones }: Values): Conflicts {
  const { controller, extensions, allocator, ping } = agones;
  const components = { controller, extensions, allocator, ping, "allocator.processor": allocator.processor };
  for (const [name, { pdb, affinity = {} }] of Object.entries(components)) {
    if (!["minAvailable", "maxUnavailable"].some((key) => key in pdb))
      yield [`agones.${name}.pdb.minAvailable`, "must be set unless maxUnavailable is"];
    if (agones.requireDedicatedNodes && Object.keys(affinity).length > 0)
      yield [`agones.${name}.affinity`, "cannot be combined with agones.requireDedicatedNodes"];
  }
  for (const [name, { generateTLS, tlsCert, tlsKey }] of Object.entries({ controller, allocator })) {
    if (!generateTLS && !(name === "controller" && controller.disableSecret) && !tlsCert !== !tlsKey)
      yield [`agones.${name}.tlsCert`, `must be set together with agones.${name}.tlsKey`];
  }
  if (agones.createPriorityClass && !agones.priorityClassName)
    yield ["agones.priorityClassName", "must not be empty when agones.createPriorityClass is true"];
  const { port } = extensions.webhooks;
  if (port === extensions.http.port)
    yield ["agones.extensions.webhooks.port", `must differ from agones.extensions.http.port, got ${port}`];
}

function* allocatorConflicts({ stadion, agones: { allocator } }: Values): Conflicts {
  if (!allocator.install) return;
  const tokens = stadion?.allocator?.tokens;
  if (allocator.disableTLS && tokens?.enabled && !tokens.behindTlsProxy)
    yield [
      "stadion.allocator.tokens.enabled",
      "tokens need TLS. Unset agones.allocator.disableTLS, or set stadion.allocator.tokens.behindTlsProxy if a proxy terminates TLS",
    ];
  const { http, grpc } = allocator.service;
  if (http.enabled && grpc.enabled && http.port === grpc.port && http.targetPort !== grpc.targetPort)
    yield [
      "agones.allocator.service.grpc.port",
      `must differ from http.port when the target ports differ, got ${grpc.port}`,
    ];
  for (const [name, { enabled, targetPort }] of Object.entries({ http, grpc })) {
    if (enabled && targetPort === 8080)
      yield [`agones.allocator.service.${name}.targetPort`, "8080 is reserved for health checks and metrics"];
  }
}
