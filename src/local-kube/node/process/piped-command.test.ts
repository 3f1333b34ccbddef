import { readdirSync } from "node:fs";
import { text } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { runToExit, startPiped } from "./piped-command.ts";
import { type Invocation, spawnDetached } from "./spawn.ts";

const shell = (script: string): Invocation => ({
  command: ["/bin/sh", "-ec", script],
  environment: { PATH: "/usr/bin:/bin" },
  workingDirectory: "/",
});
const ALL = { stdin: true, stdout: true, stderr: true };

describe("a command", { tags: "linux" }, () => {
  test("can open its streams by name, also after its input has ended", async () => {
    const script = "cat >/dev/stdout; cat /dev/stdin; echo note >/dev/stderr";
    const { stdin, stdout, stderr, exited } = await startPiped((stdio) => spawnDetached(shell(script), stdio), ALL);
    stdin?.end("input");
    expect(await Promise.all([text(stdout!), text(stderr!), exited])).toEqual(["input", "note\n", 0]);
  });

  test("of a hook or a probe can open them too", async () => {
    const result = await runToExit(shell("echo note >/dev/stderr; exit 3"), new AbortController().signal, systemClock);
    expect(result).toEqual({ exitCode: 3, output: "note\n" });
  });

  test("that cannot start leaves no descriptor open", async () => {
    const fail = () => expect(startPiped(() => Promise.reject(new Error("missing")), ALL)).rejects.toThrow("missing");
    await fail();
    const before = readdirSync("/proc/self/fd").length;
    await fail();
    expect(readdirSync("/proc/self/fd")).toHaveLength(before);
  });
});
