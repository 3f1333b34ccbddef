import { createSocket } from "node:dgram";
import { once } from "node:events";

/** The first step of a Teeworlds 0.7 handshake: a padded control packet. The server's response carries the client's token. */
export async function echoedToken(port: number | undefined, token: string, address = "127.0.0.1"): Promise<string> {
  await using socket = createSocket(address.includes(":") ? "udp6" : "udp4");
  socket.connect(port ?? 0, address);
  await once(socket, "connect");
  socket.send(Buffer.concat([Buffer.from(`040000ffffffff05${token}`, "hex")], 520));
  const [response] = await once(socket, "message", { signal: AbortSignal.timeout(5_000) });
  return response.toString("hex", 3, 7);
}
