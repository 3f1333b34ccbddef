/**
 * The wrapper as a container's entry point, against a mock SDK server.
 * @module-tag extra
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, test } from "vitest";
import { failureLine } from "#api/core/pod-failure.ts";
import { ROOT, STADION } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { LAUNCHERS } from "#tests/process-harness/launchers.ts";
import { isAlive } from "#tests/process-harness/processes.ts";
import { Program, type RunOptions } from "#tests/process-harness/program.ts";

let calls: string[] = [];
let dropReady = false;
let state = "";
/** Replaces the usual response to a call if it returns true. */
let intercept = (_path: string, _response: ServerResponse): unknown => false;
let watches: ServerResponse[] = [];
const sdk = createServer((request, response) => {
  calls.push(request.url ?? "");
  if (intercept(request.url ?? "", response)) return;
  if (request.url === "/watch/gameserver") watches.push(response);
  else if (dropReady && request.url === "/ready") {
    dropReady = false;
    response.destroy();
  } else response.end(JSON.stringify({ status: { state } }));
}).listen(0, "127.0.0.1");
await once(sdk, "listening");
beforeEach(() => {
  calls = [];
  watches = [];
  state = "";
  intercept = () => false;
});
afterAll(() => void sdk.close());

const lifecycle = (): string[] => calls.filter((path) => path !== "/health" && !/&(?:stopStep=|hasEnded)/.test(path));
const node = (script: string): string[] => ["--", process.execPath, "-e", `${script}; setTimeout(() => {}, 60_000)`];

const shell = (script: string): string[] => ["--", "sh", "-c", script];
const WRAP = join(ROOT, "dist/wrap.mjs");
const env = { AGONES_SDK_HTTP_PORT: String((sdk.address() as AddressInfo).port), AGONES_SDK_GRPC_HOST: "", PORT: "" };

function wrap(args: readonly string[], entry = [WRAP], options: RunOptions = {}): Program {
  return new Program(process.execPath, [...entry, ...args], { ...options, env: { ...env, ...options.env } });
}

/** Sends GameServers with these annotations on the watch with the given index, once it is open. */
async function publish(index: number, ...updates: Record<string, string>[]): Promise<void> {
  await eventually(() => expect(watches.length).toBeGreaterThan(index));
  for (const annotations of updates)
    watches[index]?.write(`${JSON.stringify({ result: { object_meta: { annotations } } })}\n`);
}

const REASON = "stadion.dev/drain-reason";
const WAIT = "echo up; while :; do sleep 0.02; done";

test.each([
  ["a coloured line on stderr", () => ["--ready-on-log", "^is up$"], String.raw`console.error("is \x1b[1mup\r")`],
  ["a UDP port", (port: string) => ["--ready-on-port", port], 'dgram.createSocket("udp4").bind(port, "127.0.0.1")'],
  [
    "a line and a TCP port",
    (port: string) => ["--ready-on-log=loading", "--ready-on-port", port, "--protocol=TCP"],
    'net.createServer().listen(port, "127.0.0.1")',
  ],
])("waits for %s, forwards signals and reports Shutdown", { tags: "main" }, async (_, flags, start) => {
  const port = String(await freePort());
  const script = `const port = ${port}; process.on("SIGHUP", () => ${start}).on("SIGTERM", () => process.exit(7)); console.log("loading")`;
  await using wrapper = wrap([...flags(port), ...node(script)]);
  await wrapper.prints(/loading/);
  await eventually(() => expect(calls).toContain("/health"));
  expect(lifecycle()).toEqual([]);
  wrapper.signal("SIGHUP");
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code: 7, out: "loading\n" });
  expect(lifecycle()).toEqual(["/ready", "/gameserver", "/shutdown"]);
});

