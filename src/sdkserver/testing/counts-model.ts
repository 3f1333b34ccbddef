import * as fc from "fast-check";
import { expect } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { withDrainWarning } from "#rules/gameserver/drain.ts";
import { decideCounter } from "../counts/decide-counter.ts";
import { decideAddition, decideRemoval } from "../counts/decide-list.ts";
import { decideConnect, decideDisconnect } from "../counts/decide-players.ts";
import type { GameServerSession } from "../game-server-session.ts";
import type { Fault } from "./fake-gameserver-api.ts";
import { RestartableSdkServer } from "./restart-fixture.ts";
import type { Trial } from "./trial.ts";

type Step =
  | { readonly do: "increment" | "add" | "connect" }
  | { readonly do: "remove" | "disconnect"; readonly which: number }
  | { readonly do: "label" | "arrive" | "show" | "restart" }
  | { readonly do: "state"; readonly call: "ready" | "allocate" | "shutdown" }
  | { readonly do: "outside"; readonly what: "allocation" | "state" | "list" }
  | { readonly do: "fault"; readonly fault: Exclude<Fault, Error> }
  | { readonly do: "disk"; readonly full: boolean }
  | { readonly do: "drain"; readonly warns: boolean }
  | { readonly do: "wait"; readonly ms: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ do: fc.constantFrom("increment" as const, "add" as const, "connect" as const) }),
  },
  fc.record({ do: fc.constantFrom("remove" as const, "disconnect" as const), which: fc.nat(5) }),
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom("label", "arrive", "show", "restart", "restart") }) },
  fc.record({ do: fc.constant("state" as const), call: fc.constantFrom("ready", "allocate", "shutdown") }),
  fc.record({ do: fc.constant("outside" as const), what: fc.constantFrom("allocation", "state", "list") }),
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("fault" as const),
      fault: fc.constantFrom("lost-response", "lost-response", "unreachable", "unreachable", "overtaken", "held"),
    }),
  },
  fc.record({ do: fc.constant("disk" as const), full: fc.boolean() }),
  fc.record({ do: fc.constant("drain" as const), warns: fc.constantFrom(true, true, false) }),
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant("wait" as const), ms: fc.constantFrom(0, 1, 49, 499, 500, 3000) }),
  },
);

/** A call or outside write that can be traced in the object, by a unique base-4 counter digit or a unique value. */
interface Mark {
  readonly id: number;
  readonly place: "counter" | "list" | "players";
  added: "maybe" | "surely";
  removed: "no" | "maybe" | "surely";
}

const count = (server: GameServer) => server.status?.counters?.rooms?.count ?? 0n;
const values = (server: GameServer, place: Mark["place"]): readonly string[] =>
  (place === "list" ? server.status?.lists?.players?.values : server.status?.players?.ids) ?? [];
/** How many times the mark with this ID was applied to the counter. */
const digit = (id: number, server: GameServer): number => Number((count(server) / 4n ** BigInt(id)) % 4n);
const has = ({ id, place }: Mark, server: GameServer): boolean =>
  place === "counter" ? digit(id, server) === 1 : values(server, place).includes(`v${id}`);

class Scenario {
  readonly sdk: RestartableSdkServer;
  readonly marks: Mark[] = [];
  readonly violations: string[] = [];
  /** One signal per scenario, so that the listeners of killed sessions are collected with it. */
  readonly #signal = new AbortController().signal;
  #seen: GameServer[] = [];
  #id = 0;

  constructor(diskMs: number) {
    const maxCount = 4n ** 100n;
    this.sdk = new RestartableSdkServer({
      diskMs,
      status: {
        state: "Ready",
        counters: { rooms: { count: 0n, capacity: maxCount } },
        lists: { players: { capacity: 1000n, values: [] } },
        players: { count: 0n, capacity: 1000n, ids: [] },
      },
    });
    this.#watch();
  }

