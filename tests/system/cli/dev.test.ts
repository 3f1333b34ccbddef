/** `stadion dev`: a game that a developer starts by hand, registered as a GameServer. */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { askUdp, type GameAddress } from "#tests/process-harness/ask.ts";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { childrenOf, isAlive, readProcess } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";

const cluster = useCluster("--no-quick-start");
const GAME = [process.execPath, join(ROOT, "dist", "simple-game-server.mjs")];
const addressOf = ({ status }: GameServer): GameAddress => ({
  address: status?.address ?? "",
  port: status?.ports?.[0]?.port ?? 0,
});

/** `stadion dev`, in the background. */
const dev = (...args: readonly string[]) => cluster.startStadion(["dev", ...args]);

/** Its SDK server's process id. */
const sdkServer = (name: string) =>
  cluster.processes().find(({ command }) => command.includes(`--gameserver-name=${name}`))?.pid;

async function isGone(name: string): Promise<void> {
  await eventually(async () => expect((await cluster.gameServers()).map(nameOf)).not.toContain(name));
  await eventually(() => expect(sdkServer(name)).toBeUndefined());
}

/** The process of its game. */
function gameOf(program: Program): number {
  const game = childrenOf(program.pid).find(({ command }) => command.includes(GAME[1] ?? ""));
  if (!game) throw new Error(`no game is a child of ${program.pid}`);
  return game.pid;
}

const nameOf = ({ metadata }: GameServer): string => metadata.name ?? "";

/** What `stadion dev` prints without a command. */
const readVariables = (text: string): Readonly<Record<string, string>> =>
  Object.fromEntries(text.split("\n").flatMap((line) => (line.includes("=") ? [line.split("=", 2)] : [])));

describe("with a command", () => {
  it("the game becomes Ready, can be listed and allocated, and is removed on Ctrl-C", async () => {
    await using program = dev("--name", "mine", "--", ...GAME, "--ready=false");
    await program.prints(/Listening on UDP/);
    const game = addressOf(await cluster.server("mine", "Scheduled"));
    expect(await askUdp(game, "GAMESERVER")).toBe("NAME: mine\n");
    const sdkPort = readProcess(gameOf(program))?.environment.AGONES_SDK_HTTP_PORT;
    const fromPage = await fetch(`http://localhost:${sdkPort}/gameserver`, {
      headers: { origin: "https://a.example" },
    });
    expect(fromPage.status).toBe(403);
    await askUdp(game, "READY");
    await cluster.server("mine", "Ready");
    if (hasKubectl)
      expect((await cluster.kubectl("get gs mine --no-headers")).split(/\s+/).slice(0, 4)).toEqual([
        "mine",
        "Ready",
        game.address,
        String(game.port),
      ]);
    expect(await cluster.stadion("allocate -o name")).toBe("gameservers/mine\n");
    await program.prints(/mine: Allocated/);
    program.ctrlC();
    expect((await program.ended).code).toBe(0);
    await isGone("mine");
  });

  it("the game gets the developer's environment, working directory and port, and its exit code is returned", {
    tags: "extra",
  }, async () => {
    const script = 'echo "$STUDIO $PORT $1 $STADION_PORT_DEFAULT $(pwd)"; exit 7';
    const { code, out } = await cluster.tryStadion(["dev", "--", "sh", "-c", script, "sh", "$(PORT)"], {
      env: { STUDIO: "ours", TEST: "ready" },
      cwd: cluster.home,
    });
    expect(code).toBe(7);
    const [studio, port, argument, named, folder] = out.trim().split(" ");
    expect([studio, folder]).toEqual(["ours", cluster.home]);
    expect(Number(port)).toBeGreaterThan(0);
    expect([argument, named]).toEqual([port, port]);
    expect(await cluster.gameServers()).toEqual([]);
  });

  it("the game is asked to stop after it calls Shutdown, as in a Pod", { tags: "slow" }, async () => {
    await using program = dev("--name", "over", "--", ...GAME);
    await askUdp(addressOf(await cluster.server("over")), "EXIT");
    const { code, out, err } = await program.ended;
    expect({ code, out }).toEqual({ code: 0, out: expect.stringContaining("Received signal, terminating") });
    expect(err).toMatch(/over: Shutdown[\s\S]*stopping the game/);
    await isGone("over");
  });

  it("with --fleet it gets the fleet's labels and counters and survives a breakpoint, which fleet servers do only with pause-health", {
    tags: "slow",
  }, async () => {
    const counters = { rooms: { count: 1, capacity: 3 } };
    const health = { periodSeconds: 1, failureThreshold: 3, initialDelaySeconds: 1 };
    await cluster.stadion("apply -f -", {
      input: fleet("arena", { replicas: 2, labels: { mode: "duel" }, counters, health, grace: 1 }),
    });
    const [paused, counted] = (await cluster.servers("arena", 2)).map(nameOf);
    await using program = dev("--name", "held", "--fleet", "arena", "--", ...GAME);
    const held = await cluster.server("held");
    expect(held.metadata.labels).toMatchObject({ mode: "duel", "agones.dev/fleet": "arena" });
    expect(held.status?.counters).toEqual({ rooms: { count: 1, capacity: 3 } });
    expect(await askUdp(addressOf(held), "INCREMENT_COUNTER rooms 2")).toBe("SUCCESS\n");
    expect((await cluster.fleet("arena")).status?.replicas).toBe(2);

    await cluster.stadion(`pause-health ${paused}`);
    const pids = [await cluster.pid(paused), await cluster.pid(counted), gameOf(program)];
    try {
      for (const pid of pids) process.kill(pid, "SIGSTOP");
      // By then all three have missed the same number of pings.
      await eventually(async () => expect((await cluster.gameServers("arena")).map(nameOf)).not.toContain(counted));
      await cluster.server(paused ?? "", "Ready");
      await cluster.server("held", "Ready");
    } finally {
      for (const pid of pids) if (isAlive(pid)) process.kill(pid, "SIGCONT");
    }
    expect((await cluster.server("held")).status?.counters).toEqual({ rooms: { count: 3, capacity: 3 } });
    program.ctrlC();
    await program.ended;
    await cluster.stadion("delete fleet arena");
  });

  it("the game survives restarts of the control plane and its SDK server", { tags: "slow" }, async () => {
    await using program = dev("--name", "tough", "--", ...GAME);
    const game = addressOf(await cluster.server("tough"));
    process.kill(cluster.part("control-plane").pid, "SIGKILL");
    const former = sdkServer("tough");
    if (former !== undefined) process.kill(former, "SIGKILL");
    await eventually(() => expect(sdkServer("tough")).toEqual(expect.not.toBeOneOf([former, undefined])));
    expect(await askUdp(game, "hello")).toBe("ACK: hello\n");
    await eventually(async () => expect(await askUdp(game, "ALLOCATE")).toBe("ACK: ALLOCATE\n"));
    await cluster.server("tough", "Allocated");
    program.ctrlC();
    expect((await program.ended).code).toBe(0);
    await isGone("tough");
  });

  it("the GameServer and its SDK server are removed after stadion dev and the game get SIGKILL", {
    tags: "slow",
  }, async () => {
    await using program = dev("--name", "killed", "--", ...GAME);
    await cluster.server("killed");
    const game = gameOf(program);
    program.signal("SIGKILL");
    process.kill(game, "SIGKILL");
    await isGone("killed");
  });
});

