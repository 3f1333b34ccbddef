/** @module-tag slow */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";

/** A folder with only the files that the installer needs. */
let clone: string;
beforeEach(() => {
  clone = mkdtempSync(join(tmpdir(), "stadion-install-"));
  for (const file of ["tools/run.mjs", "tools/install.mjs", "tools/require-node.mjs", "src/runtime/node-versions.mjs"])
    cpSync(join(import.meta.dirname, "..", file), join(clone, file));
  write("package.json", { name: "clone" });
  write("package-lock.json", LOCK);
  writeFileSync(join(clone, "npm.mjs"), NPM);
  writeFileSync(join(clone, "script.mjs"), "console.log(JSON.stringify(process.argv.slice(1)))");
});
afterEach(() => rmSync(clone, { recursive: true, force: true }));

const PACKAGES = {
  "node_modules/needed": { version: "1.0.0", integrity: "sha512-a" },
  "node_modules/tool": { version: "2.0.0", integrity: "sha512-b", dev: true },
  "node_modules/elsewhere": { version: "3.0.0", integrity: "sha512-c", optional: true },
};
const LOCK = { packages: { "": { name: "clone" }, ...PACKAGES } };

/** A fake npm that installs the locked packages into its working folder, and records whether the clone has its Node.js meanwhile. */
const NPM = `
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
const clone = import.meta.dirname;
appendFileSync(clone + "/calls", process.argv.slice(2).join(" ") + ", Node is " + (existsSync(clone + "/node_modules/.bin/node") ? "there" : "gone") + "\\n");
if (existsSync(clone + "/broken")) process.exit(7);
if (existsSync(clone + "/slow")) {
  writeFileSync(clone + "/pid", String(process.pid));
  setInterval(() => {}, 1000);
  await new Promise(() => {});
}
while (process.env.WAIT_FOR && !existsSync(process.env.WAIT_FOR)) await new Promise((resolve) => setTimeout(resolve, 10));
const { packages } = JSON.parse(readFileSync("package-lock.json", "utf8"));
const wanted = Object.entries(packages).filter(([path, { dev, optional }]) => path && !optional && !(dev && !process.argv.includes("--include=dev")));
for (const [path, found] of wanted) {
  mkdirSync(path, { recursive: true });
  writeFileSync(path + "/package.json", JSON.stringify(found));
}
mkdirSync("node_modules/.bin");
writeFileSync("node_modules/.bin/node", "");
writeFileSync("node_modules/.package-lock.json", JSON.stringify({ packages: Object.fromEntries(wanted) }));
`;

function write(file: string, value: object): void {
  mkdirSync(dirname(join(clone, file)), { recursive: true });
  writeFileSync(join(clone, file), JSON.stringify(value));
}

const environment = () => ({
  ...process.env,
  npm_execpath: join(clone, "npm.mjs"),
  npm_node_execpath: process.execPath,
});

const command = () => [join(clone, "tools/run.mjs"), join(clone, "script.mjs")];

function install() {
  const { status, stderr } = spawnSync(process.execPath, command(), { env: environment() });
  return { status, err: String(stderr) };
}

const calls = () =>
  (existsSync(join(clone, "calls")) ? readFileSync(join(clone, "calls"), "utf8") : "").split("\n").slice(0, -1);
const packages = () => readdirSync(join(clone, "node_modules")).filter((name) => !name.startsWith("."));
const leftOver = () => readdirSync(clone).filter((name) => name.startsWith(".install-"));

test("--help prints the script's opening comment, and neither installs nor runs it", () => {
  writeFileSync(join(clone, "script.mjs"), "/**\n * Usage.\n * More.\n */\nprocess.exit(3);");
  const { stdout, status } = spawnSync(process.execPath, [...command(), "--help"], { env: environment() });
  expect([String(stdout), status, existsSync(join(clone, "node_modules"))]).toEqual(["Usage.\nMore.\n", 0, false]);
});

test("runs the script with its own arguments after installing", () => {
  const { stdout } = spawnSync(process.execPath, [...command(), "--seed", "a b"], { env: environment() });
  expect(JSON.parse(String(stdout))).toEqual([join(clone, "script.mjs"), "--seed", "a b"]);
  expect(packages()).toEqual(["needed", "tool"]);
});

test("refuses a Node.js that is too old, and changes nothing", () => {
  const older = '--import=data:text/javascript,Object.defineProperty(process.versions,"node",{value:"26.3.1"})';
  const { status, stderr } = spawnSync(process.execPath, [older, ...command()], { env: environment() });
  expect([status, String(stderr), calls()]).toEqual([1, expect.stringMatching(/26\.4 or later.*26\.3\.1/), []]);
});

