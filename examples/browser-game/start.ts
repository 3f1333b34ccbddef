/** `npm run browser-game`: runs the game's fleet on a temporary local cluster, and its matchmaker. Ctrl-C stops both. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
// In your own project, import from "stadion".
import { start } from "../../src/index.ts";

console.log("Starting a local cluster");
const cluster = await start({
  images: { "example.com/four": [process.execPath, join(import.meta.dirname, "game.ts")] },
});
await cluster.apply(readFileSync(join(import.meta.dirname, "fleet.yaml"), "utf8"));
await cluster.waitForFleet("four");

process.env.ALLOCATOR_URL = cluster.allocatorUrl;
await import("./matchmaker.ts");
