/** Compares the Node.js pins with the npm registry, and writes every copy of them. */
import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { compareVersions } from "../../src/runtime/node-versions.mjs";
import type { NodePackage, Pins } from "../pinned-node.ts";

export const UPDATE_COMMAND = "npm run update:node";

async function npm(args: readonly string[]): Promise<string> {
  return (await promisify(execFile)("npm", [...args, "--loglevel=error", "--fetch-retries=1"])).stdout;
}

/**
 * The newest release of each pin's major version, with an empty checksum if the registry has none. Uses the npm configuration of the
 * current folder.
 */
export async function newestPins(pins: Pins): Promise<Pins> {
  // With its usual cache, npm reports an old answer when the registry is unreachable.
  const cache = mkdtempSync(join(tmpdir(), "stadion-npm-"));
  const lookups = Object.entries(pins).map(async ([platform, pin]) => [platform, await newestRelease(pin, cache)]);
  await Promise.allSettled(lookups);
  rmSync(cache, { recursive: true, force: true });
  return Object.fromEntries(await Promise.all(lookups));
}

async function newestRelease({ name, version, integrity }: NodePackage, cache: string): Promise<NodePackage> {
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
    `--cache=${cache}`,
    "--logs-max=0",
  ];
  const output = await npm(args).catch((cause: Error) => {
    throw new Error(`cannot look up ${range}: ${cause.message}`, { cause });
  });
  const [newest] = [JSON.parse(output || "[]")].flat().sort((a, b) => compareVersions(b.version, a.version));
  if (newest === undefined || compareVersions(newest.version, version) < 0)
    throw new Error(`the registry does not list the pinned ${name}@${version}, so it may be out of date`);
  if (newest.version === version) return { name, version, integrity };
  return { name, version: newest.version, integrity: newest["dist.integrity"] ?? "" };
}

/** One line for each platform whose version differs. */
export const describeUpdates = (pins: Pins, newest: Pins): string[] =>
  Object.entries(pins)
    .filter(([platform, { version }]) => version !== newest[platform]?.version)
    .map(([platform, { version }]) => `${platform}: ${version} -> ${newest[platform]?.version}`);

/** The newest version that a Node.js changelog calls a security release. */
export function lastSecurityRelease(changelog: string): string {
  const [version] = changelog
    .split(/^## /m)
    .filter((section) => /^This is a security release/im.test(section))
    .flatMap((section) => /^.*Version (\d+\.\d+\.\d+)/.exec(section)?.[1] ?? [])
    .sort((a, b) => compareVersions(b, a));
  if (version === undefined)
    throw new Error("the Node.js changelog names no security release. Update tools/release/node-pins.ts.");
  return version;
}

/** Downloads a package, and returns the changelog in it. */
export async function changelogOf({ name, version }: NodePackage): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), "stadion-changelog-"));
  try {
    await npm(["pack", `${name}@${version}`, `--pack-destination=${cwd}`]);
    execFileSync("tar", ["-xzf", `${name}-${version}.tgz`, "package/CHANGELOG.md"], { cwd });
    return readFileSync(join(cwd, "package", "CHANGELOG.md"), "utf8");
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** The new text of each file that does not match the pins. */
export function filesWithOtherPins(root: string, pins: Pins, securityRelease: string): Map<string, string> {
  const before = new Map<string, string>();
  const after = new Map<string, string>();
  /** Replaces the version or checksum that follows the pattern `prefix`. */
  const set = (file: string, prefix: string, value: string): void => {
    if (!before.has(file)) before.set(file, readFileSync(join(root, file), "utf8"));
    const text = after.get(file) ?? before.get(file) ?? "";
    const pattern = new RegExp(`(${prefix})(?:sha512-[^"]+|\\d+(?:\\.\\d+)*)`);
    if (!pattern.test(text))
      throw new Error(`nothing follows ${prefix} in ${file}. Update tools/release/node-pins.ts.`);
    after.set(file, text.replace(pattern, `$1${value}`));
  };
  for (const { name, version, integrity } of Object.values(pins)) {
    if (!integrity.startsWith("sha512-"))
      throw new Error(`the registry has no SHA-512 checksum for ${name}@${version}. Use a registry that has one.`);
    for (const file of ["tools/node/package.json", "package-lock.json"]) set(file, `"${name}": "`, version);
    for (const [field, value] of Object.entries({ version, integrity }))
      set("package-lock.json", `"node_modules/${name}": \\{[^}]*?"${field}": "`, value);
  }
  set("Dockerfile", "/library/node:", pins["linux-x64"]?.version ?? "");
  set("src/runtime/node-versions.mjs", 'SECURITY_RELEASE = "', securityRelease);
  set("docs/reference/platforms.md", "security release that Stadion knows of is ", securityRelease);
  return new Map([...after].filter(([file, text]) => text !== before.get(file)));
}

/** Writes nothing if a copy or a checksum is missing. Returns the files that it changed. */
export function writePins(root: string, pins: Pins, securityRelease: string): string[] {
  const changed = filesWithOtherPins(root, pins, securityRelease);
  for (const [file, text] of changed) writeFileSync(join(root, file), text);
  return [...changed.keys()];
}
