/**
 * Runs a bundle from its bytecode. The build puts this file beside `NAME.mjs` and `NAME.bytecode`, as `NAME.cjs`. Bytecode that is
 * missing, of another build or of another Node is passed over: the bundle is compiled as it runs then.
 */
const { readFileSync } = require("node:fs");
const { pathToFileURL } = require("node:url");
const { Script } = require("node:vm");

/** The first line of a bundle: it declares `importMeta`, and names the build. Its bytecode begins with the same. */
const headOf = (bytes) => bytes.subarray(0, bytes.indexOf("\n") + 1);

/** A bundle as a script whose value is a function of `importMeta`. Lines keep their numbers. */
function scriptOf(filename, bundle, bytecode = Buffer.alloc(0)) {
  const head = headOf(bundle);
  const source = `(async function (importMeta) { "use strict";\n${bundle.toString("utf8", head.length)}})`;
  // V8 would take the bytecode of any source of the same length.
  const cachedData = headOf(bytecode).equals(head) ? bytecode.subarray(head.length) : undefined;
  return new Script(source, { filename, cachedData });
}

function launch() {
  const beside = (extension) => __filename.replace(/cjs$/, extension);
  let bytecode;
  try {
    bytecode = readFileSync(beside("bytecode"));
  } catch {
    // It only saves time.
  }
  const program = scriptOf(beside("mjs"), readFileSync(beside("mjs")), bytecode).runInThisContext();
  return program({ url: pathToFileURL(__filename).href, filename: __filename, dirname: __dirname });
}

module.exports = { headOf, scriptOf, launch };
if (require.main === module) launch();
