/** Finds a Node.js that can run Stadion. Plain JavaScript, since it runs on Node.js 20. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { downloadNode, NODE_FILE, NODE_PACKAGES, NODE_VERSION } from "./node-package.mjs";

const PLATFORM = `${process.platform}-${process.arch}`;
const TOO_OLD = `Stadion needs Node.js 26.4 or later, and this is ${process.version} on ${PLATFORM}`;

/** @param {string} version */
export function isNewEnough(version = process.versions.node) {
  const [major, minor] = version.split(".").map(Number);
  return major > 26 || (major === 26 && minor >= 4);
}

/**
 * The Node.js of this platform's npm package, wherever it was hoisted to. A project may depend on an older version of that package.
 * @returns {string | undefined}
 */
export function findInstalledNode() {
  const name = NODE_PACKAGES[PLATFORM]?.name;
  if (name === undefined) return undefined;
  for (const folder of createRequire(import.meta.url).resolve.paths(name) ?? []) {
    const node = join(folder, name, "bin", NODE_FILE);
    if (existsSync(node) && isNewEnough(JSON.parse(readFileSync(join(folder, name, "package.json"), "utf8")).version))
      return node;
  }
  return undefined;
}

/**
 * The running Node.js if it is new enough, else the installed one, else a copy in the user's cache, which is downloaded once.
 *
 * The npm package includes the Node.js of one platform only. It cannot depend on the others, because npm would link them as `node` in
 * the scripts of the user's project.
 * @param {(message: string) => void} [onDownload]
 * @returns {Promise<string>}
 */
export async function findNode(onDownload) {
  if (isNewEnough()) return process.execPath;
  const installed = findInstalledNode();
  if (installed !== undefined) return installed;
  const nodePackage = NODE_PACKAGES[PLATFORM];
  if (nodePackage === undefined) throw new Error(`${TOO_OLD}. Upgrade Node.js.`);
  const cache = process.env.XDG_CACHE_HOME || process.env.LOCALAPPDATA || join(homedir(), ".cache");
  const cached = resolve(cache, "stadion", `node-${NODE_VERSION}-${PLATFORM}`, NODE_FILE);
  if (existsSync(cached)) return cached;
  onDownload?.(`Downloading Node.js ${NODE_VERSION} to ${cached} (once) …`);
  try {
    await downloadNode(nodePackage, cached);
  } catch (cause) {
    const advice = "Upgrade Node.js, or try again where npm can reach its registry.";
    throw new Error(`${TOO_OLD}. Downloading it failed. ${advice}\n${cause.message.trim()}`, { cause });
  }
  return cached;
}

/** Returns if this Node.js is new enough. Otherwise runs the same program on the pinned one and exits with its code. */
export async function needPinnedNode() {
  if (isNewEnough()) return;
  const fail = (error) => {
    console.error(error.message);
    process.exit(1);
  };
  const node = await findNode(console.error).catch(fail);
  if (node === process.execPath) fail(new Error(`${TOO_OLD}. Delete ${node} and try again.`));
  const child = spawn(node, process.argv.slice(1), { stdio: "inherit" });
  // Forward signals, and stay until the child has shut down. On Windows the console delivers them, and `kill` would terminate it.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => process.platform === "win32" || child.kill(signal));
  const [code] = await once(child, "exit").catch(fail);
  process.exit(code ?? 1);
}
