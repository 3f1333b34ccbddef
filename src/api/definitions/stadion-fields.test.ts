import { expect, test } from "vitest";
import { addedFields, STADION_FIELDS } from "./stadion-fields.ts";

const ofServer = (spec: string) => [`${spec}.lifetime`, `${spec}.reuse`, `${spec}.launch`];

// If a field of Agones appeared here, an update that contains it would no longer be recognized as typed.
test("finds Stadion's fields, and none of Agones'", () => {
  const found = Object.entries(STADION_FIELDS).map(([kind, paths]) => [kind, paths.map((path) => path.join("."))]);
  expect(Object.fromEntries(found)).toEqual({
    gameservers: ofServer("spec"),
    gameserversets: [...ofServer("spec.template.spec"), "status.conditions", "status.startProblems"],
    fleets: [
      "spec.strategy.canary",
      "spec.paused",
      "spec.minReadySeconds",
      ...ofServer("spec.template.spec"),
      "status.conditions",
      "status.rollout",
    ],
    fleetautoscalers: ["spec.behavior", "status.adaptiveBuffer", "status.conditions"],
    // This kind passes no admission, so it could not keep a field.
    gameserverallocationpolicies: [],
  });
});

test("a new field is found at any depth, and refused inside a list", () => {
  const port = { properties: { name: {}, tls: { properties: { secret: {} } } } };
  const known = { port: { name: {} } };
  expect(addedFields({ properties: { port } }, known, ["spec"])).toEqual([["spec", "port", "tls"]]);
  expect(() => addedFields({ properties: { port: { items: port } } }, known, ["spec"])).toThrow("spec.port.tls");
});
