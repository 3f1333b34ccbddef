/** The outcome of a match whose start script ends with `kill 0`, on the local cluster and on Kubernetes. */
import { expect, test } from "vitest";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { allocate, applyFleet, type ClusterOptions, stadionOn } from "./in-cluster.ts";
import { writeFiles } from "./run-table.ts";

const KILLS_GROUP = "sleep 600 &\n./game\nkill 0";
const UNKNOWN = "Unknown ExitCodeLost";

/** `wrapper` is the wrapper's command in that cluster. */
export function playLostExitCodes(cluster: ClusterOptions, wrapper: readonly string[]): void {
  const wrapped = [...wrapper, "--ready-on-port", "--stop-target=Command", "--"];
  test.concurrent.for([
    { name: "kill 0", script: KILLS_GROUP, end: UNKNOWN },
    { name: "kill 0 with the target Command", script: KILLS_GROUP, launch: { stopTarget: "Command" }, end: UNKNOWN },
    { name: "kill 0 below the wrapper", script: KILLS_GROUP, isWrapped: true, end: UNKNOWN },
    {
      name: "kill 0 with 143 as normal",
      script: KILLS_GROUP,
      launch: { normalExitCodes: [143] },
      end: "Completed Completed",
    },
    { name: "a script that passes the code on", script: "./game\nexit $?", end: "Failed Crashed" },
  ] as const)("a crash above $name ends as $end", async (row) => {
    await using cleanup = new AsyncDisposableStack();
    const { script, end } = row;
    const folder = writeFiles({ script }, cleanup);
    const launch = { readyOnPort: "game", ...("launch" in row && row.launch) };
    const command = [...("isWrapped" in row ? wrapped : []), `${folder}/start`];
    const spec = { launch: "isWrapped" in row ? undefined : launch };
    const fleet = await applyFleet(cluster, { name: "", script, folder, command, graceSeconds: 5, spec }, cleanup);
    const { address } = await allocate(cluster, fleet, fleet);
    await askUdp(address, "crash");
    const { out } = await startCommand(`${cluster.flags} match wait ${fleet} --fleet ${fleet} -o json`).ended;
    const { outcome, endCause } = JSON.parse(out);
    expect(`${outcome} ${endCause}`).toBe(end);
    if (end !== UNKNOWN) return;
    await eventually(async () => {
      expect(await stadionOn(cluster, `why --match-id ${fleet} --fleet ${fleet}`)).toMatch(/kill 0[\s\S]*exit \$code/);
      expect(await stadionOn(cluster, `get gameserverrecords -l agones.dev/fleet=${fleet}`)).toContain("ExitCodeLost");
    });
  });
}
