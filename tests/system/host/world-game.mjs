/** A game without an SDK. Its world is the list of all datagrams that it has received, which it saves only when it stops. */
import { createSocket } from "node:dgram";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";

const { port, saves } = parseArgs({ options: { port: { type: "string" }, saves: { type: "string" } } }).values;
const file = `${saves}/world.json`;
const world = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : [];
const build = readFileSync("version", "utf8");
const socket = createSocket("udp4", (player, sender) => {
  world.push(String(player));
  socket.send(`build ${build}: ${world.join(" ")}`, sender.port, sender.address);
}).bind(Number(port), "127.0.0.1");
process.on("SIGTERM", () =>
  setTimeout(() => {
    writeFileSync(file, JSON.stringify(world));
    process.exit(0);
  }, 1000),
);