test.each([
  ["Allocated", ["/ready", "/gameserver", "/gameserver"]],
  ["Scheduled", ["/ready", "/gameserver", "/ready", "/gameserver", "/shutdown"]],
])("after a lost response to Ready in state %s, the calls are %j", async (found, expected) => {
  [dropReady, state] = [true, found];
  await using wrapper = wrap(["--ready-on-log=up", ...node('console.log("up")')], [STADION, "wrap"]);
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect((await wrapper.ended).code).toBe(143);
  expect(lifecycle()).toEqual(expected);
});

/** Stops a game that handles SIGTERM with `action`, and returns the calls that followed Ready. */
async function callsOfStop(action: string, ...flags: string[]): Promise<string[]> {
  await using wrapper = wrap(["--ready-on-log=up", ...flags, ...shell(`trap '${action}' TERM; ${WAIT}`)]);
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  await wrapper.ended;
  return lifecycle().slice(1);
}

test.each([
  ["Allocated", "0", "exit 1", ["/gameserver"]],
  ["Allocated", undefined, "trap - TERM; kill $$", ["/gameserver"]],
  ["Allocated", "1700000000", "exit 1", ["/gameserver", "/shutdown"]],
  ["Shutdown", "0", "exit 1", ["/gameserver", "/shutdown"]],
  ["Ready", "0", "exit 1", ["/gameserver", "/shutdown"]],
  ["Allocated", "0", "exit 0", ["/shutdown"]],
  ["Allocated", "0", "exit 3", ["/shutdown"]],
])(
  "in state %s with deletion time %s, a stop that ends with `%s` calls %j",
  async (state, deleted, action, expected) => {
    const server = JSON.stringify({ object_meta: { deletion_timestamp: deleted }, status: { state } });
    intercept = (path, response) => path === "/gameserver" && response.end(server);
    expect(await callsOfStop(action, "--normal-exit-codes=3")).toEqual(expected);
  },
);

test.each([
  ["has exited, as before a script's `kill 0`,", true, ["/shutdown"]],
  ["is running", false, ["/gameserver"]],
])("a signal while a script's game %s calls Shutdown: %s", async (_, hasExited, expected) => {
  state = "Allocated";
  const port = String(await freePort());
  const game = `net.createServer().listen(${port}, "127.0.0.1", () => console.log("pid " + process.pid))`;
  const script = `"${process.execPath}" -e '${game}'; kill $PPID; exec sleep 600`;
  await using wrapper = wrap([`--ready-on-port=${port}`, "--protocol=TCP", ...shell(script)]);
  await wrapper.prints(/pid \d+\n/);
  await wrapper.prints(/is Ready/);
  if (hasExited) process.kill(Number(/pid (\d+)/.exec(wrapper.out)?.[1]));
  else wrapper.signal("SIGTERM");
  await wrapper.ended;
  expect(lifecycle().slice(1)).toEqual(expected);
});

test("a script that exits normally after a stop has not completed its match", { tags: "main" }, async () => {
  state = "Allocated";
  const port = String(await freePort());
  const game = `net.createServer().listen(${port}, "127.0.0.1")`;
  await using wrapper = wrap([
    `--ready-on-port=${port}`,
    "--protocol=TCP",
    ...shell(`"${process.execPath}" -e '${game}'; echo uploaded`),
  ]);
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code: 143, out: "uploaded\n" });
  expect(lifecycle().slice(1)).toEqual(["/gameserver"]);
});

test.for<[string, (response: ServerResponse, attempt: number) => unknown, number]>([
  ["refused at first", (response, attempt) => response.end(attempt > 1 ? "stop" : "wait"), 198],
  ["unanswered at first", (response, attempt) => attempt > 1 && response.end("stop"), 198],
  ["always refused", (response) => response.end("wait"), 198],
])("a report of a hidden exit code that is %s is repeated before Shutdown", async ([, respond, code]) => {
  let attempts = 0;
  intercept = (path, response) => path.endsWith("&codeUnseen") && [respond(response, ++attempts)];
  const port = String(await freePort());
  const game = `"${process.execPath}" -e 'net.createServer().listen(${port}, "127.0.0.1")'`;
  const script = `trap 'kill $!; wait; exit 0' TERM; ${game} & wait`;
  await using wrapper = wrap([`--ready-on-port=${port}`, "--protocol=TCP", ...shell(script)]);
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code });
  expect(attempts).toBeGreaterThan(1);
  expect(lifecycle().at(-1)).toBe("/shutdown");
});

