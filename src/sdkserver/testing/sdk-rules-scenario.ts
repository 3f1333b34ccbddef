/** Plays random evenings on one server against the real SDK server and allocation code, and checks them with `SdkRules`. */
import * as fc from "fast-check";
import { expect } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { seatsMatcher } from "#rules/allocation/hold-seats.ts";
import { applyJoin } from "#rules/allocation/join-match.ts";
import { withDrainWarning } from "#rules/gameserver/drain.ts";
import { readMatch } from "#rules/match/read.ts";
import { hasHadSeats, heldValues, seatHolds } from "#rules/match/seats.ts";
import { transition } from "#rules/match/transition.ts";
import { allocationIdOf } from "#rules/match/write-ids.ts";
import { decideCounter } from "../counts/decide-counter.ts";
import { decideList, decideRemoval } from "../counts/decide-list.ts";
import type { Fault } from "./fake-gameserver-api.ts";
import { RestartableSdkServer } from "./restart-fixture.ts";
import { brokenBySelection, type Observed, SdkRules } from "./sdk-rules.ts";
import type { Trial } from "./trial.ts";

const CAPACITY = 3n;
/** After this time, an append no longer waits for its write. */
const PATIENCE_MS = 2000;

/** Few names, so that players return often. */
const name = fc.constantFrom("ana", "ana", "bo", "bo", "cy", "di");
const party = fc.uniqueArray(name, { minLength: 1, maxLength: 2 });
const kind = <const T extends string>(...kinds: T[]) => fc.constantFrom(...kinds);
const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

