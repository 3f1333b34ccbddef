/**
 * `npm run update:node`: pins the newest release of the current major version of Node.js, for each platform. It needs no dependencies,
 * so it also works when only tools/node/package.json has been updated, as in a pull request from Dependabot.
 */
import { parseArgs } from "node:util";
import { SECURITY_RELEASE } from "../src/runtime/node-versions.mjs";
import { root } from "./bundled.mjs";
import { type NodePackage, readPins } from "./pinned-node.ts";
import { changelogOf, describeUpdates, lastSecurityRelease, newestPins, writePins } from "./release/node-pins.ts";

try {
  parseArgs({});
  const pins = readPins();
  const newest = await newestPins(pins);
  const securityRelease = lastSecurityRelease(await changelogOf(newest["linux-x64"] as NodePackage));
  const files = writePins(root, newest, securityRelease);
  if (files.length === 0) console.log("Every platform has the newest Node.js.");
  else {
    for (const line of describeUpdates(pins, newest)) console.log(line);
    if (securityRelease !== SECURITY_RELEASE)
      console.log(`last security release: ${SECURITY_RELEASE} -> ${securityRelease}`);
    console.log(`Wrote ${files.join(", ")}.`);
  }
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exitCode = 1;
}
