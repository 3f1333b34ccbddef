/** Defaulting and validation for each kind. */
import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import { GROUP } from "#api/agones/constants.ts";
import { defaultFleet, defaultGameServer } from "#api/agones/defaults.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { type Fleet, FleetSpec, type GameServerSet, GameServerSetSpec } from "#api/agones/fleet/fleet.ts";
import { validateFleet } from "#api/agones/fleet/validate-fleet.ts";
import { validateGameServerSet, validateGameServerSetUpdate } from "#api/agones/fleet/validate-gameserverset.ts";
import { type GameServer, GameServerSpec, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment, isInSet } from "#api/agones/gameserver/predicates.ts";
import { validateGameServer } from "#api/agones/gameserver/validate-gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { canonicalTimes, defaultFleetAutoscaler, ScheduleTimeError } from "#api/autoscaling/defaults.ts";
import { AUTOSCALING_GROUP, type FleetAutoscaler, FleetAutoscalerSpec } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { validateFleetAutoscaler } from "#api/autoscaling/validate.ts";
import type { Pod } from "#api/core/pod.ts";
import type { AdmissionOperation, AdmissionRequest } from "#api/meta/admission.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import { child, type FieldError } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { LAST_APPLIED } from "#api/meta/object.ts";
import type { Client } from "#kube/client.ts";
import { awaitExitWarnings } from "#rules/fleet/awaiting-exits.ts";
import { moveWarnings } from "#rules/fleet/moving-servers.ts";
import { safeguardWarnings } from "#rules/fleet/safeguards.ts";
import { cordonGraceWarnings } from "#rules/gameserver/cordon-grace.ts";
import { misplacedSdkAnnotation, nodeSdkErrors, nodeSdkWarnings } from "#rules/pod/node-sdk.ts";
import { sdkPortWarnings } from "#rules/pod/sdk-ports.ts";
import { stopCommandWarnings } from "#rules/pod/stop-command.ts";
import { runnerErrors, runnerWarnings } from "#rules/pod/validate-runner.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { createReader, DecodeError, type Reader } from "./admission-decode.ts";
import { gameServerWarnings } from "./gameserver-warnings.ts";
import { misplacedKeyWarnings } from "./misplaced-keys.ts";
import { fillPassthroughPorts } from "./passthrough-ports.ts";

export interface AgonesAdmissionOptions {
  readonly gates: FeatureGates;
  /** Stadion's version, recorded on new objects. */
  readonly version: string;
  /** Default `generic`. */
  readonly product?: CloudProduct;
  /** Whether game servers may opt in to a node SDK server. Default true: the local node agent is one. */
  readonly nodeSdkServer?: boolean;
  /** Whether a template with `reuse` or `launch` must give the game's command. Default false: the local node agent finds it from the image. */
  readonly runnerNeedsCommand?: boolean;
  /** Whether the objects that Stadion creates lose their field tracking. Default true. */
  readonly clearManagedFields?: boolean;
  /** Finds the autoscaler of a Fleet whose replicas are removed. Default: no Fleet has one. */
  readonly client?: Pick<Client, "list">;
  /** Used to detect expired schedules. */
  readonly clock?: Clock;
}

export interface KindAdmission {
  readonly group: string;
  /** Plural name. */
  readonly resource: string;
  readonly mutated: readonly AdmissionOperation[];
  readonly validated: readonly AdmissionOperation[];
  /** The object with canonical quantities. This and the checks throw `DecodeError`. */
  readonly read: (json: JsonObject) => JsonObject;
  /** Applies defaults. */
  readonly complete: (object: JsonObject, operation: AdmissionOperation, request?: AdmissionRequest) => JsonObject;
  readonly createErrors: (object: JsonObject) => readonly FieldError[];
  readonly updateErrors: (object: JsonObject, before: JsonObject) => readonly FieldError[];
  /** Warnings for a valid object. */
  readonly warnings?: (object: JsonObject) => readonly string[];
}

/** Keyed by `kindKey`. */
export function createKinds(options: AgonesAdmissionOptions): ReadonlyMap<string, KindAdmission> {
  const kinds = {
    ...withPodChecks(agonesKinds(options), options),
    FleetAutoscaler: autoscalerKind(options),
    Pod: podKind,
  };
  return new Map(Object.entries(kinds).map(([kind, admission]) => [kindKey({ ...admission, kind }), admission]));
}

export const kindKey = ({ kind, group }: { readonly kind: string; readonly group: string }): string =>
  `${kind}.${group}`;

