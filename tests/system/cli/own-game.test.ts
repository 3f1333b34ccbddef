/**
 * One command line for a game without an SDK, through `run`, `dev`, `init` and `apply`.
 * @module-tag slow
 * @module-tag full
 */
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const cluster = useCluster("--no-quick-start");
const cwd = join(cluster.home, "my game");
cpSync(join(ROOT, "examples/arena/server.mjs"), join(cwd, "server.mjs"));
const SCRIPT = join(cwd, "start server.sh");
writeFileSync(SCRIPT, `#!/bin/sh\n"${process.execPath}" "$(dirname "$0")/server.mjs" "$@"\n`, { mode: 0o755 });
const COMMAND = ["--", SCRIPT, "--port", "$(PORT)", "--map", "$(MAP)"];
const FLAGS = ["--reuse", "--parameter=MAP=old harbor", "--protocol=TCP"];

async function play(fleet: string, flags = ""): Promise<string> {
  const id = crypto.randomUUID();
  const { status } = JSON.parse(
    await cluster.stadion(`allocate ${fleet} --match-id ${id} --wait 20 --load 20 -o json${flags}`),
  );
  const response = await fetch(`http://${status.address}:${status.ports[0].port}`);
  const greeting = await response.text();
  await cluster.stadion(`match end ${id}`);
  return greeting;
}

async function create(command: string, name: string, ready: string): Promise<string> {
  const file = command === "init" ? ["-f", join(cwd, `${name}.yaml`)] : [];
  const printed = await cluster.stadion(
    [command, "--name", name, "--replicas=1", ...file, ...FLAGS, ready, ...COMMAND],
    { cwd },
  );
  const err = expect.stringMatching(/^Note: .* share the folder .*\n$/);
  if (command === "init") expect(await cluster.tryStadion(["apply", ...file])).toMatchObject({ code: 0, err });
  return printed;
}

test("init's manifest runs without an image mapping, when applied from another folder", async () => {
  const printed = await create("init", "first", "--ready-on-port");
  expect(await play("first", " --parameter MAP=dunes")).toBe("Welcome to dunes");
  expect(await cluster.stadion(/allocate .*/.exec(printed)?.[0] ?? "")).toContain("first-");
});

test.for([
  ["run", "by-run", "--ready-on-port"],
  ["init", "by-port", "--ready-on-port"],
  ["init", "by-log", "--ready-on-log=is on port \\d+$"],
] as const)(
  "%s %s: each match has its own map, and dev joins the fleet",
  { tags: ["slow", "full"] },
  async ([command, name, ready]) => {
    await create(command, name, ready);
    expect(await play(name, " --parameter MAP=dunes")).toBe("Welcome to dunes");
    expect(await play(name)).toBe("Welcome to old harbor");
    await cluster.stadion(`scale fleet ${name} --replicas 0`);
    await cluster.servers(name, 0);

    for (const env of [{}, { MAP: "my shell" }] as Record<string, string>[]) {
      await using dev = cluster.startStadion(["dev", "--fleet", name, ...COMMAND], { env });
      await dev.prints(/: Ready/);
      expect(await play(name, " --parameter MAP=dunes")).toBe(`Welcome to ${env.MAP ?? "old harbor"}`);
      await dev.ended;
      expect(dev.err).toContain("wants another MAP");
    }
    await using dev = cluster.startStadion(["dev", "--fleet", name, "--parameter=MAP=cave", ...COMMAND], {
      env: { MAP: "my shell" },
    });
    await dev.prints(/: Ready/);
    expect(await cluster.tryStadion(`allocate ${name} --parameter MAP=dunes`)).toMatchObject({
      code: 1,
      err: "error: launch parameter MAP must match the pattern cave\n",
    });
    expect(await play(name)).toBe("Welcome to cave");
    await dev.ended;
    expect(dev.err).not.toContain("wants another");

    await using forIde = cluster.startStadion(["dev", "--fleet", name]);
    await forIde.prints(/waiting for your game/);
    expect([forIde.out, forIde.err].map((text) => text.includes("MAP=old harbor"))).toEqual([false, true]);
    expect((await cluster.tryStadion(["dev", "--fleet", name, "--parameter=MOP=a", ...COMMAND])).code).toBe(2);
  },
);

