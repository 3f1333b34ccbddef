/** The sizes of a fleet's sets while the stable version v1 carries it. The fleet has 20 replicas unless a case says otherwise. */
import { describe, expect, test } from "vitest";
import { ABORTED, pass, type Situation, withSteps } from "./testing/pass-fixture.ts";

type Case = [title: string, sets: Situation["sets"], sizes: Record<string, number>, more?: Partial<Situation>];

function sizesAre(cases: readonly Case[], shared: Partial<Situation> = {}): void {
  for (const [title, sets, sizes, more] of cases)
    test(title, () => expect(pass({ sets, ...shared, ...more }).sizes).toEqual(sizes));
}
const at = (weight: number): Partial<Situation> => ({ spec: withSteps({ weight }) });

describe("until the new version works", () => {
  sizesAre([
    ["it gets the surge, and the stable version keeps its size", { v1: { ready: 20 } }, { v1: 20, v2: 5 }],
    ["both follow a scale-up", { v1: { ready: 20 }, v2: { starting: 5 } }, { v1: 24, v2: 6 }, { replicas: 24 }],
    ["both follow a scale-down", { v1: { ready: 20 }, v2: { starting: 5 } }, { v1: 8, v2: 2 }, { replicas: 8 }],
    ["both follow a scale to zero", { v1: { ready: 20 }, v2: { starting: 5 } }, { v1: 0, v2: 0 }, { replicas: 0 }],
    ["it gets one server even if matches fill the fleet", { v1: { allocated: 20 } }, { v1: 20, v2: 1 }],
    ["it gets no more servers than matches leave", { v1: { allocated: 17, ready: 3 } }, { v1: 20, v2: 3 }],
    [
      "its starting servers stay while matches fill the fleet",
      { v1: { allocated: 20 }, v2: { starting: 5 } },
      { v1: 20, v2: 5 },
    ],
    ["matches above the replicas are not replaced", { v1: { allocated: 22 } }, { v1: 20, v2: 1 }],
    ["the stable version's missing servers come first", { v1: { ready: 10 }, v2: { starting: 5 } }, { v1: 20, v2: 5 }],
    [
      "nothing is resized while the stable set's status is stale",
      { v1: { ready: 10, problem: "staleStatus" }, v2: { starting: 1 } },
      { v1: 10, v2: 1 },
    ],
    [
      "nothing is resized while the new set's status is stale",
      { v1: { ready: 10 }, v2: { starting: 1, problem: "staleStatus" } },
      { v1: 10, v2: 1 },
    ],
  ]);
});

describe("when the new version fails in the middle of its rollout", () => {
  sizesAre(
    [
      [
        "its starting servers are cut to the surge, and the stable version grows within the surge",
        { v1: { ready: 5 }, v2: { starting: 15, problem: "crashing" } },
        { v1: 10, v2: 5 },
      ],
      [
        "servers that are still shutting down count towards the surge",
        { v1: { ready: 10 }, v2: { starting: 15, wants: 5, problem: "crashing" } },
        { v1: 10, v2: 5 },
      ],
      [
        "its Ready servers and matches stay, but do not replace stable ones",
        { v1: { ready: 5 }, v2: { ready: 8, allocated: 2, starting: 2, problem: "crashing" } },
        { v1: 13, v2: 10 },
      ],
      [
        "its servers that have passed the probation do replace stable ones",
        { v1: { ready: 20 }, v2: { ready: 4, starting: 1, problem: "crashing" } },
        { v1: 16, v2: 5 },
        { upSeconds: 30 },
      ],
    ],
    { status: { started: true } },
  );
});