describe("without a command", { tags: "slow" }, () => {
  it("prints the game's environment, and creates a new GameServer after each exit, with or without Shutdown", async () => {
    await using program = dev("--name", "by-hand");
    await program.prints(/by-hand: at default/);
    const env = readVariables(program.out);
    expect(Object.keys(env)).toEqual(["PORT", "STADION_PORT_DEFAULT", "AGONES_SDK_GRPC_PORT", "AGONES_SDK_HTTP_PORT"]);
    let uid: string | undefined;
    const ends = [
      (server: GameServer) => askUdp(addressOf(server), "EXIT"),
      (_: GameServer, game: Program) => game.signal("SIGKILL"),
    ];
    for (const end of ends) {
      await using game = new Program(GAME[0] ?? "", GAME.slice(1), { env });
      const server = await cluster.server("by-hand");
      expect(server.metadata.uid).not.toBe(uid);
      uid = server.metadata.uid;
      await eventually(() => expect(program.err.match(/your game listens/g)).toHaveLength(ends.indexOf(end) + 1));
      expect(String(addressOf(server).port)).toBe(env.PORT);
      await end(server, game);
      await eventually(async () => expect((await cluster.server("by-hand", "Scheduled")).metadata.uid).not.toBe(uid));
      game.signal("SIGKILL");
    }
    program.ctrlC();
    expect((await program.ended).code).toBe(0);
    await isGone("by-hand");
  });
});

it("invalid requests are rejected and leave nothing behind", { tags: "slow" }, async () => {
  await using holder = dev("--name", "holder", "--", ...GAME);
  const { port } = addressOf(await cluster.server("holder"));
  const refusals = [
    [["--port", String(port), "--", "true"], 1, `port ${port} belongs to game server holder`],
    [["--name", "holder", "--", "true"], 1, '"holder" already exists'],
    [["--fleet", "nope", "--", "true"], 1, '"nope" not found'],
    [["--", "./nope"], 2, "nope does not exist"],
    [["--address", "desk", "--", "true"], 2, "It must be an IP address."],
  ] as const;
  for (const [args, code, message] of refusals)
    expect(await cluster.tryStadion(["dev", ...args])).toMatchObject({ code, err: expect.stringContaining(message) });
  expect((await cluster.gameServers()).map(nameOf)).toEqual(["holder"]);
  holder.ctrlC();
  await holder.ended;
});
