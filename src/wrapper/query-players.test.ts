/** @module-tag linux */
import { spawnSync } from "node:child_process";
import { expect, test, vi } from "vitest";
import { isRunning } from "#runtime/processes.ts";
import { type NoAnswer, queryPlayers } from "./query-players.ts";

const ask = (command: string, timeoutMs = 60_000) => queryPlayers(command, new AbortController().signal, timeoutMs);

test.each([
  ["echo 0", 0],
  [String.raw`printf ' 12\r\n'; echo warning >&2`, 12],
])("`%s` gives %i", async (command, count) => {
  expect(await ask(command)).toBe(count);
});

test.each([
  "true",
  "echo null",
  "echo -1",
  "echo 0.5",
  "echo 0/16",
  "echo 0; echo 3",
  "echo 0; exit 1",
  "echo 0; kill $$",
  "printf '0%300s' x",
])("`%s` is no answer", async (command) => {
  expect(await ask(command)).toEqual({ problem: expect.not.stringContaining("\n"), isBroken: false });
});

test("the problem has the start and the end of a long output", async () => {
  const { problem } = (await ask("{ echo Traceback; seq 100000; echo TimeoutError; } >&2; exit 1")) as NoAnswer;
  expect(problem).toMatch(/Traceback.*….*TimeoutError/);
  expect(problem.length).toBeLessThan(1000);
});

test.each(["no-such-program", "/etc/passwd"])("`%s` cannot run, and the problem names it", async (command) => {
  expect(await ask(command)).toEqual({ problem: expect.stringContaining(command), isBroken: true });
});

test.each(["echo 0; sleep 60 | cat", "echo 0; sleep 60 &", "yes 0"])("`%s` times out", async (command) => {
  expect(await ask(command, 50)).toEqual({ problem: "it took over 0.05 seconds" });
});

test("a background process ends with the command", async () => {
  const { problem } = (await ask("sleep 60 >/dev/null 2>&1 & echo pid $!")) as NoAnswer;
  const pid = Number(/pid (\d+)/.exec(problem)?.[1]);
  expect(pid).toBeGreaterThan(1);
  await vi.waitFor(() => expect(isRunning(pid)).toBe(false), 10_000);
});

const IN_CONTAINER = ["--map-root-user", "--pid", "--fork", "--mount-proc"];

test.runIf(spawnSync("unshare", [...IN_CONTAINER, "true"]).status === 0)(
  "a timeout leaves no zombie to a container's first process",
  { tags: "slow" },
  () => {
    const script = `const { queryPlayers } = await import(${JSON.stringify(`${import.meta.dirname}/query-players.ts`)});
      await queryPlayers("sh -c 'sleep 60 | cat' | cat", new AbortController().signal, 2000);
      setTimeout(() => console.log(fs.readdirSync("/proc").filter(Number).join()), 500);`;
    const { stdout } = spawnSync("unshare", [...IN_CONTAINER, process.execPath, "-e", script], { encoding: "utf8" });
    expect(stdout).toBe("1\n");
  },
);
