/** Installs what package-lock.json lists, unless it is already installed. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"];

/** On failure, exits the process and leaves `node_modules` unchanged. */
export async function install() {
  if (isInstalled()) return;
  console.error("Installing dependencies (once) …");
  await replacePackages();
  // The running Node.js may be the pinned one, which an update replaces.
  if (execFileSync(process.execPath, ["--version"], { encoding: "utf8" }).trim() !== process.version) await runAgain();
}

/** Runs this program on the Node.js that is now at its path, and exits with its code. */
async function runAgain() {
  const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], { stdio: "inherit" });
  for (const signal of SIGNALS) process.on(signal, () => child.kill(signal));
  const [code] = await once(child, "exit");
  process.exit(code ?? 1);
}

/** Whether npm has recorded every locked package as installed. Packages for other platforms may be missing. */
export function isInstalled() {
  const { packages } = JSON.parse(readFileSync(`${root}package-lock.json`, "utf8"));
  const installedLock = `${root}node_modules/.package-lock.json`;
  if (!existsSync(installedLock)) return false;
  const { packages: installed } = JSON.parse(readFileSync(installedLock, "utf8"));
  return Object.entries(packages).every(([path, { version, integrity, optional, devOptional, link }]) => {
    if (link || !path.startsWith("node_modules/")) return true;
    const found = installed[path];
    if (found === undefined) return optional === true || devOptional === true;
    return found.version === version && found.integrity === integrity && existsSync(`${root}${path}/package.json`);
  });
}

/** Installs into a temporary folder and then swaps it in, so that a running cluster keeps its Node.js and packages meanwhile. */
async function replacePackages() {
  const temporary = mkdtempSync(`${root}.install-`);
  // Overwrites npm's spinner.
  const clear = process.stderr.isTTY ? "\r\x1b[K" : "";
  const giveUp = (code, why) => {
    rmSync(temporary, { recursive: true, force: true, maxRetries: 5 });
    console.error(clear + why);
    process.exit(code);
  };
  mkdirSync(`${temporary}/tools/node`, { recursive: true });
  for (const file of ["package.json", "package-lock.json", ".npmrc", "tools/node/package.json"])
    if (existsSync(root + file)) copyFileSync(root + file, `${temporary}/${file}`);
  const args = [
    "ci",
    "--no-audit",
    "--no-fund",
    "--loglevel=error",
    "--include=dev",
    "--ignore-scripts",
    "--no-global",
    "--no-dry-run",
  ];
  // Use npm's own Node.js, since the one in `node_modules` is being replaced.
  const node = process.env.npm_node_execpath ?? process.execPath;
  const npm = process.env.npm_execpath;
  // Drop the project folder of the npm that started this script.
  const { npm_config_local_prefix: _, ...env } = process.env;
  // In their own process group, npm and its children get each signal once, from this process.
  const grouped = process.platform !== "win32";
  const options = { cwd: temporary, env, stdio: ["ignore", 2, 2], detached: grouped };
  const child = npm ? spawn(node, [npm, ...args], options) : spawn("npm", args, { ...options, shell: !grouped });
  const { why, stopped } = await endOf(child, grouped);
  if (stopped) giveUp(130, "Installation was interrupted; nothing was changed.");
  if (why !== 0) giveUp(1, `Installation failed (exit code ${why}); see npm's output above.`);
  // Another run may have finished first, and be using its packages.
  if (isInstalled()) return rmSync(temporary, { recursive: true, force: true });
  const [before, after, destination] = [`${temporary}/before`, `${temporary}/node_modules`, `${root}node_modules`];
  try {
    if (existsSync(destination)) renameSync(destination, before);
  } catch (error) {
    // Windows cannot rename the folder while the Node.js in it is running.
    giveUp(1, `Cannot replace node_modules (${error.code}). Stop the cluster if it is running, then run "npm ci".`);
  }
  renameSync(after, destination);
  rmSync(temporary, { recursive: true, force: true });
}

/** Time for npm to exit after a signal. It is short, because the result is discarded. */
const GRACE_MS = 500;

/** Waits for a child and forwards termination signals to it. */
async function endOf(child, grouped) {
  let stopped = false;
  const kill = (signal) => {
    try {
      if (grouped) process.kill(-child.pid, signal);
      else child.kill(signal);
    } catch {
      // It has already exited.
    }
  };
  const stop = (signal) => {
    stopped = true;
    kill(signal);
    setTimeout(kill, GRACE_MS, "SIGKILL").unref();
  };
  for (const signal of SIGNALS) process.on(signal, stop);
  const why = await new Promise((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("exit", (code, signal) => resolve(code ?? signal));
  });
  for (const signal of SIGNALS) process.off(signal, stop);
  if (stopped) kill("SIGKILL");
  return { why, stopped };
}
