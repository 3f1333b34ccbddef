import { expect, test } from "vitest";
import { failure, noServer, overloaded } from "../failure.ts";
import { allocated, type Failed, failed, type Outcome, refused } from "../outcome.ts";
import { decideResponse, decideVisit, type RequestFacts, type VisitFacts } from "./request-outcome.ts";

const EMPTY = refused(noServer("UnAllocated"));
const BUSY = refused(overloaded("requests"));
const DOWN = refused(failure("Unavailable", "no connection"));
const REUSED = refused(failure("AlreadyExists", "the key belongs to another request"));
const LOST = failed(failure("DeadlineExceeded", "timed out"), true);

const VISIT: VisitFacts = {
  hasKey: false,
  dryRun: false,
  isOutOfTurn: false,
  hasWaited: false,
  isAborted: false,
  hasMatch: false,
};
const MOVES_ON = { result: "Failed", stops: false, releasesPin: true, replacesOutcome: true, isInDoubt: false };
const STAYS = { stops: true, releasesPin: false };

test.each<[string, Failed, Partial<VisitFacts>, object]>([
  ["no server", EMPTY, { hasKey: true, isOutOfTurn: true }, { result: "NoServer" }],
  ["an overload", BUSY, { hasKey: true }, { result: "Overloaded" }],
  ["contention", refused(noServer("Contention")), {}, { result: "Overloaded" }],
  ["an outage", DOWN, { hasKey: true }, {}],
  ["an outage out of turn", DOWN, { isOutOfTurn: true }, { replacesOutcome: false }],
  ["an outage during a wait", DOWN, { isOutOfTurn: true, hasWaited: true }, {}],
  ["the caller has left", DOWN, { isAborted: true }, { stops: true }],
  ["a lost response without a key", LOST, {}, { isInDoubt: true }],
  ["a lost response out of turn", LOST, { isOutOfTurn: true }, { isInDoubt: true, replacesOutcome: false }],
  ["a lost response with a key", LOST, { hasKey: true, isOutOfTurn: true }, { ...STAYS, isInDoubt: true }],
  ["a lost response to a dry run", LOST, { dryRun: true }, {}],
  ["a reused key", REUSED, { hasKey: true }, STAYS],
])("a visit after %s", (_, outcome, facts, decision) => {
  expect(decideVisit(outcome, { ...VISIT, ...facts })).toEqual({ ...MOVES_ON, ...decision });
});

const respond = (outcome: Outcome | undefined, facts: Partial<RequestFacts>): Outcome =>
  decideResponse(outcome, {
    spec: { selectors: [{ gameServerState: "Allocated" }] },
    tried: [],
    explains: false,
    isInDoubt: false,
    pinnedCluster: undefined,
    hasWaitLeft: false,
    isLate: false,
    isClient: false,
    silentHome: () => undefined,
    outage: () => undefined,
    ...facts,
  });

test.each<[string, Failed | undefined, Partial<RequestFacts>, Outcome["type"]]>([
  ["no cluster was tried", undefined, {}, "refused"],
  ["every cluster refused", EMPTY, {}, "refused"],
  ["an earlier cluster left a doubt", EMPTY, { isInDoubt: true }, "unknown"],
  ["the key is still pinned", DOWN, { pinnedCluster: "eu" }, "unknown"],
  ["the pinned key is another request's", REUSED, { pinnedCluster: "eu" }, "refused"],
  ["the key is another request's, after a doubt", REUSED, { isInDoubt: true }, "unknown"],
])("a request is refused only if it took no server: %s", (_, outcome, facts, type) => {
  expect(respond(outcome, facts).type).toBe(type);
});

const silentHome = () => "eu";
const outage = () => ({ cluster: "eu", cause: "timed out" });

test.each<[string, Failed, Partial<RequestFacts>, object]>([
  ["a returning player's silent cluster", EMPTY, { silentHome }, { info: { reason: "UNAVAILABLE" } }],
  ["no silent cluster for a new match", EMPTY, { silentHome, spec: { selectors: [{}] } }, EMPTY.failure],
  ["the cluster that is down", DOWN, { outage }, { message: 'no connection; cluster "eu" is down: timed out' }],
  ["an outage's cause once", LOST, { outage }, { message: 'timed out; cluster "eu" is down' }],
  ["the pinned cluster", LOST, { pinnedCluster: "us" }, { message: expect.stringContaining('in cluster "us"') }],
  ["no note after Agones' text", EMPTY, { pinnedCluster: "us", outage }, { message: EMPTY.failure.message }],
  ["a timeout at the deadline", LOST, { isLate: true }, { status: { reason: "Timeout" } }],
])("a failure reports %s", (_, outcome, facts, failure) => {
  expect(respond(outcome, facts)).toMatchObject({ failure });
});

test("a server is returned with its region, whatever happened before", () => {
  const tried = [{ explanation: { cluster: "eu", region: "europe", result: "Allocated" } }] as const;
  const outcome = respond(allocated({ metadata: {} }) as Outcome, { tried, isInDoubt: true });
  expect(outcome).toMatchObject({ type: "allocated", response: { status: { region: "europe" } } });
});
