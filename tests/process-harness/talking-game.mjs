/** Prints each datagram and sends it back. After `ready` or `shutdown` it makes that SDK call, and after `crash` it exits with 3. */
import { createSocket } from "node:dgram";
import { setTimeout as sleep } from "node:timers/promises";

const { PORT = 7654, LISTEN_ADDRESS = "127.0.0.1", AGONES_SDK_GRPC_HOST = "127.0.0.1" } = process.env;
const sdk = `http://${AGONES_SDK_GRPC_HOST}:${process.env.AGONES_SDK_HTTP_PORT}`;

async function call(path, request, expected = "") {
  for (; ; await sleep(20)) {
    const body = await fetch(`${sdk}/${path}`, request)
      .then((response) => (response.ok ? response.text() : undefined))
      .catch(() => undefined);
    if (body?.includes(expected)) return;
  }
}

const POST = { method: "POST", body: "{}" };
const socket = createSocket("udp4");
socket.on("message", async (datagram, { address, port }) => {
  const text = datagram.toString();
  await call("gameserver", {}, '"Allocated"');
  if (text === "ready" || text === "shutdown") return socket.send(text, port, address, () => call(text, POST));
  const output = text === "flood" ? `${"x".repeat(1023)}\n`.repeat(11_000) : text;
  // Node.js queues what a pipe cannot take at once.
  process.stdout.write(`${output}\n`, () =>
    socket.send(text, port, address, () => text === "crash" && process.exit(3)),
  );
});
process.on("SIGTERM", () => {
  console.log("saved");
  process.exit(0);
});
console.log("started");
socket.bind(Number(PORT), LISTEN_ADDRESS, () => call("ready", POST));