describe("if the new version's servers do not fit, the stable version", () => {
  const waiting = { starting: 1, problem: "noRoom" } as const;
  sizesAre([
    ["gives up maxUnavailable for nodes", { v1: { ready: 20 }, v2: { ...waiting, starting: 5 } }, { v1: 15, v2: 5 }],
    [
      "gives up maxUnavailable for a quota",
      { v1: { ready: 20 }, v2: { wants: 5, problem: "quota" } },
      { v1: 15, v2: 5 },
    ],
    ["keeps its last idle server", { v1: { allocated: 19, ready: 1 }, v2: waiting }, { v1: 20, v2: 1 }],
    [
      "gives up its last idle server once a new one is available",
      { v1: { allocated: 18, ready: 1 }, v2: { ...waiting, ready: 1 } },
      { v1: 18, v2: 2 },
    ],
    [
      "gives up no more than its idle servers",
      { v1: { allocated: 17, ready: 1 }, v2: { ...waiting, ready: 2 } },
      { v1: 17, v2: 3 },
    ],
    ["gives up a fleet's only server for a node", { v1: { ready: 1 }, v2: waiting }, { v1: 0, v2: 1 }, { replicas: 1 }],
    [
      "keeps a fleet's only server under a quota",
      { v1: { ready: 1 }, v2: { wants: 1, problem: "quota" } },
      { v1: 1, v2: 1 },
      { replicas: 1 },
    ],
    [
      "takes its servers back if none of them has ever fitted",
      { v1: { ready: 15 }, v2: { starting: 5, problem: "stuckWithoutRoom" } },
      { v1: 20, v2: 5 },
    ],
    [
      "keeps making room if one of them has fitted",
      { v1: { ready: 19 }, v2: { ready: 1, starting: 4, problem: "stuckWithoutRoom" } },
      { v1: 14, v2: 6 },
      { upSeconds: 200 },
    ],
    [
      "makes no room for servers that are stuck for another reason",
      { v1: { ready: 19 }, v2: { ready: 1, starting: 4, problem: "stuck" } },
      { v1: 19, v2: 6 },
      { upSeconds: 200 },
    ],
    [
      "makes room without cancelling a working version's waiting servers",
      { v1: { ready: 10 }, v2: { ...waiting, ready: 4, starting: 11 } },
      { v1: 10, v2: 15 },
    ],
    ["makes no room while paused", { v1: { ready: 20 }, v2: waiting }, { v1: 20, v2: 1 }, { spec: { paused: true } }],
    ["makes no room after an abort", { v1: { ready: 20 }, v2: waiting }, { v1: 20, v2: 0 }, { status: ABORTED }],
  ]);
});

describe("a paused rollout", () => {
  const halfway = { v1: { ready: 12 }, v2: { ready: 8 } };
  sizesAre(
    [
      ["stays where it is", halfway, { v1: 12, v2: 8 }],
      ["scales up with the stable version", halfway, { v1: 22, v2: 8 }, { replicas: 30 }],
      ["scales down to the new version", halfway, { v1: 0, v2: 6 }, { replicas: 6 }],
      ["that has no old servers left scales up with the new version", { v1: {}, v2: { ready: 8 } }, { v1: 0, v2: 20 }],
    ],
    { spec: { paused: true } },
  );
});

describe("a canary", () => {
  sizesAre(
    [
      ["divides the idle servers by its weight", { v1: { ready: 20 }, v2: { ready: 5 } }, { v1: 18, v2: 2 }],
      ["has at least one server", { v1: { ready: 20 } }, { v1: 20, v2: 1 }, at(1)],
      ["has one server even if matches fill the fleet", { v1: { allocated: 20 } }, { v1: 20, v2: 1 }],
      ["grows by the surge, before old servers go", { v1: { ready: 18 }, v2: { ready: 2 } }, { v1: 18, v2: 7 }, at(50)],
      [
        "replaces old servers once its own are Ready",
        { v1: { ready: 18 }, v2: { ready: 7 } },
        { v1: 13, v2: 7 },
        at(50),
      ],
      [
        "leaves matches out of the division",
        { v1: { ready: 8, allocated: 8 }, v2: { allocated: 2 } },
        { v1: 18, v2: 3 },
      ],
      ["tolerates a spare server in each set", { v1: { ready: 19 }, v2: { ready: 3 } }, { v1: 19, v2: 3 }],
      [
        "that is failing keeps no spare server, which would leave the stable version short",
        { v1: { ready: 19 }, v2: { wants: 6, problem: "crashing" } },
        { v1: 19, v2: 5 },
        at(50),
      ],
      [
        "in a large fleet tolerates a third of the surge, and aims at the middle of that",
        { v1: { ready: 100 }, v2: { ready: 18 } },
        { v1: 94, v2: 18 },
        { replicas: 100 },
      ],
      [
        "in a busy fleet tolerates two spare servers",
        { v1: { allocated: 90, ready: 12 }, v2: { ready: 3 } },
        { v1: 100, v2: 3 },
        { replicas: 100 },
      ],
      [
        "makes up for servers that the stable version cannot start",
        { v1: { ready: 14, starting: 4, problem: "crashing" }, v2: { ready: 2 } },
        { v1: 18, v2: 6 },
      ],
      [
        "does not make up for stable servers that are merely starting",
        { v1: { ready: 14, starting: 4 }, v2: { ready: 2 } },
        { v1: 18, v2: 2 },
      ],
    ],
    { ...at(10), status: { canary: { step: 0 } } },
  );
});

