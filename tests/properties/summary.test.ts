/** The code that folds events into totals and verdicts. tests/README.md lists the folds that are tested beside their source. */
import * as fc from "fast-check";
import { describe, test } from "vitest";
import { RecentFleets, Tally } from "#allocation/admit/counts.ts";
import { RequestCounts } from "#allocation/report/request-counts.ts";
import { RequestGroups } from "#allocation/report/request-groups.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { INT64_MAX } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { nodePreference } from "#api/core/node-affinity.ts";
import { requestsOf } from "#api/core/pod-requests.ts";
import { Results } from "#check/results.ts";
import { AllocationTotals } from "#controllers/fleet/allocation-totals.ts";
import { decideStatus as decideFleetStatus } from "#controllers/fleet/decide-status.ts";
import { Uptimes } from "#controllers/fleet/uptimes.ts";
import { addToTotals, decideStatus as decideSetStatus, emptyTotals } from "#controllers/gameserverset/decide-status.ts";
import { FailureStreaks } from "#controllers/gameserverset/failure-streaks.ts";
import { Sums } from "#controllers/running-totals.ts";
import { History } from "#dashboard/history.ts";
import { RecentMatches } from "#end-tracking/recent-matches.ts";
import { Score } from "#replay/score.ts";
import { countOf } from "#rules/allocation/recent-requests.ts";
import { systemClock } from "#runtime/clock.ts";
import {
  applyToCounter,
  type CounterChange,
  decideCounter,
  mergeCounterChanges,
} from "#sdkserver/counts/decide-counter.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { expectSummaryEqualsRecomputation, latestOf, sumOf, timed } from "./summary.ts";

const NAMES = ["a", "b", "c"] as const;
const name = fc.constantFrom(...NAMES);
const state = fc.constantFrom("Starting", "Ready", "Reserved", "Allocated", "Allocated", "Shutdown");
const bigSum = (amounts: readonly bigint[]): bigint => amounts.reduce((sum, each) => sum + each, 0n);
const least = (...amounts: bigint[]): bigint => amounts.sort((a, b) => Number(a - b))[0] as bigint;
const withUid = (server: GameServer): GameServer => ({
  ...server,
  metadata: { ...server.metadata, uid: server.metadata.name },
});
/** True if the event's server is Allocated, and was not after its previous event. */
const startsMatch = <T extends { name: string; state: string }>(events: readonly T[], at: number): boolean =>
  events[at]?.state === "Allocated" &&
  events.slice(0, at).findLast((each) => each.name === events[at]?.name)?.state !== "Allocated";

