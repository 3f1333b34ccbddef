/** Compares the Node.js pins with the npm registry, and writes every copy of them. Plain JavaScript, since it runs on Node.js 20. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runNpm } from "../../src/runtime/node-package.mjs";
import { compareVersions } from "../../src/runtime/node-versions.mjs";

/** @typedef {import("../../src/runtime/node-package.mjs").NodePackage} NodePackage */
/** @typedef {Readonly<Record<string, NodePackage>>} Pins By platform, such as `linux-x64`. */

export const UPDATE_COMMAND = "npm run update:node";

/**
 * The newest release of each pin's major version, with an empty checksum if the registry has none. Uses the npm configuration of the
 * current folder.
 * @param {Pins} pins
 * @returns {Promise<Pins>}
 */
export async function newestPins(pins) {
  // With its usual cache, npm reports an old answer when the registry is unreachable.
  const cache = mkdtempSync(join(tmpdir(), "stadion-npm-"));
  const lookups = Object.entries(pins).map(async ([platform, pin]) => [platform, await newestRelease(pin, cache)]);
  await Promise.allSettled(lookups);
  rmSync(cache, { recursive: true, force: true });
  return Object.fromEntries(await Promise.all(lookups));
}

/**
 * @param {NodePackage} pin
 * @param {string} cache
 * @returns {Promise<NodePackage>}
 */
async function newestRelease({ name, version, integrity }, cache) {
  const range = `${name}@${Number.parseInt(version, 10)}`;
  const args = [
    "view",
    range,
    // npm prints a bare value if it finds only one field, and a mirror may have no checksum.
    "name",
    "version",
    "dist.integrity",
    "--json",
    "--fetch-timeout=30000",
    "--fetch-retry-mintimeout=200",
  ];
  const output = await runNpm(args, { cache, logs_max: "0" }).catch((cause) => {
    throw new Error(`cannot look up ${range}: ${cause.message}`, { cause });
  });
  const [newest] = [JSON.parse(output || "[]")].flat().sort((a, b) => compareVersions(b.version, a.version));
  if (newest === undefined || compareVersions(newest.version, version) < 0)
    throw new Error(`the registry does not list the pinned ${name}@${version}, so it may be out of date`);
  if (newest.version === version) return { name, version, integrity };
  return { name, version: newest.version, integrity: newest["dist.integrity"] ?? "" };
}

/**
 * One line for each platform whose version differs.
 * @param {Pins} pins
 * @param {Pins} newest
 * @returns {string[]}
 */
export const describeUpdates = (pins, newest) =>
  Object.entries(pins)
    .filter(([platform, { version }]) => version !== newest[platform].version)
    .map(([platform, { version }]) => `${platform}: ${version} -> ${newest[platform].version}`);

/**
 * The newest version that a Node.js changelog calls a security release.
 * @param {string} changelog
 * @returns {string}
 */
export function lastSecurityRelease(changelog) {
  const [version] = changelog
    .split(/^## /m)
    .filter((section) => /^This is a security release/im.test(section))
    .flatMap((section) => /^.*Version (\d+\.\d+\.\d+)/.exec(section)?.[1] ?? [])
    .sort((a, b) => compareVersions(b, a));
  if (version === undefined)
    throw new Error("the Node.js changelog names no security release. Update tools/release/node-pins.mjs.");
  return version;
}

/**
 * Downloads a package, and returns the changelog in it.
 * @param {NodePackage} pin
 * @returns {Promise<string>}
 */
export async function changelogOf({ name, version }) {
  const cwd = mkdtempSync(join(tmpdir(), "stadion-changelog-"));
  try {
    await runNpm(["pack", `${name}@${version}`, "--no-dry-run"], { pack_destination: cwd });
    execFileSync("tar", ["-xzf", `${name}-${version}.tgz`, "package/CHANGELOG.md"], { cwd });
    return readFileSync(join(cwd, "package", "CHANGELOG.md"), "utf8");
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/**
 * The new text of each file that does not match the pins.
 * @param {string} root
 * @param {Pins} pins
 * @param {string} securityRelease
 * @returns {Map<string, string>}
 */
export function filesWithOtherPins(root, pins, securityRelease) {
  const before = new Map();
  const after = new Map();
  /** Replaces the version or checksum that follows the pattern `prefix`. */
  const set = (/** @type {string} */ file, /** @type {string} */ prefix, /** @type {string} */ value) => {
    if (!before.has(file)) before.set(file, readFileSync(join(root, file), "utf8"));
    const text = after.get(file) ?? before.get(file);
    const pattern = new RegExp(`(${prefix})(?:sha512-[^"]+|\\d+(?:\\.\\d+)*)`);
    if (!pattern.test(text))
      throw new Error(`nothing follows ${prefix} in ${file}. Update tools/release/node-pins.mjs.`);
    after.set(file, text.replace(pattern, `$1${value}`));
  };
  for (const { name, version, integrity } of Object.values(pins)) {
    if (!integrity.startsWith("sha512-"))
      throw new Error(`the registry has no SHA-512 checksum for ${name}@${version}. Use a registry that has one.`);
    for (const file of ["tools/node/package.json", "package-lock.json"]) set(file, `"${name}": "`, version);
    for (const [field, value] of Object.entries({ version, integrity })) {
      set("package-lock.json", `"node_modules/${name}": \\{[^}]*?"${field}": "`, value);
      set("src/runtime/node-package.mjs", `name: "${name}",[^}]*?${field}: "`, value);
    }
  }
  set("Dockerfile", "/library/node:", pins["linux-x64"].version);
  set("src/runtime/node-versions.mjs", 'SECURITY_RELEASE = "', securityRelease);
  set("docs/reference/platforms.md", "security release that Stadion knows of is ", securityRelease);
  return new Map([...after].filter(([file, text]) => text !== before.get(file)));
}

/**
 * Writes nothing if a copy or a checksum is missing.
 * @param {string} root
 * @param {Pins} pins
 * @param {string} securityRelease
 * @returns {string[]} The files that it changed.
 */
export function writePins(root, pins, securityRelease) {
  const changed = filesWithOtherPins(root, pins, securityRelease);
  for (const [file, text] of changed) writeFileSync(join(root, file), text);
  return [...changed.keys()];
}
