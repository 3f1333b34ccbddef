/** Collects the test files in `STADION_MUTATION_TESTS`, and runs their tests whenever `stryker-plugin.ts` asks. */
import { on } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { clearTimeout, setTimeout } from "node:timers";
import { pathToFileURL } from "node:url";
import { BroadcastChannel } from "node:worker_threads";
import * as fc from "fast-check";
import { describe, type RunnerTask, type RunnerTestCase, TestRunner, test } from "vitest";
import { CHANNEL, type Request, type Result, type TestResult } from "./protocol.ts";

/** The global object that Stryker's instrumented code reads and writes. */
interface Switches {
  activeMutant?: string;
  currentTestId?: string;
  hitCount?: number;
  hitLimit?: number;
  mutantCoverage?: unknown;
}

type Step = () => unknown;

const switches: Switches = {};
Object.assign(globalThis, { __stryker__: switches });

/** In Stryker's sandbox. A file, because the worker is replaced after a mutant that hangs. */
const DURATIONS_FILE = "test-durations.json";

/** Copied before a test can replace them with fake ones. */
const realTime = { setTimeout, clearTimeout, now: performance.now.bind(performance) };

/** A mutant that makes a test wait for ever is detected. The limit leaves room for a busy machine. */
const timeLimitFor = (usualMs: number): number => 4_000 + 8 * usualMs;

/** Tests in other files are collected, so that Stryker keeps their earlier results. */
const TRIED_FILES: readonly string[] = JSON.parse(process.env.STADION_MUTATION_TRIED ?? "[]");

/** How many mutants each test has detected. */
const detections = new Map<string, number>();
let mutantsRun = 0;
/** Why this worker must be replaced. A mutant can leave a port bound, for example. */
let damage: string | undefined;

// The smallest counterexample is of no interest here.
fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });

// This test never ends, so Vitest does not get to the collected ones.
test("runs the requested tests", async ({ task }) => {
  const tests = task.file.tasks.filter((each) => each !== task).flatMap(testsIn);
  const channel = new BroadcastChannel(CHANNEL);
  channel.postMessage("ready");
  for await (const [{ data }] of on(channel, "message")) {
    const { mutant } = data as Request;
    channel.postMessage(await (mutant ? runMutant(tests, mutant) : runAll(tests)));
  }
});

for (const file of JSON.parse(process.env.STADION_MUTATION_TESTS ?? "[]") as string[])
  describe(file, async () => void (await import(pathToFileURL(resolve(file)).href)));

function testsIn(task: RunnerTask): readonly RunnerTestCase[] {
  if (task.mode !== "run") return [];
  if (task.type === "test") return [task];
  const { beforeAll, afterAll, aroundAll, aroundEach } = TestRunner.getSuiteHooks(task);
  if ([beforeAll, afterAll, aroundAll, aroundEach].some((hooks) => hooks.length > 0))
    throw new Error(`${task.fullTestName}: the only supported hooks are beforeEach and afterEach`);
  return task.tasks.flatMap(testsIn);
}

/** The hooks of the suites around a task, from the outermost. */
function hooksOf({ suite }: RunnerTask, kind: "beforeEach" | "afterEach"): Step[] {
  return suite ? [...hooksOf(suite, kind), ...(TestRunner.getSuiteHooks(suite)[kind] as Step[])] : [];
}

/** Runs a test's function as part of the current test. Returns the message of its failure, if any. */
async function failureOf(collected: RunnerTestCase, limitMs = 120_000): Promise<string | undefined> {
  const current = TestRunner.getCurrentTest() as { onFinished?: Step[] };
  let failure: string | undefined;
  const attempt = async (step: Step): Promise<void> => {
    const late = Promise.withResolvers<never>();
    const timer = realTime.setTimeout(() => late.reject(new Error(`no result after ${limitMs} ms`)), limitMs);
    try {
      await Promise.race([step(), late.promise]);
    } catch (error) {
      failure ??= String(error).slice(0, 500);
    }
    realTime.clearTimeout(timer);
  };
  for (const step of [...hooksOf(collected, "beforeEach"), TestRunner.getTestFn(collected)]) await attempt(step);
  for (const step of hooksOf(collected, "afterEach").reverse()) await attempt(step);
  for (const cleanUp of current.onFinished?.splice(0).reverse() ?? []) await attempt(cleanUp);
  return failure;
}

/** Each test's ID is its index. */
async function runAll(tests: readonly RunnerTestCase[]): Promise<Result> {
  const results: TestResult[] = [];
  for (const [index, each] of tests.entries()) {
    const id = `${index}`;
    const start = realTime.now();
    switches.currentTestId = id;
    const failureMessage = await failureOf(each);
    const timeSpentMs = realTime.now() - start;
    results.push({ id, name: each.fullTestName, status: failureMessage ? 1 : 0, timeSpentMs, failureMessage });
  }
  switches.currentTestId = undefined;
  writeFileSync(DURATIONS_FILE, JSON.stringify(results.map(({ timeSpentMs }) => timeSpentMs)));
  return { status: "complete", tests: results, mutantCoverage: switches.mutantCoverage };
}

/** Runs quick and successful tests first, and stops at the first failure. That test must then pass without the mutant. */
async function runMutant(tests: readonly RunnerTestCase[], mutant: Required<Request>["mutant"]): Promise<Result> {
  if (damage) return { status: "unreliable", reason: damage };
  const isFirst = mutantsRun++ === 0;
  Object.assign(switches, { activeMutant: mutant.id, hitCount: 0, hitLimit: mutant.hitLimit });
  const durations: Record<string, number> = JSON.parse(readFileSync(DURATIONS_FILE, "utf8"));
  const cost = (id: string): number => (durations[id] ?? 0) / (1 + 5 * (detections.get(id) ?? 0));
  const ids = mutant.tests.toSorted((a, b) => cost(a) - cost(b));
  for (const [index, id] of ids.entries()) {
    const collected = tests[Number(id)] as RunnerTestCase;
    if (!TRIED_FILES.some((file) => collected.fullTestName.startsWith(`${file} > `))) continue;
    const failure = (): Promise<string | undefined> => failureOf(collected, timeLimitFor(durations[id] ?? 0));
    // The mutated code may catch the error with which Stryker ends a loop.
    const failureMessage = (await failure()) ?? (isLooping() ? "an endless loop" : undefined);
    if (!failureMessage) continue;
    Object.assign(switches, { activeMutant: undefined, hitLimit: undefined });
    const control = await failure();
    if (control) damage = `${collected.fullTestName} fails without a mutant: ${control}`;
    // In a new worker, no other mutant can be the cause.
    if (damage && !isFirst) return { status: "unreliable", reason: damage };
    detections.set(id, 1 + (detections.get(id) ?? 0));
    return { status: "killed", nrOfTests: index + 1, killedBy: [id], failureMessage };
  }
  return { status: "survived", nrOfTests: ids.length };
}

function isLooping(): boolean {
  return (switches.hitCount ?? 0) > (switches.hitLimit ?? Number.POSITIVE_INFINITY);
}
