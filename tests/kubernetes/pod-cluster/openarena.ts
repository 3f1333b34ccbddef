/** Debian's unmodified OpenArena server and client, and three matches under `--players-command`. Run it in a network without a route out. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { Program } from "#tests/process-harness/program.ts";
import { executableFiles } from "../../../tools/images/images.ts";
import { retry, run } from "./commands.ts";

const [SERVER, CLIENT, XVFB] = ["/usr/games/openarena-server", "/usr/games/openarena", "/usr/bin/Xvfb"];
const PROGRAMS = [
  "/usr/lib/ioquake3/ioq3ded",
  "/usr/bin/quakestat",
  "/usr/bin/jq",
  "/usr/bin/tr",
  "/bin/sh",
  "/bin/sleep",
];
/** Enough for two maps. */
const DATA = ["pak0.pk3", "pak1-maps.pk3", "qagamex86_64.so"].map((file) => `/usr/lib/openarena-server/baseoa/${file}`);
const GUIDE = join(import.meta.dirname, "../../../docs/guides/games-without-an-sdk.md");
const EMPTY_SECONDS = 20;

export const hasOpenarena = [SERVER, CLIENT, XVFB, ...PROGRAMS].every(existsSync);

/** Copies the server and the query's programs below a folder. */
export function copyOpenarena(root: string): void {
  for (const [path, content] of PROGRAMS.flatMap((file) => [...executableFiles(file, file)])) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content, { mode: 0o755 });
  }
  for (const file of [SERVER, ...DATA]) cpSync(file, join(root, file), { dereference: true });
}

/** For `run` and `init`. The query is the guide's, and also leaves an orphan each time. */
export function openarenaArguments(): string[] {
  const query = /--players-command '(.*?)' /s.exec(readFileSync(GUIDE, "utf8"))?.[1];
  const settings = `dedicated 1,net_enabled 1,net_port $(PORT),sv_pure 0,rconPassword test`.split(",");
  return [
    ...["--name=oa", "--replicas=1", "--reuse", "--ready-on-port", "--stop-command=quit"],
    `--players-command=(sleep 60 &) >/dev/null 2>&1; ${query}`,
    ...[`--max-empty-seconds=${EMPTY_SECONDS}`, "--max-silent-seconds=20"],
    ...["--", SERVER, ...settings.flatMap((each) => ["+set", ...each.split(" ")]), "+map", "oa_dm1"],
  ];
}

export interface Place {
  /** For the client's files. */
  readonly home: string;
  /** Runs a command of the CLI, and resolves with its output. */
  readonly stadion: (command: string) => Promise<string>;
  /** Runs a script where it sees the server's processes, and resolves with its output. */
  readonly node: (server: string, script: string) => Promise<string>;
}

/** Lists the processes of the fleet's game, its wrapper and its queries, with the zombies below any of them. */
const PROCESSES = `const read = (pid, file) => { try { return fs.readFileSync("/proc/" + pid + "/" + file, "utf8"); } catch { return ""; } };
  const all = fs.readdirSync("/proc").filter(Number).map((pid) => {
    const [, name, state, parent] = /\\((.*)\\) (.) (\\d+)/.exec(read(pid, "stat")) ?? [];
    return { pid, name, state, parent, isOwn: read(pid, "environ").includes("HOSTNAME=" + server + "\\0") };
  });
  const own = all.filter((each) => each.isOwn || (each.state === "Z" && all.some(({ pid, isOwn }) => isOwn && pid === each.parent)));`;

/** Plays on the fleet `oa`, which must have been applied. */
export async function playOpenarena({ home, stadion, node }: Place): Promise<void> {
  const json = async (command: string) => JSON.parse(await stadion(`${command} -o json`));
  const { metadata, status } = await retry(async () => {
    const [server] = (await json("get gs -l agones.dev/fleet=oa")).items;
    expect(server.status.state).toBe("Ready");
    return server;
  });
  const { name } = metadata;
  const address = `${status.address}:${status.ports[0].port}`;
  const inServer = (script: string) => node(name, `const server = "${name}"; ${PROCESSES} ${script}`);
  const shows = (state: string, count: number) =>
    retry(async () => {
      const { status } = await json(`get gs ${name}`);
      expect([status.state, status.counters.players.count]).toEqual([state, count]);
    });
  const endOf = (id: string) =>
    retry(async () => {
      const { outcome, endCause } = await json(`match get ${id} --fleet oa`);
      expect(outcome).toBeTruthy();
      return `${outcome} ${endCause}`;
    });
  await using screen = new Program(XVFB, ["-displayfd", "1", "-nolisten", "tcp", "-screen", "0", "320x240x24"]);
  await screen.prints(/\d+\n/);

  /** The player connects first, because a busy machine starts the client slowly. */
  const startMatch = async (id: string): Promise<Program> => {
    await shows("Ready", 0);
    const settings = "s_initsound 0,r_mode 0,r_fullscreen 0,com_maxfps 5,net_enabled 1,cl_motd 0".split(",");
    const args = [...settings.flatMap((each) => ["+set", ...each.split(" ")]), "+connect", address];
    const client = new Program(CLIENT, args, { env: { HOME: home, DISPLAY: `:${screen.out.trim()}` } });
    clients.use(client);
    await shows("Ready", 1);
    expect((await json(`allocate oa --match-id ${id} --claim-timeout 15s`)).status.gameServerName).toBe(name);
    await retry(async () => expect(await stadion(`get gs ${name} -o json`)).toContain("sdk-claimed"));
    return client;
  };
  await using clients = new AsyncDisposableStack();

  const first = await startMatch("first");
  await retry(() => expect(first.err).toContain("entered the game"));
  await rcon(status.address, status.ports[0].port, "map oa_dm3");
  await retry(async () => expect(await run(["quakestat", "-q3s", address])).toContain("oa_dm3"));
  await sleep((EMPTY_SECONDS + 10) * 1000);
  await shows("Allocated", 1);
  await retry(async () => {
    const left = await inServer(
      `console.log(own.filter(({ name, state }) => name === "sleep" || state === "Z").length)`,
    );
    expect(left.trim()).toBe("0");
  }, 20_000);
  first.signal("SIGTERM");
  expect(await endOf("first")).toBe("Completed Completed");

  const second = await startMatch("second");
  expect(await stadion("why --match-id first")).toContain(`no players for ${EMPTY_SECONDS} seconds`);
  second.signal("SIGTERM");
  expect(await endOf("second")).toBe("Completed Completed");

  await startMatch("frozen");
  await inServer(`process.kill(own.find(({ name }) => name === "ioq3ded").pid, "SIGSTOP")`);
  expect(await endOf("frozen")).toBe("Failed HealthTimeout");
  await retry(async () => expect((await json("why --match-id frozen")).summary).toContain("stopped answering"));
}

async function rcon(address: string, port: number, command: string): Promise<void> {
  await using socket = createSocket("udp4");
  socket.send(Buffer.from(`\xff\xff\xff\xffrcon test ${command}`, "latin1"), port, address);
  await once(socket, "message", { signal: AbortSignal.timeout(30_000) });
}