describe("the allocator", () => {
  const request = fc.record({ name, ends: fc.boolean() });
  /** An end without a request is ignored. */
  const openOf = (events: readonly { name: string; ends: boolean }[], wanted: string): number =>
    events.filter((each) => each.name === wanted).reduce((open, { ends }) => Math.max(0, open + (ends ? -1 : 1)), 0);
  const opener = (open: (name: string) => () => void) => {
    const closers = new Map<string, (() => void)[]>();
    return ({ name, ends }: { name: string; ends: boolean }): void =>
      void (ends ? closers.get(name)?.shift()?.() : closers.getOrInsert(name, []).push(open(name)));
  };

  test("calls in progress", () =>
    expectSummaryEqualsRecomputation({
      event: request,
      start: () => {
        const tally = new Tally<string>();
        const apply = opener((key) => tally.add(key));
        return (event) => {
          apply(event);
          return [tally.total, ...NAMES.map((key) => tally.of(key))];
        };
      },
      recompute: (events) => [sumOf(NAMES, (key) => openOf(events, key)), ...NAMES.map((key) => openOf(events, key))],
    }));

  test("waiting requests", () =>
    expectSummaryEqualsRecomputation({
      event: request,
      start: () => {
        const groups = new RequestGroups();
        const apply = opener((exclusiveKey) => groups.add({ exclusiveKey }));
        return (event) => {
          apply(event);
          return Object.fromEntries(groups.list().map(({ exclusiveKey, count }) => [exclusiveKey, count]));
        };
      },
      recompute: (events) => Object.fromEntries(NAMES.map((key) => [key, openOf(events, key) || undefined])),
    }));

  test("whether another fleet is active", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({ name, waitMs: fc.constantFrom(0, 1, 2500, 4999) }),
      start: () => {
        const fleets = new RecentFleets();
        let now = 0;
        return ({ name, waitMs }) => {
          now += waitMs;
          fleets.called(name, now);
          return NAMES.map((fleet) => fleets.hasOtherThan(fleet, now + 1));
        };
      },
      recompute: (events) => {
        const now = sumOf(events, ({ waitMs }) => waitMs) + 1;
        return NAMES.map((fleet) => timed(events).some(({ name, at }) => name !== fleet && now - at < 5000));
      },
    }));

  const waitMs = fc.constantFrom(0, 1, 29_999, 30_000, 150_000);
  /** An event counts for five minutes after the end of its half minute. */
  const isRecent = (at: number, now: number): boolean => now < at - (at % 30_000) + 330_000;

  test("the requests of the last minutes", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({ name, outcome: fc.constantFrom("Served", "NoRoom"), retried: fc.boolean(), waitMs }),
      start: () => {
        const counts = new RequestCounts();
        let now = 0;
        return ({ name, waitMs, ...kind }) => {
          now += waitMs;
          counts.add({ fleet: name, ...kind }, now);
          counts.expire(now);
          const merged = new RequestCounts();
          for (const _ of [1, 2]) merged.merge(counts, "default");
          const rows = merged.list().map((each) => [[each.fleet, each.outcome, each.retried], countOf(each, now) / 2]);
          return Object.fromEntries(rows);
        };
      },
      recompute: (events) => {
        const now = sumOf(events, ({ waitMs }) => waitMs);
        const recent = timed(events).filter(({ at }) => isRecent(at, now));
        const groups = Map.groupBy(recent, ({ name, outcome, retried }) => String([name, outcome, retried]));
        return Object.fromEntries(groups.entries().map(([key, { length }]) => [key, length]));
      },
    }));

  test("the matches of the last minutes", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({ name, state, waitMs }),
      start: () => {
        let now = 0;
        const matches = new RecentMatches({ ...systemClock, now: () => now });
        return ({ name, state, waitMs }) => {
          now += waitMs;
          const labels = (set: string) => ({ "agones.dev/fleet": "arena", "agones.dev/gameserverset": set });
          matches.observe(withUid(serverOf(name, { state }, labels(name === "a" ? "new" : "old"))));
          return state === "Shutdown" ? matches.failed(serverOf(name, {}, labels("new"))) : undefined;
        };
      },
      recompute: (events, last) => {
        if (last.state !== "Shutdown") return undefined;
        const now = sumOf(events, ({ waitMs }) => waitMs);
        const failed = sumOf(timed(events), ({ state, at }) => state === "Shutdown" && isRecent(at, now));
        const all = timed(events);
        const totalOf = (own: typeof all): number => {
          const wasAllocated = (each: (typeof own)[number]) =>
            latestOf(own.slice(0, own.indexOf(each))).some(
              ({ name, state }) => name === each.name && state === "Allocated",
            );
          const ended = sumOf(
            own,
            (each) => each.state !== "Allocated" && wasAllocated(each) && isRecent(each.at, now),
          );
          return sumOf(latestOf(own), ({ state }) => state === "Allocated") + Math.max(failed, ended);
        };
        return { failed, total: totalOf(all), set: { failed, total: totalOf(all.filter(({ name }) => name === "a")) } };
      },
    }));
});

