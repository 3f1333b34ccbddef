/** @module-tag extra */
import { describe, expect, test } from "vitest";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Reader } from "#kube/client.ts";
import { CHANGE_CAUSE_ANNOTATION, pendingRequest, templateHash } from "#rules/fleet/rollout.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { fleetManifest, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";
import { followRollout, type StatusOptions } from "../rollout/status.ts";

const CAUSE = "two\nlines \u001b[31mred";

/** A fleet with three revisions, of which only the third has a label in its template. */
async function setUp(rollout: RolloutStatus = { phase: "Complete", stableRevision: 3 }) {
  const commandLine = await openCommandLine();
  const { client, server } = commandLine;
  await server.make("/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest("arena", 2));
  for (const number of [1, 2, 3]) {
    const spec = { template: { spec: { containers: [{ name: "game", image: `game:${number}` }] } } };
    const patch: JsonObject = {
      metadata: { annotations: { [CHANGE_CAUSE_ANNOTATION]: number === 2 ? CAUSE : `build ${number}` } },
      spec: { template: { spec, ...(number === 3 && { metadata: { labels: { only: "third" } } }) } },
    };
    await recordRevision(client, await client.patch(FLEETS, "default", "arena", { type: "merge", patch }), number);
  }
  const report = (status: RolloutStatus) => reportRollout(client, { revision: 3, message: "why", ...status });
  await report(rollout);
  return { ...commandLine, report, stored: () => client.get(FLEETS, "default", "arena") };
}

test("accepts kubectl's forms of a fleet's name, and rejects other kinds, invalid flags and a missing fleet", async () => {
  const { run } = await setUp();
  for (const words of ["arena", "fleet/arena", "fleet arena", "fleet.agones.dev/arena", "-w arena -n default"])
    expect(await run(`rollout status ${words}`)).toEqual({
      code: 0,
      out: "Fleet arena, revision 3: Complete: why",
      err: "",
    });
  for (const words of ["gs/arena", "a b", "fleet/", "arena --timeout soon", "arena --timeout=-1s", "arena --watch=no"])
    expect((await run(`rollout status ${words}`)).code, words).toBe(2);
  expect(await run("rollout undo absent")).toMatchObject({ code: 1, err: expect.stringContaining("not found") });
});

describe("status", () => {
  test("exits with the code for each phase and prints JSON, with --watch=false and with --timeout", {
    tags: "main",
  }, async () => {
    const { run, report } = await setUp();
    const codes = { Complete: [0, 0], Progressing: [0, 5], Paused: [0, 5], Blocked: [7, 5], Aborted: [7, 7] } as const;
    for (const [phase, expected] of Object.entries(codes)) {
      await report({ phase: phase as keyof typeof codes });
      const results = [
        await run("rollout status arena -o json --watch=false"),
        await run("rollout status arena -o json --timeout 20ms"),
      ];
      expect(results.map(({ code }) => code)).toEqual(expected);
      for (const { out } of results) expect(JSON.parse(out)).toMatchObject({ name: "arena", phase, revision: 3 });
      expect((await run("get fleets")).out).toMatch(new RegExp(`ROLLOUT\\n.* ${phase}$`));
    }
  });

  test.each([
    [1, 0, 2, true],
    [1, 1, 2, false],
    [1, 0, 3, false],
    [0, 0, 2, false],
  ])(
    "with %i servers, %i of them new, and stable revision %i, warns of an untried build: %s",
    async (replicas, updatedReplicas, stableRevision, warns) => {
      const { run, client, stored } = await setUp({ phase: "Complete", stableRevision, updatedReplicas });
      const fleet = await stored();
      await client.updateStatus(FLEETS, { ...fleet, status: { ...fleet.status, replicas } });
      const { code, err } = await run("rollout status arena");
      expect([code, err.includes("no server runs revision 3")]).toEqual([0, warns]);
    },
  );

  test("waits for the new rollout after a restart, and fails if --revision names another revision", async () => {
    const { run, start, report } = await setUp();
    await run("rollout restart arena");
    const status = start("rollout status arena");
    const pinned = start("rollout status arena --revision 5");
    await expect.poll(() => status.out).toEqual([expect.stringContaining("Progressing")]);
    await report({ phase: "Complete", revision: 4 });
    expect(await status.ended).toMatchObject({ code: 0, out: expect.stringContaining("revision 4: Complete") });
    expect(await pinned.ended).toMatchObject({ code: 1, err: expect.stringContaining("at revision 4, not 5") });
  });

  test.for<[Partial<StatusOptions>, string, number]>([
    [{}, "RolloutStopped", 10],
    [{ timeout: 900_000 }, "TimedOut", 15],
  ])("with options %j, a blocked rollout fails with %s after %i minutes", async ([options, code, minutes]) => {
    const fleet = { metadata: {}, spec: {}, status: { rollout: { phase: "Blocked" } } } as never;
    const clock = new FakeClock();
    const client = { get: async () => fleet } as unknown as Reader;
    const context = { client, clock, terminal: { out: () => {}, err: () => {} }, signal: new AbortController().signal };
    let failure: unknown;
    followRollout(context, fleet, { output: "table", ...options }).catch((error) => (failure = error));
    await clock.advance(minutes * 60_000 - 2_000);
    expect(failure).toBeUndefined();
    await clock.advance(4_000);
    expect(failure).toMatchObject({ code });
  });
});

test("history lists the revisions on one line each, and shows a template", { tags: "main" }, async () => {
  const { run } = await setUp({ phase: "Progressing", stableRevision: 2 });
  const rows = (await run("rollout history arena")).out.split("\n").map((line) => line.split(/ {2,}/).toSpliced(2, 1));
  expect(rows).toEqual([
    ["REVISION", "STATUS", "IMAGES", "CHANGE-CAUSE"],
    ["1", "<none>", "game:1", "build 1"],
    ["2", "stable", "game:2", "two lines red"],
    ["3", "current", "game:3", "build 3"],
  ]);
  expect((await run("rollout history arena --revision 3")).out).toContain("only: third");
  expect(JSON.parse((await run("rollout history arena -o json")).out).items[1]).toMatchObject({ changeCause: CAUSE });
  expect(JSON.parse((await run("rollout history arena -o json --revision 1")).out)).toMatchObject({ revision: 1 });
  expect(await run("rollout history arena --revision 9")).toMatchObject({
    code: 1,
    err: "error: fleet arena has no revision 9 (revisions kept: 1, 2, 3)",
  });
});

test("history and undo say in how many matches a revision failed", async () => {
  const matches = { completed: 1, failed: 12, failing: true };
  const { run } = await setUp({
    phase: "Progressing",
    stableRevision: 2,
    earlierRevisions: [{ revision: 2, outcome: "Blocked", matches }],
  });
  const err = "Warning: revision 2 failed in 12 of 13 matches";
  expect(await run("rollout history arena")).toEqual({ code: 0, out: expect.stringMatching(/\n2 +failed /), err });
  expect(JSON.parse((await run("rollout history arena -o json --revision 2")).out)).toMatchObject({
    outcome: "Failed",
    stable: false,
    matches: { completed: 1, failed: 12 },
  });
  expect(await run("rollout undo arena --to-revision 2")).toMatchObject({ code: 0, err });
});

test("status and get say that the revision which takes new matches is failing", async () => {
  const matches = { completed: 1, failed: 6, failing: true };
  const { run, report } = await setUp({ phase: "Complete", stableRevision: 3, matches });
  expect(await run("rollout status arena")).toEqual({
    code: 0,
    out: "Fleet arena, revision 3: Complete: why",
    err: "Warning: revision 3 failed in 6 of 7 matches, and still takes new ones. Undo it, or release a fix.",
  });
  expect((await run("get fleets")).out).toMatch(/ Complete,MatchesFailing$/);

  const earlierRevisions = [{ revision: 2, outcome: "Blocked", matches } as const];
  await report({ phase: "Progressing", stableRevision: 2, canary: { step: 0 }, earlierRevisions });
  expect((await run("rollout status arena --timeout 400ms")).err).toMatch(
    /^Warning: revision 2 failed in 6 of 7 matches, .* rollout promote --full\.\nerror: [^\n]+$/,
  );
  expect((await run("get fleets")).out).toMatch(/ Progressing,MatchesFailing$/);

  await report({ phase: "Complete", stableRevision: 3, earlierRevisions });
  expect((await run("rollout status arena")).err).toBe("");
  expect((await run("get fleets")).out).toMatch(/ Complete$/);
});

describe("undo", () => {
  test("changes nothing if no other revision worked, and says how to choose one", async () => {
    const earlierRevisions = [1, 2].map((revision) => ({ revision, outcome: "Blocked" as const }));
    const { run } = await setUp({ phase: "Complete", stableRevision: 3, earlierRevisions });
    expect(await run("rollout undo arena")).toEqual({ code: 1, out: "", err: expect.stringMatching(/--to-revision$/) });
  });

  test("replaces the whole template, keeps the replica count and records a change cause", async () => {
    const { run, stored } = await setUp();
    expect((await run("rollout undo arena --to-revision 3")).out).toBe("fleets/arena is already at revision 3");
    expect((await run("rollout undo arena")).out).toBe("fleets/arena rolled back to revision 2");
    expect(JSON.stringify((await stored()).spec)).not.toContain("third");
    const { metadata, spec } = JSON.parse((await run("rollout undo arena --to-revision 1 -o json")).out);
    expect(metadata.annotations[CHANGE_CAUSE_ANNOTATION]).toBe("Undo to revision 1: build 1");
    expect([spec.replicas, spec.template.spec.template.spec.containers[0].image]).toEqual([2, "game:1"]);
  });

  test("gives the new number, unless the controller has yet to see an earlier change", async () => {
    const { run, report, stored } = await setUp();
    await report({ phase: "Complete", stableRevision: 3, templateHash: templateHash((await stored()).spec.template) });
    expect((await run("rollout undo arena")).out).toBe(
      "fleets/arena rolled back to revision 2, which becomes revision 4",
    );
    expect((await run("rollout undo arena --to-revision 1")).out).toBe("fleets/arena rolled back to revision 1");
  });

  test("skips a revision that failed, shows why, and warns if it is chosen", async () => {
    const earlierRevisions = [
      { revision: 1, outcome: "Stable" },
      { revision: 2, outcome: "Aborted" },
    ] as const;
    const { run } = await setUp({ phase: "Complete", stableRevision: 3, earlierRevisions });
    expect((await run("rollout history arena")).out).toMatch(/1 +stable .*\n2 +aborted .*\n3 +current,stable /);
    expect(JSON.parse((await run("rollout history arena -o json")).out).items).toMatchObject([
      { outcome: "Stable", current: false, stable: false, aborted: false },
      { outcome: "Aborted", current: false, stable: false, aborted: true },
      { outcome: "Stable", current: true, stable: true, aborted: false },
    ]);
    expect(await run("rollout undo arena")).toEqual({
      code: 0,
      out: "fleets/arena rolled back to revision 1",
      err: "",
    });
    expect(await run("rollout undo arena --to-revision 2")).toMatchObject({
      code: 0,
      err: "Warning: revision 2 was aborted",
    });
  });

  test("returns to the stable revision when the rollout is Blocked, even if the fleet has no annotations", async () => {
    const { run, client } = await setUp({ phase: "Blocked", stableRevision: 1 });
    await client.patch(FLEETS, "default", "arena", { type: "merge", patch: { metadata: { annotations: null } } });
    expect((await run("rollout undo arena")).out).toBe("fleets/arena rolled back to revision 1");
  });
});

test("pause and resume can be repeated, and a paused fleet refuses undo and restart", async () => {
  const { run, stored } = await setUp();
  const { spec } = await stored();
  for (const text of ["paused", "is already paused"])
    expect(await run("rollout pause arena")).toMatchObject({ code: 0, out: `fleets/arena ${text}` });
  for (const command of ["undo", "restart"])
    expect(await run(`rollout ${command} arena`)).toMatchObject({ code: 1, err: expect.stringContaining("is paused") });
  for (const text of ["resumed", "is not paused"])
    expect(await run("rollout resume arena")).toMatchObject({ code: 0, out: `fleets/arena ${text}` });
  expect((await stored()).spec).toEqual(spec);
});

describe("promote and abort", () => {
  const canary: RolloutStatus = { phase: "Paused", stableRevision: 2, canary: { step: 0 } };
  const abort = { reason: "AbortRequested", message: "" } as const;

  test.for<[string, string, RolloutStatus, number, string]>([
    ["promote", "promote", { canary: { step: 1 } }, 0, "promoted: why"],
    ["promote --full", "promote-full", { canary: { promoted: true } }, 0, "promoted: why"],
    ["abort", "abort", { phase: "Aborted", abort }, 0, "go to revision 2"],
    ["abort", "abort", { phase: "Complete", stableRevision: 3 }, 1, "moved on"],
  ])("%s requests %s and, after %j, exits with %i", async ([command, request, effect, code, text]) => {
    const { start, stored, report } = await setUp(canary);
    const running = start(`rollout ${command} arena`);
    await expect.poll(async () => pendingRequest(await stored())).toBe(request);
    await report({ ...canary, ...effect });
    const ended = await running.ended;
    expect([ended.code, ended.out + ended.err]).toEqual([code, expect.stringContaining(text)]);
  });

  test("exit with 1 when no rollout is in progress", async () => {
    const { run } = await setUp();
    expect(await run("rollout promote arena")).toMatchObject({ code: 1, err: expect.stringContaining("no canary") });
    expect(await run("rollout abort arena")).toMatchObject({ code: 1, err: expect.stringContaining("no rollout") });
  });
});
