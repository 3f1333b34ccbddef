/**
 * A chat lobby on Agones' Node.js SDK. A player connects over TCP and sends a ticket as the first line. Every later line goes to
 * all players. docs/guides/lobbies-and-worlds.md walks through it.
 */
import { createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import AgonesSDK from "@google-cloud/agones-sdk";

/** The part of the SDK that this game uses. The package's own types lack lists. */
interface Sdk {
  connect(): Promise<void>;
  ready(): Promise<unknown>;
  getGameServer(): Promise<GameServer>;
  setLabel(key: string, value: string): Promise<unknown>;
  health(onError: (error: unknown) => void): void;
  watchGameServer(callback: (gameServer: GameServer) => void, onError: (error: unknown) => void): void;
  readonly beta: Record<"listContains" | "appendListValue" | "deleteListValue", ListCall>;
}
type ListCall = (list: string, value: string) => Promise<unknown>;

interface GameServer {
  readonly objectMeta: { readonly name: string; readonly annotationsMap: readonly [string, string][] };
  readonly status: { readonly state: string; readonly listsMap: readonly [string, { valuesList: string[] }][] };
}

const { PORT = "7654", LISTEN_ADDRESS = "127.0.0.1" } = process.env;
const sdk = new (AgonesSDK as unknown as new () => Sdk)();
/** The ticket of each connection, also while it is being checked. A player who returns can have two connections. */
const tickets = new Map<Socket, string>();
const players = new Map<string, Socket>();
let room = "";

/** Confirms the ticket's seat. A second append fails until the matchmaker holds the seat again, so a ticket admits one player. */
async function admit(ticket: string): Promise<void> {
  // A player can arrive before the SDK server has seen the allocation.
  for (let tries = 0; !(await sdk.beta.listContains("players", ticket)); tries++) {
    if (tries === 25) throw new Error("the ticket has no seat");
    await sleep(200);
  }
  await sdk.beta.appendListValue("players", ticket);
}

async function serve(socket: Socket): Promise<void> {
  try {
    for await (const line of createInterface({ input: socket })) {
      if (!tickets.has(socket)) {
        tickets.set(socket, line);
        await admit(line);
        players.get(line)?.end();
        players.set(line, socket);
        socket.write(`Welcome to ${room}\n`);
      } else for (const player of players.values()) player.write(`${line}\n`);
    }
  } catch {
    socket.write("Refused\n");
  }
  socket.end();
  const ticket = tickets.get(socket) ?? "";
  tickets.delete(socket);
  // The seat is freed with the player's last connection.
  if (![...tickets.values()].includes(ticket) && players.delete(ticket))
    await sdk.beta.deleteListValue("players", ticket);
}

function onChange({ objectMeta, status }: GameServer): void {
  room = new Map(objectMeta.annotationsMap).get("stadion.dev/exclusive-key") ?? objectMeta.name;
  // Every player has left or never came. A world would be saved here, because Ready frees its name.
  if (status.state === "Allocated" && new Map(status.listsMap).get("players")?.valuesList.length === 0)
    sdk.ready().catch(console.error);
}

/** The SDK does not reopen a watch that has failed. */
const watch = (): void => sdk.watchGameServer(onChange, () => setTimeout(watch, 1000));

process.on("SIGTERM", () => process.exit());
await sdk.connect();
// For a matchmaker that finds a returning player's server with a selector, as it must on Agones.
await sdk.setLabel("name", (await sdk.getGameServer()).objectMeta.name);
watch();
setInterval(() => sdk.health(console.error), 1000);
createServer((socket) => void serve(socket.on("error", () => {})).catch(console.error)).listen(
  Number(PORT),
  LISTEN_ADDRESS,
  () => void sdk.ready(),
);
