/** A build, a log and a trace. For each file of the build, the log has 100 lines and the trace 10 samples. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ROOT, until } from "../../cluster.ts";
import { addFleet, fleetOf, gameScript, manifestOf, range, startMatch, untilFull, wideName } from "../fleets.ts";
import { client, command, type Group } from "../row.ts";
import type { Stage } from "../stage.ts";

const COPIED_FLEETS = 5;

const copied = (index: number, tag: number) =>
  fleetOf(`copied-${index}`, 0, {
    ...{ image: `copied:${tag}`, isReal: true, container: { command: ["./game"] } },
    metadata: { annotations: { "stadion.dev/local-folder": "build", "stadion.dev/local-copy": "true" } },
  });

async function addLog(stage: Stage): Promise<void> {
  const line = (index: number) => `\x1b[32mINFO\x1b[0m tick ${index}: ${wideName(index)} picked up 回復薬\n`;
  stage.write("lines", range(100 * stage.size, line).join(""));
  stage.write("talker", gameScript("cat lines\necho finished\ntouch printed\nexec sleep 1d"), 0o755);
  await stage.stadion("images add game -- ./talker");
  await addFleet(stage, fleetOf("talker", 1, { isReal: true }));
  await until(async () => existsSync(join(stage.folder, "printed")), 60_000);
  stage.names.server = (await startMatch(stage, { fleet: "talker" })).name;
}

async function replaceServer(stage: Stage): Promise<void> {
  await stage.allocator.endMatch(await startMatch(stage, { fleet: "world" }));
  await startMatch(stage, { fleet: "world" });
}

export const files: Group = {
  name: "files",
  size: 300,
  counts: "files",
  setUp: async (stage) => {
    for (let index = 0; index < stage.size; index++)
      stage.write(`build/maps/${index % 9}/${index >> 4}/${wideName(index)}.map`, wideName(index).repeat(100));
    stage.write("build/game", gameScript("exec sleep 1d"), 0o755);
    for (const tag of [1, 2]) stage.write(`tag-${tag}.yaml`, manifestOf(range(COPIED_FLEETS, (at) => copied(at, tag))));
    const sample = (index: number) =>
      `${new Date(Date.UTC(2026, 0, 1, 0, index)).toISOString()},${Math.round(900 + 700 * Math.sin(index / 229))}`;
    stage.write("trace.csv", ["time,players", ...range(10 * stage.size, sample)].join("\n"));
    stage.names.autoscalers = join(ROOT, "examples/simulate");
    await addLog(stage);
  },
  rows: [
    command("logs {server}", { prints: /finished/ }),
    command("logs {server} --tail 10", { prints: /finished/ }),
    command("logs fleet/talker -f", { prints: /finished/, isEndless: true }),
    command("exec {server} -- cat lines", { prints: /回復薬/ }),
    command("simulate -f {autoscalers} --trace trace.csv --chart chart.html"),
    command("init world --copy build -- ./game"),
    command("run --name world --copy build -- ./game", { effect: (stage) => untilFull(stage, "world") }),
    client("endMatch and allocate a new copy", replaceServer, 1),
    command("apply -f tag-1.yaml"),
    command("apply -f tag-2.yaml --dry-run"),
    command("apply -f tag-2.yaml"),
    command("rollout undo copied-0 --to-revision 1"),
  ],
};
