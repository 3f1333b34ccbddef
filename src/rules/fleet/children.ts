/** Builds a set's GameServers and a Fleet's sets, and finds the fleet that such a child belongs to. */

import { FLEET_LABEL, GAMESERVERSET_LABEL, GROUP, REPLACE_ANNOTATION, VERSION } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerReference, type KubeObject, type ObjectMeta } from "#api/meta/object.ts";
import { transition } from "../match/transition.ts";

const apiVersion = `${GROUP}/${VERSION}`;

/**
 * Builds a server named `name`, or with the generated name `<set>-…`. The set's scheduling overrides the template's.
 * The fleet label is empty if the set has no Fleet.
 */
export function gameServerFromSet(set: GameServerSet, name?: string): GameServer {
  const { scheduling: _, ...spec } = set.spec.template.spec;
  const { scheduling } = set.spec;
  const labels = {
    [GAMESERVERSET_LABEL]: set.metadata.name ?? "",
    [FLEET_LABEL]: set.metadata.labels?.[FLEET_LABEL] ?? "",
  };
  const metadata = childMetadata(set, labels, name);
  // Every replacement would inherit the mark, and be replaced in turn.
  const { [REPLACE_ANNOTATION]: mark, ...annotations } = metadata.annotations ?? {};
  const server: GameServer = {
    apiVersion,
    kind: "GameServer",
    metadata: mark === undefined ? metadata : { ...metadata, annotations },
    spec: { ...spec, ...(scheduling && { scheduling }) },
  };
  return transition(server, { type: "Create" });
}

export interface SetOptions {
  readonly name?: string;
  readonly replicas: number;
  /** Without CountsAndLists, priorities are omitted, because validation would reject the set. */
  readonly gates: Pick<FeatureGates, "CountsAndLists">;
}

/**
 * A new set of the Fleet, named `name` or by the API server (`<fleet>-…`). The template's labels and annotations go on
 * the set as well as on its servers.
 */
export function gameServerSetFromFleet(fleet: Fleet, { name, replicas, gates }: SetOptions): GameServerSet {
  const { template, scheduling, allocationOverflow, priorities } = fleet.spec;
  return {
    apiVersion,
    kind: "GameServerSet",
    metadata: childMetadata(fleet, { [FLEET_LABEL]: fleet.metadata.name ?? "" }, name),
    spec: {
      replicas,
      template,
      ...(scheduling && { scheduling }),
      ...(allocationOverflow && { allocationOverflow }),
      ...(priorities && gates.CountsAndLists && { priorities }),
    },
  };
}

function childMetadata(
  owner: GameServerSet | Fleet,
  labels: Readonly<Record<string, string>>,
  name: string | undefined,
): ObjectMeta {
  const { name: _, resourceVersion: __, uid: ___, ...template } = owner.spec.template.metadata ?? {};
  return {
    ...template,
    ...(name && { name }),
    generateName: `${owner.metadata.name}-`,
    namespace: owner.metadata.namespace,
    labels: { ...template.labels, ...labels },
    ownerReferences: [...(template.ownerReferences ?? []), controllerReference(owner)],
  };
}

/** Empty for an object outside any fleet. */
export const fleetOf = ({ metadata }: KubeObject): string => metadata.labels?.[FLEET_LABEL] ?? "";

/** `namespace/fleet` of a server or set. */
export const fleetKey = (object: KubeObject): string => `${object.metadata.namespace}/${fleetOf(object)}`;
