import * as fc from "fast-check";
import { expect } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { withDrainWarning } from "#rules/gameserver/drain.ts";
import { decideAddition, decideRemoval } from "../counts/decide-list.ts";
import { FakeGameServerApi, type Fault, gameServer } from "./fake-gameserver-api.ts";
import { startSession } from "./session-fixture.ts";
import type { Trial } from "./trial.ts";

type Step =
  | { readonly do: "state"; readonly call: "ready" | "allocate" | "reserve" }
  | { readonly do: "set"; readonly kind: "label" | "annotation"; readonly key: string }
  | { readonly do: "outside"; readonly state: "Ready" | "Allocated" }
  | { readonly do: "fault"; readonly fault: Exclude<Fault, Error> }
  | { readonly do: "show" }
  | { readonly do: "wait"; readonly ms: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ do: fc.constant("state" as const), call: fc.constantFrom("ready", "allocate", "reserve") }),
  fc.record({
    do: fc.constant("set" as const),
    kind: fc.constantFrom("label", "annotation"),
    key: fc.constantFrom("a", "b"),
  }),
  fc.record({ do: fc.constant("outside" as const), state: fc.constantFrom("Ready", "Allocated") }),
  fc.record({
    do: fc.constant("fault" as const),
    fault: fc.constantFrom("lost-response", "lost-response", "unreachable", "overtaken"),
  }),
  fc.constant({ do: "show" as const }),
  fc.record({ do: fc.constant("wait" as const), ms: fc.constantFrom(0, 1, 100, 499, 500, 3000) }),
);

const STATES = { ready: "RequestReady", allocate: "Allocated", reserve: "Reserved" } as const;

/** True when `written` has no value that was not asked for, none twice, and none out of order. */
function isInOrderOf(written: readonly string[], asked: readonly string[]): boolean {
  let at = -1;
  return written.every((value) => {
    at = asked.indexOf(value, at + 1);
    return at >= 0;
  });
}

/** The values that a session wrote to one field, one for each write that changed it. */
function changesOf(api: FakeGameServerApi, place: (object: GameServer) => string | undefined): string[] {
  return api.effects.flatMap(({ before, after }) => {
    const value = place(after);
    return value !== undefined && value !== place(before) ? [value] : [];
  });
}

const own = step.filter((each) => each.do !== "outside");

/** A call of a game whose server has a drain warning, the time until its next call, and the fault of the next write. */
const drainStep = fc.record({
  call: fc.constantFrom("remove", "remove", "remove", "add", "label"),
  ms: fc.constantFrom(1, 1, 10, 10, 100, 499, 500, 15_000),
  fails: fc.nat(15).map((roll) => roll === 0),
});

