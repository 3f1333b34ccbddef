/** @module-tag extra */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { EXIT_CODES, firstOf, StadionError } from "#operations/errors.ts";
import { openCommandLine, startCommand } from "#tests/cli-harness/command-line.ts";

const typed = (command: string) => startCommand(command).ended;

test("--help lists the commands in groups with examples, and exits with 0", async () => {
  const { code, out, err } = await typed("--help");
  expect({ code, err }).toEqual({ code: 0, err: "" });
  const groups = [...out.matchAll(/^(\S.*):$/gm)].map(([, title]) => title);
  expect(groups).toEqual(["Options", "Cluster", "Game servers", "Objects", "Advanced", "Help", "Examples"]);
  expect(out).toContain("stadion run --replicas 3 -- ./MyServer --port '$(PORT)'");
  expect(await typed("--version")).toMatchObject({ code: 0, out: "1.2.3" });
});

const COMMANDS = [
  ...[
    "start",
    "status",
    "dashboard",
    "drain",
    "stop",
    "init",
    "describe",
    "completion",
    "run",
    "dev",
    "sdk-server",
    "allocate",
    "logs",
    "console",
    "send",
    "exec",
    "why",
    "simulate",
    "pause-health",
    "top",
    "notify",
    "images add",
    "images list",
    "images remove",
    "token copy",
    "token create",
    "token list",
    "token revoke",
  ],
  ...["get", "watch", "apply", "delete", "scale", "wrap", "backup", "check", "restore"],
];

test("--help lists exactly the expected commands", { tags: "main" }, async () => {
  const listed = async (help: string) => {
    const names = [...(await typed(help)).out.matchAll(/^ {2}(\w[\w-]*) [[<]/gm)].map(([, name]) => name);
    return names.filter((name) => name !== "help");
  };
  const images = await listed("images --help");
  const token = await listed("token --help");
  const all = [
    ...(await listed("--help")),
    ...images.map((name) => `images ${name}`),
    ...token.map((name) => `token ${name}`),
  ];
  expect(all.toSorted()).toEqual(COMMANDS.toSorted());
});

test.each(COMMANDS)("%s --help shows its usage and an example", { tags: "main" }, async (command) => {
  const { code, out } = await typed(`${command} --help`);
  expect(code).toBe(0);
  expect(out).toMatch(new RegExp(`^  .*stadion ${command} `, "m"));
});

test("sdk-server is a usage error when a cluster option precedes it", { tags: "main" }, async () => {
  const { code, out, err } = await typed("--data-dir x sdk-server --local");
  expect({ code, out }).toEqual({ code: 2, out: "" });
  expect(err).toMatch(/^error: sdk-server must be the first argument, as in npx stadion sdk-server --local/);
});

test("a usage error points to the help in at most three lines", { tags: "main" }, async () => {
  for (const command of ["frobnicate", "get", "get gs -o xml", "allocate a b c", "scale fleet x --replicas many"]) {
    const { code, out, err } = await typed(command);
    expect({ code, out }).toEqual({ code: 2, out: "" });
    expect(err).toMatch(/^error: .*\n(.*\n)?\(use --help for usage\)$/);
  }
  expect((await typed("allocat")).err).toContain("Did you mean allocate?");
  expect((await typed("get gs --selecter=a")).err).toContain("Did you mean --selector?");
});

test.each(["stp", "delet", "rain", "match send", "rollout start", "stop --no"])(
  "%s suggests nothing destructive",
  async (words) => {
    const { code, err } = await typed(words);
    expect(code).toBe(2);
    expect(err).not.toMatch(/Did you mean .*\b(stop|delete|drain|end|restart|now)\b/);
  },
);

test("commands that need a cluster exit with 3 when none is running", async () => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-none-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const command of ["get gs", "status", "allocate", "logs x", "images list", "apply -f m.json"]) {
    const words = command.replace("m.json", join(folder, "m.json"));
    writeFileSync(join(folder, "m.json"), JSON.stringify({ apiVersion: "v1", kind: "ConfigMap" }));
    expect(await typed(`--data-dir ${folder} ${words}`)).toEqual({
      code: 3,
      out: "",
      err: `error: no cluster is running in ${folder}: start one with "npx stadion --data-dir ${folder} start", go to the folder where one was started, or name its data folder with --data-dir. For Kubernetes, add --context or --kubeconfig`,
    });
  }
});

test("exits with 3 when the API socket closes every connection", async () => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-stale-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const server = createServer((socket) => socket.destroy()).listen(join(folder, "api.sock"));
  onTestFinished(() => void server.close());
  expect(await typed(`--data-dir ${folder} get gs`)).toMatchObject({
    code: 3,
    err: expect.stringMatching(/^error: the cluster is not responding \(.+\)$/),
  });
});

test("an interrupted write has its own exit code, because it may have succeeded", async () => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-broken-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const server = createServer((socket) => socket.once("data", () => socket.destroy())).listen(join(folder, "api.sock"));
  onTestFinished(() => void server.close());
  expect(await typed(`--data-dir ${folder} allocate arena`)).toEqual({
    code: 6,
    out: "",
    err: expect.stringMatching(
      /^error: the connection closed before the cluster responded \(.+\): the request may have been applied$/,
    ),
  });
});

test("an unexpected error is called a bug, and exits with 1", async () => {
  const { agent, run } = await openCommandLine();
  Object.assign(agent, { identity: () => Promise.reject(new TypeError("x is undefined")) });
  expect(await run("stop")).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^error: internal error \(TypeError: x is undefined\)\. This is a bug/),
  });
});

test("each error code has a distinct exit code that shells do not reserve", () => {
  const numbers = Object.values(EXIT_CODES);
  expect(new Set(numbers).size).toBe(numbers.length);
  expect(numbers.every((number) => number > 0 && number < 64)).toBe(true);
  expect(new StadionError("TimedOut", "late", { cause: 1 })).toMatchObject({
    name: "StadionError",
    code: "TimedOut",
    cause: 1,
  });
});

test("reports the original error when disposal fails too", async () => {
  const refused = new StadionError("Refused", "the fleet is not there");
  const failing = (message: string) => ({
    [Symbol.asyncDispose]: () => Promise.reject(new Error(message)),
  });
  const failTwice = async (): Promise<void> => {
    await using _outer = failing("the connection cannot be closed");
    await using _inner = failing("nor can its pool");
    throw refused;
  };
  expect(firstOf(await failTwice().catch((error: unknown) => error))).toBe(refused);
  expect(firstOf(refused)).toBe(refused);
});
