/** npm's `prepare` step: builds the package for `npm pack` and for installs from git. */
import "./require-node.mjs";
import { existsSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { isBundled, root } from "./bundled.mjs";
import { install } from "./install.mjs";

// In a clone, `npx stadion` links the package, which runs this step too.
if (process.env.npm_command === "exec" && isBundled()) process.exit(0);
await install();
await import("./build.ts");
removeLinkToTemporaryClone();

/**
 * For `npm install --global GIT_URL`, npm prepares a temporary clone with a nested install that inherits `--global`. That replaces the
 * destination folder with a link to the clone, so the package would be deleted together with the clone.
 */
function removeLinkToTemporaryClone() {
  const { npm_config_global_prefix: prefix, _PACOTE_NO_PREPARE_: gitUrl } = process.env;
  if (!prefix || !gitUrl) return;
  const destination = join(prefix, process.platform === "win32" ? "" : "lib", "node_modules", "stadion");
  if (!existsSync(destination) || realpathSync(destination) !== realpathSync(root)) return;
  unlinkSync(destination);
  mkdirSync(destination);
}
