/** The entry point of the SDK image. It is bundled as CommonJS. */
import { join } from "node:path";
import { beginSdkServer } from "../../../src/bin/wiring/sdk-server-start.ts";

void beginSdkServer().then(async ({ isLocal, ports }) => {
  // The script leaves out local mode, which the complete program has.
  if (isLocal) require(join(__dirname, "sdk-server.mjs"));
  // A static import would load its built-in modules before the ports are open.
  else (await import("./script.ts")).runScript(__dirname, require, ports);
});
