/** @module-tag extra */
import { expect, test } from "vitest";
import { MatchIndex } from "#allocation/matches/this-cluster/match-index.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { namesOf } from "#rules/match/decide-match.ts";
import { transition } from "#rules/match/transition.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { changeObject, templateOf } from "#tests/controller-harness/changes.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";

test.each([
  ["Completed", false],
  ["PodDeleted", false],
  ["PodDeleted", true],
  ["Evicted", false],
])(
  "a match whose game calls Shutdown ends as %s for allocators, as in its record (reuse: %s)",
  async (reason, reuses) => {
    const template = { spec: { ...templateOf("good").spec, ...(reuses && { reuse: { maxMatches: 9 } }) } };
    const { world } = await fixed(1, { spec: { template }, endings: true });
    const {
      api: { client },
      clock,
    } = world;
    const [index, informer] = [new MatchIndex(clock, () => false), createInformer(client, GAMESERVERS, { clock, log })];
    informer.addHandler(index);
    runDuringTest(informer);
    await world.allocate("arena", { idempotencyKey: "match-1" });
    const names = namesOf((await world.servers())[0] as GameServer);
    const name = names.gameServerName;

    if (reason === "PodDeleted") await client.delete(PODS, "default", name);
    await clock.advance(100);
    await changeObject(client, GAMESERVERS, name, (server) =>
      reuses
        ? transition(server, { type: "Reset", now: clock.now() })
        : { ...server, status: { ...server.status, state: "Shutdown" as const } },
    );
    await clock.advance(1000);
    if (reason === "Evicted")
      await world.nodes.setStatus(await client.get(PODS, "default", name), { phase: "Failed", reason });
    await world.pass(2000);
    expect([index.ended({ ...names, matchUid: "" })[0]?.reason, world.ended[0]?.ending.reason]).toEqual([
      reason,
      reason,
    ]);
  },
);
