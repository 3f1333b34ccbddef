import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { drainWarning, withDrainWarning } from "./drain.ts";

const serverWith = (annotations = {}) => ({ metadata: { annotations } }) as GameServer;
const NOON = Date.parse("2030-05-01T12:00:00Z");

test("publishes the reason and the deadline in whole seconds", () => {
  const warned = withDrainWarning(serverWith(), "node", { reason: "NodeTerminating", deadline: NOON + 999 });
  expect(warned.metadata.annotations).toEqual({
    "stadion.dev/drain-reason": "NodeTerminating",
    "stadion.dev/drain-deadline": "2030-05-01T12:00:00Z",
  });
  expect(withDrainWarning(warned, "node", { reason: "NodeTerminating", deadline: NOON + 500 })).toBe(warned);
  expect(withDrainWarning(warned, "node", { reason: "NodeLeaving" })).toBe(warned);
  expect(withDrainWarning(warned, "lifetime", undefined)).toBe(warned);
  expect(withDrainWarning(warned, "node", undefined).metadata.annotations).toEqual({});
});

test("restores a user's warning after a more urgent one is withdrawn", () => {
  const original = serverWith({ "stadion.dev/drain-reason": "Tournament over", other: "kept" });
  const warned = withDrainWarning(original, "node", { reason: "NodeTerminating", deadline: NOON });
  expect(drainWarning(warned)?.reason).toBe("NodeTerminating");
  expect(withDrainWarning(warned, "node", undefined)).toEqual(original);
});

test("ignores malformed annotations", () => {
  const server = serverWith({
    "stadion.dev/drain-reason": "NodeLeaving",
    "stadion.dev/drain-deadline": "soon",
    "stadion.dev/drain-other-warnings": "{",
  });
  expect(drainWarning(server)).toEqual({ reason: "NodeLeaving" });
  expect(withDrainWarning(server, "node", undefined).metadata.annotations).toEqual({});
});

test("publishes the earliest deadline of the sources that have not withdrawn", async () => {
  const step = fc.tuple(fc.constantFrom("node", "lifetime"), fc.constantFrom(undefined, Infinity, 1, 2, 3));
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      let server = serverWith();
      const due = new Map<string, number>();
      for (const [source, second] of steps) {
        const reason = source === "node" ? "NodeLeaving" : "MaxAllocatedSeconds";
        const deadline = second && second < Infinity ? second * 1000 : undefined;
        server = withDrainWarning(server, source, second ? { reason, deadline } : undefined);
        if (second) due.set(source, Math.min(second * 1000, due.get(source) ?? Infinity));
        else due.delete(source);
        const dueOf = (of?: "node" | "lifetime") =>
          drainWarning(server, of) && (drainWarning(server, of)?.deadline ?? Infinity);
        expect(dueOf()).toBe(due.size > 0 ? Math.min(...due.values()) : undefined);
        expect([dueOf("node"), dueOf("lifetime")]).toEqual([due.get("node"), due.get("lifetime")]);
      }
    }),
  );
});
