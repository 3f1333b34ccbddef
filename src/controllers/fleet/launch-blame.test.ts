import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION, PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { lobbyServer } from "#tests/controller-harness/matches.ts";
import { LaunchBlame } from "./launch-blame.ts";

const launch = { when: "Allocated" as const, parameters: [{ name: "MAP", default: "harbor" }, { name: "PASSWORD" }] };

/** `values` is `MAP` or `MAP/PASSWORD`. */
function launched(values: string, loaded?: "true"): GameServer {
  const [server, [MAP, PASSWORD]] = [lobbyServer("a"), values.split("/")];
  const annotations = { [PARAMETERS_ANNOTATION]: JSON.stringify({ MAP, PASSWORD }), [LOADED_ANNOTATION]: loaded };
  return annotate({ ...server, spec: { ...server.spec, launch } }, annotations);
}

test.each([
  ["one missing map", "typo typo typo typo", 0],
  ["one missing map and many passwords", "typo/1 typo/2 typo/3 typo/4", 0],
  ["the defaults", "harbor harbor", 2],
  ["a map that has loaded", "dunes dunes", 2],
  ["that map and many passwords", "dunes/1 dunes/2 dunes/3 dunes/4", 2],
  ["many maps, each tried twice", "a a b b c c d d e e", 3],
])("of the failures with %s (%s), %i count against the build", (_, requests, count) => {
  const blame = new LaunchBlame();
  blame.observe(launched("dunes", "true"));
  const servers = requests.split(" ").map((values) => launched(values));
  const counted = () => servers.filter((server) => !blame.isCallersFault(server)).length;
  expect([counted(), counted()]).toEqual([count, count]);
});

test("a crash after the load counts against the build", () => {
  expect(new LaunchBlame().isCallersFault(launched("mesa", "true"))).toBe(false);
});