describe("the controllers", () => {
  test("exact sums", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({ name, amount: fc.constantFrom(-2, -1, 0, 1, 2, INT64_MAX, -INT64_MAX) }),
      start: () => {
        const sums = new Sums();
        return ({ name, amount }) => {
          sums.add(name, amount);
          return { all: NAMES.map((key) => sums.of(key)), keys: [...sums.keys()].sort(), size: sums.size };
        };
      },
      recompute: (events) => {
        const all = NAMES.map((key) =>
          Number(bigSum(events.map(({ name, amount }) => (name === key ? BigInt(amount) : 0n)))),
        );
        const keys = NAMES.filter((_, at) => all[at] !== 0);
        return { all, keys, size: keys.length };
      },
    }));

  test("the status of sets and of their fleet", () => {
    const amount = fc.constantFrom(0n, 1n, 3n, INT64_MAX);
    const fill = fc.record({ count: amount, capacity: amount });
    const gates = featureGates({ PlayerTracking: true });
    const owner = { spec: { template: { spec: { counters: { rooms: {} }, lists: { seats: {} } } } } };
    return expectSummaryEqualsRecomputation({
      event: fc.record({ name, state, rooms: fill, players: fill, seats: fc.subarray(["x", "y", "z"]) }),
      start: () => {
        // The server "a" has a set of its own. The others' set keeps running totals.
        const [servers, totals] = [new Map<string, GameServer>(), emptyTotals()];
        return ({ name, state, rooms, players, seats }) => {
          const lists = { seats: { values: seats, capacity: 2n } };
          const [old, server] = [servers.get(name), serverOf(name, { state, players, counters: { rooms }, lists })];
          servers.set(name, server);
          if (name !== "a" && old && old.status?.state !== "Shutdown") addToTotals(totals, old, -1);
          if (name !== "a" && state !== "Shutdown") addToTotals(totals, server, 1);
          const own = [...servers.values()].filter(({ metadata }) => metadata.name === "a");
          const statuses = [
            decideSetStatus(owner as never, own, gates),
            decideSetStatus(owner as never, [], gates, totals),
          ];
          return decideFleetStatus(
            owner as unknown as Fleet,
            statuses.map((status) => ({ status }) as never),
            gates,
          );
        };
      },
      recompute: (events) => {
        const living = latestOf(events).filter(({ state }) => state !== "Shutdown");
        type Living = (typeof living)[number];
        const having = (...states: string[]): Living[] => living.filter(({ state }) => states.includes(state));
        const total = (servers: readonly Living[], of: (server: Living) => bigint): bigint => {
          return least(bigSum(servers.map(of)), INT64_MAX);
        };
        // A server that is over its capacity counts as full.
        const aggregate = (count: (server: Living) => bigint, capacity: (server: Living) => bigint) => {
          const limit = (server: Living): bigint => -least(-count(server), -capacity(server));
          const [allocatedCount, allocatedCapacity] = [count, limit].map((of) => total(having("Allocated"), of));
          return { count: total(living, count), capacity: total(living, limit), allocatedCount, allocatedCapacity };
        };
        const active = having("Ready", "Reserved", "Allocated");
        return {
          replicas: living.length,
          readyReplicas: having("Ready").length,
          reservedReplicas: having("Reserved").length,
          allocatedReplicas: having("Allocated").length,
          counters: {
            rooms: aggregate(
              ({ rooms }) => rooms.count,
              ({ rooms }) => rooms.capacity,
            ),
          },
          lists: {
            seats: aggregate(
              ({ seats }) => BigInt(seats.length),
              () => 2n,
            ),
          },
          players: {
            count: total(active, ({ players }) => players.count),
            capacity: total(active, ({ players }) => players.capacity),
          },
        };
      },
    });
  });

  test("a fleet's number of allocations", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({ name, state }),
      start: () => {
        let update = (_server: GameServer, _old: GameServer | undefined): void => {};
        const addHandler = (handler: { update: typeof update }): void => {
          update = handler.update;
        };
        const informers = { gameServers: { synced: true, addHandler }, fleets: { addHandler() {} } };
        const totals = new AllocationTotals(informers as never, () => {});
        const servers = new Map<string, GameServer>();
        let allocations = 7n;
        return ({ name, state }) => {
          const server = serverOf(name, { state });
          update(server, servers.get(name));
          servers.set(name, server);
          allocations = totals.totalOf({
            metadata: { namespace: "default", name: "arena" },
            status: { allocations },
          } as Fleet);
          return Number(allocations);
        };
      },
      recompute: (events) => 7 + sumOf([...events.keys()], (at) => startsMatch(events, at)),
    }));

  test("the uptimes of a revision's servers", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({
        name,
        isReady: fc.option(fc.boolean(), { nil: undefined }),
        ageMs: fc.nat(5),
        waitMs: fc.nat(2),
        limitMs: fc.constantFrom(3, 3, 3, 6),
      }),
      start: () => {
        const uptimes = new Uptimes();
        let now = 0;
        return ({ name, isReady, ageMs, waitMs, limitMs }) => {
          now += waitMs;
          if (isReady === undefined) uptimes.delete(name);
          else uptimes.set(name, { since: now - ageMs, isReady });
          const listed = uptimes.read(now, limitMs);
          return listed
            .flatMap(({ ms, ready, busy }) => [...Array(ready).fill(`${ms} true`), ...Array(busy).fill(`${ms} false`)])
            .sort();
        };
      },
      recompute: (events, { limitMs }) => {
        const now = sumOf(events, ({ waitMs }) => waitMs);
        const up = latestOf(timed(events)).filter(({ isReady }) => isReady !== undefined);
        return up.map(({ at, ageMs, isReady }) => `${Math.min(limitMs, now - at + ageMs)} ${isReady}`).sort();
      },
    }));

  test("a node's failed starts in a row", () => {
    const nodeOf = (start: number): string => (start % 3 === 0 ? "x" : "y");
    const starts = [...Array(9).keys()];
    const serverAt = (start: number): GameServer => serverOf(`s-${start}`, { nodeName: nodeOf(start) });
    return expectSummaryEqualsRecomputation({
      event: fc.constantFrom(...starts),
      start: () => {
        const streaks = new FailureStreaks();
        for (const start of starts) streaks.onScheduled(serverAt(start), start);
        return (start) => streaks.onFailed(serverAt(start), 100);
      },
      recompute: (failed, last) => {
        const onNode = starts.filter((start) => nodeOf(start) === nodeOf(last));
        const streaks = onNode.map((start) => (failed.includes(start) ? start : " ")).join("");
        return streaks.split(" ").find((streak) => streak.includes(String(last)))?.length;
      },
    });
  });
});