const step = fc.oneof(
  weighted(5, fc.record({ do: kind("request"), party, seconds: fc.constantFrom(1, 1, 3, 30) })),
  weighted(3, fc.record({ do: kind("join"), party, seconds: fc.constantFrom(1, 3) })),
  weighted(6, fc.record({ do: kind("arrive"), name })),
  weighted(4, fc.record({ do: kind("leave"), name })),
  weighted(1, fc.record({ do: kind("replace"), keep: fc.uniqueArray(name, { maxLength: 1 }) })),
  weighted(3, fc.record({ do: kind("close", "reopen") })),
  weighted(3, fc.record({ do: kind("ready") })),
  weighted(1, fc.record({ do: kind("score", "map") })),
  weighted(
    2,
    fc.record({
      do: kind("fault"),
      fault: kind("lost-response", "unreachable", "overtaken", "held"),
      after: fc.constantFrom(0, 0, 1, 2),
      times: fc.constantFrom(1, 1, 5),
    }),
  ),
  weighted(2, fc.record({ do: kind("lag", "catch-up", "deliver", "recover") })),
  weighted(1, fc.record({ do: kind("restart") })),
  weighted(1, fc.record({ do: kind("restore"), stepsAgo: fc.nat(20), isWrittenEarly: fc.boolean() })),
  weighted(5, fc.record({ do: kind("wait"), ms: fc.constantFrom(0, 100, 500, 1000, 1500, 3000) })),
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

const playersOf = ({ status }: GameServer): readonly string[] => status?.lists?.players?.values ?? [];

const observe = (server: GameServer): Observed => ({
  isAllocated: server.status?.state === "Allocated",
  hasWorld: readMatch(server).world !== undefined,
  players: playersOf(server),
  capacity: Number(server.status?.lists?.players?.capacity),
  score: Number(server.status?.counters?.score?.count),
  map: server.metadata.labels?.["agones.dev/sdk-map"],
});

class Evening {
  readonly broken: string[] = [];
  readonly #sdk: RestartableSdkServer;
  readonly #rules: SdkRules;
  /** One signal per scenario, so that the listeners of killed sessions are collected with it. */
  readonly #signal = new AbortController().signal;
  /** The players whose append has not returned. */
  #appending = new Set<string>();
  /** The players whose append may have seen no hold, and may not be written yet. */
  readonly #unwritten = new Set<string>();
  /** The stored version at each step. */
  readonly #snapshots: GameServer[] = [];
  /** From a restore until the SDK server has caught up. Allocation pauses meanwhile, and a restart would forget the match. */
  #isRestoring = false;
  /** The ID of the last allocation. */
  #allocation = allocationIdOf({});
  /** The IDs of the last allocation that was no join, and of the joins since. */
  #sinceRequest = [this.#allocation];

  /** `isWarned` gives the server a drain warning, so that deletions are written sooner. */
  constructor(diskMs: number, isWarned: boolean) {
    const counters = { score: { count: 0n, capacity: 1000n } };
    const status = { state: "Scheduled", lists: { players: { capacity: CAPACITY } }, counters } as const;
    this.#sdk = new RestartableSdkServer({ diskMs, status });
    if (isWarned) this.#sdk.api.create(withDrainWarning(this.#stored, "lifetime", { reason: "MaxAllocatedSeconds" }));
    this.#rules = new SdkRules(() => this.#sdk.clock.monotonic());
    this.#sdk.api.onPatched = (server) => {
      if (!this.#isRestoring) this.broken.push(...this.#rules.brokenBy(observe(server)));
    };
  }

  get #stored(): GameServer {
    return this.#sdk.api.stored as GameServer;
  }

  async take(step: Step): Promise<void> {
    const { api, clock, session } = this.#sdk;
    await clock.advance(1);
    if (session.writeDelayMs === 0 && this.#sdk.waiting.length === 0 && this.#appending.size === 0)
      this.#unwritten.clear();
    const { metadata } = await session.read(this.#signal);
    this.#isRestoring &&= metadata.resourceVersion !== this.#stored.metadata.resourceVersion;
    this.#snapshots.push(this.#stored);
    // In place of the controller.
    if (this.#sdk.state === "RequestReady") api.write({ status: { state: "Ready" } });
    await this.#act(step);
    this.broken.push(...this.#rules.brokenByList(playersOf(await this.#sdk.session.readCounts(this.#signal))));
  }

  async end(): Promise<void> {
    this.#recover();
    await this.#sdk.endErrors();
    this.broken.push(...this.#rules.brokenAtEnd(observe(this.#stored)));
    if (readMatch(this.#stored).holds.length > 0) this.broken.push("a hold never ended");
    if (this.#sdk.waiting.length + this.#appending.size > 0) this.broken.push("a call never finished");
  }

  async #act(step: Step): Promise<void> {
    const { api, clock, session } = this.#sdk;
    switch (step.do) {
      case "request":
      case "join":
        return this.#request(step.party, step.seconds, step.do === "join");
      case "arrive":
        return this.#arrive(step.name);
      case "leave":
        return this.#delete((seen) => decideRemoval(seen, "players", step.name));
      case "replace":
        return this.#delete((seen) => {
          const kept = new Set([...step.keep, ...this.#appending]);
          const list = { name: "players", capacity: 0n, values: playersOf(seen).filter((each) => kept.has(each)) };
          return decideList(seen, { list, mask: ["values"] });
        });
      case "close":
        return this.#resize((seen) => BigInt(playersOf(seen).length));
      case "reopen":
        return this.#resize((seen) => BigInt(Math.max(Number(CAPACITY), playersOf(seen).length)));
      case "ready":
        this.#rules.askedToLeave(await this.#isInformed(this.#sinceRequest), this.#appending);
        return this.#finish(session.ready());
      case "score":
        this.#rules.scored();
        return this.#finish(
          session.count(this.#signal, (seen) => decideCounter(seen, { name: "score", countDiff: 1n })),
        );
      case "map":
        this.#rules.choseMap(`at-${clock.monotonic()}`);
        return this.#finish(session.setLabel("map", `at-${clock.monotonic()}`));
      case "fault":
        return void api.faults.push(...Array(step.after).fill(undefined), ...Array<Fault>(step.times).fill(step.fault));
      case "lag":
        api.live = false;
        return;
      case "catch-up":
        return this.#isRestoring ? api.relist() : api.show();
      case "deliver":
        return api.arrive();
      case "recover":
        return this.#recover();
      case "restore":
        return this.#restore(step.stepsAgo, step.isWrittenEarly);
      case "restart":
        return this.#restart();
      case "wait":
        return clock.advance(step.ms);
    }
  }

  #request(addValues: readonly string[], holdSeconds: number, isJoin: boolean): void {
    const before = this.#stored;
    if (isJoin && before.status?.state !== "Allocated") return;
    const lists = { players: { addValues, holdSeconds } };
    const isGranted = seatsMatcher({ lists })?.(before) === true;
    this.broken.push(...brokenBySelection(observe(before), addValues, isGranted));
    if (this.#isRestoring || !isGranted) return;
    const writes = [`replica.${this.#sdk.clock.monotonic().toString(36)}`];
    const spec = { lists, exclusiveKey: "castle", counters: { score: { action: "Increment", amount: 1n } } };
    const held = heldValues(seatHolds(before), "players");
    if (!isJoin) this.#rules.scored();
    for (const each of addValues) {
      this.#rules.granted(each, holdSeconds, playersOf(before).includes(each) && !held.includes(each), isJoin);
      const isHere = this.#appending.has(each) || this.#rules.player(each).isIn !== "no";
      if (this.#appending.has(each) || (isHere && this.#unwritten.has(each))) this.#rules.countsAsArrived(each);
    }
    const now = this.#sdk.clock.now();
    const { gameServer: allocated } = isJoin
      ? applyJoin(before, { players: addValues, list: "players", holdSeconds }, now)
      : applyAllocation(before, spec, now, featureGates());
    const gameServer = transition(allocated, { type: "MarkAllocatorWrite", writes, attempts: [] });
    this.#allocation = allocationIdOf(gameServer.metadata.annotations);
    this.#sinceRequest = [...(isJoin ? this.#sinceRequest : []), this.#allocation];
    this.#sdk.api.create(gameServer);
  }

  /** Does not wait for the response, so that other steps happen during the call. */
  async #arrive(player: string): Promise<void> {
    const { session, clock } = this.#sdk;
    const appending = this.#appending;
    if (appending.has(player)) return;
    const seen = await session.read(this.#signal);
    const isInformed = await this.#isInformed();
    const expected = this.#rules.expectedResponse(player, isInformed);
    const [startedAt, allocation] = [clock.monotonic(), this.#allocation];
    const continueMatch = this.#rules.appending();
    appending.add(player);
    if (expected !== "ok") this.#unwritten.add(player);
    const respond = (response: "ok" | "refused", result?: GameServer): void => {
      if (appending !== this.#appending) return;
      appending.delete(player);
      const isAlone = allocation === this.#allocation;
      if (expected && response !== expected && (isAlone || expected === "ok"))
        this.broken.push(`the append of ${player} must be ${expected}`);
      if (!result) return;
      if (!playersOf(result).includes(player)) this.broken.push(`${player} was admitted to a list without them`);
      const isCertain = expected === "ok" || (hasHadSeats(seen) && clock.monotonic() - startedAt < PATIENCE_MS);
      this.#rules.admitted(player, isCertain, isInformed && isAlone);
      if (seen.status?.state === "Allocated") continueMatch();
    };
    session.append(this.#signal, "players", player).then(
      (result) => respond("ok", result),
      () => respond("refused"),
    );
    await clock.advance(0);
  }

  /** The game does not delete a player whom it is still admitting. */
  #delete(decide: (seen: GameServer) => ReturnType<typeof decideRemoval>): Promise<void> {
    return this.#finish(
      this.#sdk.session
        .count(this.#signal, (seen) => {
          const decision = decide(seen);
          const { remove = [], isUpdate } = ("change" in decision && decision.change) || {};
          if (remove.some((each) => this.#appending.has(each))) return {};
          for (const each of remove) this.#rules[isUpdate ? "omitted" : "deleted"](each);
          return decision;
        })
        .catch(() => {}),
    );
  }

  /** The capacity has room for everyone whom the game can see, so it must cut nobody. */
  #resize(capacityFor: (seen: GameServer) => bigint): Promise<void> {
    return this.#finish(
      this.#sdk.session.count(this.#signal, (seen) =>
        decideList(seen, { list: { name: "players", capacity: capacityFor(seen), values: [] }, mask: ["capacity"] }),
      ),
    );
  }

  #recover(): void {
    const { api } = this.#sdk;
    api.faults.length = 0;
    api.live = true;
    api.relist();
  }

  /** Requests in flight end before the restore. An allocation that the SDK server has not seen could not be recovered. */
  async #restore(stepsAgo: number, isWrittenEarly: boolean): Promise<void> {
    const { api, clock } = this.#sdk;
    if (!(await this.#isInformed())) api.show();
    api.arrive();
    await clock.advance(0);
    this.#isRestoring = true;
    // Snapshots of the history that this discards are not restored later.
    this.#snapshots.length = Math.max(1, this.#snapshots.length - stepsAgo);
    api.restore(this.#snapshots.at(-1), isWrittenEarly ? { metadata: { generation: 3 } } : undefined);
  }

  /** A new process lists the object before it serves. */
  #restart(): void {
    if (this.#isRestoring) return;
    for (const each of this.#appending) this.#rules.unanswered(each);
    this.#appending = new Set();
    this.#rules.restarted();
    this.#sdk.kill();
    this.#sdk.api.show();
    this.#sdk.restart();
  }

  async #isInformed(allocations?: readonly string[]): Promise<boolean> {
    const { metadata } = await this.#sdk.session.read(this.#signal);
    return (allocations ?? [this.#allocation]).includes(allocationIdOf(metadata.annotations));
  }

  /** Runs the clock until the call has returned. */
  async #finish(call: Promise<unknown>): Promise<void> {
    const done = call.then(() => true);
    for (let ms = 0; !(await Promise.race([done, false])); ms = 20) await this.#sdk.clock.advance(ms);
  }
}

export const RULES_TRIAL: Trial = {
  invariant:
    "the SDK server follows its rules through returning players, closed lobbies, outages, lost responses, restores and restarts",
  runs: 300,
  property: fc.property(
    fc.array(step, { maxLength: 60, size: "max" }),
    fc.constantFrom(0, 20),
    fc.boolean(),
    async (steps, diskMs, isWarned) => {
      const evening = new Evening(diskMs, isWarned);
      for (const each of [{ do: "ready" } as const, ...steps]) await evening.take(each);
      await evening.end();
      expect(evening.broken).toEqual([]);
    },
  ),
};
