/**
 * `console`, `send` and `exec` on the real API server. A scripted WebSocket server stands in for the node.
 * @module-tag extra
 */
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { createServer, request as forward } from "node:http";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { type WebSocket, WebSocketServer } from "ws";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { namesOf } from "#rules/match/decide-match.ts";
import { fleetManifest, gameServer, openCommandLine, startCommand } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";

useEmptyFolder();

const status = (value: object): Buffer => Buffer.from(`\x03${JSON.stringify(value)}`);

async function setUp() {
  const { client, dataDir: realDir } = await openCommandLine();
  const patch = (name: string, change: JsonObject) =>
    client.patch(GAMESERVERS, "default", name, { type: "merge", patch: change });
  const node = {
    /** The path and the input of each connection. */
    calls: [] as { url: string; input: string }[],
    beforeUpgrade: async (): Promise<unknown> => undefined,
    atEndOfInput: (socket: WebSocket, _url: string): void => socket.send(status({ status: "Success" })),
  };
  const sockets = new WebSocketServer({ noServer: true });
  const front = createServer((request, response) => {
    const { url: path = "", method, headers } = request;
    if (path.includes("/log?")) return void response.write("old \x1b[2Jline\n");
    if (path.endsWith("/getmatch"))
      return void response
        .writeHead(200, { "content-type": "application/json" })
        .end(JSON.stringify({ state: "Running", gameServerName: "a", matchUid, counters: {} }));
    request.pipe(
      forward({ socketPath: join(realDir, "api.sock"), path, method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
      ),
    );
  }).on("upgrade", async (request, connection, head) => {
    await node.beforeUpgrade();
    sockets.handleUpgrade(request, connection, head, (socket) => {
      const call = { url: request.url ?? "", input: "" };
      node.calls.push(call);
      socket.on("message", (message: Buffer) => {
        if (message[0] === 255) node.atEndOfInput(socket, call.url);
        else call.input += message.subarray(1);
      });
    });
  });
  const dataDir = join(realDir, "f");
  mkdirSync(dataDir);
  await once(front.listen(join(dataDir, "api.sock")), "listening");
  onTestFinished(() => void front.close().closeAllConnections());
  const start = (...words: string[]) => startCommand(["--data-dir", dataDir, ...words]);
  async function addServer(
    name: string,
    container: object = { stdin: true },
    state = "Allocated",
    spec = {},
  ): Promise<void> {
    const server = gameServer(name, { [FLEET_LABEL]: "arena" });
    await client.create(GAMESERVERS, { ...server, spec: { ...server.spec, ...spec } });
    await patch(name, { status: { state } });
    const containers = [
      { name: "agones-gameserver-sidecar", image: "sdk" },
      { name: "game", image: "game:1", ...container },
    ];
    const metadata = { name, namespace: "default" };
    await client.create(PODS, { apiVersion: "v1", kind: "Pod", metadata, spec: { containers } });
  }
  await addServer("a");
  const [matchUid] = namesOf(await client.get(GAMESERVERS, "default", "a")).matchUids;
  return { client, node, patch, addServer, start, run: (...words: string[]) => start(...words).ended };
}

test.each([
  [["send", "a"], "the line as one argument"],
  [["send", "a", "say", "hello"], "the line as one argument"],
  [["send", "a", "--match-id", "m", "x"], "the line as one argument"],
  [["send", "", "x"], "one game server"],
  [["send", "--match-id", "", "x"], "must not be empty"],
  [["send", "--fleet", "arena", "x"], "--fleet needs --match-id"],
  [["send", "fleet/arena", "x"], "is a fleet"],
  [["send", "a", "--all", "x"], "--all needs fleet/NAME"],
  [["send", "fleet/", "--all", "x"], "--all needs fleet/NAME"],
  [["send", "--match-id", "m", "--all", "x"], "--all needs fleet/NAME"],
  [["send", "a", "kick a\nshutdown"], "U+000A"],
  [["send", "a", "a\tb"], "U+0009"],
  [["send", "a", "a\x7f"], "U+007F"],
  [["send", "a", "a\x85"], "U+0085"],
  [["send", "a", "a\u2028"], "U+2028"],
  [["send", "a", "é".repeat(2001)], "at most 4000 bytes, found 4002"],
  [["send", "a", "kick Jos\ufffd"], "kubectl attach"],
  [["send", "a", "--world", "w", "x"], "the line as one argument"],
  [["send", "--world", "w", "--match-id", "m", "x"], "cannot be used with"],
  [["logs", "a", "--world", "w"], "--world"],
  [["why", "a", "--world", "w"], "--world"],
  [["exec", "a", "--all", "--", "ls"], "--all needs fleet/NAME"],
  [["exec", "fleet/arena", "--all", "-i", "--", "ls"], "leave out -i"],
  [["console"], "one game server"],
  [["console", "fleet/arena"], "is a fleet"],
  [["console", "--match-id", ""], "must not be empty"],
  [["exec", "a", "ls"], "after --"],
  [["exec", "--", "ls"], "one game server"],
  [["exec", "a", "--match-id", "m", "--", "ls"], "one game server"],
  [["exec", "--fleet", "arena", "--", "ls"], "--fleet needs --match-id"],
  [["exec", "-it", "a", "--", "sh"], "use -i alone"],
])("refuses the command line %#, without a cluster", { tags: "main" }, async (words, message) => {
  expect(await startCommand(words).ended).toMatchObject({ code: 2, err: expect.stringContaining(message) });
});

describe("with a cluster", { tags: "linux" }, () => {
  test("send and console refuse a game whose input is missing, would close, or is not read", {
    tags: "main",
  }, async () => {
    const { addServer, run, node } = await setUp();
    await addServer("none", {});
    await addServer("once", { stdin: true, stdinOnce: true });
    await addServer("over", { stdin: true }, "Shutdown");
    const input = { stdin: true, command: ["./game"] };
    const game = { template: { spec: { containers: [{ name: "game", image: "game:1", ...input }] } } };
    await addServer("idle", input, "Ready", { ...game, launch: { when: "Allocated" } });
    await addServer("loading", input, "Allocated", { ...game, launch: { when: "Allocated" } });
    await addServer("tty", { ...input, tty: true }, "Ready", {
      ...game,
      launch: { readyOnPort: "default", stopCommand: ["quit"] },
    });
    const messages = {
      none: "run --console",
      once: "stdinOnce",
      over: "stopping",
      idle: "only with a match",
      loading: "starting",
      tty: "Remove tty",
    };
    for (const [name, message] of Object.entries(messages))
      for (const result of [await run("send", name, "x"), await run("console", name)])
        expect(result).toMatchObject({ code: 1, err: expect.stringContaining(message) });
    expect(node.calls).toEqual([]);
  });

  test("send writes to the game's container, asks for no output, and never repeats an unconfirmed line", async () => {
    const { run, node } = await setUp();
    expect(await run("send", "gs/a", "--", "-say $(id)")).toMatchObject({ code: 0 });
    node.atEndOfInput = (socket) => socket.close(1000);
    expect(await run("send", "a", "second")).toMatchObject({ code: 6 });
    const url = "/api/v1/namespaces/default/pods/a/attach?container=game&stdin=true";
    expect(node.calls).toEqual([
      { url, input: "-say $(id)\n" },
      { url, input: "second\n" },
    ]);
  });

  test("send writes nothing if the match ends while it connects", async () => {
    const { run, node, patch } = await setUp();
    node.beforeUpgrade = () => patch("a", { status: { state: "Ready" } });
    expect(await run("send", "a", "x")).toMatchObject({ code: 1, err: expect.stringContaining("was not written") });
    expect(node.calls).toMatchObject([{ input: "" }]);
  });

  test("send gives up after its time limit", { tags: ["slow", "full"] }, async () => {
    const { run, node } = await setUp();
    node.atEndOfInput = () => {};
    expect(await run("send", "a", "x")).toMatchObject({ code: 6, err: expect.stringContaining("within 8 s") });
  });

  test("--all reaches every other server, lists those that it could not reach, and fails", async () => {
    const { client, run, node, addServer } = await setUp();
    expect(await run("send", "fleet/arena", "--all", "x")).toMatchObject({
      code: 1,
      err: expect.stringMatching(/not found/),
    });
    await client.raw("POST", "/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest("arena", 0));
    await addServer("starting", { stdin: true }, "Scheduled");
    expect(await run("send", "fleet/arena", "--all", "x")).toMatchObject({
      code: 0,
      err: expect.stringMatching(/^Skipped starting/),
    });
    await addServer("broken");
    await addServer("old", {});
    await addServer("ready", { stdin: true }, "Ready");
    node.atEndOfInput = (socket, url) =>
      url.includes("broken") ? socket.terminate() : socket.send(status({ status: "Success" }));
    const { code, out, err } = await run("send", "fleet/arena", "--all", "x");
    expect([code, err.match(/(?<=^error: )\w+/gm)?.sort()]).toEqual([1, ["broken", "old"]]);
    expect(out).toContain("2 of 4");
  });

  test("a piped console stops at a line that it refuses", async () => {
    const { start, node } = await setUp();
    const { stdio, ended } = start("console", "a");
    stdio.stdin.end("save\nkick a\rshutdown\nquit\n");
    expect(await ended).toMatchObject({ code: 2, err: expect.stringContaining("U+000D") });
    expect(node.calls).toMatchObject([{ input: "save\n" }]);
  });

  test.each(["Jos\xe9\nquit\n", "Jos\xe9"])("a piped console refuses %j in Latin-1", async (text) => {
    const { start, node } = await setUp();
    const { stdio, ended } = start("console", "a");
    stdio.stdin.end(Buffer.from(`save\n${text}`, "latin1"));
    expect(await ended).toMatchObject({ code: 2, err: expect.stringContaining("kubectl attach") });
    expect(node.calls).toMatchObject([{ input: "save\n" }]);
  });

  test("send passes on the node's refusal, after which the line cannot arrive", async () => {
    const { run, node } = await setUp();
    node.atEndOfInput = (socket) => socket.send(status({ status: "Failure", message: "the input is full" }));
    expect(await run("send", "a", "x")).toMatchObject({ code: 1, err: "error: the input is full" });
  });

  test("a piped console fails if its match ends before its input", { tags: "slow" }, async () => {
    const { start, node, patch } = await setUp();
    const { stdio, ended } = start("console", "a");
    stdio.stdin.write("wall bye\n");
    await vi.waitFor(() => expect(node.calls).toMatchObject([{ input: "wall bye\n" }]), 10_000);
    await patch("a", { status: { state: "Ready" } });
    expect(await ended).toMatchObject({ code: 1, err: expect.stringContaining("not written") });
  });

  test.each([
    ["Ctrl-C", "half\x03"],
    ["Ctrl-D", "\x04"],
    ["a lost terminal", "half"],
  ])("a console on a terminal sends only whole lines, and ends at %s", async (how, keys) => {
    const { start, node } = await setUp();
    const { stdio, ended } = start("console", "a");
    for (const stream of [stdio.stdin, stdio.stdout]) Object.assign(stream, { isTTY: true });
    let shown = "";
    stdio.stdout.on("data", (text) => {
      shown += text;
    });
    stdio.stdin.write("a\tb\rsave\r");
    await vi.waitFor(
      () => expect([node.calls[0]?.input, shown.includes(String.raw`old \x1b[2Jline`)]).toEqual(["save\n", true]),
      10_000,
    );
    stdio.stdin[how === "a lost terminal" ? "end" : "write"](keys);
    expect(await ended).toMatchObject({ code: 0, err: expect.stringContaining("U+0009") });
    expect(node.calls).toHaveLength(1);
  });

  test("exec passes on its arguments, input, output and exit code, and reports a lost connection", async () => {
    const { start, node } = await setUp();
    const exec = () => {
      const command = start("exec", "-i", "a", "--", "sh", "--context", "a b", "--");
      command.stdio.stdin.end("in");
      return command;
    };
    node.atEndOfInput = (socket) => {
      socket.send(Buffer.of(1, 0xff, 0x1b));
      socket.send(status({ status: "Failure", details: { causes: [{ reason: "ExitCode", message: "42" }] } }));
    };
    const { ended, stdio } = exec();
    expect([await ended, stdio.stdout.read()]).toEqual([{ code: 42, out: "", err: "" }, Buffer.of(0xff, 0x1b)]);
    const [{ url = "", input = "" } = {}] = node.calls;
    expect([new URL(url, "http://a").searchParams.getAll("command"), input]).toEqual([
      ["sh", "--context", "a b", "--"],
      "in",
    ]);
    node.atEndOfInput = (socket) => socket.terminate();
    expect(await exec().ended).toMatchObject({ code: 6, err: expect.stringContaining("may go on") });
  });

  test.for([
    ["Allocated", 0],
    ["Shutdown", 0],
    ["Ready", 1],
  ] as const)("exec --match-id that ends on a server that is %s exits with %d", async ([state, code]) => {
    const { start, node, patch } = await setUp();
    node.atEndOfInput = (socket) =>
      void patch("a", { status: { state } }).then(() => socket.send(status({ status: "Success" })));
    const { stdio, ended } = start("exec", "-i", "--match-id", "m", "--", "cat", "world");
    stdio.stdin.end();
    expect([(await ended).code, node.calls.length]).toEqual([code, 1]);
  });

  test("get gs -o wide appends the players, match and build", async () => {
    const { run, patch, addServer } = await setUp();
    await addServer("idle", {}, "Ready");
    const named = { labels: { match: "m1" }, annotations: { match: "m1" } };
    await patch("a", { metadata: named, status: { counters: { players: { count: 3, capacity: 8 } } } });
    await patch("idle", { metadata: named });
    const table = async (...flags: string[]) =>
      (await run("get", "gs", ...flags)).out.split("\n").map((line) => line.split(/ +/));
    const [[narrow = []], wide] = [await table(), await table("-o", "wide")];
    expect(wide[0]).toEqual([...narrow, "PLAYERS", "MATCH", "BUILD"]);
    expect(wide.slice(1).map((row) => row.slice(-3))).toEqual([
      ["3", "m1", "game:1"],
      ["<none>", "<none>", "game:1"],
    ]);
  });
});
