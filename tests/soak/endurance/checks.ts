/** Runs `stadion check` on a plain, a reused and a launched fleet, with each SDK server. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Report } from "#check/results.ts";
import { allocatorFlags } from "#tests/kubernetes/pod-cluster/allocator-flags.ts";
import manifest from "../../../package.json" with { type: "json" };
import type { Target } from "./faults.ts";
import { log, save } from "./output.ts";

/** A new Pod for each match takes so much CPU that reuse has to supply most of the matches. */
const PLAIN_RATE = 0.1;
/** For a short match and the next process's start. */
const SECONDS_PER_SERVER = 3;

export interface RunningCheck {
  readonly name: string;
  /** From its latest line of progress. */
  readonly counts: { matches: number; failures: number };
  isPlaying: boolean;
  /** Undefined if it ended without one. */
  readonly report: Promise<Report | undefined>;
}

/** Resolves once each check plays, or has ended. `rate` is that of all together. */
export async function startChecks(target: Target, phase: string, minutes: number, rate: number) {
  const service = await allocatorFlags(target.cluster);
  const image = `localhost/stadion-simple-game-server:${manifest.version}`;
  const common = `check -o json --yes --allow-private --timeout 5m --for ${minutes}m --image ${image}`;
  // One more server hosts the long match.
  const load = (share: number): string => `--rate ${share} --servers ${1 + Math.ceil(SECONDS_PER_SERVER * share)}`;
  const reuse = `--reuse ${load((rate - 2 * PLAIN_RATE) / 4)}`;
  return Promise.all(
    Object.entries({ plain: load(PLAIN_RATE), reuse, launch: `${reuse} --launch` }).flatMap(([fleet, flags]) => [
      startCheck(target, `${phase}-${fleet}-sidecar`, `${common} ${flags}`),
      startCheck(target, `${phase}-${fleet}-node`, `${common} ${flags} --sdk-server node ${service}`),
    ]),
  );
}

function startCheck({ stadion: [file = "", ...args] }: Target, name: string, flags: string): Promise<RunningCheck> {
  const child = spawn(file, [...args, ...flags.split(" ")]);
  const kill = (): boolean => child.kill("SIGKILL");
  process.on("exit", kill);
  const report = text(child.stdout)
    .then((json) => {
      process.off("exit", kill);
      save(`${name}.json`, json);
      return JSON.parse(json) as Report;
    })
    .catch(() => void log(`[${name}] ended without a report`));
  const check: RunningCheck = { name, counts: { matches: 0, failures: 0 }, isPlaying: false, report };
  return new Promise((resolve) => {
    createInterface(child.stderr)
      .on("line", (line) => {
        const [, matches, failures] = /matches: (\d+), failures: (\d+)/.exec(line) ?? [];
        if (matches) Object.assign(check.counts, { matches: Number(matches), failures: Number(failures) });
        else log(`[${name}] ${line}`);
        if (!line.startsWith(" ")) check.isPlaying = line.startsWith("Playing matches");
        if (check.isPlaying) resolve(check);
      })
      .on("close", () => resolve(check));
  });
}
