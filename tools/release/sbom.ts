/**
 * CycloneDX bills of materials, read from the built archives. The bundles contain some of the devDependencies, so tools that read
 * package.json would list either nothing or the test tools too.
 */
import { hash, randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { parseEnv } from "node:util";
import { entries } from "tar";
import { LICENSES_FILE, licensedPackages } from "../build/licenses.ts";
import type { Files } from "../images/archive.ts";
import { debianPackagesOf, dpkgQuery, isSharedLibrary } from "../images/debian.ts";
import { imageNode } from "../images/images.ts";
import { goVersion } from "../images/runner.ts";

export interface Component {
  readonly type: "application" | "container" | "file" | "library";
  readonly name: string;
  readonly version?: string;
  readonly purl?: string;
  readonly cpe?: string;
  readonly licenses?: readonly { readonly expression: string }[];
  readonly hashes?: readonly { readonly alg: "SHA-256"; readonly content: string }[];
}

export function sbom(subject: Component, components: readonly Component[]): string {
  const document = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    serialNumber: `urn:uuid:${randomUUID()}`,
    version: 1,
    metadata: { timestamp: new Date().toISOString(), component: subject },
    components,
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

/** The regular files of a tar archive, which may be compressed. */
export async function readTar(archive: Buffer): Promise<Files> {
  const files = new Map<string, Buffer>();
  for await (const entry of entries(archive, { strict: true }))
    if (entry.type === "File") files.set(entry.path, Buffer.from(await entry.bytes()));
  return files;
}

/** The npm packages in the bundles. The build lists them, from the bundler's inputs, in its license notices. */
export function bundledComponents(files: Files): Component[] {
  const [, notices] = files.entries().find(([path]) => basename(path) === LICENSES_FILE) ?? [];
  if (!notices) throw new Error(`The archive has no ${LICENSES_FILE}`);
  const components = licensedPackages(notices.toString()).map(({ name, version, license }) =>
    npmComponent(name, version, license),
  );
  return [...new Map(components.map((component) => [component.purl, component])).values()];
}

function npmComponent(name: string, version: string, license?: string): Component {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  return { type: "library", name, version, purl, ...(license && { licenses: [{ expression: license }] }) };
}

const nodeComponent = (version: string): Component => ({
  type: "application",
  name: "node",
  version,
  purl: `pkg:generic/node@${version}`,
  cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
});

/** Go's standard library, which is part of the runner. */
const goComponent = (version = goVersion()): Component => ({
  type: "library",
  name: "stdlib",
  version,
  purl: `pkg:golang/stdlib@${version}`,
  // Grype finds the standard library's advisories only by this name.
  cpe: `cpe:2.3:a:golang:go:${version}:-:*:*:*:*:*:*`,
});

/** Node.js, Go and the shared libraries that the images copy from this machine. On Debian and Ubuntu, also the libraries' packages. */
export async function runtimeComponents(files: Files): Promise<Component[]> {
  const libraries = [...files].filter(([path]) => isSharedLibrary(path));
  const owners = debianPackagesOf(libraries.map(([path]) => `/${path}`));
  return [
    nodeComponent(imageNode().version),
    ...(files.has("runner") ? [goComponent()] : []),
    ...(await Promise.all(owners.map(debianComponent))),
    ...libraries.map(
      ([path, content]): Component => ({
        type: "file",
        name: `/${path}`,
        hashes: [{ alg: "SHA-256", content: hash("sha256", content) }],
      }),
    ),
  ];
}

async function debianComponent(owner: string): Promise<Component> {
  const { ID, VERSION_ID } = parseEnv(await readFile("/etc/os-release", "utf8"));
  const format = ["Package", "Version", "Architecture", "source:Package"].map((field) => `\${${field}}`).join(" ");
  const [name = "", version = "", arch, source] = dpkgQuery("--show", `--showformat=${format}`, owner).split(" ");
  const qualifiers = `arch=${arch}&distro=${ID}-${VERSION_ID}&upstream=${source}`;
  const purl = `pkg:deb/${ID}/${encodeURIComponent(name)}@${encodeURIComponent(version)}?${qualifiers}`;
  return { type: "library", name, version, purl };
}
