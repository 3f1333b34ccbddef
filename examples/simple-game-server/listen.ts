/** Opens the game's ports. The address 0.0.0.0 stands for all interfaces, including those with IPv6 if the machine has it. */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv6, type Server } from "node:net";

const EVERYWHERE = "0.0.0.0";

export function bindUdp(address: string, port: number): Promise<Socket> {
  const bind = async (host: string): Promise<Socket> => {
    const socket = createSocket(isIPv6(host) ? "udp6" : "udp4").bind(port, host);
    await once(socket, "listening");
    return socket;
  };
  return address === EVERYWHERE ? bind("::").catch(() => bind(address)) : bind(address);
}

export async function bindTcp(server: Server, address: string, port: number): Promise<void> {
  await once(server.listen(port, address === EVERYWHERE ? undefined : address), "listening");
}
