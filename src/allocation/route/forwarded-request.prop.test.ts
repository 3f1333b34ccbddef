/** A forwarded request means the same to every receiver. One that lacks a field may find fewer servers, but never a wrong one. */
import { type DescMessage, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type ReflectList, type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { SOURCE_PIN } from "#api/allocation/coordination.ts";
import { convertSelectors, defaultAllocation } from "#api/allocation/defaults.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { type AllocationRequest, AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { seatsMatcher } from "#rules/allocation/hold-seats.ts";
import { selectorMatcher } from "#rules/allocation/selectors.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { FakeEndpoint } from "#tests/controller-harness/fake-clusters.ts";
import { cases } from "#tests/random-cases.ts";
import { arrivingNow, newCall, seatingCallOf } from "../call.ts";
import { requestHash } from "../keys/request-hash.ts";
import { followingOf, forwardedAgeMs, hasForwardedAlternative, isForwarded } from "../protocol/forwarded-request.ts";
import { fromRequest, toRequest } from "../protocol/request.ts";
import type { Visit } from "./cluster.ts";
import { DEFAULT_REMOTE_TIMEOUTS } from "./decide-time.ts";
import { EndpointHealth } from "./endpoint-health.ts";
import { RemoteCall } from "./remote-call.ts";

const gates = featureGates({ PlayerAllocationFilter: true });
const RUNS = cases(200);

/** A record whose fields are each present about once in `odds` times. */
const some = (odds: number, fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc
    .tuple(fc.record(fields), fc.array(fc.nat(odds - 1), { minLength: 20, maxLength: 20 }))
    .map(([all, dice]) => Object.fromEntries(Object.entries(all).filter((_, at) => dice[at] === odds - 1)));
const of = fc.constantFrom;
const PLAYERS = ["ana", "ben", "cy"];
const names = fc.array(of(...PLAYERS), { minLength: 1, maxLength: 3 });
const amount = fc.bigInt(0n, 4n);
const labels = fc.record({ mode: of("duel", "team") });
const room = { minAvailable: of(1n, 3n, 4n), maxAvailable: of(0n, 2n, 4n) };
const byList = (each: fc.Arbitrary<unknown>) =>
  fc.oneof(fc.record({ players: each }), fc.record({ players: each, guests: each }, { requiredKeys: [] }));

const selector = fc
  .tuple(
    of({}, { gameServerState: "Ready" }, { gameServerState: "Allocated" }, { gameServerState: "Allocated" }),
    some(5, {
      matchLabels: labels,
      matchExpressions: fc.tuple(
        fc.oneof(
          fc.record({ key: of("mode"), operator: of("In", "NotIn"), values: of(["duel"], ["team", "duel"]) }),
          fc.record({ key: of("mode"), operator: of("Exists", "DoesNotExist") }),
        ),
      ),
      players: of({ minAvailable: 1n, maxAvailable: 4n }),
      counters: fc.record({ rooms: some(2, { minCount: of(1n), maxCount: of(1n, 3n), ...room }) }),
    }),
    byList(some(2, { containsValue: of("", "ana"), ...room })),
  )
  .map(([state, conditions, lists]) => ({ ...state, ...conditions, lists }));

const specs = fc
  .tuple(
    fc.oneof(
      fc.record({ selectors: fc.array(selector, { minLength: 1, maxLength: 3 }) }),
      fc.record({ preferred: fc.array(selector, { maxLength: 2 }), required: selector }),
    ),
    some(2, {
      scheduling: of("Packed", "Distributed"),
      priorities: fc.array(
        fc.record({ type: of("Counter", "List"), key: of("rooms", "players"), order: of("Ascending", "Descending") }),
        { maxLength: 2 },
      ),
      metadata: some(2, { labels, annotations: labels }),
      counters: fc.record({
        rooms: fc.oneof(fc.record({ action: of("Increment", "Decrement"), amount }), fc.record({ capacity: amount })),
      }),
      idempotencyKey: of("key"),
      explain: of(true),
      waitSeconds: of(5),
      claimTimeoutSeconds: of(60),
      loadSeconds: of(20),
    }),
    some(7, {
      confirm: of(true),
      exclusiveKey: of("world"),
      excludeServers: of(["lost"]),
      parameters: of({ MAP: "a" }),
    }),
    byList(
      fc
        .tuple(
          names,
          of({}, { holdSeconds: 30 }, { holdSeconds: 30 }),
          some(4, { capacity: amount, deleteValues: names }),
        )
        .map(([addValues, hold, more]) => ({ addValues, ...hold, ...more })),
    ),
  )
  .map(([selectors, common, rare, lists]) => ({ ...selectors, ...common, ...rare, lists }) as GameServerAllocationSpec);

const visits = fc.record({
  ageMs: of(0, 1500),
  hasAlternative: fc.boolean(),
  pinId: of(undefined, "pin"),
  nonce: of(undefined, "nonce"),
  following: of(
    {},
    { followsMatch: true, nonce: "", generation: 0 },
    { followsMatch: true, nonce: "n", generation: 2 },
  ),
});
type VisitPlan = typeof visits extends fc.Arbitrary<infer T> ? T : never;

/** Ready servers are empty. The running ones have from no room to room for every party. */
const SERVERS = ["duel", "team"].flatMap((mode) =>
  [2n, 4n].flatMap((capacity) =>
    [undefined, [], ["ana"], ["zoe"], ["ana", "ben"]].map((values) => {
      const lists = { players: { capacity, values }, guests: { capacity: 3n, values: values?.slice(1) } };
      const status = { lists, counters: { rooms: { count: capacity / 2n, capacity } } };
      return serverOf(
        `${mode} ${capacity} [${values}]`,
        { state: values ? "Allocated" : "Ready", ...status },
        { mode },
      );
    }),
  ),
);

const errorsOf = (request: GameServerAllocation) => validateAllocation(defaultAllocation(request, gates), gates);

function accepted(request: GameServerAllocation): GameServerAllocation & { spec: GameServerAllocationSpec } {
  expect(errorsOf(request)).toEqual([]);
  const { spec = {}, ...rest } = convertSelectors(defaultAllocation(request, gates));
  return { ...rest, spec };
}

/** The requests that the first cluster accepts. */
const requests = specs
  .map((spec) => {
    const multiClusterSetting = { enabled: true, policySelector: { matchLabels: { region: "eu" } } };
    return { ...requestOf(), metadata: { namespace: "hub" }, spec: { ...spec, multiClusterSetting } };
  })
  .filter((request) => errorsOf(request).length === 0);

async function forward(request: GameServerAllocation, { ageMs, nonce, following, ...plan }: VisitPlan) {
  const clock = new FakeClock();
  const caller = { hint: { id: "call", next: undefined, followsOverload: false, nonce } };
  const call = newCall(request, { timing: arrivingNow(clock), signal: new AbortController().signal, caller }, clock);
  const visit = {
    ...call,
    ...plan,
    ...following,
    firstArrived: call.arrived - ageMs,
    fallbackKey: "fallback",
  } as Visit;
  const endpoint = new FakeEndpoint("far", clock);
  const health = new EndpointHealth({ clock, slowMs: 1000, onDown: () => {}, test: () => Promise.reject() });
  await new RemoteCall(request, visit, DEFAULT_REMOTE_TIMEOUTS, clock).send([{ endpoint, health }], "games");
  return { sent: endpoint.calls[0]?.request as AllocationRequest, visit };
}

type Knows = (message: DescMessage, field: number) => boolean;

/** Passes a message over the wire to a receiver that knows only some of the fields. */
function receive(sent: AllocationRequest, knows: Knows = () => true) {
  const forget = (message: ReflectMessage): void => {
    for (const field of message.fields) {
      if (!knows(message.desc, field.number)) message.clear(field);
      else if (field.fieldKind === "message" && message.isSet(field)) forget(message.get(field));
      else if (field.message && (field.fieldKind === "list" || field.fieldKind === "map"))
        for (const each of (message.get(field) as ReflectList).values()) forget(each as ReflectMessage);
    }
  };
  const request = fromBinary(AllocationRequestSchema, toBinary(AllocationRequestSchema, sent));
  forget(reflect(AllocationRequestSchema, request));
  return accepted(fromRequest(request, gates));
}

/** Drops what only spells a default. A zero differs from no value only in an action. */
function plain(value: unknown, name = ""): unknown {
  if (typeof value !== "object") return value || (name === "capacity" || name === "amount" ? value : undefined);
  if (Array.isArray(value)) return value.length > 0 ? value.map((each) => plain(each)) : undefined;
  const entries = Object.entries(value ?? {}).map(([key, each]) => [key, plain(each, key)]);
  // A selector that names a counter or a list requires it, even without a condition.
  const kept = entries.filter(([, each]) => each !== undefined || name === "lists" || name === "counters");
  return kept.length > 0 ? Object.fromEntries(kept.map(([key, each]) => [key, each ?? {}])) : undefined;
}

const meaningOf = ({ multiClusterSetting: _, required: _r, preferred: _p, ...spec }: GameServerAllocationSpec) =>
  plain(spec);

test("Stadion gets the request and the facts of its call, directly and through its processor", async () => {
  await fc.assert(
    fc.property(requests, visits, async (asked, plan) => {
      const request = accepted(asked);
      const { sent, visit } = await forward(request, plan);
      const direct = receive(sent);
      for (const { metadata, spec } of [direct, receive(toRequest(direct))]) {
        // A confirmation selects no server, so its selectors mean nothing.
        const selectors = spec.confirm ? spec.selectors : request.spec.selectors;
        expect(meaningOf(spec)).toEqual(meaningOf({ idempotencyKey: visit.fallbackKey, ...request.spec, selectors }));
        if (!spec.confirm) expect(requestHash(spec)).toBe(requestHash(request.spec));
        expect([metadata.namespace, spec.multiClusterSetting?.enabled, isForwarded(spec)]).toEqual([
          "games",
          false,
          true,
        ]);
        expect({
          ageMs: forwardedAgeMs(spec),
          hasAlternative: hasForwardedAlternative(spec),
          pinId: spec.multiClusterSetting?.policySelector?.matchLabels?.[SOURCE_PIN],
          nonce: plan.nonce,
          following: followingOf(spec),
        }).toEqual(plan);
        expect(seatingCallOf(spec, undefined)).toBe(seatingCallOf(request.spec, visit.caller.hint));
      }
    }),
    { numRuns: RUNS },
  );
});

const { field: FIELD } = AllocationRequestSchema;
const isOfAgones: Knows = (_, field) => field <= 1000;
const without =
  (knows: Knows, ...fields: (keyof typeof FIELD)[]): Knows =>
  (message, field) =>
    knows(message, field) &&
    !(message === AllocationRequestSchema && fields.some((name) => FIELD[name].number === field));

const RECEIVERS: Readonly<Record<string, Knows>> = {
  Agones: isOfAgones,
  "Agones with only the deprecated fields": without(isOfAgones, "gameServerSelectors", "metadata"),
  "an earlier Stadion": without(() => true, "parameters", "loadSeconds", "excludeServers"),
};

/** The servers that each selector can take. */
function candidatesOf(spec: GameServerAllocationSpec, keeps: (server: GameServer) => boolean = () => true) {
  const open = SERVERS.filter(seatsMatcher(spec) ?? (() => true)).filter(keeps);
  return (spec.selectors ?? []).map((each) => open.filter(selectorMatcher(each, gates)));
}

const namesOf = (candidates: GameServer[][]) => candidates.map((each) => each.map(({ metadata }) => metadata.name));

/** Without `holdSeconds`, a selector can only count a running server's free places. It knows neither whose they are, nor a new capacity. */
const mayMiss = ({ status }: GameServer, wanted: GameServerAllocationSpec, received: GameServerAllocationSpec) =>
  status?.state === "Allocated" &&
  Object.entries(wanted.lists ?? {}).some(([list, { holdSeconds, capacity, addValues = [], deleteValues = [] }]) => {
    const isListed = [...addValues, ...deleteValues].some((value) => status.lists?.[list]?.values?.includes(value));
    return holdSeconds !== received.lists?.[list]?.holdSeconds && (isListed || capacity !== undefined);
  });

const effectsOf = ({ scheduling, priorities, metadata, counters, lists = {} }: GameServerAllocationSpec) => {
  const actions = Object.entries(lists).map(([name, { holdSeconds: _, ...action }]) => [name, action]);
  return plain({ scheduling, priorities, metadata, counters, lists: Object.fromEntries(actions) });
};

test("a receiver that lacks fields accepts the request, has the same effects, and takes no wrong server", async () => {
  await fc.assert(
    fc.property(requests, visits, async (asked, plan) => {
      const request = accepted(asked);
      const wanted = request.spec;
      const { sent } = await forward(request, plan);
      for (const [name, knows] of Object.entries(RECEIVERS)) {
        const { metadata, spec } = receive(sent, knows);
        expect([metadata.namespace, spec.multiClusterSetting?.enabled], name).toEqual(["games", false]);
        expect(effectsOf(spec), name).toEqual(effectsOf(wanted));

        const lacks = (field: keyof GameServerAllocationSpec) => wanted[field] !== undefined && !spec[field];
        const found = candidatesOf(spec);
        if (wanted.confirm || lacks("exclusiveKey") || lacks("parameters")) {
          expect(namesOf(found).flat(), name).toEqual([]);
          continue;
        }
        const allowed = candidatesOf(wanted, ({ status }) => status?.state === "Ready" || !lacks("excludeServers"));
        const expected = allowed.map((servers, at) =>
          servers.filter((server) => found[at]?.includes(server) || !mayMiss(server, wanted, spec)),
        );
        expect(namesOf(found), name).toEqual(namesOf(expected));
      }
    }),
    { numRuns: RUNS },
  );
});