describe("during a drain, a canary", () => {
  sizesAre(
    [
      [
        "keeps its Ready servers while stable ones are missing",
        { v1: { allocated: 3 }, v2: { ready: 4 } },
        { v1: 5, v2: 4 },
      ],
      ["keeps its spare server", { v1: { allocated: 1, ready: 2 }, v2: { ready: 5 } }, { v1: 4, v2: 5 }],
      [
        "keeps the stable revision's spare server",
        { v1: { ready: 3 }, v2: { allocated: 2, ready: 3 } },
        { v1: 3, v2: 5 },
      ],
      ["follows a scale-down", { v1: { ready: 8 }, v2: { ready: 12 } }, { v1: 3, v2: 5 }],
    ],
    { ...at(60), replicas: 7, status: { canary: { step: 0 } }, seen: { sinceDrain: 0 } },
  );
});

describe("after an abort, the new version's idle servers", () => {
  sizesAre(
    [
      ["stay while the stable version grows", { v1: { ready: 10 }, v2: { ready: 10 } }, { v1: 15, v2: 10 }],
      ["go as stable ones become Ready", { v1: { ready: 15 }, v2: { ready: 10 } }, { v1: 15, v2: 5 }],
      [
        "go as stable ones start, if those are known to work",
        { v1: { ready: 8, allocated: 2, starting: 5 }, v2: { ready: 10 } },
        { v1: 15, v2: 5 },
      ],
      ["stay while no stable server is Ready", { v1: { starting: 5 }, v2: { ready: 20 } }, { v1: 5, v2: 20 }],
      [
        "stay while stable servers crash",
        { v1: { ready: 10, starting: 5, problem: "crashing" }, v2: { ready: 10 } },
        { v1: 15, v2: 10 },
      ],
      [
        "go first if the nodes are full",
        { v1: { starting: 5, problem: "stuckWithoutRoom" }, v2: { ready: 20 } },
        { v1: 5, v2: 15 },
      ],
      ["are kept beside its matches", { v1: { ready: 12 }, v2: { ready: 7, allocated: 3 } }, { v1: 15, v2: 8 }],
      [
        "all go in the end, and its matches are not replaced",
        { v1: { ready: 17 }, v2: { ready: 2, allocated: 3 } },
        { v1: 17, v2: 0 },
      ],
      [
        "are not asked for again once they are on their way out",
        { v1: { ready: 10 }, v2: { ready: 7, allocated: 3, wants: 5 } },
        { v1: 15, v2: 5 },
      ],
    ],
    { status: ABORTED },
  );
});

