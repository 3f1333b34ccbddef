/** Sends requests to a game server as a player's client does. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, isIPv6 } from "node:net";

export interface GameAddress {
  readonly address: string;
  readonly port: number;
}

const TIMEOUT_MS = 5_000;

/** Sends a datagram and returns the reply. Rejects on a timeout. */
export async function askUdp({ address, port }: GameAddress, text: string): Promise<string> {
  const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
  try {
    socket.connect(port, address);
    await once(socket, "connect");
    socket.send(text);
    const [answer] = (await once(socket, "message", { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [Buffer];
    return answer.toString();
  } finally {
    socket.close();
  }
}

/** Sends a line and returns the first line of the reply. Rejects if there is none. */
export async function askTcp({ address, port }: GameAddress, text: string): Promise<string> {
  const socket = connect(port, address);
  try {
    socket.write(`${text}\n`);
    const [answer] = (await once(socket, "data", { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [Buffer];
    return answer.toString();
  } finally {
    socket.destroy();
  }
}
