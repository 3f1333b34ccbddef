/** `npm start`: installs and builds if needed, then runs `stadion start`. */
import "./require-node.mjs";
import { isBundled, root } from "./bundled.mjs";
import { install } from "./install.mjs";
import { takenByNpm } from "./npm-flags.mjs";

const [taken] = takenByNpm(process.env);
if (taken !== undefined) {
  console.error(`error: npm did not pass ${taken} on: put Stadion's flags after --, as in "npm start -- ${taken}"`);
  process.exit(2);
}
await install();
if (!isBundled()) {
  try {
    const { bundle } = await import("./build/bundle.ts");
    await bundle(root, `${root}dist`);
  } catch (error) {
    console.error(`The build failed, so Stadion runs from source and starts more slowly: ${error.message}`);
  }
}
process.argv.splice(1, 1, `${root}tools/stadion.mjs`, "start");
await import("./stadion.mjs");
