/** Waits until a game listens on its port. */
import { once } from "node:events";
import { connect } from "node:net";
import { protocolsOf } from "#api/core/supervision.ts";
import { systemClock } from "./clock.ts";
import { type ListeningSocket, listeningSockets } from "./listening-ports.ts";
import { type ProcessFamily, type SocketOwner, socketOwner } from "./socket-owner.ts";

const CONFIRM_MS = 1000;
const FIRST_POLL_MS = 25;
const MAX_POLL_MS = 250;
/** While another process has the port, each check reads all of /proc. */
const TAKEN_PORT_POLL_MS = 2_000;

export interface PortCondition {
  readonly port: number;
  /** With TCPUDP, both must listen. */
  readonly protocol: string;
  /** Without it, any process's listener counts. */
  readonly family?: ProcessFamily;
  /** Sockets that are known not to be the game's. */
  readonly foreign?: readonly ListeningSocket[] | undefined;
  readonly log: (message: string) => void;
  readonly signal: AbortSignal;
}

/** Resolves when the game or one of its descendants listens on the port. */
export async function waitForPort(condition: PortCondition): Promise<void> {
  for (const protocol of protocolsOf(condition.protocol)) await waitForSocket({ ...condition, protocol });
}

async function waitForSocket(condition: PortCondition): Promise<void> {
  const { port, protocol, log, signal } = condition;
  let previous: SocketOwner | undefined;
  let since = 0;
  let hasLogged = false;
  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(pollMs + 5, MAX_POLL_MS)) {
    const owner = await listenerOf(condition);
    if (owner === "Game") return;
    // A process that is exiting or passing on its socket can give a wrong result for a moment.
    if (owner !== previous) since = systemClock.monotonic();
    const confirmed = systemClock.monotonic() - since >= CONFIRM_MS ? owner : undefined;
    previous = owner;
    if (confirmed === "Unknown")
      return log(`cannot inspect the game's sockets; assuming that ${protocol} port ${port} is the game's`);
    if (confirmed === "Other" && !hasLogged) {
      log(`${protocol} port ${port} belongs to a process that the game did not start; still waiting`);
      hasLogged = true;
    }
    await systemClock.sleep(confirmed ? TAKEN_PORT_POLL_MS : pollMs, signal);
  }
}

/** `undefined` if nothing listens. Never binds the port to test it, because that could make the game's own bind fail. */
async function listenerOf({ port, protocol, family, foreign = [] }: PortCondition): Promise<SocketOwner | undefined> {
  const sockets = await listeningSockets();
  if (sockets) {
    const inodes = sockets.filter((socket) => socket.port === `${protocol}/${port}`).map(({ inode }) => inode);
    if (inodes.length === 0) return undefined;
    if (inodes.every((inode) => foreign.some((each) => each.inode === inode))) return "Other";
    return family ? socketOwner(inodes, family) : "Game";
  }
  if (protocol === "UDP")
    throw new Error("cannot check a UDP port without /proc/net: use the wrapper's --ready-on-log");
  const socket = connect(port, "localhost");
  return once(socket, "connect")
    .then(
      () => "Unknown" as const,
      () => undefined,
    )
    .finally(() => socket.destroy());
}
