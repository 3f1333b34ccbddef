/** Prints each line of its input. `deaf` stops its reading. `quit` and SIGUSR2 end it. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createInterface } from "node:readline";

process.on("SIGUSR2", () => process.exit(0));
await once(createSocket("udp4").bind(Number(process.env.PORT), "127.0.0.1"), "listening");
console.log(`game ${process.pid}`);
const reader = createInterface({ input: process.stdin });
reader.on("close", () => process.exit(9));
reader.on("line", (line) => {
  if (line === "quit") return void process.stdout.write("quitting\n", () => process.exit(0));
  console.log(`got ${line}`);
  if (line === "deaf") reader.pause();
});
