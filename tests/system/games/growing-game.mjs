/**
 * A game whose path says what to do: `/grow` takes 150 MiB, and `/finish` calls Shutdown() first. On SIGTERM, it notes the signal
 * in a file named by its process ID, calls Shutdown(), and exits with 0 once that file has a partner that ends in `.saved`.
 */
import { appendFileSync, existsSync } from "node:fs";
import { createServer } from "node:http";

const file = `${process.argv[2]}/${process.pid}`;
const shutDown = () =>
  fetch(`http://127.0.0.1:${process.env.AGONES_SDK_HTTP_PORT}/shutdown`, { method: "POST", body: "{}" });

process.on("SIGTERM", async () => {
  appendFileSync(file, "signal\n");
  await shutDown().catch(() => {});
  setInterval(() => existsSync(`${file}.saved`) && process.exit(0), 50);
});
createServer(async ({ url }, response) => {
  if (url === "/finish") await shutDown();
  if (url !== "/") globalThis.kept = Buffer.alloc(150 << 20, 1);
  response.end(String(process.pid));
}).listen(Number(process.env.PORT), "127.0.0.1");