type Kinds = Readonly<Record<string, KindAdmission>>;

function agonesKinds({ gates, version, product }: AgonesAdmissionOptions): Kinds {
  const readGameServer = createReader(GameServerSpec, GameServerStatus, ["spec", "template"], ["spec"]);
  const readSet = createReader(GameServerSetSpec, undefined, ["spec", "template", "spec", "template"]);
  const readFleet = createReader(FleetSpec, undefined, ["spec", "template", "spec", "template"]);

  const fleetErrors = (json: JsonObject) =>
    validateFleet(FLEETS.decode(readFleet(json, afterSchema("Fleet"))), gates, product);
  const set = (json: JsonObject, prefix: string) => GAMESERVERSETS.decode(readSet(json, prefix));
  return {
    GameServer: {
      group: GROUP,
      resource: GAMESERVERS.plural,
      mutated: ["CREATE"],
      validated: ["CREATE"],
      read: readGameServer,
      complete: (object) => json(defaultGameServer(object as unknown as GameServer, { gates, version })),
      createErrors: (object) =>
        validateGameServer(GAMESERVERS.decode(readGameServer(object, afterSchema("GameServer"))), gates, product),
      updateErrors: () => [],
      // For objects that a Fleet creates, the warnings were already returned for the Fleet.
      warnings: (object) => {
        const server = object as unknown as GameServer;
        if (server.metadata.ownerReferences?.length) return [];
        return [
          ...gameServerWarnings(server.spec, "spec"),
          ...(isDevelopment(server) ? [] : sdkPortWarnings(server, "")),
        ];
      },
    },
    GameServerSet: {
      group: GROUP,
      resource: GAMESERVERSETS.plural,
      mutated: ["CREATE", "UPDATE"],
      validated: ["CREATE", "UPDATE"],
      read: readSet,
      complete: (object) => object,
      createErrors: (object) => validateGameServerSet(set(object, afterSchema("GameServerSet")), gates, product),
      updateErrors: (object, before) =>
        validateGameServerSetUpdate(
          set(before, "error unmarshalling old GameServerSet json: "),
          set(object, "error unmarshalling new GameServerSet json: "),
        ),
      warnings: (object) => {
        const { metadata, spec } = object as unknown as GameServerSet;
        return metadata.ownerReferences?.length || !spec?.template?.spec
          ? []
          : sdkPortWarnings(spec.template, "spec.template");
      },
    },
    Fleet: {
      group: GROUP,
      resource: FLEETS.plural,
      mutated: ["CREATE", "UPDATE"],
      validated: ["CREATE", "UPDATE"],
      read: readFleet,
      // A Fleet without a spec passes its schema. Validation then reports the missing fields.
      complete: (object, operation, request) => {
        if (!object.spec) return object;
        const fleet = object as unknown as Fleet;
        if (operation === "UPDATE" && !updateGetsDefaults(fleet, request)) return object;
        const defaulted = defaultFleet(fleet, version);
        return json(operation === "CREATE" ? defaulted : { ...fleet, spec: defaulted.spec });
      },
      createErrors: fleetErrors,
      updateErrors: fleetErrors,
      warnings: (object) => {
        const fleet = object as unknown as Fleet;
        return [
          ...gameServerWarnings(fleet.spec.template.spec, "spec.template.spec"),
          ...sdkPortWarnings(fleet.spec.template, "spec.template"),
          ...safeguardWarnings(fleet),
          ...moveWarnings(fleet),
          ...awaitExitWarnings(fleet),
          ...cordonGraceWarnings(fleet),
        ];
      },
    },
  };
}

/**
 * As in Agones, an edit that removes all or part of the strategy is invalid. A manifest without one must work, but a webhook is not
 * told the request's verb or patch type. A manifest that replaces the Fleet has no status. A tool that applies one names its field
 * manager, or at least records the manifest. A script that copies in a manifest's spec also changes other fields.
 * `kubectl patch` names a field manager too, and scripts use it to restore the default strategy.
 */
function updateGetsDefaults(fleet: Fleet, { options, oldObject }: Partial<AdmissionRequest> = {}): boolean {
  if (!fleet.status) return true;
  if (fleet.spec.strategy) return false;
  if (options?.fieldManager) return true;
  const old: Partial<Fleet> = oldObject ?? {};
  const rest = ({ spec }: Partial<Fleet>): object => ({ ...spec, strategy: null, replicas: null });
  return lastApplied(fleet) !== lastApplied(old) || !semanticEqual(rest(fleet), rest(old));
}