test("keeps a script's code 0 after a stop if it has never had an SDK server", { tags: "slow" }, async () => {
  const port = String(await freePort());
  const game = `"${process.execPath}" -e 'net.createServer().listen(${port}, "127.0.0.1")'`;
  const script = `trap 'kill $!; wait; exit 0' TERM; ${game} & wait`;
  const noSdk = { env: { AGONES_SDK_HTTP_PORT: String(await freePort()) } };
  await using wrapper = wrap([`--ready-on-port=${port}`, "--protocol=TCP", ...shell(script)], undefined, noSdk);
  await wrapper.prints(/\/ready .* failed/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code: 0 });
});

test.for([
  ["fails", (response: ServerResponse) => response.writeHead(500).end()],
  ["never ends", (response: ServerResponse) => response.writeHead(200).write("{")],
] as const)("calls Shutdown after a stop if the read %s", { tags: "slow" }, async ([, answer]) => {
  state = "Allocated";
  intercept = (path, response) => path === "/gameserver" && answer(response);
  expect(await callsOfStop("exit 1")).toEqual(["/gameserver", "/shutdown"]);
});

test("reads again after a stop, once a restarted SDK server is back", async () => {
  state = "Allocated";
  let failures = 2;
  intercept = (path, response) => ["/gameserver", "/shutdown"].includes(path) && failures-- > 0 && response.destroy();
  expect(await callsOfStop("exit 1")).toEqual(["/gameserver", "/shutdown", "/gameserver"]);
});

test.each([
  [3, "before it was ready", ["--ready-on-log=up", ...node("process.exit(3)")]],
  [127, "was not found", ["--ready-on-log=up", "--", "./no-such-game"]],
  [2, "Invalid regular expression", ["--ready-on-log=(", "--", "game"]],
  [2, "from 1 to 65535", ["--ready-on-port=65536", "--", "game"]],
  [2, "needs a port", ["--ready-on-port", "--", "game"]],
  [2, "give --ready-on-log", ["--", "game"]],
  [2, "--drain-signal is for games without an SDK", ["--drain-signal=USR1", "--", "game"]],
  [2, "needs --players-command", ["--ready-on-log=up", "--max-empty-seconds=60", "--", "game"]],
  [2, "from 1 to", ["--ready-on-log=up", "--players-command=q", "--max-silent-seconds=0", "--", "game"]],
  [2, "before the game had started", ["--ready-on-log=up", "--players-command=false | wc -l", "--", "game"]],
  [2, "must name a signal", ["--ready-on-log=up", "--stop-signal=KILL", "--", "game"]],
  [1, "before it was ready", ["--ready-on-log=up", "--normal-exit-codes=1", ...shell("exit 1")]],
  [2, "exit codes from 0 to 255", ["--ready-on-log=up", "--normal-exit-codes=1,256", "--", "game"]],
  [2, "one line", ["--ready-on-log=up", "--stop-command=a\nb", "--", "game"]],
  [2, "cannot be used with", ["--ready-on-log=up", "--stop-command=quit", "--stop-signal=INT", "--", "game"]],
])("exits with %i and prints %j without calling Ready or Shutdown", async (code, message, args) => {
  expect(await wrap(args).ended).toMatchObject({ code, err: expect.stringContaining(message) });
  expect(lifecycle()).toEqual([]);
});

