import * as fc from "fast-check";
import { expect, test } from "vitest";
import { featureGates } from "./feature-gates.ts";
import { validateFleet } from "./fleet/validate-fleet.ts";
import { validateGameServerSet } from "./fleet/validate-gameserverset.ts";
import { validateGameServer } from "./gameserver/validate-gameserver.ts";
import { gameServerArbitrary } from "./testing/arbitrary-fixture.ts";
import { fleet, gameServerSet } from "./testing/gameserver-fixture.ts";

test("validation reports gated fields and missing containers at the right path, whatever else is wrong with the spec", async () => {
  await fc.assert(
    fc.property(gameServerArbitrary, fc.boolean(), (gameServer, on) => {
      const gates = featureGates({ CountsAndLists: on, PortPolicyNone: on });
      const { metadata, spec } = gameServer;
      const template = { metadata, spec };
      for (const [path, errors] of [
        ["spec", validateGameServer(gameServer, gates)],
        ["spec.template.spec", validateFleet(fleet({ template }), gates)],
        ["spec.template.spec", validateGameServerSet(gameServerSet({ template }), gates)],
      ] as const) {
        const rejects = (name: string): boolean => errors.some(({ field }) => field === `${path}.${name}`);
        expect(rejects("counters")).toBe(!on && Boolean(spec.counters));
        expect(rejects("lists")).toBe(!on && Boolean(spec.lists));
        for (const [index, { portPolicy }] of (spec.ports ?? []).entries())
          expect(rejects(`ports[${index}].portPolicy`)).toBe(!on && portPolicy === "None");
        if (!spec.template.spec?.containers.length) expect(rejects("container")).toBe(true);
        for (const { field, body } of errors) expect([field, body]).not.toContain("");
      }
    }),
  );
});
