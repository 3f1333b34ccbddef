/** For commands that a person is told to type: they must work as they are printed. */
import { resolve } from "node:path";

/** Where commands look without being told. */
const DEFAULT_DATA_DIR = ".stadion";

/** How a command for the cluster of this folder begins, in any shell with our working directory. */
export function stadionAt(dataDir: string): string {
  const path = resolve(dataDir);
  return path === resolve(DEFAULT_DATA_DIR) ? "npx stadion" : `npx stadion --data-dir ${shellWord(path)}`;
}

/** Quoted when a shell would read it as anything but one word. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