const lastApplied = ({ metadata }: Partial<Fleet>): string | undefined => metadata?.annotations?.[LAST_APPLIED];

/** Adds the rules for the node SDK server and for the runner to the kinds that describe game servers. */
function withPodChecks(kinds: Kinds, options: AgonesAdmissionOptions): Kinds {
  const { gates, nodeSdkServer = true, runnerNeedsCommand: needsCommand = false } = options;
  const extend = (name: string, kind: KindAdmission): KindAdmission => {
    const path = name === "GameServer" ? "" : "spec.template";
    const templateOf = (object: JsonObject) => (path ? ((object as Partial<Fleet>).spec?.template ?? {}) : object);
    const specOf = (object: JsonObject) => (templateOf(object) as Partial<GameServer>).spec;
    const inSet = (object: JsonObject): boolean => name !== "GameServer" || isInSet(object as unknown as GameServer);
    const errors = (object: JsonObject): readonly FieldError[] => [
      ...nodeSdkErrors(templateOf(object), path, nodeSdkServer, gates),
      ...(name === "Fleet" ? misplacedSdkAnnotation((object as Partial<Fleet>).metadata, "", path) : []),
      ...runnerErrors(specOf(object), child(path, "spec"), { gates, isInSet: inSet(object), needsCommand }),
    ];
    return {
      ...kind,
      createErrors: (object) => [...kind.createErrors(object), ...errors(object)],
      // Only new errors count, so that a Fleet can still be scaled down and deleted after the DaemonSet is removed or a gate is turned off.
      updateErrors: (object, before) => [
        ...kind.updateErrors(object, before),
        ...errors(object).filter((error) => !errors(before).some((old) => deepEqual(old, error))),
      ],
      warnings: (object) => [
        ...(kind.warnings?.(object) ?? []),
        ...nodeSdkWarnings(templateOf(object), path),
        // An owner copies its template's metadata, and has had these warnings itself.
        ...((object as Partial<Fleet>).metadata?.ownerReferences?.length && name !== "Fleet"
          ? []
          : misplacedKeyWarnings(name, object)),
        // A set would log the warning again for each server.
        ...(name === "GameServer" && inSet(object)
          ? []
          : [runnerWarnings, stopCommandWarnings].flatMap((check) => check(specOf(object), child(path, "spec")))),
      ],
    };
  };
  return Object.fromEntries(Object.entries(kinds).map(([name, kind]) => [name, extend(name, kind)]));
}

function autoscalerKind({ gates, clock = systemClock }: AgonesAdmissionOptions): KindAdmission {
  const readTyped = createReader(FleetAutoscalerSpec, undefined);
  const read: Reader = (object, prefix = "") => {
    try {
      return json(canonicalTimes(readTyped(object, prefix) as unknown as FleetAutoscaler));
    } catch (error) {
      if (!(error instanceof ScheduleTimeError)) throw error;
      throw new DecodeError(`${prefix}${error.message}`, { cause: error });
    }
  };
  const typed = (object: JsonObject) => FLEETAUTOSCALERS.decode(read(object, afterSchema("FleetAutoscaler")));
  /** An invalid stored object must not block the update that fixes it. */
  const readable = (object: JsonObject): FleetAutoscaler | undefined => {
    try {
      return typed(object);
    } catch (error) {
      if (error instanceof DecodeError) return undefined;
      throw error;
    }
  };
  return {
    group: AUTOSCALING_GROUP,
    resource: FLEETAUTOSCALERS.plural,
    mutated: ["CREATE", "UPDATE"],
    validated: ["CREATE", "UPDATE"],
    read,
    complete: (object) => json(defaultFleetAutoscaler(object as unknown as FleetAutoscaler)),
    createErrors: (object) => validateFleetAutoscaler(typed(object), { gates, now: clock.now() }),
    updateErrors: (object, before) =>
      validateFleetAutoscaler(typed(object), { gates, now: clock.now(), before: readable(before) }),
  };
}

/** Pods that Autopilot has given host ports; others are left alone. */
const podKind: KindAdmission = {
  group: "",
  resource: "pods",
  mutated: ["CREATE"],
  validated: [],
  read: (object) => object,
  complete: (object) => json(fillPassthroughPorts(object as unknown as Pod)),
  createErrors: () => [],
  updateErrors: () => [],
};

const afterSchema = (kind: string): string => `error unmarshalling ${kind} json after schema validation: `;
const json = (object: GameServer | Fleet | FleetAutoscaler | Pod): JsonObject => object as unknown as JsonObject;
