import { setFlagsFromString } from "node:v8";
import { checksumOf, scriptOf } from "./launcher.cjs";

/**
 * Every function of the bundle at `filename`, compiled for this very Node, as `launcher.cjs` reads it. Node's own compile cache is made
 * before a module runs, and so lacks all that V8 compiles at a first call.
 */
export function bytecodeOf(filename: string, bundle: Buffer): Buffer<ArrayBuffer> {
  const script = eagerly(() => scriptOf(filename, bundle));
  // With the flags as they were: V8 notes them in the bytecode, and refuses it under any others.
  const code = script.createCachedData();
  return Buffer.concat([code, checksumOf(bundle, code)]);
}

function eagerly<T>(compile: () => T): T {
  setFlagsFromString("--no-lazy");
  try {
    return compile();
  } finally {
    setFlagsFromString("--lazy");
  }
}
