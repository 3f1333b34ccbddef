import { expect, test } from "vitest";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { gameServerWarnings } from "./gameserver-warnings.ts";

const warnings = (spec: Partial<GameServerSpec>) => gameServerWarnings(spec as GameServerSpec, "spec");

test("warns about a counter or list over capacity and a Static port without a hostPort", () => {
  expect(
    warnings({
      ports: [{ portPolicy: "Dynamic" }, { portPolicy: "Static", containerPort: 1 }],
      counters: { rooms: { count: 11n, capacity: 10n }, full: { count: 10n, capacity: 10n } },
      lists: { players: { values: ["a", "b"], capacity: 1n }, full: { values: ["a"], capacity: 1n } },
    }),
  ).toEqual([
    "spec.ports[1].hostPort: a Static port is unreachable without a hostPort",
    "spec.counters[rooms].count: 11 exceeds the capacity of 10",
    "spec.lists[players].values: 2 values exceed the capacity of 1",
  ]);
});

test("does not warn about a valid spec", () => {
  expect(warnings({})).toEqual([]);
  expect(warnings({ ports: [{ portPolicy: "Static", hostPort: 7000 }], counters: { rooms: {} } })).toEqual([]);
});

test("warns about memory in thousandths of a byte", () => {
  const resources = { requests: { cpu: "512m", memory: "512m" }, limits: { memory: "1181116006400m" } };
  expect(warnings({ template: { spec: { containers: [{ name: "game", resources }] } } })).toEqual([
    expect.stringMatching(/^spec.template.spec.containers\[0\].resources.requests\[memory\]: .*512Mi/),
  ]);
});
