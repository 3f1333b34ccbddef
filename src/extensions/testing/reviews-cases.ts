/** The expected responses to admission reviews. */
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import type { ContractCase, Members } from "#api/meta/testing/contract-case.ts";
import { game } from "./api-case.ts";

interface ReviewCase extends ContractCase {
  readonly step: "mutate" | "validate";
  readonly request: JsonObject;
  /** Fields of the review's `response`. */
  readonly shows: Members;
  /** The decoded patch. */
  readonly patch?: JsonValue;
}

const AUTOSCALING = "autoscaling.agones.dev";

function asked(kind: string, object: JsonObject, more: JsonObject = {}): JsonObject {
  const group = kind === "FleetAutoscaler" ? AUTOSCALING : "agones.dev";
  return {
    uid: "r-1",
    kind: { group, version: "v1", kind },
    resource: { group, version: "v1", resource: `${kind.toLowerCase()}s` },
    operation: "CREATE",
    name: "a",
    object: { apiVersion: `${group}/v1`, kind, metadata: { name: "a" }, ...object },
    ...more,
  };
}

const allowed: Members = { uid: "r-1", allowed: true, patch: undefined, patchType: undefined, status: undefined };
const beyond = 2147483648;
const afterSchema = (kind: string) => `error unmarshalling ${kind} json after schema validation: `;
const unreadable = (kind: string, message: string, group = "agones.dev"): Members => ({
  uid: "r-1",
  allowed: false,
  "status.status": "Failure",
  "status.reason": "InternalError",
  "status.message": message,
  "status.details": { name: "a", group, kind, causes: [{ reason: "InternalError", message }] },
});
const template = (more: JsonObject = {}): JsonObject => ({ spec: game(more) });
const set = (more: JsonObject = {}): JsonObject => ({ spec: { replicas: 1, template: template(), ...more } });
const fits = `does not fit in int32`;

export const reviews: readonly ReviewCase[] = [
  {
    name: "a patch is a JSON Patch in base64",
    step: "mutate",
    request: asked("FleetAutoscaler", { spec: { fleetName: "duel", policy: { type: "Webhook" } } }),
    shows: { uid: "r-1", allowed: true, patchType: "JSONPatch" },
    patch: [{ op: "add", path: "/spec/sync", value: { type: "FixedInterval", fixedInterval: { seconds: 30 } } }],
  },
  {
    name: "no patch is returned when no default is needed",
    step: "mutate",
    request: asked("GameServerSet", set()),
    shows: allowed,
  },
  ...(["mutate", "validate"] as const).flatMap((step) => [
    {
      name: `${step}: another kind is allowed`,
      step,
      request: asked("GameServer", { spec: {} }, { kind: { group: "other", version: "v1", kind: "GameServer" } }),
      shows: allowed,
    },
    {
      name: `${step}: another operation is allowed`,
      step,
      request: asked("GameServer", { spec: {} }, { operation: "UPDATE" }),
      shows: allowed,
    },
    {
      name: `${step}: a subresource is allowed`,
      step,
      request: asked("Fleet", { spec: {} }, { operation: "UPDATE", subResource: "scale" }),
      shows: allowed,
    },
  ]),
  {
    name: "mutate: an undecodable object is left to the schema",
    step: "mutate",
    request: asked("GameServer", { spec: game({ ports: "7000" }) }),
    shows: allowed,
  },
  {
    name: "validate: an undecodable GameServer is rejected with InternalError",
    step: "validate",
    request: asked("GameServer", { spec: game({ health: { periodSeconds: beyond } }) }),
    shows: unreadable("GameServer", `${afterSchema("GameServer")}spec.health.periodSeconds: ${beyond} ${fits}`),
  },
  {
    name: "validate: an undecodable Fleet is rejected with InternalError",
    step: "validate",
    request: asked("Fleet", { spec: { template: template({ health: { periodSeconds: beyond } }) } }),
    shows: unreadable("Fleet", `${afterSchema("Fleet")}spec.template.spec.health.periodSeconds: ${beyond} ${fits}`),
  },
  {
    name: "validate: an undecodable GameServerSet is rejected with InternalError",
    step: "validate",
    request: asked("GameServerSet", set({ replicas: beyond })),
    shows: unreadable("GameServerSet", `${afterSchema("GameServerSet")}spec.replicas: ${beyond} ${fits}`),
  },
  {
    name: "validate: a GameServerSet update with an undecodable object is rejected with InternalError",
    step: "validate",
    request: asked("GameServerSet", set({ replicas: beyond }), { operation: "UPDATE", oldObject: withMetadata(set()) }),
    shows: unreadable("GameServerSet", `error unmarshalling new GameServerSet json: spec.replicas: ${beyond} ${fits}`),
  },
  {
    name: "validate: a GameServerSet update with an undecodable oldObject is rejected with InternalError",
    step: "validate",
    request: asked("GameServerSet", set(), { operation: "UPDATE", oldObject: withMetadata(set({ replicas: beyond })) }),
    shows: unreadable("GameServerSet", `error unmarshalling old GameServerSet json: spec.replicas: ${beyond} ${fits}`),
  },
  {
    name: "validate: an undecodable FleetAutoscaler is rejected with InternalError",
    step: "validate",
    request: asked("FleetAutoscaler", { spec: { fleetName: 1 } }),
    shows: unreadable("FleetAutoscaler", `${afterSchema("FleetAutoscaler")}spec.policy: is required`, AUTOSCALING),
  },
  {
    name: "a single error appears without brackets in the message, with its cause",
    step: "validate",
    request: asked("GameServer", { spec: game({ container: "other" }) }),
    shows: {
      "status.status": "Failure",
      "status.reason": "Invalid",
      "status.code": 422,
      "status.message":
        'GameServer.agones.dev "a" is invalid: spec.container: Invalid value: "other": Could not find a container named other',
      "status.details": {
        name: "a",
        group: "agones.dev",
        kind: "GameServer",
        causes: [
          {
            reason: "FieldValueInvalid",
            message: 'Invalid value: "other": Could not find a container named other',
            field: "spec.container",
          },
        ],
      },
    },
  },
  {
    name: "with more than 100 errors, only 100 causes are listed",
    step: "validate",
    request: asked("Fleet", { spec: { template: template({ ports: Array(150).fill({}) }) } }),
    shows: { "status.details.causes.length": 100 },
  },
  {
    name: "several errors appear in brackets, each with its cause",
    step: "validate",
    request: asked("GameServer", {
      spec: game({ ports: [{ portPolicy: "Passthrough", containerPort: 1, hostPort: 2 }] }),
    }),
    shows: {
      "status.message":
        'GameServer.agones.dev "a" is invalid: [spec.container: Invalid value: "": Could not find a container named , ' +
        "spec.ports[0].containerPort: Required value: ContainerPort cannot be specified with Passthrough PortPolicy, " +
        "spec.ports[0].hostPort: Forbidden: HostPort cannot be specified with a Dynamic or Passthrough PortPolicy]",
      "status.details.causes.length": 3,
    },
  },
];

function withMetadata(object: JsonObject): JsonObject {
  return { apiVersion: "agones.dev/v1", kind: "GameServerSet", metadata: { name: "a" }, ...object };
}
