/**
 * `npm run update:node`: pins the newest release of the current major version of Node.js, for each platform. It needs no dependencies,
 * so it also works when only tools/node/package.json has been updated, as in a pull request from Dependabot.
 */
import { parseArgs } from "node:util";
import { NODE_PACKAGES } from "../src/runtime/node-package.mjs";
import { SECURITY_RELEASE } from "../src/runtime/node-versions.mjs";
import { root } from "./bundled.mjs";
import { changelogOf, describeUpdates, lastSecurityRelease, newestPins, writePins } from "./release/node-pins.mjs";

try {
  parseArgs({});
  const newest = await newestPins(NODE_PACKAGES);
  const securityRelease = lastSecurityRelease(await changelogOf(newest["linux-x64"]));
  const files = writePins(root, newest, securityRelease);
  if (files.length === 0) console.log("Every platform has the newest Node.js.");
  else {
    for (const line of describeUpdates(NODE_PACKAGES, newest)) console.log(line);
    if (securityRelease !== SECURITY_RELEASE)
      console.log(`last security release: ${SECURITY_RELEASE} -> ${securityRelease}`);
    console.log(`Wrote ${files.join(", ")}.`);
  }
} catch (error) {
  console.error(`error: ${error.message}`);
  process.exitCode = 1;
}