test.each([
  ["#!/bin/sh\r\necho up\r\n", 0o755, 127, "has Windows line endings (CRLF)"],
  ["#!/usr/bin/env sh\r\necho up\r\n", 0o755, 127, "has Windows line endings (CRLF)"],
  ["#!/no/such/shell\n", 0o755, 127, "begins with #!/no/such/shell, which does not exist"],
  ["#!/bin/sh\necho up\n", 0o644, 126, "is not executable"],
])("explains why the script %j with mode %i cannot start", async (script, mode, code, message) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "wrapper-"));
  writeFileSync(join(folder.path, "start.sh"), script, { mode });
  const options = { cwd: folder.path, env: { PATH: `${folder.path}:/usr/bin:/bin` } };
  for (const program of code === 127 ? ["./start.sh", "start.sh"] : ["./start.sh"]) {
    const ended = await wrap(["--ready-on-log=up", "--", program], [WRAP], options).ended;
    expect([ended.code, failureLine(ended.err)]).toEqual([code, expect.stringContaining(message)]);
  }
});

test.each([
  ["SIGHUP", "exit 0", 0, "exited with code 0", ["/shutdown"]],
  ["SIGHUP", "exit 3", 3, "exited with code 3", []],
  ["SIGHUP", "kill -SEGV $$", 139, "killed by SIGSEGV", []],
  ["SIGHUP", "trap - TERM; kill -TERM $$", 143, "killed by SIGTERM", []],
  ["SIGTERM", "kill -SEGV $$", 139, "killed by SIGSEGV", []],
] as const)(
  "when the game handles %s with `%s`, the wrapper exits with %i",
  async (signal, action, code, message, reported) => {
    await using wrapper = wrap(["--ready-on-log=up", ...shell(`ulimit -c 0; trap '${action}' HUP TERM; ${WAIT}`)]);
    await wrapper.prints(/is Ready/);
    wrapper.signal(signal);
    expect(await wrapper.ended).toMatchObject({ code, err: expect.stringContaining(message) });
    expect(lifecycle()).toEqual(["/ready", ...reported]);
  },
);

test.each([
  [3, 0, ["/shutdown"]],
  [2, 2, []],
])("with normal exit codes, the game's code %i becomes %i", async (exit, code, reported) => {
  const game = shell(`trap 'exit ${exit}' HUP; ${WAIT}`);
  await using wrapper = wrap(["--ready-on-log=up", "--normal-exit-codes=1,3", ...game]);
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGHUP");
  expect((await wrapper.ended).code).toBe(code);
  expect(lifecycle()).toEqual(["/ready", ...reported]);
});

test.for([
  [LAUNCHERS[1], []],
  [LAUNCHERS[1], ["--stop-signal=TERM"]],
  [LAUNCHERS[3], []],
] as const)("stops a game below a launcher, and waits for its save: %#", async ([{ script, log, exitCode }, flags]) => {
  await using wrapper = wrap(["--ready-on-log=up", ...flags, ...shell(script)], [WRAP], { env: { STADION_RUN: "" } });
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code: exitCode, out: log });
});

