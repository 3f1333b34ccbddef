/**
 * Runs a bundle from its bytecode. The build puts this file beside `NAME.mjs` and `NAME.bytecode`, as `NAME.cjs`. Bytecode that is
 * missing, damaged, of another build or of another Node is passed over: the bundle is compiled as it runs then.
 */
const { readFileSync } = require("node:fs");
const { pathToFileURL } = require("node:url");
const { Script } = require("node:vm");
const { crc32 } = require("node:zlib");

const CHECKSUM_BYTES = 4;

/** Of the bytecode and its source together. V8 would take the bytecode of any source of the same length, and crashes on a damaged one. */
function checksumOf(bundle, code) {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(code, crc32(bundle)));
  return checksum;
}

/** A bundle as a script whose value is a function of `importMeta`, in place of the first line, which declares that. */
function scriptOf(filename, bundle, bytecode = Buffer.alloc(0)) {
  const source = `(async function (importMeta) { "use strict";${bundle.toString("utf8", bundle.indexOf("\n"))}})`;
  const code = bytecode.subarray(0, -CHECKSUM_BYTES);
  const isWhole = checksumOf(bundle, code).equals(bytecode.subarray(code.length));
  return new Script(source, { filename, cachedData: isWhole ? code : undefined });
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

module.exports = { checksumOf, scriptOf, launch };
if (require.main === module) launch();