describe("the scheduler", () => {
  test("a node's preference", () => {
    const node = { metadata: { name: "n", labels: { a: "yes", b: "yes" } } };
    return expectSummaryEqualsRecomputation({
      event: fc.record({ name, weight: fc.integer({ min: 1, max: 100 }) }),
      start: () => {
        const terms: object[] = [];
        return ({ name, weight }) => {
          terms.push({ weight, preference: { matchExpressions: [{ key: name, operator: "Exists" }] } });
          const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: terms } };
          return nodePreference({ spec: { affinity } } as never, node as never);
        };
      },
      recompute: (events) => sumOf(events, ({ name, weight }) => name !== "c" && weight),
    });
  });

  test("a Pod's requests", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({
        role: fc.constantFrom("game", "init", "sidecar"),
        cpu: fc.nat(9),
        field: fc.constantFrom("limits", "requests"),
      }),
      start: () => {
        const spec = { containers: [] as object[], initContainers: [] as object[] };
        return ({ role, cpu, field }) => {
          const container = {
            resources: { [field]: { cpu: `${cpu}m` } },
            ...(role === "sidecar" && { restartPolicy: "Always" }),
          };
          (role === "game" ? spec.containers : spec.initContainers).push(container);
          return Number(requestsOf({ spec } as never, false).get("cpu")) / 1e6;
        };
      },
      recompute: (all) => {
        const sidecarsBefore = (end: number): number =>
          sumOf(all.slice(0, end), ({ role, cpu }) => role === "sidecar" && cpu);
        const starting = all.map(({ role, cpu }, at) => (role === "init" ? cpu + sidecarsBefore(at) : 0));
        return Math.max(
          sumOf(all, ({ role, cpu }) => role !== "init" && cpu),
          ...starting,
        );
      },
    }));
});

test("a game's merged counter calls", () => {
  const stored = { count: 3n, capacity: 6n };
  const optional = fc.option(fc.bigInt({ min: -1n, max: 8n }), { nil: undefined, freq: 2 });
  return expectSummaryEqualsRecomputation({
    event: fc.record({ capacity: optional, count: optional, countDiff: fc.bigInt({ min: -4n, max: 4n }) }),
    start: () => {
      let pending: CounterChange = { type: "counter", key: "rooms", diff: 0n };
      return (call) => {
        const server = serverOf("a", { counters: { rooms: applyToCounter(stored, pending) } });
        const decision = decideCounter(server, { name: "rooms", ...call });
        if ("change" in decision) pending = mergeCounterChanges(pending, decision.change);
        return applyToCounter(stored, pending);
      };
    },
    // A call that asks for a count out of range changes nothing, and a lower capacity cuts the count.
    recompute: (calls) =>
      calls.reduce((counter, { capacity = counter.capacity, count, countDiff }) => {
        const result = (count ?? counter.count) + countDiff;
        const asked = [count ?? 0n, countDiff === 0n ? 0n : result];
        if (asked.some((each) => each < 0n || each > capacity)) return counter;
        return { count: least(result, capacity), capacity };
      }, stored),
  });
});

