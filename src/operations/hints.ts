/** Formats suggested commands so that they can be pasted into a shell. */
import { existsSync } from "node:fs";
import { basename, delimiter, dirname, join, parse, resolve, sep } from "node:path";
import { attempt } from "#api/meta/attempt.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Used unless a data folder is specified. */
export const DEFAULT_DATA_DIR = ".stadion";

/** How the user runs this program. Under npm or npx, a `stadion` on the PATH may be another installation. */
export function programName(env: Environment = process.env, script: string = process.argv[1] ?? ""): string {
  const isInstalled = (folder: string): boolean =>
    folder !== "" && !folder.endsWith(`node_modules${sep}.bin`) && existsSync(join(folder, "stadion"));
  const isOnPath = (env.PATH ?? "").split(delimiter).some(isInstalled);
  if (isOnPath && !env.npm_execpath) return "stadion";
  // Where npx finds no installation, it would download a package of that name.
  const needsPath = !isOnPath && parse(script).name === "stadion" && !isFoundByNpx();
  return needsPath ? `node ${shellWord(script)}` : "npx stadion";
}

/** The current folder and those above it, nearest first. Empty if it has been deleted. */
export function enclosingFolders(): string[] {
  const from = (folder: string): string[] =>
    dirname(folder) === folder ? [folder] : [folder, ...from(dirname(folder))];
  return attempt(() => from(process.cwd())) ?? [];
}

/** True below a project that has installed Stadion, and if the nearest project is Stadion's clone. */
function isFoundByNpx(): boolean {
  const folders = enclosingFolders();
  const has = (folder: string, path: string): boolean => existsSync(join(folder, path));
  const project = folders.find((folder) => has(folder, "package.json") || has(folder, "node_modules"));
  return (
    (!!project && has(project, "tools/stadion.mjs")) || folders.some((each) => has(each, "node_modules/.bin/stadion"))
  );
}

/** The command prefix that selects this data folder from the current working directory and environment. */
export function stadionAt(
  dataDir: string,
  env: Environment = process.env,
  script: string = process.argv[1] ?? "",
): string {
  const path = resolve(dataDir);
  const isImplied = path === resolve(env.STADION_DATA_DIR || DEFAULT_DATA_DIR);
  const program = sudoPrefix(env, script) + programName(env, script);
  return isImplied ? program : `${program} --data-dir ${shellWord(path)}`;
}

/** With a trailing space. Empty unless sudo has started this very command, and not a shell in which the user goes on typing. */
function sudoPrefix({ SUDO_COMMAND = "", SUDO_USER, USER }: Environment, script: string): string {
  const isThisCommand = SUDO_COMMAND.split(" ", 2).some((word) => script && basename(word) === basename(script));
  return isThisCommand && USER && USER !== SUDO_USER ? `sudo -u ${shellWord(USER)} ` : "";
}

/** Quotes text if a shell would not read it as one literal word. */
export function shellWord(text: string): string {
  // Double quotes work in both cmd.exe and PowerShell.
  if (process.platform === "win32" && !/["$`%]/.test(text)) return /^[\w+=:./\\-]+$/.test(text) ? text : `"${text}"`;
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
