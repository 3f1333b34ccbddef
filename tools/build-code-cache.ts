/** Adds the sidecar's code cache to `dist/`, for the Node.js that runs this script. The Dockerfile runs it after the build. */
import { join } from "node:path";
import { writeCodeCache } from "./build/sidecar/code-cache.ts";

const folder = join(import.meta.dirname, "..", "dist");
await writeCodeCache(folder, process.execPath);
console.error(`Wrote the sidecar's code cache to ${folder}`);
