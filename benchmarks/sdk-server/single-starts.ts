/** The steps of the `start` benchmark. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { loadAgonesExample } from "#tests/kubernetes/pod-cluster/agones-example.ts";
import { run } from "#tests/kubernetes/pod-cluster/commands.ts";
import type { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { type Figure, median } from "../figure.ts";
import type { Start } from "./start-client.ts";

const CLIENT = join(import.meta.dirname, "start-client.ts");
/** A gRPC client waits this long after a refused connection. */
const FIRST_BACKOFF_MS = 1000;
/** Lets the node finish the last removal. */
const REST_MS = 300;
/** The kubelet has timers of one second. The rests differ by up to this much, so that starts meet them at every phase. */
const PHASE_MS = 1000;

interface Starter extends Disposable {
  start(kind: "server" | "pod"): Promise<Start>;
}

function starterIn(sandbox: Sandbox): Starter {
  const [file, ...args] = sandbox.inNetwork([process.execPath, CLIENT]);
  const client = spawn(file, args, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
  return {
    async start(kind) {
      client.stdin.write(`${kind}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error("the client failed");
      return JSON.parse(value);
    },
    [Symbol.dispose]: () => void client.kill(),
  };
}

/** `game` is the program of Agones' example. */
export async function prepareStarts(sandbox: Sandbox, system: "stadion" | "agones", game: string): Promise<void> {
  await loadAgonesExample(sandbox, game);
  await run(sandbox.inNetwork([process.execPath, CLIENT, system]));
}

/** Takes prepared clusters. */
export async function measureStarts(
  clusters: Readonly<Record<"stadion" | "agones", Sandbox>>,
  rounds: number,
  report: (progress: string) => void,
): Promise<readonly Figure[]> {
  using stadion = starterIn(clusters.stadion);
  using agones = starterIn(clusters.agones);
  const subjects = [
    ["stadion", stadion, "server"],
    ["agones", agones, "server"],
    ["pod", stadion, "pod"],
  ] as const;
  const starts: Record<(typeof subjects)[number][0], Start[]> = { stadion: [], agones: [], pod: [] };
  // Round 0 reads the images from disk, and does not count.
  for (let round = 0; round <= rounds; round++)
    for (const [subject, starter, kind] of subjects) {
      await sleep(REST_MS + (PHASE_MS * round) / rounds);
      const start = await starter.start(kind);
      report(`${round} ${subject} ${JSON.stringify(start)}`);
      if (round > 0) starts[subject].push(start);
    }

  const times = (subject: keyof typeof starts): number[] => starts[subject].map(({ ms }) => ms);
  const slowest = (values: readonly number[]): number => Math.max(...values);
  const compared = (
    name: string,
    of: typeof median,
    baseline: "agones" | "pod",
    target: number | null = null,
  ): Figure => ({
    name,
    value: of(times("stadion")),
    unit: "ms",
    against: of(times(baseline)),
    target,
  });
  const retried = (name: string, subject: "stadion" | "agones", target: number | null): Figure => ({
    name,
    value: starts[subject].filter(({ connectMs = 0 }) => connectMs >= FIRST_BACKOFF_MS).length,
    unit: "servers",
    against: rounds,
    target,
  });
  return [
    compared("pod-start-median", median, "agones", 0.8),
    compared("pod-start-slowest", slowest, "agones"),
    compared("pod-start-median-pod", median, "pod"),
    compared("pod-start-slowest-pod", slowest, "pod"),
    retried("pod-start-retried", "stadion", 0.05),
    retried("agones-pod-start-retried", "agones", null),
  ];
}