test("does not run npm again once the dependencies are installed", () => {
  expect(install().status).toBe(0);
  expect(packages()).toEqual(["needed", "tool"]);
  for (let again = 0; again < 2; again++) expect(install()).toEqual({ status: 0, err: "" });
  expect(calls()).toHaveLength(1);
});

test("accepts the user's own npm install, unless a locked package is missing from it", () => {
  for (const [path, found] of Object.entries(PACKAGES).slice(0, 2)) write(`${path}/package.json`, found);
  write("node_modules/.package-lock.json", { packages: Object.fromEntries(Object.entries(PACKAGES).slice(0, 2)) });
  expect(install()).toEqual({ status: 0, err: "" });
  expect(calls()).toEqual([]);
  write("node_modules/.package-lock.json", { packages: Object.fromEntries(Object.entries(PACKAGES).slice(0, 1)) });
  expect(install().status).toBe(0);
  expect(calls()).toHaveLength(1);
});

test("keeps the old node_modules in place while it installs a changed lockfile", () => {
  expect(install().status).toBe(0);
  expect(packages()).toEqual(["needed", "tool"]);
  write("package-lock.json", { packages: { ...LOCK.packages, "node_modules/tool": { version: "2.1.0", dev: true } } });
  expect(install().status).toBe(0);
  expect(calls().slice(1)).toHaveLength(1);
  for (const call of calls().slice(1)) expect(call).toMatch(/^ci .*Node is there$/);
  expect(leftOver()).toEqual([]);
});

test("keeps the node_modules that a concurrent run installed first", async () => {
  const inUse = join(clone, "node_modules/in-use");
  const slower = spawn(process.execPath, command(), { env: { ...environment(), WAIT_FOR: inUse }, stdio: "ignore" });
  onTestFinished(() => void slower.kill());
  await expect.poll(calls).toHaveLength(1);
  expect(install().status).toBe(0);
  writeFileSync(inUse, "");
  expect(await once(slower, "close")).toEqual([0, null]);
  expect(packages()).toEqual(["in-use", "needed", "tool"]);
  expect(leftOver()).toEqual([]);
});

test("leaves node_modules unchanged if npm fails", () => {
  install();
  write("package-lock.json", { packages: { ...LOCK.packages, "node_modules/new": { version: "1.0.0" } } });
  writeFileSync(join(clone, "broken"), "");
  expect(install()).toMatchObject({ status: 1, err: expect.stringContaining("exit code 7") });
  expect(packages()).toEqual(["needed", "tool"]);
  expect(leftOver()).toEqual([]);
});

test.for(["SIGINT", "SIGTERM"] as const)(
  "on %s, stops npm, removes the temporary folder and exits with 130",
  async (signal) => {
    writeFileSync(join(clone, "slow"), "");
    const installing = spawn(process.execPath, command(), { env: environment() });
    let err = "";
    installing.stderr.setEncoding("utf8").on("data", (text) => (err += text));
    const npm = () => (existsSync(join(clone, "pid")) ? Number(readFileSync(join(clone, "pid"), "utf8")) : 0);
    await expect.poll(npm, { timeout: 15_000 }).toBeGreaterThan(0);
    installing.kill(signal);
    expect(await once(installing, "close")).toEqual([130, null]);
    expect(err.trim().split("\n")).toEqual([
      expect.stringContaining("(once)"),
      expect.stringContaining("was interrupted"),
    ]);
    expect(() => process.kill(npm(), 0)).toThrow("ESRCH");
    expect(leftOver()).toEqual([]);
  },
);

test.runIf(process.platform === "linux")(
  "runs the script on a new pinned Node.js that replaces the running one",
  () => {
    const folder = `node_modules/node-linux-${process.arch}`;
    const node = join(clone, folder, "bin/node");
    cpSync(process.execPath, node);
    write(`${folder}/package.json`, { version: process.versions.node });
    write("package-lock.json", { packages: { [folder]: { version: "26.999.0" } } });
    const addNode = `mkdirSync("${folder}/bin"); writeFileSync("${folder}/bin/node", "#!/bin/sh\\necho new", { mode: 0o755 });`;
    writeFileSync(join(clone, "npm.mjs"), NPM + addNode);
    const { stdout, stderr } = spawnSync(node, command(), { env: environment(), encoding: "utf8" });
    expect(stdout, stderr).toBe("new\n");
  },
);
