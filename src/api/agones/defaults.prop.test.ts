import * as fc from "fast-check";
import { expect, test } from "vitest";
import { defaultFleet, defaultGameServer } from "./defaults.ts";
import { featureGates } from "./feature-gates.ts";
import { gameServerArbitrary } from "./testing/arbitrary-fixture.ts";
import { fleet } from "./testing/gameserver-fixture.ts";

test("GameServer defaulting is idempotent and keeps fields that are set", async () => {
  await fc.assert(
    fc.property(gameServerArbitrary, fc.boolean(), (gameServer, on) => {
      const options = { gates: featureGates({ CountsAndLists: on, PlayerTracking: on }), version: "1" };
      const once = defaultGameServer(gameServer, options);
      expect(defaultGameServer(once, options)).toEqual(once);
      for (const name of ["scheduling", "counters", "lists", "template", "players"] as const)
        if (gameServer.spec[name]) expect(once.spec[name]).toEqual(gameServer.spec[name]);
      expect(once.spec.ports?.length).toBe(gameServer.spec.ports?.length);
    }),
  );
});

test("defaulting an already defaulted Fleet returns the same object", async () => {
  const share = fc.option(fc.oneof(fc.integer(), fc.string()), { nil: undefined });
  const strategy = fc.record({
    type: fc.constantFrom(undefined, "Recreate" as const, "RollingUpdate" as const),
    rollingUpdate: fc.option(fc.record({ maxSurge: share, maxUnavailable: share })),
  });
  await fc.assert(
    fc.property(fc.option(strategy, { nil: undefined }), (strategy) => {
      const once = defaultFleet(fleet({ strategy }), "1");
      expect(defaultFleet(once, "1")).toBe(once);
    }),
  );
});
