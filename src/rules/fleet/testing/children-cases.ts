/** Cases for building a GameServer from a set, and a GameServerSet from a Fleet. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { FleetSpec, GameServerSetSpec } from "#api/agones/fleet/fleet.ts";
import { manifest } from "#api/agones/testing/gameserver-fixture.ts";
import type { ContractCase, Members } from "#api/meta/testing/contract-case.ts";

interface ServerCase extends ContractCase {
  readonly set?: Partial<GameServerSetSpec>;
  /** Labels of the set, which is named `duel-abc`. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly given?: string;
  /** Expected fields of the GameServer. */
  readonly expectedFields: Members;
}

export const template = {
  metadata: {
    name: "x",
    uid: "x",
    resourceVersion: "1",
    labels: { mode: "ranked" },
    annotations: { cost: "42" },
    finalizers: ["a/b"],
  },
  spec: manifest({ scheduling: "Packed", counters: { rooms: { capacity: 12n } } }).spec,
};
const owned = { apiVersion: "agones.dev/v1", controller: true, blockOwnerDeletion: true };
const copiedMetadata = {
  "metadata.annotations": template.metadata.annotations,
  "metadata.finalizers": template.metadata.finalizers,
  "metadata.uid": undefined,
  "metadata.resourceVersion": undefined,
};

export const servers: readonly ServerCase[] = [
  {
    name: "a server copies the template except for its identity, with the set's name as generateName",
    expectedFields: {
      kind: "GameServer",
      "metadata.name": undefined,
      "metadata.generateName": "duel-abc-",
      "metadata.namespace": "games",
      ...copiedMetadata,
      "spec.counters": template.spec.counters,
      "spec.template": template.spec.template,
    },
  },
  {
    name: "a server uses an explicit name",
    given: "duel-abc-x2x4z",
    expectedFields: { "metadata.name": "duel-abc-x2x4z" },
  },
  {
    name: "a server is owned by its set",
    expectedFields: {
      "metadata.ownerReferences": [{ ...owned, kind: "GameServerSet", name: "duel-abc", uid: "u-set" }],
    },
  },
  {
    name: "a server has the labels of its set and of its Fleet",
    labels: { "agones.dev/fleet": "duel", other: "stays behind" },
    expectedFields: {
      "metadata.labels": { mode: "ranked", "agones.dev/gameserverset": "duel-abc", "agones.dev/fleet": "duel" },
    },
  },
  {
    name: "a server of a standalone set has an empty Fleet label",
    expectedFields: {
      "metadata.labels": { mode: "ranked", "agones.dev/gameserverset": "duel-abc", "agones.dev/fleet": "" },
    },
  },
  {
    name: "a server's scheduling is the set's",
    set: { scheduling: "Distributed" },
    expectedFields: { "spec.scheduling": "Distributed" },
  },
  {
    name: "a server ignores the template's scheduling when the set has none",
    expectedFields: { "spec.scheduling": undefined },
  },
];

interface SetCase extends ContractCase {
  readonly fleet?: Partial<FleetSpec>;
  readonly gates?: Partial<FeatureGates>;
  /** Expected fields of the set, for a Fleet named `duel` with 3 replicas. */
  readonly expectedFields: Members;
}

const priorities = [{ type: "Counter", key: "rooms", order: "Ascending" }] as const;
const allocationOverflow = { labels: { drain: "yes" } };

export const sets: readonly SetCase[] = [
  {
    name: "a set copies the template and its metadata, with the Fleet's name as generateName",
    expectedFields: {
      kind: "GameServerSet",
      "metadata.generateName": "duel-",
      "metadata.namespace": "games",
      ...copiedMetadata,
      "spec.replicas": 3,
      "spec.template": template,
    },
  },
  {
    name: "a set is owned by its Fleet",
    expectedFields: { "metadata.ownerReferences": [{ ...owned, kind: "Fleet", name: "duel", uid: "u-fleet" }] },
  },
  {
    name: "a set has the label of its Fleet",
    expectedFields: { "metadata.labels": { mode: "ranked", "agones.dev/fleet": "duel" } },
  },
  {
    name: "a set inherits scheduling, allocationOverflow and priorities",
    fleet: { scheduling: "Distributed", priorities, allocationOverflow },
    expectedFields: {
      "spec.scheduling": "Distributed",
      "spec.priorities": priorities,
      "spec.allocationOverflow": allocationOverflow,
    },
  },
  {
    name: "a set does not inherit priorities when CountsAndLists is off",
    fleet: { priorities },
    gates: { CountsAndLists: false },
    expectedFields: { "spec.priorities": undefined },
  },
];
