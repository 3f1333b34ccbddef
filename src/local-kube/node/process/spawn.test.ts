import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { type Invocation, spawnDetached } from "./spawn.ts";

const onLinux = describe.skipIf(process.platform !== "linux");
let workingDirectory: string;
let output: number;

beforeEach(() => {
  workingDirectory = realpathSync(mkdtempSync(join(tmpdir(), "stadion-spawn-ü-")));
  output = openSync(join(workingDirectory, "log"), "a");
});
afterEach(() => {
  closeSync(output);
  rmSync(workingDirectory, { recursive: true });
});

const shell = (script: string, ...args: string[]): string[] => ["/bin/sh", "-c", script, "sh", ...args];

onLinux("a detached child", () => {
  const start = (command: string[], rest: Partial<Invocation> = {}) =>
    spawnDetached({ command, environment: {}, workingDirectory, ...rest }, ["ignore", output, output]);
  const outputOf = async (command: string[], rest?: Partial<Invocation>): Promise<string> => {
    expect(await (await start(command, rest)).exited).toBe(0);
    return readFileSync(join(workingDirectory, "log"), "utf8");
  };

  test("gets its arguments and working directory, empty stdin, and one file for stdout and stderr", async () => {
    const command = shell('printf "<%s>" "$@"; cat; pwd >&2', "", "a b", "ü😀");
    expect(await outputOf(command)).toBe(`<><a b><ü😀>${workingDirectory}\n`);
  });

  test("gets its environment and no other", async () => {
    expect(await outputOf(["/usr/bin/env"], { environment: { A: "ü=😀", B: "" } })).toBe("A=ü=😀\nB=\n");
  });

  test("leads its own session and process group", async () => {
    const [pid, , , , group, session] = (await outputOf(["/bin/cat", "/proc/self/stat"])).split(" ");
    expect([group, session]).toEqual([pid, pid]);
  });

  test("blocks no signal, and ignores none of the standard ones", async () => {
    expect(await outputOf(["/bin/cat", "/proc/self/status"])).toMatch(/SigBlk:\t0+\nSigIgn:\t\w+[08]0{7}\n/);
  });

  test("inherits the parent's files only as stdout and stderr", async () => {
    const files = await outputOf(shell("ls -l /proc/$$/fd; :"));
    expect(files.match(/\d+(?= -> .*stadion-spawn)/g)).toEqual(["1", "2"]);
  });

  test.each([
    ["exit 255", 255],
    ["kill -KILL $$", 137],
    ["kill -PIPE $$", 141],
  ])("that runs %j exits with %i", async (script, exitCode) => {
    expect(await (await start(shell(script))).exited).toBe(exitCode);
  });

  test("reports its own exit code among many, and is reaped", { tags: "slow" }, async () => {
    const codes = Array.from({ length: 100 }, (_, code) => code);
    const children = await Promise.all(codes.map((code) => start(shell(`exit ${code}`))));
    expect(await Promise.all(children.map(({ exited }) => exited))).toEqual(codes);
    expect(children.filter(({ pid }) => existsSync(`/proc/${pid}`))).toEqual([]);
  });

  test.each<[string, Partial<Invocation>, string]>([
    ["a missing program", { command: ["/no/such"] }, "spawn /no/such ENOENT"],
    ["a file that is not executable", { command: ["/etc/passwd"] }, "EACCES"],
    ["a missing working directory", { workingDirectory: "/no/such" }, "ENOENT"],
    ["too long an argument", { command: shell(":", "x".repeat(4_000_000)) }, "E2BIG"],
    ["a null byte in an argument", { command: shell(":\0rest") }, "null bytes"],
    ["a null byte in a variable", { environment: { A: "a\0b" } }, "null bytes"],
    ["a null byte in the working directory", { workingDirectory: "/\0rest" }, "null bytes"],
  ])("fails to start with %s, without affecting the next spawn", async (_what, wrong, why) => {
    await expect(start(shell("echo wrong"), wrong)).rejects.toThrow(why);
    expect(await outputOf(shell("echo next"))).toBe("next\n");
  });
});
