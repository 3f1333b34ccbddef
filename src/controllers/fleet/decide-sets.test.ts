import { describe, expect, test } from "vitest";
import { buildFleet, buildSet } from "../testing/fixtures.ts";
import { decideRevision } from "./decide-revision.ts";
import { decideRollout } from "./decide-rollout.ts";
import { decideSets } from "./decide-sets.ts";
import { setName } from "./set-requests.ts";

const template = (image: string, cpu?: string) => ({
  spec: {
    template: { spec: { containers: [{ name: "game", image, ...(cpu && { resources: { limits: { cpu } } }) }] } },
  },
});
const made = (name: string, at: string, image: string, status = {}) =>
  buildSet(name, 1, status, {
    metadata: { name, uid: name, creationTimestamp: at },
    spec: { template: template(image) },
  });

describe("the sets of a fleet", () => {
  test("the set with the fleet's template is current, the others are not", () => {
    const fleet = buildFleet(1, { spec: { template: template("v2") } });
    const [first, second] = [made("a", "2030-01-01T00:00:00Z", "v1"), made("b", "2030-01-02T00:00:00Z", "v2")];
    const { current, old } = decideRevision(fleet, [second, first], 0);
    expect([current, old]).toEqual([second, [first]]);
  });

  test("a quantity written another way is the same template", () => {
    const fleet = buildFleet(1, { spec: { template: template("v1", "1000m") } });
    const set = buildSet("a", 1, {}, { spec: { template: template("v1", "1") } });
    expect(decideRevision(fleet, [set], 0).current).toBe(set);
  });

  test("of two sets with the fleet's template the older is current and the other is drained", () => {
    const fleet = buildFleet(1, { spec: { template: template("v1") } });
    const [older, younger] = [made("a", "2030-01-01T00:00:00Z", "v1"), made("b", "2030-01-02T00:00:00Z", "v1")];
    const { current, old } = decideRevision(fleet, [younger, older], 0);
    expect([current, old]).toEqual([older, [younger]]);
  });

  test("an old set is removed only when it has zero replicas and no servers left", () => {
    const fleet = buildFleet(1, { spec: { template: template("v2") } });
    const zero = { replicas: 0, shutdownReplicas: 0 };
    const sets = [
      buildSet("empty", 0, zero),
      buildSet("wanted", 1, zero),
      buildSet("allocated", 0, { replicas: 1, allocatedReplicas: 1 }),
      buildSet("ending", 0, { replicas: 0, shutdownReplicas: 1 }),
      buildSet("unknown", 0),
    ];
    const revisions = decideRevision(fleet, sets, 0);
    const plan = decideRollout({ fleet, revisions, observation: undefined, isAutoscaled: false, now: 0 });
    expect(decideSets(fleet, plan, true).remove.map(({ metadata }) => metadata.name)).toEqual(["empty"]);
  });
});

describe("setName", () => {
  test("is stable for one template, and differs for another template or after a collision", () => {
    const [one, two] = [
      buildFleet(1, { spec: { template: template("v1") } }),
      buildFleet(9, { spec: { template: template("v2") } }),
    ];
    expect(setName(one, 0)).toMatch(/^arena-[a-z0-9]{5}$/);
    expect(setName({ ...one, spec: { ...one.spec, replicas: 5 } }, 0)).toBe(setName(one, 0));
    expect(setName(two, 0)).not.toBe(setName(one, 0));
    expect(setName(one, 1)).not.toBe(setName(one, 0));
  });
});
