/**
 * `pods/exec` and `pods/attach` on the local cluster.
 * @module-tag slow
 */
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { askPort } from "#tests/process-harness/api.ts";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { askDashboard, runDashboard } from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { PodStream, STREAM_PROTOCOL, streamPath } from "#tests/process-harness/pod-stream.ts";
import { isAlive, killAll } from "#tests/process-harness/processes.ts";

const cluster = useCluster("--no-quick-start", "--allocator-tokens");
const GAME = [process.execPath, join(import.meta.dirname, "console-game.mjs")];
const WRAPPER = [process.execPath, join(ROOT, "dist/wrap.mjs"), "--ready-on-port"];
const SUCCESS = { status: "Success" };
const LAUNCH = { launch: { readyOnPort: "default", stopCommand: ["quit"] } };

async function create(name: string, container: object = {}, spec: object = {}): Promise<string> {
  const containers = [{ name: "game", image: IMAGE, command: GAME, stdin: true, ...container }];
  const ports = [{ name: "default", containerPort: 7654 }];
  const template = { spec: { health: { disabled: true }, ports, ...spec, template: { spec: { containers } } } };
  const body = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name }, spec: { replicas: 1, template } };
  const created = await cluster.ask({ method: "POST", path: "/apis/agones.dev/v1/namespaces/default/fleets", body });
  expect(created, JSON.stringify(created.body)).toMatchObject({ code: 201 });
  const [server] = await cluster.servers(name, 1, ["Scheduled", "Ready"]);
  return server?.metadata.name ?? "";
}

async function logOf(pod: string): Promise<string> {
  return cluster.get(`/api/v1/namespaces/default/pods/${pod}/log?container=game&includeEnded=true`);
}

/** Waits for a game whose process ID is not `earlier`. */
function gameOf(pod: string, earlier?: number): Promise<number> {
  return eventually(async () => {
    const pid = Number(/^game (\d+)/.exec(await logOf(pod))?.[1]);
    expect(pid > 0 && pid !== earlier).toBe(true);
    return pid;
  });
}

async function start(name: string, container?: object, spec?: object): Promise<string> {
  const pod = await create(name, container, spec);
  await gameOf(pod);
  return pod;
}

async function allocate(pod: string, fleet: string): Promise<void> {
  await cluster.server(pod);
  const spec = { selectors: [{ matchLabels: { "agones.dev/fleet": fleet } }] };
  const body = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", spec };
  const path = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";
  await eventually(async () =>
    expect((await cluster.ask({ method: "POST", path, body })).body).toMatchObject({ status: { gameServerName: pod } }),
  );
}

const remove = (pod: string) =>
  cluster.ask({ method: "DELETE", path: `/apis/agones.dev/v1/namespaces/default/gameservers/${pod}` });

const attach = (pod: string) => PodStream.open(cluster, streamPath(pod, "attach", "stdin=1&stdout=1"));

function exec(pod: string, ...command: string[]): Promise<PodStream> {
  const words = new URLSearchParams(command.map((word) => ["command", word]));
  return PodStream.open(cluster, streamPath(pod, "exec", `stdin=1&stdout=1&stderr=1&${words}`));
}

/** A command that ignores SIGTERM and its client, with a daemon. */
async function stubbornCommand(pod: string): Promise<{ stream: PodStream; pids: number[] }> {
  const stream = await exec(pod, "sh", "-c", "trap '' TERM; setsid sleep 600 >&- 2>&- & echo $$ $!; exec sleep 600");
  await eventually(() => expect(stream.out).toMatch(/\n/));
  return { stream, pids: stream.out.split(" ").map(Number) };
}

const allExit = (pids: number[]) => eventually(() => expect(pids.filter(isAlive)).toEqual([]));
const shows = (stream: PodStream, text: string) => eventually(() => expect(stream.out).toContain(text));

let shared: string;
beforeAll(async () => {
  shared = await start("shared", { workingDir: cluster.home, env: [{ name: "WORD", value: "two words" }] });
});

