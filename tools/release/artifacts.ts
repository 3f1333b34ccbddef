/** How each part of a release is built, and which tools it needs. */
import { cpSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { create } from "tar";
import { DOTNET, DOTNET_ENV, msbuild } from "#tests/conformance/toolchains/dotnet.ts";
import { type Command, type Environment, ROOT, type Workspace } from "#tests/conformance/workspace.ts";
import { writeArchive } from "../images/archive.ts";
import { setDefaultRegistry } from "../images/chart.ts";
import { buildImages } from "../images/images.ts";
import { GO, RUNNER_SOURCE } from "../images/runner.ts";
import { tool } from "../kubernetes-tools.ts";
import { bundledComponents, readTar, runtimeComponents, sbom } from "./sbom.ts";

export interface Release {
  readonly version: string;
  /** The prefix of the image names, and the packaged chart's default for it. */
  readonly registry: string;
  /** The folder that receives the artifacts. */
  readonly output: string;
  /** An empty folder for intermediate files. */
  readonly workspace: Workspace;
}

interface Toolchain {
  readonly name: string;
  /** Succeeds if the toolchain is installed. */
  readonly probe: Command;
  readonly env?: Environment;
}

export interface Part {
  readonly needs: readonly Toolchain[];
  readonly includesNode?: boolean;
  build(release: Release): Promise<unknown>;
}

const HELM = existsSync(tool("helm")) ? tool("helm") : "helm";
const GIT: Toolchain = { name: "git and a clone", probe: ["git", "-C", ROOT, "rev-parse", "HEAD"] };
const NPM: Toolchain = { name: "npm", probe: ["npm", "--version"] };
const DOTNET_SDK: Toolchain = { name: "the .NET 10 SDK", probe: [DOTNET, "--version"], env: DOTNET_ENV };
const PYTHON: Toolchain = {
  name: "Python 3.15 with venv",
  probe: ["python3", "-c", "import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 15))"],
};

export const PARTS: Readonly<Record<string, Part>> = {
  npm: { needs: [NPM], build: packNpm },
  chart: { needs: [GIT, { name: "Helm 3 or 4", probe: [HELM, "version"] }], build: packChart },
  images: {
    needs: [
      { name: "Linux with glibc", probe: ["ldd", "--version"] },
      { name: GO, probe: ["go", "-C", RUNNER_SOURCE, "list"] },
    ],
    includesNode: true,
    build: packImages,
  },
  cpp: { needs: [GIT], build: (release) => packSources(release, "sdks", "cpp") },
  csharp: { needs: [GIT, DOTNET_SDK], build: (release) => packDotnet(release, "sdks/csharp") },
  go: { needs: [GIT], build: (release) => packSources(release, "sdks", "go") },
  godot: { needs: [GIT], build: (release) => packSources(release, "sdks", "godot") },
  node: { needs: [GIT, NPM], build: (release) => packNode(release, "sdks/node") },
  python: { needs: [GIT, PYTHON], build: (release) => packPython(release, "sdks/python") },
  rust: { needs: [GIT, { name: "Cargo", probe: ["cargo", "--version"] }], build: packRust },
  unity: { needs: [GIT], build: packUnity },
  unreal: { needs: [GIT], build: (release) => packSources(release, "sdks", "unreal") },
  "client-csharp": { needs: [GIT, DOTNET_SDK], build: (release) => packDotnet(release, "clients/csharp") },
  "client-go": { needs: [GIT], build: (release) => packSources(release, "clients", "go") },
  "client-nakama": { needs: [GIT], build: packNakama },
  "client-node": { needs: [GIT, NPM], build: (release) => packNode(release, "clients/node") },
  "client-python": { needs: [GIT, PYTHON], build: (release) => packPython(release, "clients/python") },
};

async function packNpm({ version, output, workspace }: Release): Promise<void> {
  await workspace.run(["npm", "pack", "--ignore-scripts=false", "--pack-destination", output], { cwd: ROOT });
  const files = await readTar(readFileSync(join(output, `stadion-${version}.tgz`)));
  const document = sbom({ type: "application", name: "stadion", version }, bundledComponents(files));
  writeFileSync(join(output, `stadion-${version}.cdx.json`), document);
}

async function packChart(release: Release): Promise<void> {
  const { version, registry, output, workspace } = release;
  const chart = await stage(release, "deploy/helm/stadion");
  setDefaultRegistry(chart, registry);
  await workspace.run([HELM, "package", chart, "--destination", workspace.path()]);
  // Helm gives the file the same name as the npm tarball.
  cpSync(workspace.path(`stadion-${version}.tgz`), join(output, `stadion-chart-${version}.tgz`));
}

async function packImages({ version, registry, output }: Release): Promise<void> {
  const images = await buildImages(registry, version);
  const name = `stadion-images-${version}-linux-${process.arch === "x64" ? "amd64" : process.arch}`;
  await writeArchive(join(output, `${name}.tar`), images);
  const layers = await Promise.all([...new Set(images.flatMap(({ layers }) => layers))].map(({ tar }) => readTar(tar)));
  const files = new Map(layers.flatMap((layer) => [...layer]));
  const components = [...bundledComponents(files), ...(await runtimeComponents(files))];
  const document = sbom({ type: "container", name: "stadion-images", version }, components);
  writeFileSync(join(output, `${name}.cdx.json`), document);
}

async function packDotnet(release: Release, source: string): Promise<void> {
  await msbuild(release.workspace, "pack", await stage(release, source), "--output", release.output);
}

async function packNode(release: Release, source: string): Promise<void> {
  const { output, workspace } = release;
  const cwd = await stage(release, source);
  await workspace.run(["npm", "install", "--include=dev", "--prefer-offline", "--no-audit", "--ignore-scripts"], {
    cwd,
  });
  await workspace.run(["npm", "pack", "--ignore-scripts=false", "--pack-destination", output], { cwd });
}

async function packPython(release: Release, source: string): Promise<void> {
  const { output, workspace } = release;
  const python = await workspace.python("sdks/python/requirements-dev.txt");
  const folder = await stage(release, source);
  await workspace.run([python, "-m", "pip", "wheel", "--no-index", "--no-build-isolation", "-w", output, folder]);
}

async function packRust(release: Release): Promise<void> {
  const { version, output, workspace } = release;
  const cwd = await stage(release, "sdks/rust");
  for (const file of [join(cwd, "Cargo.toml"), join(cwd, "Cargo.lock")])
    writeFileSync(file, readFileSync(file, "utf8").replace(/(?<=^name = "stadion-sdk"\s+version = ")[^"]+/m, version));
  const target = workspace.path("target");
  await workspace.run(["cargo", "package", "--locked", "--no-verify", "--allow-dirty", "--target-dir", target], {
    cwd,
  });
  const name = `stadion-sdk-${version}.crate`;
  cpSync(join(target, "package", name), join(output, name));
}

/** Unity installs tarballs in npm's layout. It warns about every file that has no `.meta` file, so LICENSE is not added. */
async function packUnity(release: Release): Promise<void> {
  for (const source of ["sdks/csharp/src", "sdks/unity"]) {
    const folder = await copyTracked(release, source);
    const { name } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    await compress(release, folder, "package", `${name}-${release.version}.tgz`);
  }
}

/** Packs the packages that users compile from source. */
async function packSources(release: Release, parent: "sdks" | "clients", language: string): Promise<void> {
  const name = `stadion-${parent === "sdks" ? "sdk" : "client"}-${language}-${release.version}`;
  await compress(release, await stage(release, `${parent}/${language}`), name, `${name}.tar.gz`);
}

/** Packs the Nakama module. The package keeps the checkout's layout, because each module finds the next by a relative path. */
async function packNakama(release: Release): Promise<void> {
  const name = `stadion-client-nakama-${release.version}`;
  const folder = release.workspace.path("nakama", "source");
  for (const source of ["clients/go", "clients/nakama", "examples/nakama"])
    cpSync(await stage(release, source), join(folder, source), { recursive: true });
  await compress(release, folder, name, `${name}.tar.gz`);
}

async function compress({ output }: Release, folder: string, topFolder: string, file: string): Promise<void> {
  const cwd = join(folder, "..");
  renameSync(folder, join(cwd, topFolder));
  await create({ cwd, file: join(output, file), gzip: true, portable: true }, [topFolder]);
}

/** Copies a package's sources and the license into the workspace. */
async function stage(release: Release, source: string): Promise<string> {
  const folder = await copyTracked(release, source);
  cpSync(join(ROOT, "LICENSE"), join(folder, "LICENSE"));
  return folder;
}

/** Copies only the files that git tracks, which leaves out whatever a developer has built in the checkout. */
async function copyTracked({ workspace }: Release, source: string): Promise<string> {
  const folder = workspace.path(source.replaceAll("/", "-"), "source");
  const listing = await workspace.run(["git", "ls-files", "-z", "--", source], { cwd: ROOT });
  for (const file of listing.split("\0").filter(Boolean))
    cpSync(join(ROOT, file), join(folder, relative(source, file)));
  return folder;
}
