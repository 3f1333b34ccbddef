/**
 * `node tools/run.mjs FILE [ARGUMENT…]`: installs the dependencies if needed, then runs FILE.
 * The npm scripts use it so that each works in a fresh clone.
 */
import "./require-node.mjs";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { install } from "./install.mjs";

/** The other scripts describe themselves in their opening comment. */
const WITH_OWN_HELP = [
  "tools/check.ts",
  "tools/generate.ts",
  "tools/release.ts",
  "tools/build-images.ts",
  "tools/push.ts",
  "tests/kubernetes/cluster.ts",
];
if (process.argv.at(-1) === "--help" && !WITH_OWN_HELP.includes(process.argv[2])) {
  const [, comment = ""] = /^\/\*\*(.*?)\*\//s.exec(readFileSync(process.argv[2], "utf8")) ?? [];
  console.log(comment.replace(/^ \* ?/gm, "").trim());
  process.exit(0);
}

await install();
process.argv.splice(1, 2, resolve(process.argv[2]));
await import(pathToFileURL(process.argv[1]).href);