describe("reports", () => {
  test("the dashboard's allocations in a minute", () =>
    expectSummaryEqualsRecomputation({
      event: fc.record({ name, state, waitMs: fc.constantFrom(3000, 30_000) }),
      start: () => {
        const [history, servers] = [new History(), new Map<string, GameServer>()];
        let now = 0;
        return ({ name, state, waitMs }) => {
          now += waitMs;
          const server = serverOf(name, { state }, { "agones.dev/fleet": name === "c" ? "duel" : "arena" });
          history.observe(server, servers.get(name));
          history.sample(now, [...servers.set(name, server).values()]);
          return history.series((fleet) => fleet === "default/arena").at(-1)?.perMinute;
        };
      },
      recompute: (events) => {
        const now = sumOf(events, ({ waitMs }) => waitMs);
        return timed(events).filter(
          ({ name, at }, index) => name !== "c" && now - at < 60_000 && startsMatch(events, index),
        ).length;
      },
    }));

  test("the verdict of stadion check", () => {
    const options = { commandPrefix: "", kubectlPrefix: "", namespace: "", clock: systemClock, onFinding() {} };
    const [skipped, other, third, ...rest] = new Results({ ...options, skipped: [] })
      .report()
      .checks.map(({ name }) => name);
    const checks = [skipped, other, third] as (typeof rest)[number][];
    return expectSummaryEqualsRecomputation({
      event: fc.record({
        check: fc.constantFrom(...checks),
        result: fc.constantFrom("pass", "pass", "pass", "pass", "cannotCheck", "fail"),
        ms: fc.nat(200),
      }),
      start: () => {
        const results = new Results({ ...options, skipped: checks.slice(0, 1) });
        results.pass(...rest);
        return ({ check, result, ms }) => {
          if (result === "pass") results.pass(check);
          else results[result](check, { reason: "Unschedulable", cause: "" });
          results.firstReplyMs.push(ms);
          const report = results.report();
          return [report.result, sumOf(report.checks, ({ failures }) => failures), report.firstReplyMs];
        };
      },
      recompute: (events) => {
        const failures = sumOf(events, ({ result }) => result === "fail");
        const resultsOf = (wanted: string): string =>
          String([...new Set(events.filter(({ check }) => check === wanted).map(({ result }) => result))]);
        const isComplete = checks.slice(1).every((check) => resultsOf(check) === "pass");
        const times = events.map(({ ms }) => ms);
        const median = Math.min(...times.filter((ms) => 2 * sumOf(times, (each) => each <= ms) >= times.length));
        const max = Math.max(...times);
        return [failures > 0 ? "Failed" : isComplete ? "Passed" : "Incomplete", failures, { median, p99: max, max }];
      },
    });
  });

  test("the score of stadion simulate", () => {
    const rounded = (figures: readonly number[]): number[] => figures.map((each) => Math.round(each * 1000));
    return expectSummaryEqualsRecomputation({
      event: fc.record({
        waitMs: fc.constantFrom(500, 1000, 90_000, 3_600_000),
        matches: fc.nat(8),
        ready: fc.nat(3),
        starting: fc.nat(3),
        waited: fc.option(fc.nat(10)),
      }),
      runs: 20,
      start: () => {
        const score = new Score(0, 10);
        let now = 0;
        return ({ waitMs, matches, ready, starting, waited }) => {
          score.requests++;
          if (waited === null) score.missed(now);
          else score.served(waited);
          const fleet = {
            slots: 2,
            matches: 2 * matches,
            allocated: matches,
            freeSlots: 2 * ready,
            ready,
            starting,
            nodes: 2,
          };
          score.elapsed(now, waitMs / 1000, fleet as never);
          now += waitMs;
          const result = score.result();
          const hours = [
            result.hours,
            result.idleServerHours,
            result.startingServerHours,
            result.serverHours,
            result.nodeHours,
          ];
          const { mean, max } = result.waitSeconds;
          return rounded([
            ...hours.map((each) => each * 3600),
            result.peakServers,
            result.missPercent,
            result.waited,
            mean,
            max,
          ]);
        };
      },
      recompute: (events) => {
        type Event = (typeof events)[number];
        const servers = ({ matches, ready, starting }: Event): number => matches + ready + starting;
        const amounts: ((event: Event) => number)[] = [
          () => 1,
          ({ ready }) => ready,
          ({ starting }) => starting,
          servers,
          () => 2,
        ];
        const waits = events.flatMap(({ waited }) => waited ?? []);
        return rounded([
          ...amounts.map((amount) => sumOf(events, (event) => (amount(event) * event.waitMs) / 1000)),
          Math.max(...events.map(servers)),
          (100 * (events.length - waits.length)) / events.length,
          sumOf(waits, (wait) => wait > 0),
          sumOf(waits, Number) / (waits.length || 1),
          Math.max(0, ...waits),
        ]);
      },
    });
  });
});
