import { readFile, rename, writeFile } from "node:fs/promises";
import { ConfigError } from "#runtime/config.ts";

/** Atomically writes a file with mode 0600. Rejects with a system error. */
export async function writePrivateFile(file: string, content: string): Promise<void> {
  const draft = `${file}.${process.pid}`;
  await writeFile(draft, content, { mode: 0o600 });
  await rename(draft, file);
}

/**
 * Reads a generated file of the data folder, or returns `undefined` if it is missing. Other errors reject with `ConfigError`,
 * since a retry would not help.
 */
export async function readPrivateFile(file: string): Promise<string | undefined> {
  try {
    return await readFile(file, "utf8");
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return undefined;
    const why = code === "EISDIR" ? "it is a folder" : message;
    throw new ConfigError([`${file} cannot be read: ${why}. Delete it to generate a new one at the next start`]);
  }
}
