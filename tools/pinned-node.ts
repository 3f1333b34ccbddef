/** The npm packages that hold the Node.js of the images and of a clone's scripts. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./bundled.mjs";

export interface NodePackage {
  readonly name: string;
  readonly version: string;
  readonly integrity: string;
}

/** By platform, such as `linux-x64`. */
export type Pins = Readonly<Record<string, NodePackage>>;

export function readPins(folder: string = root): Pins {
  const { packages } = JSON.parse(readFileSync(join(folder, "package-lock.json"), "utf8"));
  const pins = Object.keys(packages["tools/node"].optionalDependencies).map((name) => {
    const { os, cpu, version, integrity } = packages[`node_modules/${name}`];
    return [`${os}-${cpu}`, { name, version, integrity }];
  });
  return Object.fromEntries(pins);
}

/** `undefined` on a platform that has no package. */
export const PINNED: NodePackage | undefined = readPins()[`${process.platform}-${process.arch}`];

/** The path of a package's binary. Throws if it is not installed in that version. */
export function installedNode({ name, version }: NodePackage): string {
  const folder = join(root, "node_modules", name);
  const manifest = join(folder, "package.json");
  if (!existsSync(manifest) || JSON.parse(readFileSync(manifest, "utf8")).version !== version)
    throw new Error(
      `The images need Node.js ${version}, from the package ${name}. Run: npm ci --include=dev --include=optional`,
    );
  return join(folder, "bin", "node");
}