describe("if a rejected version's matches fill the fleet, the stable version", () => {
  const full = { v1: {}, v2: { allocated: 20, wants: 0 } };
  const earlierRevisions = [{ revision: 2, gameServerSet: "v2", outcome: "Aborted" } as const];
  const next = { revision: 3, gameServerSet: "v3", earlierRevisions };
  sizesAre([
    ["gets one server after an abort", full, { v1: 1, v2: 0 }, { status: ABORTED }],
    ["gets one server after an undo", full, { v1: 1, v2: 0 }, { template: "v1" }],
    [
      "gets one server if the next release is aborted too",
      { ...full, v3: {} },
      { v1: 1, v2: 0, v3: 0 },
      { status: { ...next, ...ABORTED } },
    ],
    [
      "gets one server if the next release fails",
      { ...full, v3: { starting: 1, problem: "crashing" } },
      { v1: 1, v2: 0, v3: 1 },
      { status: next },
    ],
    ["gets no second server", { ...full, v1: { allocated: 1 } }, { v1: 1, v2: 0 }, { status: ABORTED }],
  ]);
});

describe("when v3 follows an undo from v2 to v1", () => {
  const undone = { revision: 2, gameServerSet: "v2", outcome: "Undone", wasStable: true } as const;
  const v2 = { ready: 10, starting: 5 };
  const v3 = { starting: 1, problem: "crashing" } as const;
  sizesAre(
    [
      ["v2 carries the fleet while v1 tries one server", { v1: { starting: 1 }, v2, v3 }, { v1: 1, v2: 20, v3: 4 }],
      ["v1 takes over once it has a server", { v1: { ready: 1 }, v2, v3 }, { v1: 9, v2: 10, v3: 1 }],
      [
        "v1 takes over if v2 is failing",
        { v1: { starting: 1 }, v2: { ...v2, problem: "crashing" }, v3 },
        { v1: 9, v2: 10, v3: 1 },
      ],
      [
        "v2 keeps a fleet's only server",
        { v1: { starting: 1 }, v2: { ready: 1 }, v3: {} },
        { v1: 0, v2: 1, v3: 0 },
        { replicas: 1 },
      ],
    ],
    { status: { revision: 4, stableRevision: 3, gameServerSet: "v3", earlierRevisions: [undone] } },
  );
});

describe("when v3 follows an unfinished rollout of v2", () => {
  sizesAre(
    [
      [
        "v2's Ready servers stay until v3 can replace them",
        { v1: { ready: 10 }, v2: { ready: 10 }, v3: { starting: 1 } },
        { v1: 10, v2: 10, v3: 5 },
      ],
      [
        "the stable version replaces them if v3 fails",
        { v1: { ready: 10 }, v2: { ready: 10 }, v3: { starting: 1, problem: "crashing" } },
        { v1: 14, v2: 10, v3: 1 },
      ],
      [
        "v2's servers that are not Ready go at once",
        { v1: { ready: 15 }, v2: { ready: 2, starting: 3 } },
        { v1: 18, v2: 2, v3: 2 },
      ],
      [
        "the newest old set's Ready servers are kept first",
        { v1: { ready: 15 }, v0: { ready: 4 }, v2: { ready: 4 } },
        { v1: 15, v0: 1, v2: 4, v3: 2 },
      ],
      [
        "v2's Ready servers stay while stable ones are starting or have no room",
        { v1: { ready: 10, starting: 5, problem: "noRoom" }, v2: { ready: 10 } },
        { v1: 10, v2: 10, v3: 0 },
      ],
      [
        "the stable version makes no room for an aborted v3",
        { v1: { starting: 20 }, v2: { ready: 5 }, v3: {} },
        { v1: 20, v2: 5, v3: 0 },
        { status: { revision: 3, gameServerSet: "v3", ...ABORTED } },
      ],
      [
        "a broken stable version makes room for v3",
        { v1: { starting: 20, problem: "crashing" }, v2: { ready: 5 } },
        { v1: 15, v2: 5, v3: 0 },
      ],
      [
        "v3 gets one server before the stable version replaces v2's",
        { v1: { ready: 10 }, v2: { ready: 10 } },
        { v1: 14, v2: 10, v3: 1 },
        { ...at(10), status: { revision: 3, gameServerSet: "v3", canary: { step: 0 } } },
      ],
    ],
    { status: { revision: 3, gameServerSet: "v3" } },
  );
});
