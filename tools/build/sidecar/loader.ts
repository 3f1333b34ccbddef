/** The entry point of the SDK image. It is bundled as CommonJS. */
import { join } from "node:path";
import { runScript } from "./script.ts";

const { LOCAL, TEST } = process.env;
const mayBeLocal = LOCAL || TEST || process.argv.some((word) => /^-+(local|test)\b/.test(word));

// The script leaves out local mode, which the complete program has.
if (mayBeLocal) require(join(__dirname, "sdk-server.mjs"));
else runScript(__dirname, require);