test("a stop command from init has its match's value", { tags: "slow" }, async () => {
  const flags = ["--replicas=1", "--filename=saves.yaml", "--ready-on-port", "--stop-command=save $(MAP)"];
  const script = 'node server.mjs --port $PORT & read -r line; touch "$line"; kill $!';
  await cluster.stadion(["init", "saves", ...FLAGS.slice(1), ...flags, "--", "sh", "-c", script], { cwd });
  await cluster.stadion("apply -f saves.yaml", { cwd });
  await play("saves", " --parameter MAP=dunes");
  await eventually(() => expect(readdirSync(cwd)).toContain("save dunes"));
});

test("run returns once a new default is in effect", { tags: ["slow", "full"] }, async () => {
  await create("run", "changed", "--ready-on-port");
  await cluster.stadion(
    ["run", "--name=changed", "--strategy=Recreate", ...FLAGS, "--parameter=MAP=cave", "--ready-on-port", ...COMMAND],
    {
      cwd,
    },
  );
  expect(await play("changed")).toBe("Welcome to cave");
});

test("a mapping replaces an interpreter and a script that only the image has", { tags: "slow" }, async () => {
  const manifest = await cluster.stadion("init in-image --replicas 1 -f -");
  const input = manifest.replace(/^( +)image: .*/m, "$&\n$1command: [node, /app/simple-game-server.mjs]");
  await cluster.stadion("apply -f -", { input });
  expect(await cluster.servers("in-image", 1)).toHaveLength(1);
});

test("apply warns if the manifest's command overrides a mapping to another build", { tags: "slow" }, async () => {
  const manifest = await cluster.stadion("init mapped --image mapped:2 -f - -- node server.mjs", { cwd });
  const warningsWith = async (script: string) => {
    await cluster.stadion(`images add mapped:2 -- node ${script}`, { cwd });
    return (await cluster.tryStadion("apply --dry-run -f -", { cwd, input: manifest })).err;
  };
  expect(await warningsWith("./server.mjs")).toBe("");
  expect(await warningsWith("next/server.mjs")).toContain("next/server.mjs");
});

test("the Teeworlds example applies without a warning", { tags: "slow" }, async () => {
  await cluster.stadion(["images", "add", "teeworlds", "--", process.execPath, join(ROOT, "dist/wrap.mjs")]);
  const file = join(ROOT, "examples/teeworlds/fleet.yaml");
  expect(await cluster.tryStadion(["apply", "--dry-run", "-f", file])).toMatchObject({ code: 0, err: "" });
});

test("under dev, a start script's late Ready ends no match, but its second does", { tags: "slow" }, async () => {
  const flags = ["--replicas=0", "--protocol=TCP", "--ready-on-port", "--filename=late.yaml"];
  await cluster.stadion(["init", "late", ...flags, ...COMMAND], { cwd });
  await cluster.stadion("apply -f late.yaml", { cwd });
  const script = 'echo "SDK $AGONES_SDK_HTTP_PORT"; exec "$0" "$@" >/dev/null 2>&1';
  await using dev = cluster.startStadion(["dev", "--fleet=late", "--", "sh", "-c", script, ...COMMAND.slice(1)]);
  await cluster.stadion("allocate late --wait 20");
  const sdk = `http://127.0.0.1:${/SDK (\d+)/.exec(dev.out)?.[1]}`;
  const seen = async (): Promise<string> => (await fetch(`${sdk}/gameserver`)).text();
  await eventually(async () => expect(await seen()).toContain('"Allocated"'));
  await fetch(`${sdk}/ready`, { method: "POST", body: "{}" });
  expect(await seen()).toContain('"Allocated"');
  await fetch(`${sdk}/ready`, { method: "POST", body: "{}" });
  await eventually(async () => expect(await seen()).toContain('"Ready"'));
  dev.signal("SIGTERM");
  await dev.ended;
});
