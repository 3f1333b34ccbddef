import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { createKinds, type KindAdmission } from "./admission-kinds.ts";

const fleets = createKinds({ gates: featureGates(), version: "1", runnerNeedsCommand: true }).get(
  "Fleet.agones.dev",
) as KindAdmission;

const fleet = (launch: JsonObject, game: JsonObject = {}): JsonObject => ({
  metadata: { name: "arena" },
  spec: {
    replicas: 1,
    strategy: { type: "Recreate" },
    template: {
      spec: {
        launch: { when: "Allocated", parameters: [{ name: "MAP" }], ...launch },
        ports: [{ name: "game", containerPort: 7000 }],
        template: { spec: { containers: [{ name: "game", image: "game", command: ["/game"], ...game }] } },
      },
    },
  },
});
const declaring = (parameter: JsonObject): JsonObject => ({ parameters: [{ name: "MAP", ...parameter }] });

test.for<[JsonObject, JsonObject, string | undefined]>([
  [{ readyOnPort: "game", ...declaring({ default: "a b", pattern: "[a-z ]+" }) }, { args: ["$(MAP)"] }, undefined],
  [{}, { command: [] }, "containers[0].command"],
  [{}, { command: ["/games/$(MAP)"] }, "command[0]"],
  [{}, { env: [{ name: "MAP", value: "harbor" }] }, "parameters[0].name"],
  [{ when: "Created" }, {}, "launch.parameters"],
  [{ readyOnPort: "query" }, {}, "launch.readyOnPort"],
  [{ stopSignal: "SIGINT", stopCommand: ["quit"] }, {}, "launch.stopCommand"],
  [{ parameters: [{ name: "MAP" }, { name: "MAP" }] }, {}, "parameters[1].name"],
  [declaring({ name: "LD_PRELOAD" }), {}, "parameters[0].name"],
  [declaring({ default: "--rcon" }), {}, "parameters[0].default"],
  [declaring({ default: "harbor!", pattern: "harbor|dunes" }), {}, "parameters[0].default"],
  [declaring({ default: "a\nb", pattern: "(?s).*" }), {}, "parameters[0].default"],
  [declaring({ pattern: "(a)\\1" }), {}, "parameters[0].pattern"],
  [declaring({ pattern: "a{1000}b{1000}c{1000}" }), {}, "parameters[0].pattern"],
])("launch %j with the container %j is rejected at %s", ([launch, game, field]) => {
  const errors = fleets.createErrors(fleet(launch, game));
  expect(errors.map((error) => error.field.slice(-(field?.length ?? 0)))).toEqual(field ? [field] : []);
});

test.for<[JsonObject, boolean]>([
  [{ command: ["sh", "-c", "exec /game --map $(MAP)"] }, true],
  [{ command: ["/usr/bin/env", "/bin/bash", "-ec"], args: ["/game $(MAP)"] }, true],
  [{ command: ["sh", "-c", "/game $(OPTIONS)"], env: [{ name: "OPTIONS", value: "--map=$(MAP)" }] }, true],
  [{ command: ["sh", "-c", 'exec /game --map "$MAP" $$(MAP)'] }, false],
  [{ command: ["sh", "-c", 'exec /game "$1"', "game", "$(MAP)"] }, false],
  [{ command: ["/game", "-c", "$(MAP)"] }, false],
])("the container %j gets a warning about its shell: %s", ([game, warns]) => {
  expect(fleets.warnings?.(fleet({}, game)).filter((warning) => warning.includes("MAP"))).toHaveLength(warns ? 1 : 0);
});

test("a reference to an unknown variable gets a warning", () => {
  const args = ["$(MPA)", "$(MAP)", "$$(ESCAPED)", "$(MODE)", "$(PORT)", "$(DB_SERVICE_HOST)", "$(date)"];
  const warnings = fleets.warnings?.(fleet({}, { args, env: [{ name: "MODE", value: "duel" }] }));
  expect(warnings?.filter((warning) => warning.includes("$("))).toEqual([expect.stringContaining("$(MPA)")]);
});

test("a reference in a stop command gets a warning", () => {
  expect(fleets.warnings?.(fleet({ stopCommand: ["save $(MAP)"] }))).toContainEqual(
    expect.stringContaining("launch.stopCommand"),
  );
});
