/** Runs the bundled `stadion` command, and reads its own report of what it used. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { ROOT } from "../cluster.ts";
import { peakMbIn, type Usage } from "./usage.ts";

export interface CommandOptions {
  /** Default: 0. */
  readonly exitCode?: number;
  /** Its standard output must match this near its end. */
  readonly prints?: RegExp;
  /** For a command that does not end by itself: Ctrl-C is sent once it has printed that. */
  readonly isEndless?: boolean;
}

export const STADION: string = join(ROOT, "dist/stadion.mjs");
const TIMEOUT_MS = 240_000;
const KEPT_CHARACTERS = 200_000;

// The peak in `resourceUsage()` would include the memory of the process that forked the command.
const REPORT = `import { readFileSync, writeSync } from "node:fs";
process.on("exit", () => writeSync(3, JSON.stringify([process.cpuUsage(), readFileSync("/proc/self/status", "utf8")])));`;

export async function runStadion(
  words: readonly string[],
  { exitCode = 0, prints, isEndless }: CommandOptions,
  cwd: string,
  nodeFlags: readonly string[],
): Promise<Usage> {
  const preload = `--import=data:text/javascript,${encodeURIComponent(REPORT)}`;
  const child = spawn(process.execPath, [preload, ...nodeFlags, STADION, ...words], {
    ...{ cwd, timeout: TIMEOUT_MS, killSignal: "SIGKILL" },
    env: { ...process.env, STADION_DATA_DIR: join(cwd, "data") },
    stdio: ["pipe", "pipe", "pipe", "pipe"],
  });
  let out = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
    out = (out + chunk).slice(-KEPT_CHARACTERS);
    if (isEndless && !child.killed && prints?.test(out)) child.kill("SIGINT");
  });
  const [[code], err, report] = await Promise.all([
    once(child, "close"),
    text(child.stderr),
    text(child.stdio[3] as Readable),
  ]);
  if (!report || (code !== exitCode && !(isEndless && child.killed)))
    throw new Error(`it exited with ${code}: ${(err || out).slice(-500)}`);
  if (prints && !prints.test(out)) throw new Error(`it did not print ${prints}: ${out.slice(-500)}`);
  const [{ user, system }, status] = JSON.parse(report) as [NodeJS.CpuUsage, string];
  return { cpuMs: (user + system) / 1000, peakMb: peakMbIn(status) };
}
