/** The tasks of docs/guides/daily-operation.md, with Freeciv's console and Teeworlds' RCON. Neither announces itself to a server list. */
import { createHash, randomFillSync } from "node:crypto";
import { once } from "node:events";
import { createReadStream, existsSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, test } from "vitest";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { FREECIV } from "./debian-games.ts";
import { allocate, applyFleet, type ClusterOptions, stadionOn } from "./in-cluster.ts";
import { type Game, writeFiles } from "./run-table.ts";

export const TEEWORLDS = "/usr/games/teeworlds-server";

export interface OperatedCluster extends ClusterOptions {
  /** The command that starts the wrapper in a container. */
  readonly wrapper: readonly string[];
  /** The flags that make `stadion` act as an operator. */
  readonly operatorFlags: string;
  readonly kubectl: (...words: string[]) => Promise<string>;
}

/** On Kubernetes, only the runner sets PORT. */
const PORT = "$(printenv PORT || echo 5556)";
/** Freeciv refuses to run as root. */
const RUN_FREECIV = `mkdir -p -m 777 saves; [ "$UID" = 0 ] && as='setpriv --reuid=65534 --regid=65534 --clear-groups'
  HOME=$PWD/saves exec $as ${FREECIV} --bind "$GAME_HOST" --port ${PORT} --Announce none --saves saves`;
const RUN_TEEWORLDS = `HOME=$PWD ${TEEWORLDS} "sv_register 0" "bindaddr $GAME_HOST" "sv_port ${PORT}" "ec_bindaddr 127.0.0.1" "ec_port ${PORT}" "ec_password secret"`;
const RCON = `#!/bin/sh\n(echo secret; printf '%s\\n' "$1"; sleep 2) | socat - TCP:127.0.0.1:${PORT}\n`;

/** Joins a game of Freeciv 3.0, and collects what the server sends. */
function joinFreeciv({ address, port }: { address: string; port: number }, name: string) {
  const [capabilities] = /\+Freeciv-3\.0-network[ -~]*/.exec(readFileSync(FREECIV, "latin1")) ?? [];
  const request = Buffer.from(`\0\0\x04${name}\0${capabilities}\0\0\0\0\0\x03\0\0\0\0\0\0\0\0`, "latin1");
  request.writeUInt16BE(request.length);
  const socket = connect(port, address).on("error", () => {});
  const player = { received: "", left: once(socket, "close"), [Symbol.dispose]: () => socket.destroy() };
  socket.setEncoding("latin1").write(request);
  socket.on("data", (chunk) => {
    player.received += chunk;
  });
  return player;
}

async function checksum(file: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(file)) hash.update(chunk);
  return hash.digest("hex");
}

