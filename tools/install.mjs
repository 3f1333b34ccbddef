/** Installs what package-lock.json lists, unless it is already installed. Plain JavaScript, since it runs on Node.js 20. */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { isNewEnough } from "../src/runtime/node-versions.mjs";
import { findInstalledNode } from "../src/runtime/pinned-node.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));

/**
 * On failure, exits the process and leaves `node_modules` unchanged.
 * @returns {Promise<boolean>} Whether it replaced the running Node.js with another version.
 */
export async function install() {
  linkNode();
  if (isInstalled()) return false;
  console.error("Installing dependencies (once) …");
  await replacePackages();
  linkNode();
  if (!hasNode()) {
    console.error(
      `No Node 26 package was installed for ${process.platform}-${process.arch}: install Node 26.4 or later yourself and run the command again.`,
    );
    if (!isNewEnough()) process.exit(1);
  }
  const node = findInstalledNode();
  return node?.file === process.execPath && node.version !== process.versions.node;
}

const hasNode = () => existsSync(`${root}node_modules/.bin/node`);

/** npm 10 deletes `node_modules/.bin/node` when it discards the other platforms' packages, whose command has the same name. */
function linkNode() {
  const node = findInstalledNode()?.file;
  if (hasNode() || !node?.startsWith(join(root, "node_modules"))) return;
  const bin = join(root, "node_modules", ".bin");
  mkdirSync(bin, { recursive: true });
  // Renamed into place, because another run may be doing the same.
  const link = join(bin, `node-${process.pid}`);
  const target = relative(bin, node);
  rmSync(link, { force: true });
  if (process.platform === "win32") {
    writeFileSync(link, `@"%~dp0${target}" %*\r\n`);
    renameSync(link, join(bin, "node.cmd"));
    // Without this script for Git Bash, `npx node` would download a package of that name.
    writeFileSync(link, `#!/bin/sh\nexec "$(dirname "$0")/${target.replaceAll("\\", "/")}" "$@"\n`);
  } else symlinkSync(target, link);
  renameSync(link, join(bin, "node"));
}

/** Whether npm has recorded every locked package as installed. Packages for other platforms may be missing. */
export function isInstalled() {
  const { packages } = JSON.parse(readFileSync(`${root}package-lock.json`, "utf8"));
  const installedLock = `${root}node_modules/.package-lock.json`;
  if (!existsSync(installedLock) || !(hasNode() || isNewEnough())) return false;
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
  const { spawn } = await import("node:child_process");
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
  linkNode();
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
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"];
  for (const signal of signals) process.on(signal, stop);
  const why = await new Promise((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("exit", (code, signal) => resolve(code ?? signal));
  });
  for (const signal of signals) process.off(signal, stop);
  if (stopped) kill("SIGKILL");
  return { why, stopped };
}