describe("exec", () => {
  test("runs a command with the container's variables and folder, and returns its streams and exit code", async () => {
    const script = 'pwd; echo "$WORD" "$1"; cat >&2; exit 3';
    const stream = await exec(shared, "sh", "-c", script, "sh", "$(WORD)");
    expect(await stream.write("no line break").end()).toMatchObject({
      reason: "NonZeroExitCode",
      details: { causes: [{ reason: "ExitCode", message: "3" }] },
    });
    expect([stream.out, stream.err]).toEqual([`${cluster.home}\ntwo words $(WORD)\n`, "no line break"]);
    expect((await (await exec(shared, "no-such-program")).ended)?.message).toContain("was not found");
  });

  test.runIf(process.getuid?.() === 0)("runs it as the container's user", async () => {
    const pod = await create("user", { command: ["sleep", "600"], securityContext: { runAsUser: 4321 } });
    const stream = await eventually(() => exec(pod, "id", "-u"));
    expect([await stream.ended, stream.out]).toMatchObject([SUCCESS, "4321\n"]);
  });

  test("holds up a command whose client does not read", { tags: "full" }, async () => {
    const stream = await exec(shared, "sh", "-c", "head -c 50000000 /dev/zero; touch all-sent");
    stream.socket.pause();
    const check = await exec(shared, "sh", "-c", "sleep 2; test ! -e all-sent");
    expect(await check.ended).toMatchObject(SUCCESS);
    stream.socket.resume();
    expect([await stream.ended, stream.out.length]).toMatchObject([SUCCESS, 50_000_000]);
  });

  test.runIf(hasKubectl)("kubectl cp copies a file in both directions", async () => {
    const [sent, copy, back] = ["sent", "copy", "back"].map((name) => join(cluster.home, name)) as [
      string,
      ...string[],
    ];
    const bytes = randomBytes(5_000_000);
    writeFileSync(sent, bytes);
    await cluster.kubectl(`cp ${sent} ${shared}:copy`);
    await cluster.kubectl(`cp ${shared}:copy ${back}`);
    expect([copy, back].map((file = "") => readFileSync(file).equals(bytes))).toEqual([true, true]);
  });

  test("a command does not delay a stop, and ends with its server", { tags: "full" }, async () => {
    const pod = await start("stopped");
    const { stream, pids } = await stubbornCommand(pod);
    await remove(pod);
    expect(await stream.ended).toMatchObject({ details: { causes: [{ message: "137" }] } });
    await eventually(() => expect(isAlive(pids[1] as number)).toBe(false), { within: 20_000 });
  });
});

describe("attach", () => {
  test("writes whole lines from several clients, and leaving keeps the input open", async () => {
    const [first, lost, last] = [await attach(shared), await attach(shared), await attach(shared)];
    // A session follows the output shortly after its handshake, and always before it writes.
    await shows(last.write("list\n"), "got list\n");
    first.write("kick ");
    await shows(lost.write("say hi\nban "), "got say hi\n");
    lost.socket.terminate();
    expect(await first.write("ann\nsave").end()).toMatchObject(SUCCESS);
    await shows(last.write("status\n"), "got status\n");
    expect(last.out).toBe("got list\ngot say hi\ngot kick ann\ngot save\ngot status\n");
    expect((await last.write(`${"x".repeat(4096)}\n`).ended)?.message).toContain("4096 bytes");
  });

  test("fails if the game does not read", { tags: "full" }, async () => {
    const stream = await attach(await start("deaf"));
    await shows(stream.write("deaf\n"), "got deaf");
    expect((await stream.write("say something\n".repeat(50_000)).end())?.message).toContain("full for 5 s");
  });

  test.each([
    ["wrapper", { command: [...WRAPPER, "--stop-command=quit", "--", ...GAME] }, {}],
    ["launch", {}, LAUNCH],
  ])(
    "a stop command gets through a flood of lines, and splits none: %s",
    { tags: "full" },
    async (name, container, spec) => {
      const pod = await start(name, container, spec);
      const stream = await attach(pod);
      const line = "say ".padEnd(999, "x");
      const flood = setInterval(() => stream.socket.bufferedAmount || stream.write(`${line}\n`.repeat(100)), 20);
      await shows(stream, line);
      await remove(pod);
      await stream.ended.finally(() => clearInterval(flood));
      await eventually(async () => expect(await logOf(pod)).toContain("quitting"));
      expect(new Set((await logOf(pod)).match(/^got .*/gm))).toEqual(new Set([`got ${line}`]));
    },
  );

  test("under the wrapper, a script's prompt is still answered", { tags: "full" }, async () => {
    const script = ["sh", "-c", `"$@"; read -r _; echo answered`, "sh", ...GAME];
    const pod = await start("prompt", { command: [...WRAPPER, "--", ...script] });
    await cluster.server(pod);
    const stream = await attach(pod);
    await shows(stream.write("quit\n"), "answered");
  });
});

test("with reuse, input stays with its run, and a command outlasts it without delaying the next", async () => {
  const pod = await start("reused", {}, { ...LAUNCH, reuse: { maxMatches: 9 } });
  await allocate(pod, "reused");
  const [first, old, { pids }] = [await gameOf(pod), await attach(pod), await stubbornCommand(pod)];
  await shows(old.write("deaf\n"), "got deaf");
  expect(await (await attach(pod)).write("unread\n").end()).toMatchObject(SUCCESS);
  process.kill(first, "SIGUSR2");
  await gameOf(pod, first);
  expect((await old.write("late\n").ended)?.message).toContain("not written");
  await shows((await attach(pod)).write("new\n"), "got new");
  expect((await logOf(pod)).match(/^got .*/gm)).toEqual(["got new"]);
  expect(pids.map(isAlive)).toEqual([true, true]);
  await remove(pod);
  await allExit(pids);
});

