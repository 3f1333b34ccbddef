/**
 * What `status`, `why`, `notify` and the dashboard say of a fleet of one whose release hangs, under the real controllers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { digestOf, REPLACED_FILES_ANNOTATION } from "#rules/fleet/restarts.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";
import { listObjects } from "../allocations/snapshot.ts";
import { diagnose } from "../diagnose.ts";
import { conditionsIn } from "../notices.ts";

async function hanging(annotations: Record<string, string> = {}, inPlace = false) {
  const { world, traffic } = await fixed(1);
  const { client } = world.api;
  const annotate = (annotations: Record<string, string>) =>
    client.patch(FLEETS, "default", "arena", { type: "merge", patch: { metadata: { annotations } } });
  await annotate({ "stadion.dev/always-wait-for-exit": "true", ...annotations });
  await traffic.idle(2000);
  await traffic.release("hangs");
  /** The text of the problem after that many more seconds. A notice must have it too. */
  const after = async (seconds: number) => {
    await traffic.idle(seconds * 1000, 10_000);
    const objects = await listObjects(client, { namespaces: ["default"] });
    const checks = { unchecked: [], inPlace: new Set(inPlace ? ["default/arena"] : []) };
    const diagnosis = diagnose(objects, checks, { isLocal: false, commandPrefix: "stadion", now: world.clock.now() });
    const problem = diagnosis.problems.find(({ reason, isSymptom }) => reason === "FleetEmpty" && !isSymptom);
    const notice = conditionsIn(diagnosis, []).find(({ kind }) => kind === "FleetEmpty");
    expect(notice?.text).toEqual(problem && expect.stringContaining(problem.message));
    return problem?.message;
  };
  return { traffic, annotate, after };
}

test("says after two minutes when the old build returns, and it does return then", { tags: "main" }, async () => {
  const { traffic, after } = await hanging();
  expect(await after(100)).toBeUndefined();
  expect(await after(60)).toMatch(/no server.*revision 1 returns in about 8 minutes.*stadion rollout undo arena/);
  expect(await after(420)).toMatch(/in about 1 minute\b/);
  expect([await after(80), await traffic.ready()]).toEqual([undefined, ["good"]]);
});

test("promises no return without safeguards", async () => {
  const { after } = await hanging({ "stadion.dev/safeguards": "false" });
  expect(await after(160)).toMatch(/No earlier revision returns.*stadion rollout undo arena/);
});

test("promises neither a return nor an undo if the old build was overwritten", async () => {
  const { traffic, annotate, after } = await hanging({}, true);
  await annotate({ [REPLACED_FILES_ANNOTATION]: digestOf((await traffic.fleet()).spec.template) });
  const text = await after(160);
  expect(text).toMatch(/cannot return/);
  expect(text).not.toMatch(/undo/);
});

test("does not promise the old files of a build that runs in place", async () => {
  const { after } = await hanging({}, true);
  expect(await after(160)).toMatch(/starts again in about 8 minutes, from the files that are then in its folder/);
});
