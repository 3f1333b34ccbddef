import { expect, test } from "vitest";
import type { Reason } from "#api/allocation/error-info.ts";
import { decideBlocker, decideProbes, type Known, type PlaceError } from "./decide-replies.ts";
import {
  type Answers,
  decideConfirm,
  decideConfirmDoubts,
  decideEnd,
  decideEndDoubts,
  type Verdict,
} from "./decide-verdicts.ts";

const NO_NAME = { namespace: "default", fleet: "", matchId: "", world: "", gameServerName: "", matchUid: "" };
const REQUESTS = {
  "an ID": { ...NO_NAME, matchId: "m" },
  "a server": { ...NO_NAME, gameServerName: "a", matchUid: "a/1" },
  "a world": { ...NO_NAME, world: "castle" },
};

const reply = (result: string, endReason = "", generation = 0) => ({ result, endReason, generation });
/** `cached` is the state of the match in that place's cache, if the place tells it. */
const error = (reason: Reason, cached?: string, isUnsupported = false) => ({ reason, cached, isUnsupported });
type Reply = ReturnType<typeof reply>;
type Failure = PlaceError & { readonly cached: string | undefined };

const REPLIES = {
  confirmed: reply("Confirmed"),
  ended: reply("Ended"),
  "ended a replacement": reply("Ended", "", 2),
  completed: reply("AlreadyEnded", "Completed"),
  crashed: reply("AlreadyEnded", "Crashed"),
  "not found": reply("NotFound"),
};
const ERRORS = {
  down: error("UNAVAILABLE"),
  busy: error("OVERLOADED"),
  "down, runs it": error("UNAVAILABLE", "Running"),
  gone: error("SERVER_ENDED"),
  shared: error("SERVER_SHARED"),
  invalid: error("INVALID_REQUEST"),
  forbids: error("BAD_POLICY"),
  "forbids, runs it": error("BAD_POLICY", "Running"),
  "forbids, lacks it": error("BAD_POLICY", "Ended"),
  Agones: error("BAD_POLICY", undefined, true),
};
type Name = keyof typeof REPLIES | keyof typeof ERRORS;
/** The request, what each place says, what the caller gets, and the places that it is told are unreachable. */
type Row = [keyof typeof REQUESTS, Name[], Name | "MATCH_NOT_FOUND", Name[]?];

const pick = <T>(from: Record<string, T>, names: readonly Name[]): T[] => names.flatMap((name) => from[name] ?? []);
const answersOf = (name: Row[0], places: Name[]): Answers<Reply, Failure> => ({
  request: REQUESTS[name],
  replies: pick(REPLIES, places),
  errors: pick(ERRORS, places),
});
const runsIt = ({ cached }: Failure): boolean => cached === "Running";

function blockerOf({ request }: Answers<Reply, Failure>, doubts: readonly Failure[], known: Known) {
  const probe = (each: Failure) => [each, each.cached ? { state: each.cached, generation: 0 } : undefined] as const;
  return decideBlocker(doubts, new Map(decideProbes(doubts, request).map(probe)), known);
}

function expectVerdict(verdict: Verdict<Reply, Failure>, result: Row[2], unreachable: Name[] = []): void {
  const all: Record<string, unknown> = { ...REPLIES, ...ERRORS };
  expect(verdict.type === "reply" ? verdict.reply : verdict.error).toBe(all[result]);
  expect((verdict.type === "reply" && verdict.unreachable) || []).toEqual(pick(ERRORS, unreachable));
}

test.for<Row>([
  ["an ID", [], "MATCH_NOT_FOUND"],
  ["an ID", ["confirmed", "down", "busy"], "confirmed", ["down", "busy"]],
  ["an ID", ["confirmed", "down, runs it"], "down, runs it"],
  ["an ID", ["confirmed", "gone"], "confirmed"],
  ["an ID", ["confirmed", "invalid"], "invalid"],
  ["an ID", ["confirmed", "Agones"], "confirmed"],
  ["an ID", ["confirmed", "forbids"], "forbids"],
  ["an ID", ["confirmed", "forbids, runs it"], "forbids, runs it"],
  ["an ID", ["confirmed", "forbids, lacks it"], "confirmed"],
  ["an ID", ["gone", "down"], "down"],
  ["an ID", ["Agones", "gone"], "gone"],
  ["an ID", ["Agones"], "Agones"],
  ["a server", ["confirmed", "down", "invalid"], "confirmed"],
  ["a server", ["down", "gone"], "gone"],
  ["a server", ["forbids", "down"], "down"],
  ["a world", ["confirmed", "down"], "confirmed"],
  ["a world", ["gone", "down"], "down"],
])("confirmMatch by %s, with the replies %j, gives %j", ([name, places, result, unreachable]) => {
  const answers = answersOf(name, places);
  const doubts = decideConfirmDoubts(answers, answers.errors.filter(runsIt));
  expectVerdict(decideConfirm(answers, blockerOf(answers, doubts, { type: "nothing" })), result, unreachable);
});

test.for<Row>([
  ["an ID", ["not found"], "not found"],
  ["an ID", ["not found", "down"], "down"],
  ["an ID", ["not found", "Agones"], "Agones"],
  ["an ID", ["not found", "crashed"], "crashed"],
  ["an ID", ["completed", "ended"], "ended"],
  ["an ID", ["ended", "ended a replacement"], "ended a replacement"],
  ["an ID", ["ended", "down", "busy"], "down"],
  ["an ID", ["ended", "down, runs it"], "down, runs it"],
  ["an ID", ["ended", "invalid"], "invalid"],
  ["an ID", ["ended", "Agones"], "ended"],
  ["an ID", ["ended", "forbids"], "ended"],
  ["an ID", ["ended", "forbids, runs it"], "forbids, runs it"],
  ["an ID", ["completed", "down"], "down"],
  ["an ID", ["crashed", "down"], "down"],
  ["an ID", ["crashed", "forbids"], "forbids"],
  ["an ID", ["crashed", "forbids, lacks it"], "crashed"],
  ["an ID", ["ended", "shared"], "shared"],
  ["an ID", ["down", "shared"], "down"],
  ["an ID", ["shared", "down, runs it"], "down, runs it"],
  ["a server", ["crashed", "down", "shared"], "crashed"],
  ["a server", ["down, runs it", "shared"], "shared"],
  ["a server", ["not found", "down"], "down"],
  ["a world", ["ended", "down, runs it"], "ended"],
])("endMatch by %s, with the replies %j, gives %j", ([name, places, result, unreachable]) => {
  const answers = answersOf(name, places);
  const { doubts, known } = decideEndDoubts(answers);
  expectVerdict(decideEnd(answers, blockerOf(answers, doubts, known)), result, unreachable);
});
