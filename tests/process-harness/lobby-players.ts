/** The players of `examples/lobby`, who note what happens to them. */
import { connect, type Socket } from "node:net";
import { createInterface } from "node:readline";

/** The matchmaker's response to a party that got seats. */
export interface Grant {
  readonly name: string;
  readonly match: string;
  readonly region: string;
  readonly address: string;
  readonly port: number;
  readonly tickets: readonly string[];
}

/** One connection of one player. */
export interface Visit {
  readonly grant: Grant;
  readonly ticket: string;
  /** A world and its region, or `public`. */
  readonly room: string;
  readonly socket: Socket;
}

const CAPACITY = 4;
const GREETING_TIMEOUT_MS = 30_000;

export class Players implements Disposable {
  /** What must not happen to a player. */
  readonly faults: string[] = [];
  /** The servers that the test has killed. */
  readonly lost = new Set<string>();
  readonly #present = new Set<Visit>();

  /** Undefined if the player did not get in. That is a fault unless the server was killed. */
  async enter(grant: Grant, ticket: string, world: string | undefined): Promise<Visit | undefined> {
    const socket = connect(grant.port, grant.address);
    const visit = { grant, ticket, socket, room: world ? `${world} in ${grant.region}` : "public" };
    const fault = (what: string): void => {
      if (!this.lost.has(grant.name))
        this.faults.push(`${new Date().toISOString()} ${ticket} on ${grant.name} ${what}`);
    };
    const lines = createInterface({ input: socket }).on("error", () => {});
    socket.write(`${ticket}\n`);
    const greeting = await new Promise<string>((resolve) => {
      socket.on("error", (error) => resolve(error.message)).on("close", () => resolve("closed"));
      socket.setTimeout(GREETING_TIMEOUT_MS, () => resolve("no greeting"));
      lines.once("line", resolve);
    });
    if (!greeting.startsWith("Welcome")) {
      fault(`was turned away: ${greeting}`);
      socket.destroy();
      return undefined;
    }
    if (greeting !== `Welcome to ${world ?? grant.name}`) fault(`wanted ${visit.room}, and read: ${greeting}`);
    // The game ends the earlier connection of a player who returns.
    for (const earlier of this.#present) if (earlier.ticket === ticket) this.#present.delete(earlier);
    const others = [...this.#present].filter((other) => !this.lost.has(other.grant.name));
    const here = others.filter((other) => other.grant.name === grant.name);
    if (here.length >= CAPACITY) fault(`is player ${here.length + 1} of ${CAPACITY}`);
    for (const other of others) {
      if (here.includes(other) && other.room !== visit.room) fault(`wanted ${visit.room}, and met ${other.room}`);
      if (world && other.room === visit.room && !here.includes(other)) fault(`has friends on ${other.grant.name}`);
    }
    this.#present.add(visit);
    socket.on("close", () => this.#present.delete(visit) && fault("was thrown out"));
    return visit;
  }

  /** The player stops playing, and the game may take any time to notice. */
  abandon(visit: Visit): void {
    this.#present.delete(visit);
  }

  /** The connection breaks, and the game keeps the seat for a while. */
  drop(visit: Visit): void {
    this.abandon(visit);
    visit.socket.destroy();
  }

  leave(visit: Visit): void {
    this.abandon(visit);
    visit.socket.end("/quit\n");
  }

  [Symbol.dispose](): void {
    for (const visit of this.#present) this.drop(visit);
  }
}
