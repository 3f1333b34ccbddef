/** A fleet that is released often, and still hosts a match on each of its revisions. */
import { FLEETS } from "#api/agones/resources.ts";
import { addFleet, fleetOf, range, startMatch, untilFleet } from "../fleets.ts";
import { client, command, type Group, metrics, page } from "../row.ts";
import type { Stage } from "../stage.ts";

const fleet = "campaign";
const SPARE = 3;

const campaign = (build: number, strategy: object) =>
  fleetOf(fleet, build + SPARE, {
    image: `game:${build}`,
    serverMetadata: { labels: { build: String(build) } },
    fleet: { strategy },
  });

async function release(stage: Stage, build: number, strategy: object): Promise<void> {
  const { spec } = campaign(build, strategy);
  await stage.api.patch(FLEETS, "default", fleet, { type: "merge", patch: { spec } as never });
  await startMatch(stage, { fleet, selectors: [{ matchLabels: { build: String(build) } }] });
}

async function startCanary(stage: Stage): Promise<void> {
  const steps = range(3, (index) => ({ weight: 25 * (index + 1) }));
  await release(stage, stage.size + 1, {
    type: "RollingUpdate",
    rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" },
    canary: { steps },
  });
}

export const revisions: Group = {
  name: "revisions",
  size: 5,
  counts: "revisions",
  setUp: async (stage) => {
    stage.simulateNodes(100);
    await addFleet(stage, campaign(0, { type: "Recreate" }));
    for (let build = 1; build <= stage.size; build++) await release(stage, build, { type: "Recreate" });
    await untilFleet(stage, fleet, ({ status }) => status?.rollout?.phase === "Complete");
  },
  rows: [
    command("rollout status campaign"),
    command("rollout history campaign"),
    command("describe fleet campaign"),
    command("get gs -o wide"),
    command("status"),
    command("why campaign"),
    client("allocate as a dry run", ({ allocator }) => allocator.allocate({ fleet, dryRun: true })),
    metrics,
    ...page("fleet", "name=campaign"),
    ...page("fleets"),
    command("rollout pause campaign", { before: startCanary }),
    command("rollout resume campaign"),
    command("rollout promote campaign"),
    command("rollout abort campaign"),
    command("rollout undo campaign"),
  ],
};
