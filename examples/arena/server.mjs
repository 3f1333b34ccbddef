// A game without an SDK. It takes its settings on the command line, and greets players over HTTP.
import { createServer } from "node:http";
import { parseArgs } from "node:util";

const { port, map } = parseArgs({ options: { port: { type: "string" }, map: { type: "string" } } }).values;
// In a Pod, the game listens on every IPv4 and IPv6 address. On your own machine, the game stays private.
const address = process.env.KUBERNETES_SERVICE_HOST ? undefined : "127.0.0.1";

createServer((_, response) => response.end(`Welcome to ${map}`)).listen(Number(port), address, () =>
  console.log(`Map ${map} is on port ${port}`),
);
