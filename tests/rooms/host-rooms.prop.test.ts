/**
 * Checks the contract of `hostRooms` against random arrivals, closes and faults. The numbers refer to its rules.
 * @module-tag slow
 * @module-tag full
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { heldValues, seatHolds } from "#rules/match/seats.ts";
import { cases } from "#tests/random-cases.ts";
import { RoomRefusedError } from "../../sdks/node/src/rooms.ts";
import { CLOSING, RoomsRig, UNUSED_MS, WAIT_MS } from "./rig.ts";

const is = <const T>(name: T) => fc.constant(name);
const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });
/** One of the latest rooms. */
const which = fc.constantFrom(0, 0, 0, 1, 2);

const play = fc.oneof(
  weighted(12, fc.record({ do: is("place"), seconds: fc.constantFrom(1, 1, 10), joins: fc.boolean() })),
  weighted(12, fc.record({ do: is("arrive"), which, create: fc.constantFrom("works", "works", "waits", "throws") })),
  weighted(10, fc.record({ do: is("close"), which })),
  weighted(2, fc.record({ do: is("stranger") })),
  weighted(4, fc.record({ do: is("allocateWithoutRoom") })),
  weighted(24, fc.record({ do: is("wait"), ms: fc.constantFrom(1, 3, 15, 60, 500, 990, 2000, 5000) })),
  weighted(1, fc.record({ do: fc.constantFrom("overflow", "drain", "delete") })),
);
const fault = fc.oneof(
  weighted(
    8,
    fc.record({
      do: is("callFault"),
      method: fc.constantFrom("ready", "ready", "shutdown", "label", "read", "append", "append", "delete", "contains"),
      type: fc.constantFrom("slow", "slow", "late", "unsent", "unanswered"),
      times: fc.constantFrom(1, 1, 3, 200),
    }),
  ),
  weighted(2, fc.record({ do: is("gameWatch"), lagMs: fc.constantFrom(0, 700, 3000, Infinity) })),
  weighted(2, fc.record({ do: is("apiWatch"), isLive: fc.boolean() })),
  weighted(
    2,
    fc.record({
      do: is("apiFault"),
      type: fc.constantFrom("lost-response", "unreachable", "overtaken"),
      times: fc.constantFrom(1, 4),
    }),
  ),
  weighted(2, fc.record({ do: is("restart"), losesJournal: fc.boolean() })),
);
type ValueOf<T> = T extends fc.Arbitrary<infer Value> ? Value : never;
type Step = ValueOf<typeof play> | ValueOf<typeof fault>;

interface Room {
  readonly id: string;
  readonly isPlaced: boolean;
  readonly heldUntil: number;
  creations: number;
  /** By the game, or because `create` has failed. */
  isClosed: boolean;
  isRefused: boolean;
}

const totals = { opened: 0, refused: 0, readies: 0, shutdowns: 0 };

/** Plays the backend, the players and the game, and notes each broken rule. */
class Run {
  readonly broken: string[] = [];
  readonly #rig: RoomsRig;
  readonly #rooms: Room[] = [];
  #hasFaults = false;
  #isClosing = false;
  #drainedAt = Infinity;
  #labelledAt = Infinity;
  #unfinished = 0;

  constructor(rig: RoomsRig) {
    this.#rig = rig;
    const { api } = rig.server;
    const runController = api.onPatched;
    api.onPatched = (stored) => {
      this.#judgeWrite();
      runController(stored);
    };
  }

