import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { arrivingNow, type Call, newCall } from "../call.ts";
import { failure, noServer } from "../failure.ts";
import { ELSEWHERE } from "../keys/one-place.ts";
import { allocated, failed, type Outcome, refused } from "../outcome.ts";
import { followKey } from "./follow-key.ts";

const SERVER = allocated({ metadata: {} }) as Outcome;
const MOVED = refused(ELSEWHERE.failure);
const EMPTY = refused(noServer("UnAllocated"));
const DOWN = refused(failure("Unavailable", "down"));

test.each<[string, Outcome[]]>([
  ["ends with a server", [SERVER]],
  ["ends without a server where it asked to go", [EMPTY]],
  ["follows its key", [MOVED, SERVER]],
  ["returns if the key has no server", [MOVED, EMPTY, SERVER]],
  ["ends at any other refusal", [MOVED, DOWN]],
  ["never moves on after an unknown outcome", [MOVED, failed(EMPTY.failure, true)]],
  ["gives up on a key that keeps moving", [MOVED, EMPTY, MOVED, MOVED, MOVED]],
])("a request %s", async (_, outcomes) => {
  const clock = new FakeClock();
  const source = { timing: arrivingNow(clock), signal: new AbortController().signal };
  const visits: string[] = [];
  const path = (name: string) => async (call: Call) => {
    visits.push(`${name}, waiting ${call.waitUntil.remainingMs} ms${call.willReturn ? ", will return" : ""}`);
    return outcomes[visits.length - 1] as Outcome;
  };

  const outcome = await followKey(newCall({ spec: { waitSeconds: 1 } }, source, clock), path("wanted"), path("other"));

  expect(outcome).toEqual(outcomes.at(-1));
  const turns = ["wanted, waiting 1000 ms", "other, waiting 0 ms, will return"];
  expect(visits).toEqual(outcomes.map((_, at) => turns[at % 2]));
});
