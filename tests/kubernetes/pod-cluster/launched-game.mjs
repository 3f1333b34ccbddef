/**
 * A launched game with Agones' Node.js SDK, on UDP port 7654. Its argument says when it sets its initial values: `early`, or
 * `late`, after a read. With `launcher`, it has no SDK and runs below a launcher that outlives it. With `uploader`, that
 * launcher then starts another program.
 */
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import AgonesSDK from "@google-cloud/agones-sdk";

const [node, script, mode] = process.argv;
const start = (as) => spawn(node, [script, as], { stdio: "inherit" });

function listen(commands, onListening) {
  const socket = createSocket("udp6").bind(7654, onListening);
  socket.on("message", (command, { address, port }) => socket.send("ACK", port, address, () => commands[command]()));
}

async function play() {
  const sdk = new AgonesSDK();
  await sdk.connect();
  setInterval(() => sdk.health(() => {}), 2000);
  if (mode === "late") await sdk.getGameServer();
  await sdk.setLabel("open", "true");
  await sdk.beta.setCounterCount("rooms", 0);
  await sdk.getGameServer();
  await sdk.beta.setListCapacity("players", 8);
  listen({ READY: () => sdk.ready(), SHUTDOWN: () => sdk.shutdown() }, () => sdk.ready());
}

process.on("SIGTERM", () => process.exit());
setInterval(() => {}, 60_000);
if (mode === "early" || mode === "late") void play();
if (mode === "launcher") start("game");
if (mode === "uploader") start("game").on("exit", (code) => code && start("upload"));
if (mode === "game") listen({ CRASH: () => process.exit(3) });
