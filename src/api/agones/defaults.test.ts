import { describe, expect, test } from "vitest";
import { membersOf, titled } from "../meta/testing/contract-case.ts";
import { defaultFleet, defaultGameServer } from "./defaults.ts";
import { featureGates } from "./feature-gates.ts";
import { fleets, gameServers } from "./testing/defaults-cases.ts";
import { duel, fleet, manifest } from "./testing/gameserver-fixture.ts";

const version = "1.2.3";

describe("a new GameServer", () => {
  test("with a minimal spec gets exactly the default fields", () => {
    expect(defaultGameServer(manifest(), { gates: featureGates(), version })).toEqual({
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: {
        name: "duel-1",
        namespace: "games",
        uid: "u-1",
        annotations: { "agones.dev/sdk-version": "1.2.3" },
        finalizers: ["agones.dev/controller"],
      },
      spec: {
        template: { spec: { containers: [duel] } },
        container: "duel",
        health: { periodSeconds: 5, failureThreshold: 3, initialDelaySeconds: 5 },
        eviction: { safe: "Never" },
        scheduling: "Packed",
        sdkServer: { logLevel: "Info", grpcPort: 9357, httpPort: 9358 },
      },
      status: { state: "Creating", eviction: { safe: "Never" } },
    });
  });

  test.each(titled(gameServers))("%s", (_name, { given, gates, expectedFields }) => {
    const defaulted = defaultGameServer(given, { gates: featureGates(gates), version });
    expect(membersOf(defaulted, expectedFields)).toEqual(expectedFields);
  });
});

describe("a new Fleet", () => {
  test.each(titled(fleets))("%s", (_name, { given, becomes }) => {
    const written = fleet(given);
    const defaulted = defaultFleet(written, version);
    expect(defaulted.spec).toEqual({ ...written.spec, scheduling: "Packed", ...becomes });
    expect(defaulted.spec.template).toBe(written.spec.template);
    expect(defaulted.metadata.annotations).toEqual({ "agones.dev/sdk-version": version });
  });
});
