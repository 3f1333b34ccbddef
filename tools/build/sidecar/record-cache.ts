/** Runs the sidecar of the working directory like its loader, and writes the code cache when it exits. */
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { beginSdkServer } from "../../../src/bin/wiring/sdk-server-start.ts";
import { SIDECAR_FILES } from "./command.ts";
import { cacheOf, runScript } from "./script.ts";

const folder = process.cwd();
const { ports } = await beginSdkServer();
const script = runScript(folder, createRequire(resolve(SIDECAR_FILES.loader)), ports);
process.once("exit", () => writeFileSync(SIDECAR_FILES.cache, cacheOf(folder, script)));
