import { expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { matchEnd } from "./describe.ts";
import { annotate } from "./edit.ts";
import { WRAPPER_VERDICT_ANNOTATION } from "./keys.ts";
import { transition } from "./transition.ts";
import { verdictIn, verdictText } from "./wrapper-verdict.ts";

const idle = { metadata: { uid: "a" }, spec: { reuse: { maxMatches: 5 }, template: {} } } as GameServer;
const allocated = (server: GameServer, minute: number): GameServer => ({
  ...annotate(server, { [LAST_ALLOCATED_ANNOTATION]: `2030-01-01T00:0${minute}:00Z` }),
  status: { state: "Allocated" },
});
const declared = (server: GameServer, limit: "Empty" | "Silent"): GameServer =>
  annotate(server, {
    [WRAPPER_VERDICT_ANNOTATION]: verdictText({ limit, seconds: 30 }, server.metadata.annotations ?? {}),
  });
const reset = (server: GameServer): GameServer => transition(server, { type: "Reset", now: 0 });

test.each(["Empty", "Silent"] as const)("%s survives a reset in the same write, and explains no later run", (limit) => {
  const first = allocated(idle, 1);
  const between = reset(declared(first, limit));
  expect(matchEnd(first, between, 0)?.wrapperVerdict).toEqual({ limit, seconds: 30 });
  expect(verdictIn(between.metadata.annotations)).toBeUndefined();
  const second = allocated(between, 2);
  expect(matchEnd(second, reset(second), 0)).toMatchObject({ reason: "Completed", wrapperVerdict: undefined });
});

test("a join voids the verdict on an empty match, but not that on a silent game", () => {
  const afterJoin = (limit: "Empty" | "Silent") =>
    verdictIn(allocated(declared(allocated(idle, 1), limit), 2).metadata.annotations)?.limit;
  expect([afterJoin("Empty"), afterJoin("Silent")]).toEqual([undefined, "Silent"]);
});

test.each(["", "Silent", "Silent,x,1", "Silent,99999999999,1", "Other,30,1"])("%j is no verdict", (text) => {
  expect(verdictIn({ [WRAPPER_VERDICT_ANNOTATION]: text })).toBeUndefined();
});
