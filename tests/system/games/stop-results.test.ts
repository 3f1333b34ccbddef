/**
 * A backend and a script learn how a game stopped after its match.
 *
 * @module-tag slow
 */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { GAME_KINDS, STOPS, stoppingFleet } from "#tests/process-harness/stopping-games.ts";
import { type LocalCluster, start } from "../../../src/index.ts";

const cluster = useCluster("--no-quick-start");
const PROGRAMS = { image: "node", node: process.execPath, wrapper: join(ROOT, "dist/wrap.mjs") };

let local: LocalCluster;
beforeAll(async () => {
  local = await start({ images: { node: [process.execPath] } });
});
afterAll(() => local?.stop());

async function startMatch(fleet: string, matchId: string) {
  const match = await local.allocate({ fleet, matchId, waitSeconds: 50 });
  await eventually(async () => expect((await local.getMatch({ matchId })).state).toBe("Running"));
  return match;
}

test.concurrent.for(GAME_KINDS)("each match of a %s game has its own stop", { timeout: 120_000 }, async (kind) => {
  await local.apply(stoppingFleet(kind, PROGRAMS) as never);
  for (const [how, stop] of Object.entries(STOPS)) {
    const matchId = `${how}-${kind}`;
    const match = await startMatch(kind, matchId);
    await local.endMatch({ matchId });
    expect(await local.waitForStop(match)).toMatchObject({ outcome: "Completed", endedAtExact: true, ...stop });
  }
  for (const [how, stop] of Object.entries(STOPS))
    expect(await local.getMatch({ matchId: `${how}-${kind}` })).toMatchObject(stop);
});

test("a reused server that is deleted while its game stops still gives the result", { timeout: 120_000 }, async () => {
  const match = await startMatch("reused", "hangs-deleted");
  await local.endMatch({ matchId: "hangs-deleted" });
  await local.delete("gameserver", match.gameServerName);
  expect(await local.waitForStop(match)).toMatchObject(STOPS.hangs);
});

test("match wait fails for a failed stop, warns of an unknown one, and outlasts --timeout", {
  timeout: 120_000,
}, async () => {
  await cluster.stadion(["images", "add", "node", "--", process.execPath]);
  await cluster.stadion("apply -f -", { input: JSON.stringify(stoppingFleet("plain", PROGRAMS)) });
  const play = async (id: string) => {
    await cluster.stadion(`allocate plain --match-id ${id} --wait 50s`);
    await cluster.stadion(`match end ${id}`);
    return cluster.tryStadion(`match wait ${id} --timeout 3s`);
  };
  expect(await play("saves")).toMatchObject({ code: 0, err: "", out: expect.stringContaining("Clean") });
  expect(await play("signal")).toMatchObject({ code: 0, err: expect.stringMatching(/^Warning: .*143/) });
  expect(await play("hangs")).toMatchObject({ code: 10, err: expect.stringContaining("was killed") });
});
