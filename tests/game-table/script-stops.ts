/** What a backend and `why` learn of a stop below a start script, on the local cluster and on Kubernetes. */
import { test } from "vitest";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { allocate, applyFleet, type ClusterOptions, stadionOn } from "./in-cluster.ts";
import { writeFiles } from "./run-table.ts";

interface Case {
  readonly name: string;
  readonly script: string;
  readonly shell?: "bash";
  readonly stopTarget?: "Command" | "Game";
  /** How the game exits in its match. By default, a backend ends the match. */
  readonly exit?: "crash" | "finish" | "SIGSEGV";
  /** Only the runner and the wrapper see that exit. The local node agent does not. */
  readonly needsPause?: true;
  /** As from `endOfMatch`. */
  readonly end: string;
  readonly skipsSteps?: true;
}

const TRAP = "trap 'kill $!; wait; exit 0' TERM\n./game & wait";

/** A Pod without the runner has no such variable. */
const WITH_PORT = ["/bin/sh", "-c", '[ "$PORT" ] || export PORT=7654; exec "$@"', "sh"];

const CASES: readonly Case[] = [
  { name: "a crash above a last line", script: "./game\necho Ended", exit: "crash", end: "Completed Unknown 198" },
  {
    name: "a fault above a last line",
    script: "./game\necho Ended",
    exit: "SIGSEGV",
    needsPause: true,
    end: "Failed None",
  },
  {
    name: "an exit above a last line",
    script: "./game\necho Ended",
    exit: "finish",
    needsPause: true,
    end: "Completed Clean",
  },
  { name: "a save above a last line", script: "./game\necho Ended", end: "Completed Clean" },
  {
    name: "a failed save above a trap on EXIT",
    script: "trap './note backup' EXIT\n./game --code=1\necho Ended",
    shell: "bash",
    end: "Completed Failed 1",
  },
  { name: "a trap", script: TRAP, end: "Completed Unknown 198" },
  {
    // On a busy machine, any script can be this slow.
    name: "a trap that is slow to collect its game",
    script: `trap 'kill $!; exec "$NODE" -e "setTimeout(() => {}, 2000)"' TERM\n./game & wait`,
    end: "Completed Unknown 198",
  },
  {
    name: "a signal's code above a trap that exits with 0",
    script: "trap 'exit 0' TERM\n./game --code=143",
    end: "Completed Unknown 143",
  },
  { name: "a trap with the target Command", script: TRAP, stopTarget: "Command", end: "Completed Clean" },
  { name: "a recovery", script: "./game --code=143 || ./note restored", end: "Completed Failed 199", skipsSteps: true },
  {
    name: "an upload with the target Game",
    script: "./game\n./upload",
    stopTarget: "Game",
    end: "Completed Unknown 143",
    skipsSteps: true,
  },
  {
    name: "an upload in a loop without a sleep",
    script: "while :; do ./game; ./upload; done",
    end: "Completed Unknown 143",
    skipsSteps: true,
  },
];

/** Waits for the stop. Resolves with the outcome, the stop's result, and its exit code if it has one. */
export async function endOfMatch({ flags }: ClusterOptions, fleet: string, matchId: string): Promise<string> {
  const { out } = await startCommand(`${flags} match wait ${matchId} --fleet ${fleet} -o json`).ended;
  const { outcome, stopResult, stopExitCode } = JSON.parse(out);
  return [outcome, stopResult, stopExitCode || []].flat().join(" ");
}

/** `wrapper` is the wrapper's command in that cluster. */
export function playScriptStops(cluster: ClusterOptions, wrapper: readonly string[]): void {
  const setups = ["launch", "launch and reuse", "the wrapper", "the wrapper and reuse"];
  const isLocal = cluster.flags.includes("--data-dir");
  const rows = CASES.flatMap((each) => setups.map((setup) => ({ ...each, setup }))).filter(
    ({ needsPause, setup }) => !(needsPause && isLocal && setup.includes("launch")),
  );
  test.concurrent.for(rows)("$name, with $setup, ends as $end", async (row, { expect }) => {
    await using cleanup = new AsyncDisposableStack();
    const { script, shell, stopTarget, setup } = row;
    const [folder, isWrapped] = [writeFiles({ script, shell }, cleanup), setup.includes("wrapper")];
    const wrapped = [...wrapper, "--ready-on-port", ...(stopTarget ? [`--stop-target=${stopTarget}`] : []), "--"];
    const command = [...(isWrapped ? [...WITH_PORT, ...wrapped] : []), `${folder}/start`];
    const spec = {
      launch: isWrapped ? undefined : { readyOnPort: "game", stopTarget },
      ports: [{ name: "game", containerPort: 7654 }],
      ...(!setup.includes("reuse") && { reuse: undefined }),
    };
    const fleet = await applyFleet(cluster, { name: "", script, folder, command, graceSeconds: 30, spec }, cleanup);
    const { address } = await allocate(cluster, fleet, fleet);
    if (row.exit) await askUdp(address, row.exit);
    else await stadionOn(cluster, `match end ${fleet} --fleet ${fleet}`);
    expect(await endOfMatch(cluster, fleet, fleet)).toBe(row.end);
    await eventually(async () => {
      const why = await stadionOn(cluster, `why --match-id ${fleet} --fleet ${fleet}`);
      expect(/Warning: .*step after the game/.test(why), why).toBe(row.skipsSteps === true);
      // Kubernetes deletes a Pod's log with the Pod.
      if (row.skipsSteps && isLocal)
        expect(await stadionOn(cluster, `logs --match-id ${fleet} --fleet ${fleet}`)).toMatch(/ending "sh" .* skips/);
    });
  });
}
