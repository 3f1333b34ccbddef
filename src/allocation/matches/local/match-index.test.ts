import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { namesOf } from "#rules/match/decide-match.ts";
import { transition } from "#rules/match/transition.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { MAX_PLAIN_ENDS, MatchIndex } from "./match-index.ts";

test("ends without a stored UID have a bound of their own, and displace no other end", { tags: "slow" }, () => {
  const index = new MatchIndex(new FakeClock(), () => false);
  let version = 0;
  /** Plays a match, and returns a function that says whether its end is remembered. */
  const play = (name: string, request: GameServerAllocationSpec = {}): (() => boolean) => {
    const metadata = { namespace: "default", name, uid: name, resourceVersion: `${++version}` };
    const ready = { metadata, spec: {}, status: { state: "Ready" } } as GameServer;
    const running = transition(ready, { type: "Allocate", request, now: version });
    index.add(running);
    index.update({ ...ready, metadata: { ...metadata, resourceVersion: `${++version}` } }, running);
    const names = namesOf(running);
    return () => index.ended({ ...names, matchUid: names.matchUids[0] ?? "" }).length > 0;
  };
  const keyed = play("busy", { idempotencyKey: "key" });
  for (let count = 0; count < 20; count++) play("busy");
  const first = play("first");
  for (let count = 1; count < MAX_PLAIN_ENDS; count++) play(`other-${count}`);
  expect([keyed(), first()]).toEqual([true, true]);
  const last = play("last");
  expect([keyed(), first(), last()]).toEqual([true, false, true]);
});
