import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { endOf, namesOf } from "./decide-match.ts";
import { ownRunOf } from "./match-usage.ts";
import { MATCH_LABEL } from "./names.ts";
import { transition } from "./transition.ts";

const withState = (server: GameServer, state: "Ready" | "Allocated" | "Shutdown"): GameServer => ({
  ...server,
  status: { ...server.status, state },
});

const READY: GameServer = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { namespace: "default", name: "a", uid: "u", resourceVersion: "1" },
  spec: { reuse: { maxMatches: 5 }, template: { spec: { containers: [] } } },
  status: { state: "Ready" },
};

function allocate(server: GameServer, id: string, now: number): GameServer {
  const request = { metadata: { labels: { [MATCH_LABEL]: id }, annotations: { [MATCH_LABEL]: id } } };
  return withState(transition(server, { type: "Allocate", request, now }), "Allocated");
}

const runUpTo = (server: GameServer, later: GameServer | undefined) =>
  ownRunOf(server, endOf({ names: namesOf(server), server }, later));

const first = allocate(READY, "one", 1000);

test("a match has the figures of a process that ends with it", () => {
  expect(runUpTo(first, withState(first, "Shutdown"))).toBe(1);
  const reset = transition(first, { type: "Reset", now: 2000 });
  expect(runUpTo(first, reset)).toBe(1);
  const second = allocate(withState(reset, "Ready"), "two", 3000);
  expect(runUpTo(second, withState(second, "Shutdown"))).toBe(2);
});

test("matches that share a process have none", () => {
  const again = transition(transition(first, { type: "End", state: "Ready" }), { type: "MarkReady", now: 2000 });
  expect(runUpTo(first, again)).toBeUndefined();
  for (const later of [allocate(again, "two", 3000), allocate(first, "two", 3000)])
    expect(runUpTo(later, withState(later, "Shutdown"))).toBeUndefined();
  expect(runUpTo(first, undefined)).toBeUndefined();
});
