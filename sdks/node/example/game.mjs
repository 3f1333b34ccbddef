// A UDP echo game. The message EXIT ends the match.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import AgonesSDK from "@stadion/sdk";

const sdk = new AgonesSDK();
await sdk.connect();
sdk.watchGameServer((gameServer) => console.log("State:", gameServer.status.state));
const pings = setInterval(() => sdk.health(console.error), 1000);

// Any client can stop this game, so outside a Pod it listens only on loopback. "::" includes IPv4.
const address = process.env.LISTEN_ADDRESS || (process.env.KUBERNETES_SERVICE_HOST ? "::" : "127.0.0.1");
const socket = createSocket(address.includes(":") ? "udp6" : "udp4", (message, player) => {
  const text = message.toString().trim();
  socket.send(`ACK: ${text}\n`, player.port, player.address, () => {
    if (text === "EXIT") socket.close();
  });
});
socket.bind(Number(process.env.PORT ?? 7654), address);
await once(socket, "listening");
await sdk.ready();

await once(socket, "close");
await sdk.shutdown();
clearInterval(pings);
sdk.close();
