import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { explainSelectors } from "./explain.ts";

test("explains only 100 of 1,000 selectors against 10,000 servers, and checks every server for each", () => {
  const servers = Array(10_000).fill({ metadata: {}, status: { state: "Ready" } }) as GameServer[];
  const own = [{ clause: "state Ready", matches: () => true }];
  const explanation = explainSelectors(Array(1000).fill({ own, implied: [] }), servers);
  const entry = { candidates: 10_000, clauses: [{ clause: "state Ready", removed: 0 }], matched: 10_000 };
  expect(explanation).toEqual(Array(100).fill(entry));
});
