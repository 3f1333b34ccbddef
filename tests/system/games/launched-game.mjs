#!/usr/bin/env node
/**
 * Reports how it was started, and prints how it is stopped. BUILD can be `no-sdk`, or a fault: `crashes`, `crashes-later`,
 * `never-pings` or `ignores-stop`. The map `missing` makes it exit before it has loaded.
 */
import { createSocket } from "node:dgram";
import { createInterface } from "node:readline";

const { BUILD, MAP, MOTD, PORT, AGONES_SDK_HTTP_PORT } = process.env;
const socket = createSocket("udp4");

async function call(path) {
  if (BUILD === "no-sdk") return;
  await fetch(`http://127.0.0.1:${AGONES_SDK_HTTP_PORT}/${path}`, { method: "POST", body: "{}" }).catch(() => {});
}

function stop(cause, exitCode) {
  console.log(`stopped by ${cause}`);
  if (BUILD !== "ignores-stop") process.exit(exitCode);
}

console.log(`map ${MAP}`);
if (BUILD === "crashes") process.exit(3);
if (MAP === "missing") process.exit(0);
process.on("SIGTERM", () => stop("SIGTERM", 0)).on("SIGINT", () => stop("SIGINT", 7));
if (BUILD === "no-sdk")
  createInterface({ input: process.stdin })
    .on("line", (line) => (line === "quit" ? stop("quit", 7) : console.log(line)))
    .on("close", () => stop("the end of its input", 1));

socket.on("message", (datagram, { address, port }) => {
  const [command, code] = datagram.toString().split(" ");
  socket.send(JSON.stringify({ pid: process.pid, args: process.argv.slice(2), MAP, MOTD }), port, address, () => {
    if (command === "exit") process.exit(Number(code));
    if (command === "shutdown") void call("shutdown");
  });
});

if (BUILD !== "never-pings") setInterval(() => call("health"), 300);
socket.bind(Number(PORT), "127.0.0.1", async () => {
  await call("ready");
  if (BUILD === "crashes-later") setTimeout(() => process.exit(3), 5000);
});
