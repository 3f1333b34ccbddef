import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { JoinMatchRequestSchema, type Match, MatchSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { callFor } from "#tests/controller-harness/calls.ts";
import { limitJoins } from "./limit-joins.ts";

test("one fleet's joins leave room for another's, and free theirs when they end", async () => {
  const loaded = Promise.withResolvers<Match>();
  const limited = limitJoins(() => loaded.promise, { maxApiWaits: 20 });
  const call = { ...callFor(requestOf(), new FakeClock(), { holdsApiSlot: true }), callerName: "" };
  const join = (fleet: string) =>
    limited(create(JoinMatchRequestSchema, { namespace: "default", fleet, matchId: "m", players: ["ana"] }), call).then(
      () => "joined",
      (error) => error.failure.info.reason,
    );
  const results = Promise.all([...Array(9).fill("arena"), "duel"].map(join));
  loaded.resolve(create(MatchSchema));
  expect(await results).toEqual([...Array(8).fill("joined"), "OVERLOADED", "joined"]);
  expect(await join("arena")).toBe("joined");
});
