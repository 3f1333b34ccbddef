/** Stadion's images. All but the runner share two layers, Node and the bundles, and differ only in their entry point. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import packageJson from "../../package.json" with { type: "json" };
import { bundle } from "../build/bundle.ts";
import { writeCodeCache } from "../build/sidecar/code-cache.ts";
import { SIDECAR_ENVIRONMENT, SIDECAR_FILES, SIDECAR_FLAGS } from "../build/sidecar/command.ts";
import { installedNode, PINNED } from "../pinned-node.ts";
import { createLayer, type Files, type Image } from "./archive.ts";
import { debianLicenses, isSharedLibrary } from "./debian.ts";
import { ROOT } from "./programs.ts";
import { goVersion, runnerFiles } from "./runner.ts";

export const DEFAULT_REGISTRY = "localhost";
export const REGISTRY_PATTERN: RegExp = /^[a-z0-9][a-z0-9.-]*(:\d+)?(\/[a-z0-9][a-z0-9._-]*)*$/;
export const DEFAULT_TAG: string = packageJson.version;

/**
 * A program that caches every game server. By default, V8 keeps several times the live data as garbage, yet caps the heap at about half
 * of the container's limit. The cap is in `NODE_OPTIONS` so that users can replace it.
 */
const cachingProgram = (name: string): Pick<Image, "entrypoint" | "env"> => ({
  entrypoint: ["node", "--max-semi-space-size=4", "--heap-growing-percent=50", `/app/${name}.mjs`],
  env: ["NODE_OPTIONS=--max-old-space-size-percentage=75"],
});

/** Each is named `stadion-KEY`. The Dockerfile and docker-bake.hcl have a target for each key. */
export const IMAGES: Readonly<Record<string, Pick<Image, "entrypoint" | "env">>> = {
  controller: cachingProgram("controller"),
  extensions: cachingProgram("extensions"),
  allocator: cachingProgram("allocator"),
  processor: cachingProgram("processor"),
  ping: { entrypoint: ["node", "/app/ping.mjs"] },
  hooks: { entrypoint: ["node", "/app/hooks.mjs"] },
  sdk: {
    entrypoint: ["node", ...SIDECAR_FLAGS, `/app/${SIDECAR_FILES.loader}`],
    env: Object.entries(SIDECAR_ENVIRONMENT).map((entry) => entry.join("=")),
  },
  "simple-game-server": { entrypoint: ["node", "/app/simple-game-server.mjs"], env: ["LISTEN_ADDRESS=0.0.0.0"] },
  runner: { entrypoint: ["/runner"] },
};

export const imageName = (registry: string, key: string, tag: string): string => `${registry}/stadion-${key}:${tag}`;

interface ImageNode {
  readonly file: string;
  readonly version: string;
  readonly rootCertificates: readonly string[];
}

/** The pinned Node.js, whichever one runs the build. On a platform that has no pin, the running one. */
export function imageNode(): ImageNode {
  const file = PINNED === undefined ? process.execPath : installedNode(PINNED);
  const facts = "JSON.stringify({ version: process.versions.node, rootCertificates: tls.rootCertificates })";
  return { file, ...JSON.parse(execFileSync(file, ["--print", facts], { encoding: "utf8" })) };
}

/** Bundles the sources and builds every image for the architecture of this machine, which must run Linux. Without Go, it leaves out the runner. */
export async function buildImages(registry = DEFAULT_REGISTRY, tag = DEFAULT_TAG): Promise<readonly Image[]> {
  const layers = [createLayer(runtimeFiles()), createLayer(await programFiles())];
  return Object.entries(IMAGES)
    .filter(([key]) => key !== "runner" || goVersion() !== undefined)
    .map(([key, image]) => ({
      ...image,
      name: imageName(registry, key, tag),
      layers: key === "runner" ? [createLayer(runnerFiles())] : layers,
      user: "1000:1000",
    }));
}

/**
 * The libraries that an executable loads in an image, with the loader itself. An image has no `ld.so.cache` and no `LD_LIBRARY_PATH`,
 * so it would not find the copies that those select here, such as a newer compiler's libstdc++.
 */
export function sharedLibraries(executable: string): readonly string[] {
  const { stdout, error } = spawnSync("ldd", [executable], { encoding: "utf8" });
  if (error) throw error;
  const [loader] = stdout.match(/\/\S*\/ld-linux\S+/) ?? [];
  if (!loader) return [];
  const listed = execFileSync(loader, ["--inhibit-cache", "--list", executable], { encoding: "utf8", env: {} });
  return listed.match(/\/\S+(?= \(0x)/g) ?? [];
}

/** An executable at `target`, and the shared libraries that it needs from this machine. */
export function executableFiles(source: string, target: string): Files {
  const libraries = sharedLibraries(source);
  // Before version 2.34, glibc loads its name resolvers at run time.
  const resolvers = libraries
    .filter((path) => path.endsWith("/libc.so.6"))
    .flatMap((libc) =>
      ["libnss_dns.so.2", "libnss_files.so.2", "libresolv.so.2"].map((name) => join(dirname(libc), name)),
    )
    .filter((path) => existsSync(path));
  return new Map([
    [target, readFileSync(source)],
    ...[...libraries, ...resolvers].map((path) => [path, readFileSync(path)] as const),
  ]);
}

export function runtimeFiles(): Files {
  const { file, rootCertificates } = imageNode();
  const node = executableFiles(file, "/usr/local/bin/node");
  // Where Node.js' own distributions keep it.
  const license = join(dirname(file), "..", "LICENSE");
  return new Map([
    ...node,
    ...debianLicenses([...node.keys()].filter(isSharedLibrary)),
    ["/usr/share/doc/stadion/LICENSE", readFileSync(join(ROOT, "LICENSE"))],
    ...(existsSync(license) ? [["/usr/share/doc/node/LICENSE", readFileSync(license)] as const] : []),
    ["/etc/passwd", Buffer.from("node:x:1000:1000::/:/sbin/nologin\n")],
    ["/etc/group", Buffer.from("node:x:1000:\n")],
    ["/etc/nsswitch.conf", Buffer.from("hosts: files dns\n")],
    // Node's own list, so that private CAs of the build machine stay out of the image.
    ["/etc/ssl/certs/ca-certificates.crt", Buffer.from(`${rootCertificates.join("\n")}\n`)],
  ]);
}

async function programFiles(): Promise<Files> {
  const folder = mkdtempSync(join(tmpdir(), "stadion-images-"));
  try {
    await bundle(ROOT, folder);
    await writeCodeCache(folder, imageNode().file);
    const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name !== "sources.json")
      .map((entry) => join(entry.parentPath, entry.name));
    return new Map(paths.map((path) => [join("/app", relative(folder, path)), readFileSync(path)]));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
