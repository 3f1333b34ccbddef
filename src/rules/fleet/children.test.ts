import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { fleet, gameServerSet } from "#api/agones/testing/gameserver-fixture.ts";
import { membersOf, titled } from "#api/meta/testing/contract-case.ts";
import { gameServerFromSet, gameServerSetFromFleet } from "./children.ts";
import { servers, sets, template } from "./testing/children-cases.ts";

test.each(titled(servers))("%s", (_name, { set, labels, given, expectedFields }) => {
  const created = gameServerFromSet(gameServerSet({ template, ...set }, { labels }), given);
  expect(membersOf(created, expectedFields)).toEqual(expectedFields);
});

test.each(titled(sets))("%s", (_name, { fleet: spec, gates, expectedFields }) => {
  const created = gameServerSetFromFleet(fleet({ template, ...spec }), { replicas: 3, gates: featureGates(gates) });
  expect(membersOf(created, expectedFields)).toEqual(expectedFields);
  // The template is shared by reference because it is large and compared often.
  expect(created.spec.template).toBe(template);
});
