/** A game server for examples and tests. It handles text commands over UDP and TCP and reports its state to the SDK. */
import { createServer } from "node:net";
import { serveCheck } from "./check-game.ts";
import { format, runCommand } from "./commands.ts";
import { DrainWatcher } from "./drain.ts";
import { bindTcp, bindUdp } from "./listen.ts";
import type { CommandContext } from "./replies.ts";
import { SdkClient } from "./sdk-client.ts";
import type { SdkError } from "./sdk-connection.ts";
import { readSettings, type Settings } from "./settings.ts";

const PING_MS = 2000;
/** Longest datagram or line that is read. */
const MAX_BYTES = 1024;
const MAX_PLAYERS = 64;

/** The most recent clients by address, each with a function that sends it a line. */
const players = new Map<string, (line: string) => void>();

const log = (message: string): void => console.log(`${new Date().toISOString()} ${message}`);

function fail(error: unknown): never {
  console.error(`${new Date().toISOString()} ${error instanceof Error ? error.message : error}`);
  process.exit(1);
}

async function main(): Promise<void> {
  const settings = readSettings(process.argv.slice(2), process.env);
  process.on("SIGTERM", () => void terminate(settings)).on("SIGINT", () => void terminate(settings));
  const sdk = new SdkClient({
    host: process.env.AGONES_SDK_GRPC_HOST || "127.0.0.1",
    port: Number(process.env.AGONES_SDK_HTTP_PORT || 9358),
  });
  await sdk.ping();
  let away = false;
  const pings = setInterval(async () => {
    try {
      await sdk.ping(0);
      away = false;
    } catch (error) {
      // Tolerate a temporary outage. A rejected ping is fatal: it means the SDK server does not know this game.
      if ((error as SdkError).code !== "Unreachable") fail(error);
      if (!away) log(`SDK server is unavailable: ${(error as Error).message}`);
      away = true;
    }
  }, PING_MS);

  const context: CommandContext = {
    sdk,
    stopPings: () => clearInterval(pings),
    watch: () => void sdk.watch((gameServer) => log(`GameServer Event: ${JSON.stringify(gameServer)}`)).catch(fail),
    exit: (code) => process.exit(code),
  };
  const port = settings.passthrough ? await passthroughPort(sdk) : settings.port;
  if (settings.checkKeyHash === undefined) {
    if (settings.tcp) await listenTcp(settings.address, port, context);
    if (settings.udp) await listenUdp(settings.address, port, context);
  } else await serveCheck({ ...settings, port }, sdk, fail);
  const drain = settings.drain ? followDrain(sdk) : undefined;
  if (settings.shutdownDelay > 0) followAllocations(settings, sdk, drain);
  if (settings.ready) {
    await pause(settings.readyDelay);
    await sdk.ready();
    log("Ready");
  }
}

/** The game server's first port, once it has one. */
async function passthroughPort(sdk: SdkClient): Promise<number> {
  for (;;) {
    const [first] = (await sdk.gameServer()).status.ports;
    if (first) return first.port;
    await pause(0.2);
  }
}

async function listenUdp(address: string, port: number, context: CommandContext): Promise<void> {
  const socket = await bindUdp(address, port);
  socket.on("message", async (datagram, sender) => {
    // Source port 0 is spoofed and cannot receive a reply.
    if (sender.port === 0) return;
    addPlayer(`UDP ${sender.address}:${sender.port}`, (line) =>
      socket.send(line, sender.port, sender.address, () => {}),
    );
    const text = datagram.subarray(0, MAX_BYTES).toString("utf8").trim();
    const reply = await runCommand(text, context).catch(fail);
    socket.send(format(reply, "ACK"), sender.port, sender.address, () => {});
    if (text === "EXIT") context.sdk.shutdown().catch(fail);
  });
  log(`Listening on UDP port ${port}`);
}

async function listenTcp(address: string, port: number, context: CommandContext): Promise<void> {
  const server = createServer(async (socket) => {
    let rest = "";
    const player = `TCP ${socket.remoteAddress}:${socket.remotePort}`;
    addPlayer(player, (line) => socket.write(line));
    socket.once("close", () => players.delete(player));
    socket.setEncoding("utf8").on("error", () => socket.destroy());
    try {
      for await (const chunk of socket as AsyncIterable<string>) {
        const lines = (rest + chunk).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) {
          const reply = await runCommand(line.trim(), context).catch(fail);
          socket.write(`${format(reply, "ACK TCP")}\n`);
        }
        if (rest.length > MAX_BYTES) socket.destroy();
      }
    } catch {
      socket.destroy();
    }
  });
  await bindTcp(server, address, port);
  log(`Listening on TCP port ${port}`);
}

function addPlayer(address: string, send: (line: string) => void): void {
  players.delete(address);
  players.set(address, send);
  const [oldest = ""] = players.keys();
  if (players.size > MAX_PLAYERS) players.delete(oldest);
}

function followDrain(sdk: SdkClient): DrainWatcher {
  const announce = (text: string): void => {
    log(text);
    for (const send of players.values()) send(`${text}\n`);
  };
  const finish = (): void => {
    announce("MATCH OVER");
    sdk.shutdown().catch(fail);
  };
  const drain = new DrainWatcher({ announce, finish });
  sdk.watch((gameServer) => drain.update(gameServer)).catch(fail);
  return drain;
}

/** Ends each match after a delay: calls Ready while iterations remain and there is no drain warning, then Shutdown. */
function followAllocations({ shutdownDelay, readyIterations }: Settings, sdk: SdkClient, drain?: DrainWatcher): void {
  let iterations = readyIterations;
  let last: string | undefined;
  const finish = async (): Promise<void> => {
    await pause(shutdownDelay);
    await (iterations > 0 && !drain?.isDraining ? sdk.ready() : sdk.shutdown());
  };
  sdk
    .watch(({ object_meta }) => {
      const allocated = object_meta.annotations["agones.dev/last-allocated"];
      if (allocated === undefined || allocated === last) return;
      last = allocated;
      iterations--;
      finish().catch(fail);
    })
    .catch(fail);
}

async function terminate({ terminationDelay }: Settings): Promise<void> {
  log("Received signal, terminating");
  await pause(terminationDelay);
  process.exit(0);
}

const pause = (seconds: number): Promise<void> =>
  seconds > 0 ? new Promise((resolve) => setTimeout(resolve, seconds * 1000)) : Promise.resolve();

main().catch(fail);
