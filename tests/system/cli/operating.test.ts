/**
 * `logs`, `send`, `console`, `exec` and `why` with real processes.
 * @module-tag slow
 * @module-tag full
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeAll, expect, test } from "vitest";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { isAlive } from "#tests/process-harness/processes.ts";

const cluster = useCluster("--no-quick-start");
const GAME = [process.execPath, join(import.meta.dirname, "../games/console-game.mjs")];

const start = (words: string[], flags = ["--data-dir", cluster.dataDir]) =>
  startCommand([...flags, ...words], createAgentClient(join(cluster.dataDir, "agent.sock")));

async function run(...words: string[]) {
  const { ended, stdio } = start(words);
  return { ...(await ended), stdout: await text(stdio.stdout.end()), stderr: await text(stdio.stderr.end()) };
}

let servers: string[];
beforeAll(async () => {
  const containers = [
    { name: "uploader", image: IMAGE, command: ["sleep", "600"] },
    { name: "game", image: IMAGE, command: GAME, stdin: true },
  ];
  const ports = [{ name: "default", containerPort: 7654 }];
  const spec = { container: "game", ports, launch: { readyOnPort: "default" }, template: { spec: { containers } } };
  const body = {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name: "arena" },
    spec: { replicas: 2, template: { spec } },
  };
  const created = await cluster.ask({ method: "POST", path: "/apis/agones.dev/v1/namespaces/default/fleets", body });
  expect(created, JSON.stringify(created.body)).toMatchObject({ code: 201 });
  servers = (await cluster.servers("arena", 2)).map(({ metadata }) => metadata.name ?? "").sort();
});

test("logs chooses the game's container, and fails if a fleet has no such container", async () => {
  for (const name of [servers[0] ?? "", "fleet/arena"])
    expect(await run("logs", name)).toMatchObject({ code: 0, out: expect.stringMatching(/game \d+/) });
  expect(await run("logs", "fleet/arena", "-c", "missing")).toMatchObject({ code: 1 });
});

test("exec --all prefixes each line with its server, and fails if a command does", async () => {
  const script = "echo one; printf two >/dev/stderr";
  const { code, stdout, stderr } = await run("exec", "fleet/arena", "--all", "--", "sh", "-ec", script);
  expect([code, ...[stdout, stderr].map((each) => each.split("\n").sort())]).toEqual([
    0,
    ["", ...servers.map((name) => `[${name}] one`)],
    ["", ...servers.map((name) => `[${name}] two`)],
  ]);
  const failed = await run("exec", "fleet/arena", "--all", "--", "sh", "-c", "exit 7");
  expect([failed.code, failed.err.match(/exited with 7/g)?.length]).toEqual([1, 2]);
});

test("exec runs a command, or refuses it for its length", async () => {
  const codes = [];
  for (const length of [15_000, 16_000, 16_100, 16_200, 16_300, 100_000]) {
    const { code, err } = await run("exec", servers[0] ?? "", "--", "true", "x".repeat(length));
    if (code !== 0) expect(err, `${length}`).toContain("the command is too long");
    codes.push(code);
  }
  expect([codes[0], codes.at(-1)]).toEqual([0, 2]);
});

test("exec works through the local cluster's kubeconfig", async () => {
  const { ended } = start(
    ["exec", servers[0] ?? "", "--", "true"],
    ["--kubeconfig", join(cluster.dataDir, "kubeconfig")],
  );
  expect(await ended).toEqual({ code: 0, out: "", err: "" });
});

test("--world names a running match, and the logs have each session as JSON, without its text", async () => {
  expect(await run("send", "--world", "castle", "x")).toMatchObject({ code: 1 });
  const { gameServerName } = JSON.parse((await run("allocate", "arena", "--world", "castle", "-o", "json")).out).status;
  expect(await run("send", "--world", "castle", "login hunter2")).toMatchObject({
    code: 0,
    out: expect.stringContaining(gameServerName),
  });
  expect(await run("exec", "--world", "castle", "--", "echo", "hunter2")).toMatchObject({
    code: 0,
    stdout: "hunter2\n",
  });
  const piped = start(["console", "--world", "castle"]);
  piped.stdio.stdin.end("save\n");
  expect(await piped.ended).toMatchObject({ code: 0 });
  await eventually(async () =>
    expect((await run("logs", "--world", "castle")).out).toContain("got login hunter2\ngot save"),
  );
  const why = await run("why", "--world", "castle");
  for (const part of [gameServerName, "It is running", "got save", "logs --world castle"])
    expect(why.out).toContain(part);

  const logs = ["control-plane", "node-agent"]
    .map((name) => readFileSync(join(cluster.dataDir, `logs/${name}.log`), "utf8"))
    .join("");
  const lines = logs
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  for (const kind of ["exec", "attach"])
    expect(lines).toContainEqual(
      expect.objectContaining({ kind, pod: `default/${gameServerName}`, time: expect.any(String) }),
    );
  expect(logs).not.toMatch(/hunter2|Node\.js warning/);

  await run("match", "end", "--world", "castle");
  for (const command of ["logs", "why", "console"])
    expect(await run(command, "--world", "castle")).toMatchObject({ code: 1 });
});

test("a background process of exec ends with the cluster", async () => {
  await cluster.stadion("scale fleet arena --replicas 1");
  const [server] = await cluster.servers("arena", 1);
  const { stdout } = await run("exec", server?.metadata.name ?? "", "--", "sh", "-c", "sleep 600 >&- 2>&- & echo $!");
  expect(isAlive(Number(stdout))).toBe(true);
  await cluster.stadion("stop --end-servers --yes");
  await eventually(() => expect(isAlive(Number(stdout))).toBe(false));
});