export function operateGames(cluster: OperatedCluster): void {
  const start = (...words: string[]) => {
    const command = startCommand([...cluster.operatorFlags.split(" "), ...words]);
    const chunks: Buffer[] = [];
    command.stdio.stdout.on("data", (chunk) => chunks.push(chunk));
    return { ...command, bytes: () => Buffer.concat(chunks), shown: () => Buffer.concat(chunks).toString() };
  };
  const succeed = async (...words: string[]): Promise<Buffer> => {
    const command = start(...words);
    const { code, err } = await command.ended;
    if (code !== 0)
      throw new Error(`${words.join(" ")} exited with ${code}: ${err}${await text(command.stdio.stderr.end())}`);
    return command.bytes();
  };

  async function startGame(
    game: Partial<Game> & { script: string },
    readyLine: string | undefined,
    protocol: string,
    cleanup: AsyncDisposableStack,
  ) {
    const folder = writeFiles({ ...game, shell: "bash" }, cleanup);
    writeFileSync(join(folder, "rcon"), RCON, { mode: 0o755 });
    const wrapper = readyLine ? [...cluster.wrapper, "--ready-on-log", readyLine, "--"] : [];
    const ports = [{ name: "game", protocol, containerPort: 5556 }];
    const plain = { reuse: undefined, launch: undefined, health: { disabled: true } };
    const spec = { ports, ...(readyLine && plain) };
    const command = [...wrapper, join(folder, "start")];
    const fleet = await applyFleet(cluster, { name: "", ...game, folder, command, graceSeconds: 30, spec }, cleanup);
    return { folder, fleet, ...(await allocate(cluster, fleet, fleet)) };
  }

  const canRun =
    [FREECIV, TEEWORLDS].every((each) => existsSync(each)) && Boolean(onPath("socat") && onPath("kubectl"));
  describe.runIf(canRun).concurrent.for(["plain", "with reuse"])("%s", { tags: ["full"] }, (mode) => {
    const isPlain = mode === "plain";

    test("announces, kicks, saves and copies a world, and the console ends with its match", async ({ expect }) => {
      await using cleanup = new AsyncDisposableStack();
      const game = { script: RUN_FREECIV, container: { stdin: true }, launch: { stopCommand: ["quit"] } };
      const { folder, fleet, name, address } = await startGame(
        game,
        isPlain ? "accepting new client" : undefined,
        "TCP",
        cleanup,
      );
      const screen = start("console", "--match-id", fleet);
      for (const stream of [screen.stdio.stdin, screen.stdio.stdout]) Object.assign(stream, { isTTY: true });
      cleanup.defer(screen.ctrlC);
      const shows = (pattern: RegExp) =>
        eventually(() => expect(screen.shown(), screen.err.join("\n")).toMatch(pattern));
      await shows(/accepting new client/);
      using player = joinFreeciv(address, "mallory");
      await shows(/mallory has connected/);

      await succeed("send", `fleet/${fleet}`, "--all", "wall Restart in 5 minutes $(id)");
      await eventually(() => expect(player.received).toContain("Restart in 5 minutes $(id)"));
      await succeed("send", "--match-id", fleet, "--", "cut mallory");
      await player.left;

      const piped = start("console", name);
      piped.stdio.stdin.end("save piped\n");
      expect(await piped.ended).toMatchObject({ code: 0 });
      await shows(/Game saved as saves\/piped/);
      screen.stdio.stdin.write("save world\n");
      await shows(/Game saved as saves\/world/);
      expect(screen.shown().match(/Game saved as/g)).toHaveLength(2);
      const saved = join(folder, "saves/world.sav.xz");
      await cluster.kubectl("cp", "-c", "game", `${name}:saves`, join(folder, "copy"));
      expect(await checksum(join(folder, "copy/world.sav.xz"))).toBe(await checksum(saved));
      expect((await succeed("exec", name, "--", "cat", "saves/world.sav.xz")).equals(readFileSync(saved))).toBe(true);
      expect(await start("exec", name, "--", "sh", "-c", "exit 42").ended).toMatchObject({ code: 42, err: "" });
      const everywhere = await succeed("exec", `fleet/${fleet}`, "--all", "--", "sh", "-ec", "echo one >/dev/stdout");
      expect(String(everywhere)).toContain(`[${name}] one\n`);

      const command = start("exec", "--match-id", fleet, "--", "sh", "-c", "echo started; exec sleep 600");
      await eventually(() => expect(command.shown()).toBe("started\n"));
      await stadionOn(cluster, `match end ${fleet} --fleet ${fleet}`);
      expect(await screen.ended).toMatchObject({ code: 0, err: expect.stringMatching(/match .* has ended/) });
      expect(await command.ended).toMatchObject(
        isPlain ? { code: expect.toBeOneOf([1, 137]) } : { code: 1, err: expect.stringContaining("may go on") },
      );
      const next = await allocate(cluster, fleet, `${fleet}-next`);
      expect(next.name === name).toBe(!isPlain);
      expect(await start("send", "--match-id", fleet, "save late").ended).toMatchObject({ code: 1 });
      await succeed("send", "--match-id", `${fleet}-next`, "save next");
      await eventually(() => expect(existsSync(join(folder, "saves/next.sav.xz"))).toBe(true));
      expect(existsSync(join(folder, "saves/late.sav.xz"))).toBe(false);
    });

    test("uses RCON through exec, and stops the game over RCON", async ({ expect }) => {
      await using cleanup = new AsyncDisposableStack();
      const run = `(${RUN_TEEWORLDS}; echo "exit $?" >>events)`;
      const game = isPlain
        ? { script: run, container: { lifecycle: { preStop: { exec: { command: ["./rcon", "shutdown"] } } } } }
        : {
            script: `trap './rcon shutdown; wait $!; exit' TERM\nexec 3<&0\n${run} <&3 &\nwait $!`,
            launch: { stopTarget: "Command" as const },
          };
      const { folder, fleet, name } = await startGame(game, isPlain ? "bound to 127" : undefined, "UDP", cleanup);
      await eventually(async () =>
        expect(String(await succeed("exec", "--match-id", fleet, "--", "./rcon", "sv_map"))).toContain("dm1"),
      );
      expect(await start("send", name, "status").ended).toMatchObject({
        code: 1,
        err: expect.stringContaining("stdin: true"),
      });
      await stadionOn(cluster, `match end ${fleet} --fleet ${fleet}`);
      await eventually(() => expect(readFileSync(join(folder, "events"), "utf8")).toBe("exit 0\n"));
      expect((await allocate(cluster, fleet, `${fleet}-next`)).name === name).toBe(!isPlain);
    });
  });

  test.runIf(canRun)("kubectl cp and exec copy 200 MB in both directions", { tags: ["full"] }, async ({ expect }) => {
    await using cleanup = new AsyncDisposableStack();
    const { folder, name } = await startGame({ script: "echo up; exec sleep 600" }, "up", "UDP", cleanup);
    const file = (base: string): string => join(folder, base);
    writeFileSync(file("sent"), randomFillSync(Buffer.alloc(200_000_000)));
    await cluster.kubectl("cp", "-c", "game", file("sent"), `${name}:there`);
    await cluster.kubectl("cp", "-c", "game", `${name}:there`, file("back"));
    const cat = startCommand(`${cluster.operatorFlags} exec -i ${name} -- cat`);
    const echoed = createHash("sha256");
    createReadStream(file("sent")).pipe(cat.stdio.stdin);
    cat.stdio.stdout.on("data", (chunk) => echoed.update(chunk));
    expect(await cat.ended).toMatchObject({ code: 0 });
    const sent = await checksum(file("sent"));
    expect([await checksum(file("there")), await checksum(file("back")), echoed.digest("hex")]).toEqual([
      sent,
      sent,
      sent,
    ]);
  });

  test.runIf(canRun)(
    "send writes each line once to a container with a terminal",
    { tags: ["full"] },
    async ({ expect }) => {
      await using cleanup = new AsyncDisposableStack();
      const game = { script: "echo up; exec cat >>events", container: { stdin: true, tty: true } };
      const { folder, name } = await startGame(game, "up", "UDP", cleanup);
      const lines = ["first", "é".repeat(2000), "last"];
      for (const line of lines) await succeed("send", name, line);
      await eventually(() => expect(readFileSync(join(folder, "events"), "utf8")).toBe(`${lines.join("\n")}\n`));
    },
  );
}