test("the drain signal is sent once per warning, across reconnections", async () => {
  const game = shell(`trap 'echo warned' USR1; trap 'exit 1' HUP; ${WAIT}`);
  await using wrapper = wrap(["--ready-on-log=up", "--drain-signal=usr1", ...game]);
  const earlier = { [REASON]: "NodeTerminating", "stadion.dev/drain-deadline": "2030-01-01T00:00:00Z" };
  await publish(0, {}, { [REASON]: "NodeLeaving" }, earlier);
  await wrapper.prints(/warned/);
  watches[0]?.destroy();
  await publish(1, earlier, {}, { [REASON]: "MaxAllocatedSeconds" });
  await wrapper.prints(/warned\nwarned/);
  wrapper.signal("SIGHUP");
  const { code, err } = await wrapper.ended;
  expect(err.match(/(?<=sent SIGUSR1 .*"reason":")\w+/g)).toEqual(["NodeLeaving", "MaxAllocatedSeconds"]);
  // A failure after a warning is still a crash.
  expect(code).toBe(1);
  expect(calls).not.toContain("/shutdown");
});

test("calls Shutdown and exits with 0 when the drain signal ends the game", { tags: "main" }, async () => {
  await using wrapper = wrap(["--ready-on-log=up", "--drain-signal=SIGINT", ...shell("echo up; exec sleep 60")]);
  await publish(0, { [REASON]: "NodeLeaving" });
  expect((await wrapper.ended).code).toBe(0);
  expect(calls).toContain("/shutdown");
});

test("the stop signal replaces SIGTERM for the whole group, and the game does not outlive the wrapper", async () => {
  const game = shell(`trap 'echo saved' INT; trap 'echo lost' TERM; trap 'echo hup' HUP; echo $$; ${WAIT}`);
  await using wrapper = wrap(["--ready-on-log=up", "--stop-signal=INT", ...game]);
  await wrapper.prints(/is Ready/);
  process.kill(-wrapper.pid, "SIGTERM");
  await wrapper.prints(/saved/);
  process.kill(-wrapper.pid, "SIGTERM");
  wrapper.signal("SIGHUP");
  await wrapper.prints(/hup/);
  process.kill(-wrapper.pid, "SIGKILL");
  const [pid, ...lines] = (await wrapper.ended).out.trim().split("\n");
  expect(lines).toEqual(["up", "saved", "hup"]);
  await eventually(() => expect(isAlive(Number(pid))).toBe(false));
});

test("stop commands follow the wrapper's own input, each on its own line", { tags: "main" }, async () => {
  const game = shell('while read -r line; do echo "<$line>"; [ "$line" = quit ] && exit; done; exit 9');
  const flags = ["--ready-on-log=<load>", "--stop-command=save $x", "--stop-command=quit"];
  await using wrapper = wrap([...flags, ...game], [WRAP], { input: "load\nhalf" });
  await wrapper.prints(/is Ready/);
  wrapper.ctrlC();
  expect(await wrapper.ended).toMatchObject({ code: 0, out: "<load>\n<half>\n<save $x>\n<quit>\n" });
  expect(lifecycle()).toEqual(["/ready", "/shutdown"]);
});

test("a piped input that the game has not read is left for the next program", async () => {
  const script = String.raw`printf 'a\nb\n' | { "$@"; cat; }`;
  const args = ["-c", script, "sh", process.execPath, WRAP, "--ready-on-log=up", ...shell("read -r map; echo up $map")];
  expect((await new Program("sh", args, { env }).ended).out).toBe("up a\nb\n");
});

test("a stop adds no line to a piped input that the next program reads", async () => {
  const script = String.raw`printf 'a\n' | { "$@" >/dev/null; cat; }`;
  const game = shell("trap 'sleep 2; exit' TERM; echo up; kill $PPID; while :; do sleep 0.1; done");
  const args = ["-c", script, "sh", process.execPath, WRAP, "--ready-on-log=up", "--stop-target=Command", ...game];
  expect((await new Program("sh", args, { env }).ended).out).toBe("a\n");
});

test("standard input stays open when the wrapper has none", async () => {
  const game = shell("timeout 0.2 cat; echo $?");
  const args = ["-c", 'exec "$@" </dev/null', "sh", process.execPath, WRAP, "--ready-on-log=up", ...game];
  const timedOut = "124\n";
  expect((await new Program("sh", args, { env }).ended).out).toBe(timedOut);
});

test("another process's socket does not make the server Ready", async () => {
  await using stranger = createSocket("udp4").bind(0, "127.0.0.1");
  await once(stranger, "listening");
  await using wrapper = wrap([`--ready-on-port=${stranger.address().port}`, "--", "sleep", "60"]);
  await wrapper.prints(/belongs to a process that the game did not start/);
  wrapper.signal("SIGTERM");
  await wrapper.ended;
  expect(lifecycle()).toEqual([]);
});

test.each([
  ["a child with an empty environment", 'env -i "$@"; :'],
  ["a process whose parent has exited", '("$@" &); sleep 60'],
])("--ready-on-port accepts a socket opened by %s", async (_, script) => {
  const port = await freePort();
  const listener = node(`dgram.createSocket("udp4").bind(${port}, "127.0.0.1")`).slice(1);
  await using wrapper = wrap([`--ready-on-port=${port}`, ...shell(script), "sh", ...listener]);
  await wrapper.prints(/is Ready/).finally(() => process.kill(-wrapper.pid, "SIGKILL"));
  expect(lifecycle()).toEqual(["/ready"]);
});

test.each([
  ["pipes", {}, "> /dev/stdout", "< /dev/stdin"],
  ["sockets, without a temporary folder", { TMPDIR: "/nonexistent" }, "", ""],
])("connects the game's streams with %s", async (_, env, output, input) => {
  const script = `echo up ${output}; read -r line ${input}; echo "got $line" ${output}`;
  await using wrapper = wrap(["--ready-on-log=up", "--stop-command=quit", ...shell(script)], [WRAP], { env });
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code: 0, out: "up\ngot quit\n" });
});

test("keeps a finished game's exit code, whenever a stop arrives during its own exit", async () => {
  await using wrapper = wrap(["--ready-on-log=up", ...shell("echo up; sleep 0.3")]);
  await wrapper.prints(/exited with code 0/);
  using _stops = setInterval(() => wrapper.signal("SIGTERM"), 1);
  expect((await wrapper.ended).code).toBe(0);
});

test("keeps the game's last output if the log is read slowly", async () => {
  const script = '"$0" "$1" --ready-on-log=never -- seq 25000 | { read -r _; sleep 1.5; wc -l; }';
  await using pipeline = new Program("sh", ["-c", script, process.execPath, WRAP], { env });
  expect(Number((await pipeline.ended).out)).toBe(24_999);
});

test("does not report Ready for a game that has been asked to stop", async () => {
  const script = `trap 'echo loaded; sleep 0.3; exit 0' TERM; ${WAIT}`;
  await using wrapper = wrap(["--ready-on-log=loaded", ...shell(script)]);
  await wrapper.prints(/up/);
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code: 0, out: "up\nloaded\n" });
  expect(lifecycle()).toEqual([]);
});

