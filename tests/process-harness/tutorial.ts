/** Reads the steps of docs/tutorial.md, runs them in a shell, and compares their output with the page's. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { eventually } from "./eventually.ts";
import { Program, run } from "./program.ts";

const ROOT = join(import.meta.dirname, "..", "..");

/** A `$` line of a `console` block, and the lines below it. */
export interface Step {
  readonly command: string;
  readonly output: string;
}

export interface Tutorial {
  readonly local: readonly Step[];
  /** Building the images and installing the chart are in an `sh` block, so they are not among these. */
  readonly kubernetes: readonly Step[];
  /** The blocks that quote the files in examples/tutorial. */
  readonly listings: readonly string[];
}

export function readTutorial(): Tutorial {
  const page = readFileSync(join(ROOT, "docs", "tutorial.md"), "utf8").replaceAll("\r\n", "\n");
  const [local = "", kubernetes = ""] = page.split(/^## .*Kubernetes$/m);
  return { local: stepsOf(local), kubernetes: stepsOf(kubernetes), listings: blocksOf(page, "yaml|ts") };
}

export const blocksOf = (text: string, language: string): string[] =>
  [...text.matchAll(new RegExp(`^\`{3}(?:${language})\n(.*?)^\`{3}$`, "gms"))].map(([, block = ""]) => block);

function stepsOf(text: string): Step[] {
  const [, ...steps] = blocksOf(text, "console").join("").split(/^\$ /m);
  if (steps.length === 0) throw new Error("a part of the tutorial has no steps");
  return steps.map((step) => {
    const [command = "", ...lines] = step.split("\n");
    return { command, output: lines.join("\n") };
  });
}

/** What differs between runs. Later patterns rely on the earlier replacements. */
const MASKS: readonly (readonly [RegExp, string])[] = [
  [/\barena-[a-z0-9]{5}-[a-z0-9]{5}\b/g, "<server>"],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "<time>"],
  [/\d+(\.\d+){3}:\d+/g, "<address>"],
  [/\d+(\.\d+){3} +\d+ +\S+/g, "<address> <node>"],
  [/\b(\d+m\d+s|\d+m|\d+ ?s)\b/g, "<duration>"],
  [/(?<= )\/\S*\//g, "<folder>/"],
  // On Windows, paths have a drive, programs end in .exe, and commands are shown with double quotes.
  [/"[A-Z]:\\[^"]*\\([^"]*)"|\b[A-Z]:\\\S*\\/g, "<folder>/$1"],
  [/\.exe\b/g, ""],
  [/"/g, "'"],
];

/** Also ignores column widths, and where the page wraps a long line. */
const normalize = (text: string): string =>
  MASKS.reduce((masked, [pattern, mask]) => masked.replace(pattern, mask), text)
    .replace(/\s+/g, " ")
    .trim();

/** On the page, a line of three dots stands for any number of lines. */
export function expectOutput({ command, output }: Step, actual: string): void {
  const parts = output.split(/^\.{3}$/m).map((part) => RegExp.escape(normalize(part)));
  const message = `$ ${command}\n${actual}\nThe tutorial shows:\n${output}\n`;
  expect(normalize(actual), message).toMatch(new RegExp(`^${parts.join(".*")}$`));
}

export interface ShellOptions {
  /** An empty folder, for the shell's variables. */
  readonly folder: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Runs the real npx in place of a faster stand-in. */
  readonly usesNpx?: boolean;
  /** Wraps a command line, for example to run it in a cluster's network. */
  readonly wrap?: (command: readonly string[]) => readonly string[];
}

/** Runs the same programs as npx, which would add about a second to each step. The CLI's own tests use the real one. */
const NPX = 'npx() { [ "$1" = stadion ] && shift && node_modules/.bin/node tools/stadion.mjs "$@"; }';

/** A reader is slower than a test, so commands that only look are repeated until the cluster has caught up. */
const READS_ONLY = /^(npx stadion|kubectl) (get|why) /;

/** Runs the steps in the repository's root. Each must succeed, and sees the variables that earlier ones set. */
export async function followSteps(steps: readonly Step[], { folder, env, usesNpx, wrap }: ShellOptions): Promise<void> {
  const VARIABLES = join(folder, "variables");
  const options = { cwd: ROOT, env: { ...env, VARIABLES } };
  for (const step of steps) {
    const script = [
      "exec 2>&1; set -ae -o pipefail",
      '[ ! -f "$VARIABLES" ] || . "$VARIABLES"',
      usesNpx ? "" : NPX,
      step.command,
      'export -p > "$VARIABLES"',
    ];
    const shell = ["bash", "-c", script.join("\n")];
    const [file = "", ...args] = wrap?.(shell) ?? shell;
    const attempt = async (): Promise<void> => {
      const { code, out, err } = await run(file, args, options);
      expectOutput(step, out + err);
      expect(code, step.command).toBe(0);
    };
    await (READS_ONLY.test(step.command) ? eventually(attempt) : attempt());
  }
}

/** Runs the steps from `npm start`, which also gets `startFlags`, to `stadion stop`. */
export async function followLocalSteps(options: ShellOptions, startFlags: readonly string[] = []): Promise<void> {
  const [start, ...steps] = readTutorial().local;
  if (!start) throw new Error("the tutorial has no steps");
  const env = { ...options.env, npm_config_update_notifier: "false", npm_config_loglevel: "error" };

  // The first step keeps its shell. The flags move it off the default ports, which another cluster may have.
  const flags = ["--api-port=0", "--allocator-port=0", "--metrics-port=0", ...startFlags].join(" ");
  const firstShell = new Program("bash", ["-c", `exec ${start.command} -- ${flags} 2>&1`], { cwd: ROOT, env });
  try {
    await firstShell.prints(/Ctrl-C stops it/);
    expectOutput(start, firstShell.out);
    const [, ALLOCATOR_URL = ""] = /Allocator +(\S+)/.exec(firstShell.out) ?? [];
    await followSteps(steps, { ...options, env: { ...env, ALLOCATOR_URL } });
  } catch (error) {
    // Windows has no signal for an orderly stop.
    if (process.platform === "win32")
      await run(process.execPath, ["tools/stadion.mjs", "stop", "--now"], { cwd: ROOT, env });
    else if (firstShell.isRunning) firstShell.ctrlC();
    await firstShell.ended;
    throw error;
  }
  expect((await firstShell.ended).code).toBe(0);
}