test("an idle server runs commands, and takes input once its game has started", { tags: "full" }, async () => {
  await create("waiting", {}, { launch: { ...LAUNCH.launch, when: "Allocated" } });
  // The first server only tests the build.
  const pod = (await cluster.servers("waiting", 1))[0]?.metadata.name ?? "";
  expect(await (await exec(pod, "true")).ended).toMatchObject(SUCCESS);
  expect((await (await attach(pod)).write("early\n").end())?.message).toContain("no game is running");
  const stream = await attach(pod);
  await allocate(pod, "waiting");
  await shows(stream, "game ");
  await shows(stream.write("hello\n"), "got hello");
});

test("a new node agent serves the games that it adopts, and ends the commands of the last", {
  tags: "full",
}, async () => {
  const pod = await start("adopted");
  const { stream, pids } = await stubbornCommand(pod);
  killAll([cluster.part("node-agent")]);
  expect(await stream.ended).toBeUndefined();
  await shows((await eventually(() => attach(pod))).write("again\n"), "got again");
  expect(await (await exec(pod, "true")).ended).toMatchObject(SUCCESS);
  expect(pids.map(isAlive)).toEqual([true, true]);
  await remove(pod);
  await allExit(pids);
});

describe("refusals", () => {
  const path = () => streamPath(shared, "exec", "stdout=1&command=true");
  const handshake = {
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": randomBytes(16).toString("base64"),
    "sec-websocket-protocol": STREAM_PROTOCOL,
  };

  test("say what works instead", async () => {
    const closed = await start("closed", { command: ["sh", "-c", "echo game 1; exec sleep 600"], stdin: false });
    await expect(attach(closed)).rejects.toThrow(/^400 .*stdin: true/);
    await expect(attach("missing")).rejects.toThrow(/^404 /);
    await expect(PodStream.open(cluster, `${path()}&tty=true`)).rejects.toThrow(/^400 .*without -t/);
    await expect(PodStream.open(cluster, path(), "v4.channel.k8s.io")).rejects.toThrow(/^400 .*kubectl 1\.30/);
    const sidecar = path().replace("=game", "=agones-gameserver-sidecar");
    await expect(PodStream.open(cluster, sidecar)).rejects.toThrow(/^400 .*no process/);
    const headers = { ...handshake, "sec-websocket-key": "short" };
    expect(await cluster.ask({ path: path(), headers })).toMatchObject({ code: 400, body: { kind: "Status" } });
  });

  test("reach kubectl, which prints only the response to its second attempt, over SPDY", async () => {
    const spdy = { method: "POST", headers: { connection: "Upgrade", upgrade: "SPDY/3.1" } };
    const messageFor = async (path: string) => JSON.stringify((await cluster.ask({ ...spdy, path })).body);
    expect(await messageFor(path())).toContain("kubectl 1.30");
    expect(await messageFor(`${path()}&tty=true`)).toContain("without -t");
  });

  test.each(["exec", "attach"] as const)("%s needs the kubeconfig's token, and refuses web pages", async (kind) => {
    const path = streamPath(shared, kind, "stdout=1&command=true");
    const codeWith = async (headers: object) =>
      (await askPort(cluster.access, { path, headers: { ...handshake, ...headers } })).code;
    const authorization = `Bearer ${cluster.access.token}`;
    const origin = "https://page.example";
    expect(await codeWith({})).toBe(401);
    expect(await codeWith({ origin: cluster.access.server })).toBe(401);
    expect(await codeWith({ authorization, origin })).toBe(403);
    expect(await codeWith({ authorization, origin, host: "page.example" })).toBe(403);
    expect((await cluster.ask({ path, headers: { ...handshake, origin } })).code).toBe(403);
  });

  test("an allocator token, the SDK connection and the dashboard give no access", { tags: "full" }, async () => {
    const token = (await cluster.stadion("token create matchmaker --namespace default")).trim();
    const headers = { ...handshake, authorization: `Bearer ${token}` };
    expect((await askPort(cluster.access, { path: path(), headers })).code).toBe(401);
    const port = await exec(shared, "printenv", "AGONES_SDK_HTTP_PORT");
    await port.ended;
    expect((await fetch(`http://127.0.0.1:${Number(port.out)}${path()}`)).status).toBe(404);
    await using dashboard = await runDashboard("--data-dir", cluster.dataDir, "--port", "0");
    expect((await askDashboard(dashboard, path())).status).toBe(404);
  });
});