test("without a target, the steps of a stop go only to the SDK server", async () => {
  await using wrapper = wrap(["--ready-on-log=up", ...shell("sleep 600 & trap 'kill $!; exit 0' TERM; echo up; wait")]);
  await wrapper.prints(/is Ready/);
  wrapper.signal("SIGTERM");
  expect((await wrapper.ended).err).not.toContain("stop +");
  expect(calls.join()).toMatch(/stopStep=.*SIGTERM.*stopStep=.*exited/);
});

test.each([
  ["before the game starts", "", 143, ""],
  ["while the game runs", "test -e started &&", 0, "up\nsaved\n"],
])("a stop ends a query %s, and does not wait for it", async (_, condition, code, out) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "wrapper-"));
  const query = `--players-command=${condition} sh -c 'trap "" TERM; echo $$ > pid; exec sleep 60'`;
  const game = shell(`trap 'echo saved; exit 0' TERM; touch started; ${WAIT}`);
  await using wrapper = wrap(["--ready-on-log=up", query, ...game], [WRAP], { cwd: folder.path });
  const pid = await eventually(() => Number(/^(\d+)\n/.exec(readFileSync(join(folder.path, "pid"), "utf8"))![1]));
  await eventually(() => expect(calls).toContain("/health"));
  wrapper.signal("SIGTERM");
  expect(await wrapper.ended).toMatchObject({ code, out, err: expect.not.stringMatching(/took over|abort/i) });
  await eventually(() => expect(isAlive(pid)).toBe(false));
  expect(lifecycle()).toEqual([]);
});
