import { closeSync, constants, openSync, writeSync } from "node:fs";

/** `full` means that nothing was written. */
export type WriteResult = "written" | "full" | "closed";

/** Never blocks. A process without free descriptors gets `full`, so that it waits. */
export function writeToPipe(file: string, text: string | Uint8Array): WriteResult {
  let pipe: number | undefined;
  try {
    pipe = openSync(file, constants.O_WRONLY | constants.O_NONBLOCK);
    writeSync(pipe, Buffer.from(text));
    return "written";
  } catch (error) {
    return ["EAGAIN", "EMFILE", "ENFILE"].includes((error as NodeJS.ErrnoException).code ?? "") ? "full" : "closed";
  } finally {
    if (pipe !== undefined) closeSync(pipe);
  }
}
