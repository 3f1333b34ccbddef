/** Formats suggested commands so that they can be pasted into a shell. */
import { existsSync } from "node:fs";
import { delimiter, join, resolve, sep } from "node:path";

type Environment = Readonly<Record<string, string | undefined>>;

/** Used unless a data folder is specified. */
const DEFAULT_DATA_DIR = ".stadion";

/** How the user runs this program. Under npm or npx, a `stadion` on the PATH may be another installation. */
export function programName(env: Environment = process.env): string {
  const isInstalled = (folder: string): boolean =>
    folder !== "" && !folder.endsWith(`node_modules${sep}.bin`) && existsSync(join(folder, "stadion"));
  return !env.npm_execpath && (env.PATH ?? "").split(delimiter).some(isInstalled) ? "stadion" : "npx stadion";
}

/** The command prefix that selects this data folder from the current working directory and environment. */
export function stadionAt(dataDir: string, env: Environment = process.env): string {
  const path = resolve(dataDir);
  const isImplied = path === resolve(env.STADION_DATA_DIR || DEFAULT_DATA_DIR);
  return isImplied ? programName(env) : `${programName(env)} --data-dir ${shellWord(path)}`;
}

/** With a leading space; empty for the default namespace. */
export const namespaceFlag = (namespace: string): string => (namespace === "default" ? "" : ` -n ${namespace}`);

/** Quotes text if a shell would not read it as one literal word. */
export function shellWord(text: string): string {
  // Double quotes work in both cmd.exe and PowerShell.
  if (process.platform === "win32" && !/["$`%]/.test(text)) return /^[\w+=:./\\-]+$/.test(text) ? text : `"${text}"`;
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
