/** Each entry point imports this first. They are plain JavaScript, so that a Node.js that is too old gets this far. */
import { isNewEnough, TOO_OLD } from "../src/runtime/node-versions.mjs";

if (!isNewEnough()) {
  console.error(`error: ${TOO_OLD}`);
  process.exit(1);
}