/** Invariants under any mix of calls, API errors, delays and other writers. */
export const WRITER_TRIALS: readonly Trial[] = [
  {
    invariant: "every acknowledged value reaches the object once, the newest last",
    runs: 1500,
    property: fc.property(fc.array(step, { maxLength: 30 }), fc.boolean(), async (steps, live) => {
      const { api, clock, session } = startSession();
      api.live = live;
      const asked = new Map<string, string[]>();
      const ask = (place: string, value: string) => asked.set(place, [...(asked.get(place) ?? []), value]);
      let serial = 0;
      for (const each of steps) {
        serial++;
        if (each.do === "state") {
          ask("state", STATES[each.call]);
          if (each.call === "reserve") session.reserve(0n);
          else session[each.call]();
        } else if (each.do === "set") {
          ask(`${each.kind} ${each.key}`, `v${serial}`);
          if (each.kind === "label") session.setLabel(each.key, `v${serial}`);
          else session.setAnnotation(each.key, `v${serial}`);
        } else if (each.do === "outside") api.write({ status: { state: each.state } });
        else if (each.do === "fault") api.faults.push(each.fault);
        else if (each.do === "show") api.show();
        else await clock.advance(each.ms);
      }
      api.live = true;
      api.show();
      await clock.advance(600_000);

      for (const key of ["a", "b"]) {
        for (const kind of ["label", "annotation"] as const) {
          const place = ({ metadata }: GameServer) => metadata[`${kind}s`]?.[`agones.dev/sdk-${key}`];
          const values = asked.get(`${kind} ${key}`) ?? [];
          if (!isInOrderOf(changesOf(api, place), values)) return false;
          if (place(api.stored!) !== values.at(-1)) return false;
        }
      }
      const states = asked.get("state") ?? [];
      const written = changesOf(api, ({ status }) => status?.state);
      return isInOrderOf(written, states);
    }),
  },
  {
    invariant: "the last state asked for is written, when no other writer changes the state",
    runs: 300,
    property: fc.property(fc.array(own, { maxLength: 30 }), fc.boolean(), async (steps, live) => {
      const { api, clock, session, events } = startSession();
      api.live = live;
      let last = "Scheduled";
      for (const each of steps) {
        if (each.do === "state") {
          last = STATES[each.call];
          if (each.call === "reserve") session.reserve(0n);
          else session[each.call]();
        } else if (each.do === "fault") api.faults.push(each.fault);
        else if (each.do === "show") api.show();
        else if (each.do === "wait") await clock.advance(each.ms);
      }
      api.live = true;
      api.show();
      await clock.advance(600_000);
      // Each state write records one event, even if its response was lost.
      return api.stored?.status?.state === last && events().length === api.effects.length;
    }),
  },
  {
    invariant: "in a drain, ten removals a minute skip the pause, no write skips a backoff, and calls stay in order",
    runs: 200,
    property: fc.property(fc.array(drainStep, { maxLength: 60, size: "max" }), async (steps) => {
      let listed = steps.map((_, index) => `old-${index}`);
      const server = gameServer({ state: "Allocated", lists: { players: { capacity: 1000n, values: listed } } });
      const api = new FakeGameServerApi(withDrainWarning(server, "deletion", { reason: "Deleting" }));
      const { clock, session } = startSession(api);
      const { signal } = new AbortController();
      const viewOf = ({ metadata, status }: GameServer) =>
        `${Object.values(metadata.labels ?? {})} ${status?.lists?.players?.values}`;
      const attempts: { readonly at: number; readonly failed: boolean; readonly isEarly: boolean }[] = [];
      const patch = api.patch.bind(api);
      api.patch = (...args) => {
        const at = clock.monotonic();
        attempts.push({ at, failed: api.faults.length > 0, isEarly: at < (attempts.at(-1)?.at ?? -500) + 500 });
        return patch(...args);
      };
      const earlyInMinuteTo = (end: number) =>
        attempts.filter(({ at, isEarly }) => isEarly && at > end - 60_000 && at <= end).length;

      const asked: string[] = [];
      // Each has its own key, because a label's newer value replaces a pending one.
      const labels: string[] = [];
      for (const [index, { call, ms, fails }] of steps.entries()) {
        if (fails) api.faults.push("unreachable");
        const mustWrite = call === "remove" && !attempts.at(-1)?.failed && earlyInMinuteTo(clock.monotonic()) < 10;
        const before = attempts.length;
        if (call === "label") labels.push(`v${index}`);
        else if (call === "add") listed = [...listed, `new-${index}`];
        else listed = listed.filter((value) => value !== `old-${index}`);
        asked.push(`${labels} ${listed}`);
        if (call === "label") session.setLabel(`k${index}`, `v${index}`);
        else if (call === "add") session.count(signal, (seen) => decideAddition(seen, "players", `new-${index}`));
        else session.count(signal, (seen) => decideRemoval(seen, "players", `old-${index}`));
        await clock.advance(0);
        if (mustWrite) expect(attempts.length, `call ${index} is written at once`).toBeGreaterThan(before);
        await clock.advance(ms);
      }
      await clock.advance(600_000);

      for (const [index, { at, isEarly }] of attempts.entries()) {
        expect(earlyInMinuteTo(at)).toBeLessThanOrEqual(10);
        expect(isEarly && attempts[index - 1]?.failed, `attempt ${index} shortens a backoff`).toBeFalsy();
      }
      const written = api.effects.map(({ after }) => viewOf(after));
      expect(isInOrderOf(written, asked), "every stored version is the result of the calls up to one").toBe(true);
      expect(written.at(-1)).toBe(asked.at(-1));
    }),
  },
];
