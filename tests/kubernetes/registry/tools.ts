/** The builders, the registry and the emulator that test `npm run push`, and the parts of the stand-in base image. Cached per user. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "#tests/conformance/workspace.ts";
import { CACHE, compileGo, createEnvironment } from "../../../tools/kubernetes-tools.ts";
import { readPins } from "../../../tools/pinned-node.ts";

const DOCKER = ["docker-cli=29.5.2", "docker-buildx=0.34.1"];
const PODMAN = ["podman=5.8.2"];
const BUILDKIT = { module: "github.com/moby/buildkit", version: "0.35.1" };
const NODE_ARM64 = readPins()["linux-arm64"];
const NPM = "npm@11.21.3";
/** They are unpacked rather than installed, because they would start a service and register emulators for the whole machine. */
const DEBIAN = [
  "docker-registry",
  "qemu-user-static",
  ...["libc6", "libstdc++6", "libgcc-s1", "libatomic1"].map((library) => `${library}-arm64-cross`),
];

export const folderFor = (name: string, input: unknown): string =>
  join(CACHE, `${name}-${hash("sha256", JSON.stringify(input)).slice(0, 8)}`);

export const FOLDERS = {
  docker: folderFor("docker", DOCKER),
  podman: folderFor("podman", PODMAN),
  buildkit: folderFor("buildkit", BUILDKIT),
  debian: folderFor("debian", DEBIAN),
  nodeArm64: folderFor("node-arm64", NODE_ARM64),
  /** Holds npm in `package`, and in `cache` everything that the Dockerfile's `npm ci` downloads. */
  npm: folderFor("npm", [NPM, readFileSync(join(ROOT, "package-lock.json"), "utf8")]),
} as const;

/** The first call downloads packages, so it must run outside the cluster's network. */
export function installRegistryTools(): void {
  if (!existsSync(join(FOLDERS.docker, "bin", "docker"))) createEnvironment(FOLDERS.docker, DOCKER);
  if (!existsSync(join(FOLDERS.podman, "bin", "podman"))) createEnvironment(FOLDERS.podman, PODMAN);
  fill(FOLDERS.debian, (run, folder) => {
    run("apt-get", "download", ...DEBIAN);
    for (const file of globSync(join(folder, "*.deb"))) run("dpkg-deb", "--extract", file, ".");
  });
  fill(FOLDERS.npm, (run, folder) => {
    run("npm", "pack", NPM, "--loglevel=error");
    run("tar", "--extract", `--file=${NPM.replace("@", "-")}.tgz`);
    for (const file of ["package.json", "package-lock.json", "tools/node/package.json"])
      cpSync(join(ROOT, file), join(folder, "project", file));
    run(process.execPath, "package/bin/npm-cli.js", "ci", "--ignore-scripts", "--prefix=project", "--cache=cache");
    rmSync(join(folder, "project"), { recursive: true });
  });
  assert(NODE_ARM64, "No Node.js is pinned for linux-arm64");
  const { name, version } = NODE_ARM64;
  fill(FOLDERS.nodeArm64, (run) => {
    run("npm", "pack", `${name}@${version}`, "--loglevel=error");
    run("tar", "--extract", `--file=${name}-${version}.tgz`, "--strip-components=2", "package/bin/node");
  });
  mkdirSync(FOLDERS.buildkit, { recursive: true });
  compileGo(join(FOLDERS.buildkit, "buildkitd"), { ...BUILDKIT, main: `${BUILDKIT.module}/cmd/buildkitd` });
}

/** The folder gets its name last, so it marks a complete installation. */
export function fill(folder: string, install: (run: (...command: string[]) => void, folder: string) => void): void {
  if (existsSync(folder)) return;
  console.error(`Installing ${folder}`);
  const cwd = `${folder}.partial`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  install((file = "", ...args) => execFileSync(file, args, { cwd, stdio: ["ignore", "ignore", "inherit"] }), cwd);
  renameSync(cwd, folder);
}
