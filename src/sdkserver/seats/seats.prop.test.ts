/** @module-tag slow */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { HELD_SEATS_ANNOTATION } from "#rules/match/keys.ts";
import { LOBBIES, LOBBY_CAPACITY, Lobbies, playersOf, REPLICAS } from "#tests/controller-harness/lobbies.ts";
import { cases } from "#tests/random-cases.ts";

const which = fc.nat(20);
/** An allocator replica or a lobby's SDK server. */
const actor = fc.nat(REPLICAS + LOBBIES - 1);
const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });
const is = <const T>(name: T) => fc.constant(name);

const step = fc.oneof(
  weighted(
    5,
    fc.record({
      do: is("party"),
      replica: fc.nat(REPLICAS - 1),
      size: fc.integer({ min: 1, max: 3 }),
      seconds: fc.constantFrom(1, 2),
      waits: fc.boolean(),
      keyed: fc.boolean(),
    }),
  ),
  weighted(6, fc.record({ do: is("arrive"), which })),
  weighted(1, fc.record({ do: fc.constantFrom("leave", "holdAgain"), which })),
  weighted(3, fc.record({ do: is("ready"), which })),
  weighted(2, fc.record({ do: is("lag"), actor, ms: fc.constantFrom(0, 300, 4000) })),
  weighted(
    3,
    fc.record({
      do: is("fault"),
      actor,
      type: fc.constantFrom("lose-response", "refuse", "delay"),
      times: fc.constantFrom(1, 4),
    }),
  ),
  weighted(2, fc.record({ do: is("restart"), lobby: fc.nat(LOBBIES - 1) })),
  weighted(6, fc.record({ do: is("wait"), ms: fc.constantFrom(0, 30, 500, 970, 1010) })),
);

test("with several replicas, watch lag, lost responses and restarts, parties stay whole and only unconfirmed seats go", async () => {
  const totals = { confirmed: 0, expired: 0, refused: 0 };
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
  const property = fc.property(fc.array(step, { minLength: 25, maxLength: 60 }), async (steps) => {
    await using lobbies = await Lobbies.open();
    for (const each of steps) {
      if (each.do === "party") lobbies.send(each);
      else if (each.do === "lag") lobbies.link(each.actor).lagMs = each.ms;
      else if (each.do === "fault") lobbies.link(each.actor).faults.push(...Array(each.times).fill(each.type));
      else if (each.do === "restart") lobbies.restart(each.lobby);
      else if (each.do === "wait") await lobbies.clock.advance(each.ms);
      else await lobbies[each.do](each.which);
    }
    await lobbies.finish();

    for (const versions of lobbies.history.values()) {
      for (const { server } of versions) expect(playersOf(server).length).toBeLessThanOrEqual(LOBBY_CAPACITY);
      expect(versions.at(-1)?.server.metadata.annotations).not.toHaveProperty([HELD_SEATS_ANNOTATION]);
    }
    for (const { players, lobby, sentAt, seconds } of lobbies.parties) {
      const names = players.map(({ name }) => name);
      const seated = [...lobbies.history].flatMap(([name, versions]) => {
        const at = versions.findIndex(({ server }) => playersOf(server).some((value) => names.includes(value)));
        return at < 0 ? [] : [{ name, versions: versions.slice(at) }];
      });
      expect(
        seated.map(({ name }) => name),
        "the party's lobbies",
      ).toEqual(lobby ? [lobby] : []);
      if (!lobby) totals.refused++;
      for (const { versions } of seated)
        for (const { name, confirmed, leftAt } of players) {
          expect(playersOf(versions[0]?.server), "the party is whole").toContain(name);
          const removedAt = versions.find(({ server }) => !playersOf(server).includes(name))?.at ?? Infinity;
          const keptUntil = leftAt ?? (confirmed === "yes" ? Infinity : sentAt + seconds * 1000);
          expect(removedAt, `${name} keeps the seat`).toBeGreaterThanOrEqual(keptUntil);
          const beforeRemoval = versions.filter(({ at }) => at < Math.min(removedAt, keptUntil));
          for (const { server } of beforeRemoval) expect(server.status?.state, `${name} has a match`).toBe("Allocated");
          if (confirmed === "no")
            expect(playersOf(versions.at(-1)?.server), "a no-show is removed").not.toContain(name);
          if (confirmed !== "maybe") totals[confirmed === "yes" ? "confirmed" : "expired"]++;
        }
    }
  });
  await fc.assert(property, { numRuns: cases(60) });
  for (const count of Object.values(totals)) expect(count).toBeGreaterThan(10);
});
