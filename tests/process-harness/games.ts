/** Small game servers that use only the SDK server's REST port. */
import { chmodSync, writeFileSync } from "node:fs";

/**
 * Calls Ready, pings twice a second, and replies to every datagram with its arguments.
 * `fetch`, or an ES import of `node:http`, would load a large HTTP client in every game.
 */
const GAME = `#!${process.execPath}
import { createSocket } from "node:dgram";
const { request } = process.getBuiltinModule("node:http");
const call = (path) =>
  new Promise((resolve, reject) => {
    const url = "http://localhost:" + process.env.AGONES_SDK_HTTP_PORT + path;
    request(url, { method: "POST" }, (response) => resolve(response.resume())).on("error", reject).end("{}");
  });
const socket = createSocket("udp4");
socket.on("message", (_, { port, address }) => socket.send(process.argv.slice(2).join(" "), port, address));
socket.bind(Number(process.env.PORT), "127.0.0.1", async () => {
  await call("/ready");
  setInterval(() => call("/health").catch(() => {}), 500);
  console.log("my game listens on " + process.env.PORT);
});
`;

/** Writes a program, by default the game above, and returns its path. */
export function writeProgram(path: string, text: string = GAME, mode = 0o755): string {
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}
