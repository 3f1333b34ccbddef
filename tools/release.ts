/** `npm run release`: builds every artifact of a release into `build/release`, or sets the version. It publishes nothing. */
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Command, Option } from "commander";
import { ROOT, Workspace } from "#tests/conformance/workspace.ts";
import { DEFAULT_REGISTRY, REGISTRY_PATTERN } from "./images/images.ts";
import { readPins } from "./pinned-node.ts";
import { PARTS, type Part } from "./release/artifacts.ts";
import { describeUpdates, newestPins, UPDATE_COMMAND } from "./release/node-pins.ts";
import { filesWithOtherVersion, readVersion, setVersion } from "./release/version.ts";

interface Options {
  readonly registry: string;
  readonly skip?: readonly string[];
  readonly allowOutdatedNode?: boolean;
  readonly setVersion?: string;
}

const OUTPUT = join(ROOT, "build", "release");

const options = new Command("npm run release --")
  .option("--registry <prefix>", "registry of the image names, and the chart's default", DEFAULT_REGISTRY)
  .addOption(new Option("--skip <parts...>", "parts to leave out").choices(Object.keys(PARTS)))
  .option("--allow-outdated-node", "do not check whether the pinned Node.js is the newest of its major version")
  .addOption(
    new Option("--set-version <version>", "write this version everywhere, and build nothing").conflicts([
      "registry",
      "skip",
      "allowOutdatedNode",
    ]),
  )
  .parse()
  .opts<Options>();

try {
  if (options.setVersion === undefined) await build(options);
  else changeVersion(options.setVersion);
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exitCode = 1;
}

function changeVersion(version: string): void {
  for (const file of setVersion(ROOT, version)) console.log(file);
  // In the plain YAML install, the name of the certificate Job contains a hash that depends on the version.
  const { status } = spawnSync(process.execPath, ["tools/generate.ts", "chart"], { cwd: ROOT, stdio: "inherit" });
  if (status !== 0) throw new Error("deploy/manifests is out of date. Fix the error above, and run this again.");
}

async function build({ registry, skip = [], allowOutdatedNode }: Options): Promise<void> {
  if (!REGISTRY_PATTERN.test(registry))
    throw new Error(`--registry must be a lowercase host and path, found ${JSON.stringify(registry)}`);
  const version = readVersion(ROOT);
  const files = filesWithOtherVersion(ROOT);
  if (files.length > 0)
    throw new Error(
      `package.json has version ${version}, unlike ${files.join(", ")}. Run: npm run release -- --set-version ${version}`,
    );
  const parts = Object.entries(PARTS).filter(([name]) => !skip.includes(name));
  if (parts.length === 0) throw new Error("--skip leaves nothing to build");
  if (!allowOutdatedNode && parts.some(([, { includesNode }]) => includesNode)) await checkNodePins();
  const workspace = new Workspace("release");
  await checkToolchains(parts, workspace);

  for (const folder of [OUTPUT, workspace.path()]) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
  }
  for (const [name, part] of parts) {
    console.error(`Building ${name}`);
    await part.build({ version, registry, output: OUTPUT, workspace });
  }
  // Written last, so that a failed build has no checksums.
  const names = readdirSync(OUTPUT).sort();
  const sums = names.map((name) => `${hash("sha256", readFileSync(join(OUTPUT, name)))}  ${name}\n`);
  writeFileSync(join(OUTPUT, "SHA256SUMS"), sums.join(""));
  console.log([...names, "SHA256SUMS"].join("\n"));
  console.error(`Built ${version} in ${OUTPUT}${skip.length > 0 ? `, without ${skip.join(", ")}` : ""}`);
}

/** An unreachable registry fails too, since the release could otherwise lack a security fix unnoticed. */
async function checkNodePins(): Promise<void> {
  const override = "To build with the current pins, pass --allow-outdated-node";
  const pins = readPins();
  const newest = await newestPins(pins).catch((cause: Error) => {
    throw new Error(`${cause.message}\n${override}`, { cause });
  });
  const lines = describeUpdates(pins, newest).map((line) => `  ${line}\n`);
  if (lines.length > 0)
    throw new Error(
      `a newer Node.js than the pinned one exists:\n${lines.join("")}Run: ${UPDATE_COMMAND}\n${override}`,
    );
}

/** Reports every missing toolchain at once, before anything is built. */
async function checkToolchains(parts: readonly [string, Part][], workspace: Workspace): Promise<void> {
  const missing: [part: string, toolchain: string][] = [];
  for (const [part, { needs }] of parts)
    for (const { name, probe, env = {} } of needs)
      await workspace.run(probe, { env }).catch(() => missing.push([part, name]));
  if (missing.length === 0) return;
  const lines = missing.map(([part, toolchain]) => `  ${part} needs ${toolchain}\n`);
  const names = [...new Set(missing.map(([part]) => part))].join(" ");
  throw new Error(
    `missing toolchains:\n${lines.join("")}Install them (see maintainers/releasing.md), or pass --skip ${names}`,
  );
}
