import * as fc from "fast-check";
import { expect } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Fault } from "./fake-gameserver-api.ts";
import { RestartableSdkServer } from "./restart-fixture.ts";
import type { Trial } from "./trial.ts";

type Step =
  | { readonly do: "state"; readonly call: keyof typeof STATES }
  | { readonly do: "set"; readonly kind: "label" | "annotation"; readonly key: string; readonly again: boolean }
  | { readonly do: "outside"; readonly state: GameServerState; readonly skewMs: number }
  | { readonly do: "fault"; readonly fault: Exclude<Fault, Error> }
  | { readonly do: "show" | "arrive" | "restart" }
  | { readonly do: "disk"; readonly full: boolean }
  | { readonly do: "wait"; readonly ms: number };

const WRITES = "stadion.dev/allocation-writes";
const STATES = { ready: "RequestReady", allocate: "Allocated", reserve: "Reserved" } as const;

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ do: fc.constant("state" as const), call: fc.constantFrom("ready", "allocate", "reserve") }),
  fc.record({
    do: fc.constant("set" as const),
    kind: fc.constantFrom("label", "annotation"),
    key: fc.constantFrom("a", "b"),
    again: fc.boolean(),
  }),
  fc.record({
    do: fc.constant("outside" as const),
    state: fc.constantFrom("Ready", "Allocated", "Allocated", "Unhealthy", "Shutdown"),
    skewMs: fc.constantFrom(-60_000, -2, 0, 60_000),
  }),
  fc.record({
    do: fc.constant("fault" as const),
    fault: fc.constantFrom("lost-response", "lost-response", "unreachable", "unreachable", "overtaken", "held"),
  }),
  fc.record({ do: fc.constantFrom("show", "arrive", "restart", "restart") }),
  fc.record({ do: fc.constant("disk" as const), full: fc.boolean() }),
  fc.record({ do: fc.constant("wait" as const), ms: fc.constantFrom(0, 1, 49, 100, 499, 500, 3000) }),
);

/** A call made by the game. */
interface Call {
  readonly value: string;
  /** How many allocations by others were stored before the call. */
  readonly allocations: number;
  acknowledged: boolean;
}

/** Runs a scenario across SDK server restarts, and records the game's calls by field. */
class Scenario {
  readonly sdk: RestartableSdkServer;
  readonly calls = new Map<string, Call[]>();
  #serial = 0;
  #allocations = 0;

  constructor(diskMs: number) {
    this.sdk = new RestartableSdkServer({ diskMs });
  }

  async take(step: Step): Promise<void> {
    const { api, clock, session } = this.sdk;
    this.#serial++;
    // Gives every step a distinct time.
    await clock.advance(1);
    switch (step.do) {
      case "state":
        return this.#call(
          "state",
          STATES[step.call],
          step.call === "reserve" ? session.reserve(0n) : session[step.call](),
        );
      case "set": {
        const value = step.again ? "again" : `v${this.#serial}`;
        const kept = step.kind === "label" ? session.setLabel(step.key, value) : session.setAnnotation(step.key, value);
        return this.#call(`${step.kind} ${step.key}`, value, kept);
      }
      case "outside":
        return this.#outside(step.state, step.skewMs);
      case "fault":
        return void api.faults.push(step.fault);
      case "show":
        return api.show();
      case "arrive":
        return api.arrive();
      case "restart":
        return this.sdk.restart();
      case "disk":
        this.sdk.diskIsFull = step.full;
        return;
      case "wait":
        return clock.advance(step.ms);
    }
  }

  #call(place: string, value: string, kept: Promise<void>): void {
    const call: Call = { value, allocations: this.#allocations, acknowledged: false };
    this.calls.set(place, [...(this.calls.get(place) ?? []), call]);
    kept.then(
      () => {
        call.acknowledged = true;
      },
      () => {},
    );
  }

  #outside(state: GameServerState, skewMs: number): void {
    const { api, clock } = this.sdk;
    const stored = api.stored as GameServer;
    const ended = ["Unhealthy", "Shutdown"].includes(stored.status?.state ?? "");
    if (ended) return;
    if (state === "Allocated") this.#allocations++;
    const stamp = {
      "agones.dev/last-allocated": new Date(clock.now() + skewMs).toISOString(),
      [WRITES]: `replica.${this.#allocations}`,
    };
    const annotations = { ...stored.metadata.annotations, ...(state === "Allocated" && stamp) };
    api.write({ metadata: { annotations }, status: { state } });
  }
}

