/**
 * `stadion status` names the cause of each usual incident, and its command helps.
 * @module-tag slow
 * @module-tag full
 */
import { expect, onTestFinished, test } from "vitest";
import { type AllocationStatus, CAUSE_NAMES } from "#rules/allocation/allocation-status.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { CLUSTER_FLAGS, INCIDENTS, Stage } from "./incidents.ts";

const cluster = useCluster(...CLUSTER_FLAGS);
const run = (command: string) => startCommand(["--data-dir", cluster.dataDir, ...command.split(" ")]).ended;

/** `cures`: the command alone lets the next request succeed. */
test.each([
  {
    reason: "EmptyBuffer",
    command: "scale fleet arena -n $ --replicas 4",
    cures: true,
    totals: { served: 2, refused: 18 },
  },
  {
    reason: "AutoscalerAtMaximum",
    command: "scale fleetautoscaler arena -n $ --max-replicas 4",
    cures: true,
    totals: { served: 2, refused: 10 },
  },
  { reason: "NoNode", command: "describe nodes", totals: { served: 2, refused: 7 } },
  { reason: "BrokenBuild", command: "why arena -n $", totals: { served: 0, refused: 7 } },
  { reason: "Overload", totals: {} },
  { reason: "RegionDown", command: "get clusters -n $", totals: { served: 1, refused: 7 } },
  {
    reason: "Drain",
    command: "drain --undo",
    cures: true,
    totals: { served: 1, refused: 6, fleets: [{ allocatable: 0 }] },
  },
] as const)("$reason", async ({ reason, totals, ...remedy }) => {
  const stage = new Stage(cluster, reason.toLowerCase());
  const { namespace } = stage;
  await stage.create("/api/v1/namespaces", { metadata: { name: namespace } });
  onTestFinished(async () => {
    await cluster.ask({ method: "DELETE", path: `/api/v1/namespaces/${namespace}` });
    await eventually(async () =>
      expect(await cluster.ask({ path: `/api/v1/namespaces/${namespace}` })).toMatchObject({ code: 404 }),
    );
  });
  await INCIDENTS[reason](stage);
  const command = "command" in remedy ? remedy.command?.replace("$", namespace) : undefined;
  await eventually(
    async () => {
      const status: AllocationStatus = JSON.parse((await run("status -o json")).out).allocations;
      expect(status).toMatchObject({
        state: "Refusing",
        ...totals,
        causes: [{ reason, fleets: [`${namespace}/arena`] }],
      });
      expect(status.causes[0]?.command).toBe(command);
    },
    { every: 500 },
  );
  const cause = `Cause: ${CAUSE_NAMES[reason]}.`;
  expect((await run("status")).out.split("\n").slice(0, 3)).toEqual([
    expect.stringMatching(/layers are not getting matches/),
    "",
    expect.stringContaining(cause),
  ]);
  if (command) {
    const refused = await run(`allocate arena -n ${namespace}${reason === "RegionDown" ? " --multi-cluster" : ""}`);
    expect(refused).toMatchObject({ code: 4, err: expect.stringContaining(cause) });
    expect(await run(command)).toMatchObject({ code: 0 });
  }
  if ("cures" in remedy) expect(await stage.allocate(1, { waitSeconds: 20 })).toEqual([200]);
});
