/** @module-tag extra */
import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { EVENTS } from "#api/core/resources.ts";
import { matchSuffix } from "#rules/match/seats.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";
import type { FoundMatch } from "../ends/find-match.ts";
import { warningsOfMatch } from "./warnings.ts";

useEmptyFolder();

/** As the SDK server of 0.6.0 records it. */
const READY = "Ready() does not end a launched game's match. To end it, call Shutdown() or exit.";
const time = (minute: number): string => `2030-01-01T00:0${minute}:00Z`;

async function open() {
  const commandLine = await openCommandLine();
  const warn = (name: string, reason: string, message: string, minute = 0) =>
    commandLine.client.create(EVENTS, {
      apiVersion: "v1",
      kind: "Event",
      metadata: { namespace: "default", generateName: `${name}.` },
      involvedObject: { kind: "GameServer", namespace: "default", name },
      type: "Warning",
      reason,
      message,
      lastTimestamp: time(minute),
    });
  return { ...commandLine, warn };
}

test("why, run and rollout status show the latest warnings of the current revision, and succeed", async () => {
  const { run, client, server, warn } = await open();
  const release = "run --name arena --replicas 0 -- sh";
  await run(release);
  const observedGeneration = Number((await client.get(FLEETS, "default", "arena")).metadata.generation);
  const rollout = { phase: "Complete", revision: 2, stableRevision: 2, gameServerSet: "arena-new" };
  await server.patch("/apis/agones.dev/v1/namespaces/default/fleets/arena/status", "merge", {
    status: { rollout: { ...rollout, observedGeneration } },
  });
  await warn("arena-old-a", "LateInitialValue", "corrected", 3);
  await warn("arena-new-a", "LateInitialValue", "all\nkeys", 2);
  await warn("arena-new-b", "LateInitialValue", "one key", 1);
  await warn("arena-new-c", "SDKChangeDropped", READY);
  await warn("arena-new-d", "SDKChangeDropped", "another cause");
  for (const command of ["why arena", release, "rollout status arena"]) {
    const { code, out, err } = await run(command);
    expect([code, `${out}\n${err}`.match(/(?<=^Warning: ).*/gm)]).toEqual([
      0,
      ["arena-new-a: all keys", `arena-new-c: ${READY}`],
    ]);
  }
  expect(JSON.parse((await run("why arena -o json")).out)).not.toHaveProperty("stopWarnings");
});

test("a game's exit belongs only to its own match", { tags: "main" }, async () => {
  const { client, warn } = await open();
  await warn("reused", "GameExited", "exited", 4);
  const during = async (start: number, end?: number) => {
    const match = { namespace: "default", gameServerName: "reused", startedAt: time(start), endedAt: end && time(end) };
    return (await warningsOfMatch(client, match as FoundMatch)).gameWarnings?.length ?? 0;
  };
  expect([await during(1, 2), await during(3, 5), await during(3), await during(4)]).toEqual([0, 1, 1, 0]);
});

test("a seat that UpdateList lost belongs only to its own match", { tags: "main" }, async () => {
  const { client, run, warn } = await open();
  await warn("lobby", "UpdateListWithSeats", `first ${matchSuffix("uid/12")}`, 1);
  await warn("lobby", "UpdateListWithSeats", `second ${matchSuffix("uid/123")}`, 2);
  const of = async (matchUid: string, ending?: object) =>
    (await warningsOfMatch(client, { namespace: "default", gameServerName: "lobby", matchUid, ending } as FoundMatch))
      .gameWarnings;
  expect(await of("uid/12")).toEqual([expect.stringContaining("first")]);
  expect(await of("uid", { matchUid: "uid/123" })).toEqual([expect.stringContaining("second")]);
  expect(await of("uid/1")).toBeUndefined();
  expect((await run("why lobby")).out).toMatch(/^Warning: lobby: second/m);
});