  async take(step: Step): Promise<void> {
    const rig = this.#rig;
    const { api } = rig.server;
    switch (step.do) {
      case "place": {
        const room = this.#add(step.seconds);
        return step.joins ? this.#arrive(room, "works") : undefined;
      }
      case "arrive":
        return this.#arrive(this.#rooms.at(-1 - step.which), step.create);
      case "close":
        return this.#close(this.#rooms.at(-1 - step.which));
      case "stranger":
        return this.#arrive(this.#add(undefined), "works");
      case "allocateWithoutRoom":
        return rig.state === "Ready" ? api.write({ status: { state: "Allocated" } }) : undefined;
      case "wait":
        return rig.wait(step.ms);
      case "overflow":
      case "drain":
      case "delete":
        this.#isClosing = true;
        if (step.do === "drain") return this.#drain();
        if (step.do === "overflow") return rig.markClosing();
        return api.write({ metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } });
      default:
        this.#hasFaults = true;
        return this.#inject(step);
    }
  }

  /** Ends the faults, and checks that the server empties and is still of use. */
  async finish(): Promise<void> {
    const rig = this.#rig;
    rig.faults.clear();
    rig.server.api.faults.length = 0;
    this.#inject({ do: "apiWatch", isLive: true });
    await rig.wait(UNUSED_MS + 30_000);
    const open = this.#open.map(({ id }) => id);
    if (!rig.stored.metadata.deletionTimestamp && rig.state !== "Shutdown")
      expect(open, "4: only open rooms have a place").toEqual(expect.arrayContaining([...rig.listed]));
    this.#hasFaults = false;
    this.#arrive(this.#add(10), "works");
    await rig.wait(100);
    for (const room of this.#rooms) this.#close(room);
    await rig.wait(15_000);
    expect(this.#unfinished, "every call has returned").toBe(0);
    if (!this.#isClosing) expect([rig.state, rig.listed], "5").toEqual(["Ready", []]);
    // The SDK server leaves the state of a deleted server as it is.
    else if (rig.stored.metadata.deletionTimestamp) expect(rig.calls, "5").toContain("shutdown");
    else expect(rig.state, "5").toBe("Shutdown");
  }

  #inject(step: ValueOf<typeof fault>): void {
    const rig = this.#rig;
    const { api } = rig.server;
    if (step.do === "callFault") rig.faults.set(step.method, Array(step.times).fill(step.type));
    else if (step.do === "gameWatch") rig.watchLagMs = step.lagMs;
    else if (step.do === "apiFault") api.faults.push(...Array(step.times).fill(step.type));
    else if (step.do === "restart") rig.restart(step);
    else {
      api.live = step.isLive;
      api.show();
    }
  }

  get #now(): number {
    return this.#rig.server.clock.monotonic();
  }

  get #open(): Room[] {
    return this.#rooms.filter(({ creations, isClosed }) => creations > 0 && !isClosed);
  }

  #add(seconds: number | undefined): Room {
    const id = `r${this.#rooms.length}`;
    const isPlaced = seconds !== undefined && this.#rig.place(id, seconds);
    const heldUntil = isPlaced ? this.#now + seconds * 1000 : 0;
    const room = { id, isPlaced, heldUntil, creations: 0, isClosed: false, isRefused: false };
    this.#rooms.push(room);
    return room;
  }

  #arrive(room: Room | undefined, outcome: "works" | "waits" | "throws"): void {
    if (!room) return;
    const { id, isClosed: wasClosed } = room;
    const isPromised = this.#now + 100 < room.heldUntil;
    const create = async (): Promise<string> => {
      totals.opened++;
      if (++room.creations > 1 || !room.isPlaced || room.isClosed) this.broken.push(`1: ${id} was created`);
      if (this.#rig.state !== "Allocated") this.broken.push(`2: ${id} was created on a ${this.#rig.state} server`);
      if (outcome === "waits") await this.#rig.server.clock.sleep(80);
      if (outcome !== "throws") return id;
      room.isClosed = true;
      throw new Error("no such map");
    };
    const admitted = (value: string): void => {
      if (value !== id || wasClosed) this.broken.push(`1: a player of ${id} was admitted to ${value}`);
    };
    const refused = (error: Error): void => {
      totals.refused++;
      room.isRefused = true;
      if (!(error instanceof RoomRefusedError) && error.message !== "no such map") this.broken.push(String(error));
      if (!room.isClosed && (room.creations > 0 ? isPromised : isPromised && !this.#hasFaults))
        this.broken.push(`3: ${error.message}`);
    };
    this.#track(this.#rig.host.open(id, create).then(admitted, refused));
  }

  #close(room: Room | undefined): void {
    if (!room) return;
    room.isClosed = true;
    this.#rig.host.close(room.id);
  }

  #drain(): void {
    this.#drainedAt = Math.min(this.#drainedAt, this.#now);
    this.#track(this.#rig.host.drain().then(() => this.#requireEmpty("drain resolved")));
  }

  #track(call: Promise<void>): void {
    this.#unfinished++;
    void call.then(() => this.#unfinished--);
  }

  #requireEmpty(event: string): void {
    for (const { id } of this.#open) this.broken.push(`2: ${event} while ${id} was open`);
  }

  #judgeWrite(): void {
    const { before, after } = this.#rig.server.api.effects.at(-1) ?? {};
    const state = after?.status?.state;
    if (after?.metadata.labels?.[CLOSING]) this.#labelledAt = Math.min(this.#labelledAt, this.#now);
    if (!before || state === "Allocated" || state === before.status?.state) return;
    totals[state === "Shutdown" ? "shutdowns" : "readies"]++;
    this.#requireEmpty(`the server became ${state}`);
    // The contract's exception: a drain's label has not been stored in time.
    if (state === "Shutdown" && this.#labelledAt >= this.#drainedAt + WAIT_MS && this.#drainedAt < Infinity) return;
    const held = heldValues(seatHolds(before), "rooms");
    for (const { id, isClosed, isRefused, heldUntil } of this.#rooms)
      if (held.includes(id) && !isClosed && !isRefused && this.#now < heldUntil)
        this.broken.push(`3: the server became ${state} while ${id} was held`);
  }
}

const size = { minLength: 15, maxLength: 50, size: "max" } as const;

test.for([
  ["without faults", play],
  ["with lost watches, failed calls and restarts", fc.oneof(weighted(3, play), weighted(1, fault))],
] as const)("the helper keeps its contract %s", { timeout: 3_600_000 }, async ([, step]) => {
  Object.assign(totals, { opened: 0, refused: 0, readies: 0, shutdowns: 0 });
  const property = fc.property(fc.array<Step>(step, size), async (steps) => {
    const run = new Run(await RoomsRig.start());
    for (const each of steps) await run.take(each);
    await run.finish();
    expect(run.broken).toEqual([]);
  });
  await fc.assert(property, { numRuns: cases(200) });
  for (const count of Object.values(totals)) expect(count).toBeGreaterThan(10);
});