  async take(step: Step): Promise<void> {
    const { api, clock, session } = this.sdk;
    this.#id++;
    await clock.advance(1);
    switch (step.do) {
      case "increment": {
        const countDiff = 4n ** BigInt(this.#id);
        return this.#add("counter", (seen) => decideCounter(seen, { name: "rooms", countDiff }));
      }
      case "add":
        return this.#add("list", (seen) => decideAddition(seen, "players", `v${this.#id}`));
      case "connect":
        return this.#add("players", (seen) => decideConnect(seen, `v${this.#id}`));
      case "remove":
        return this.#remove("list", step.which, (seen, value) => decideRemoval(seen, "players", value));
      case "disconnect":
        return this.#remove("players", step.which, decideDisconnect);
      case "label":
        return ignore(session.setLabel("a", `v${this.#id}`));
      case "state":
        return ignore(session[step.call]());
      case "outside":
        return this.#outside(step.what);
      case "fault":
        return void api.faults.push(step.fault);
      case "arrive":
        return api.arrive();
      case "show":
        return api.show();
      case "restart":
        this.sdk.restart();
        return this.#watch();
      case "disk":
        this.sdk.diskIsFull = step.full;
        return;
      case "drain":
        return api.create(
          withDrainWarning(api.stored as GameServer, "deletion", step.warns ? { reason: "Deleting" } : undefined),
        );
      case "wait":
        return clock.advance(step.ms);
    }
  }

  /** Ends all injected errors and resolves with the final stored object. */
  async end(): Promise<GameServer> {
    await this.sdk.endErrors();
    return this.sdk.api.stored as GameServer;
  }

  /** The last resource version that the current session's watch has seen. */
  get lastSeen(): string | undefined {
    return this.#seen.at(-1)?.metadata.resourceVersion;
  }

  #watch(): void {
    const seen: GameServer[] = [];
    this.#seen = seen;
    const { session } = this.sdk;
    ignore(
      (async () => {
        for await (const version of session.watch(this.#signal)) seen.push(version);
      })(),
    );
  }

  #add(place: Mark["place"], decide: Parameters<GameServerSession["count"]>[1]): void {
    const mark: Mark = { id: this.#id, place, added: "maybe", removed: "no" };
    this.marks.push(mark);
    const { session } = this.sdk;
    ignore(
      session.count(this.#signal, decide).then(async () => {
        mark.added = "surely";
        if (session !== this.sdk.session) return;
        const read = await session.readCounts(this.#signal);
        if (mark.removed === "no" && !has(mark, read)) this.violations.push(`${place} ${mark.id} cannot be read`);
      }),
    );
  }

  #remove(
    place: "list" | "players",
    which: number,
    decide: (seen: GameServer, value: string) => ReturnType<typeof decideDisconnect | typeof decideRemoval>,
  ): void {
    const mark = this.marks.filter((other) => other.place === place && other.removed === "no").at(-1 - which);
    if (!mark) return;
    const { session } = this.sdk;
    mark.removed = "maybe";
    ignore(
      session
        .count(this.#signal, (seen) => decide(seen, `v${mark.id}`))
        .then(
          ({ changed }) => {
            mark.removed = changed ? "surely" : "no";
          },
          (error: { code: string }) => {
            if (error.code === "Unknown") mark.removed = "no";
          },
        ),
    );
  }

  #outside(what: "allocation" | "state" | "list"): void {
    const { api, clock } = this.sdk;
    const { metadata, status } = api.stored as GameServer;
    const mark = (place: Mark["place"]) => this.marks.push({ id: this.#id, place, added: "surely", removed: "no" });
    if (what === "state") {
      api.write({ status: { state: "Ready" satisfies GameServerState } });
    } else if (what === "list") {
      mark("list");
      const { players } = status?.lists ?? {};
      const list = { ...players, values: [...(players?.values ?? []), `v${this.#id}`] };
      api.write({ status: { lists: { players: list } } });
    } else {
      mark("counter");
      const rooms = status?.counters?.rooms;
      const counter = { ...rooms, count: (rooms?.count ?? 0n) + 4n ** BigInt(this.#id) };
      const stamp = { "agones.dev/last-allocated": new Date(clock.now()).toISOString() };
      api.write({
        metadata: { annotations: { ...metadata.annotations, ...stamp } },
        status: { state: "Allocated", counters: { rooms: counter } },
      });
    }
  }
}

function ignore(promise: Promise<unknown>): void {
  promise.catch(() => {});
}

/** Invariants under any mix of calls, API errors, restarts, delays, allocations and other writers. */
export const COUNTS_TRIALS: readonly Trial[] = [
  {
    invariant:
      "every acknowledged change of counters, lists and players is in the object exactly once, and the newest state is seen last",
    runs: 1500,
    property: fc.property(
      fc.array(step, { maxLength: 40 }),
      fc.boolean(),
      fc.constantFrom(0, 3, 60),
      async (steps, live, diskMs) => {
        const scenario = new Scenario(diskMs);
        scenario.sdk.api.live = live;
        for (const each of steps) await scenario.take(each);
        const end = await scenario.end();
        expect(scenario.violations).toEqual([]);
        for (const mark of scenario.marks) {
          const what = `${mark.place} ${mark.id}, added ${mark.added}, removed ${mark.removed}`;
          if (mark.place === "counter") expect(digit(mark.id, end), what).toBeLessThanOrEqual(1);
          if (mark.added === "surely" && mark.removed === "no") expect(has(mark, end), what).toBe(true);
          if (mark.removed === "surely") expect(has(mark, end), what).toBe(false);
          // A removed value never reappears.
          const appearances = scenario.sdk.api.effects.filter(
            ({ before, after }) => !has(mark, before) && has(mark, after),
          );
          expect(appearances.length, what).toBeLessThanOrEqual(1);
        }
        for (const place of ["list", "players"] as const) {
          const ids = values(end, place).map((value) => Number(value.slice(1)));
          expect(new Set(ids).size).toBe(ids.length);
        }
        expect(scenario.sdk.waiting).toEqual([]);
        expect(scenario.lastSeen).toBe(end.metadata.resourceVersion);
      },
    ),
  },
];