interface Effect {
  readonly before: GameServer;
  readonly after: GameServer;
}

/** Matches each write of a field to its call. Fails if a write has no call, repeats one or is out of order. */
function callsOf(
  effects: readonly Effect[],
  calls: readonly Call[],
  place: (object: GameServer) => string | undefined,
  fits: (call: Call, effect: Effect) => boolean = () => true,
): readonly Call[] {
  let at = -1;
  return effects.flatMap((effect) => {
    const value = place(effect.after);
    if (value === undefined || value === place(effect.before)) return [];
    at = calls.findIndex((call, index) => index > at && call.value === value && fits(call, effect));
    const call = calls[at];
    expect(call, `${value} was not requested, or was written out of order`).toBeDefined();
    return call ? [call] : [];
  });
}

const allocationsOf = ({ metadata }: GameServer): number => Number(metadata.annotations?.[WRITES]?.split(".")[1] ?? 0);

const own = step.filter((each) => each.do !== "outside");
const scenarioInputs = [fc.array(step, { maxLength: 40 }), fc.boolean(), fc.constantFrom(0, 3, 60)] as const;

/** Invariants under any mix of calls, API errors, restarts, delays and other writers. */
export const JOURNAL_TRIALS: readonly Trial[] = [
  {
    invariant: "every acknowledged label and annotation reaches the object, once and in order, the newest last",
    runs: 1500,
    property: fc.property(...scenarioInputs, async (steps, live, diskMs) => {
      const scenario = new Scenario(diskMs);
      scenario.sdk.api.live = live;
      for (const each of steps) await scenario.take(each);
      await scenario.sdk.endErrors();
      for (const kind of ["label", "annotation"] as const) {
        for (const key of ["a", "b"]) {
          const place = ({ metadata }: GameServer) => metadata[`${kind}s`]?.[`agones.dev/sdk-${key}`];
          const calls = scenario.calls.get(`${kind} ${key}`) ?? [];
          callsOf(scenario.sdk.api.effects, calls, place);
          const last = calls.findLastIndex(({ acknowledged }) => acknowledged);
          if (last < 0) continue;
          const values = calls.slice(last).map(({ value }) => value);
          expect(values).toContain(place(scenario.sdk.api.stored as GameServer));
        }
      }
      expect(scenario.sdk.waiting).toEqual([]);
    }),
  },
  {
    invariant: "states are written once and in order, and never over a newer allocation or a terminal state",
    runs: 1500,
    property: fc.property(...scenarioInputs, async (steps, live, diskMs) => {
      const scenario = new Scenario(diskMs);
      scenario.sdk.api.live = live;
      for (const each of steps) await scenario.take(each);
      await scenario.sdk.endErrors();
      const place = ({ status }: GameServer) => status?.state;
      callsOf(scenario.sdk.api.effects, scenario.calls.get("state") ?? [], place, (call, { before }) => {
        expect(["Shutdown", "Unhealthy"]).not.toContain(place(before));
        return place(before) !== "Allocated" || call.allocations >= allocationsOf(before);
      });
    }),
  },
  {
    invariant: "the last acknowledged state is written, when no other writer changes the state",
    runs: 1000,
    property: fc.property(
      fc.array(own, { maxLength: 40 }),
      scenarioInputs[1],
      scenarioInputs[2],
      async (steps, live, diskMs) => {
        const scenario = new Scenario(diskMs);
        scenario.sdk.api.live = live;
        for (const each of steps) await scenario.take(each);
        await scenario.sdk.endErrors();
        const calls = scenario.calls.get("state") ?? [];
        const last = calls.findLastIndex(({ acknowledged }) => acknowledged);
        if (last >= 0) expect(calls.slice(last).map(({ value }) => value)).toContain(scenario.sdk.state);
      },
    ),
  },
];
