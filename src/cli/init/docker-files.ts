/** The Dockerfile that `init` writes, and its ignore file. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inside } from "#runtime/file-tree.ts";

const IGNORE_FILES = [".dockerignore", ".containerignore", "Dockerfile.dockerignore"];
/** A builder reads each of these by default. */
const USUAL_NAMES = ["Dockerfile", "Containerfile", ...IGNORE_FILES];

/** If the folder has an image already, both files get the fleet's name, so that the new ignore rules still apply. */
export function dockerFileNames(folder: string, fleet: string): readonly [dockerfile: string, ignoreFile: string] {
  return readdirSync(folder).some((name) => USUAL_NAMES.includes(name))
    ? [`${fleet}.Dockerfile`, `${fleet}.Dockerfile.dockerignore`]
    : ["Dockerfile", ".dockerignore"];
}

/** Even in JSON form, COPY first expands quotes and variables, and then wildcards. */
const literalSource = (path: string): string =>
  path.replace(/[[*?\\]/g, (special) => (special === "\\" ? "[\\\\]" : `[${special}]`)).replace(/['"$\\]/g, "\\$&");

/** It runs no command, so any machine can build it for any architecture. `folder` has the game, as `./NAME`. */
export const dockerfile = (base: string, folder: string): string => `FROM ${base}
# Install what the game needs here, for example:
# RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates

# The game runs as "nobody", and can write to its own folder. Its command is in the manifest.
# --chmod needs Docker with Buildx (BuildKit), or Podman.
COPY --chown=65534:0 --chmod=775 ${folder === "./" ? ". /game" : JSON.stringify([literalSource(folder), "/game"])}
WORKDIR /game
ENV HOME=/game SHELL=/bin/sh
USER 65534:65534
`;

/** A builder reads only one ignore file, so the new one has to repeat these. They may keep secrets out. */
export const existingIgnoreFiles = (folder: string): string[] =>
  IGNORE_FILES.filter((name) => existsSync(join(folder, name)));

/** Lists `others` if they are in the folder, and every data folder at its top level. */
export function ignoreFile(folder: string, others: readonly string[]): string {
  const dataFolders = readdirSync(folder).filter((name) => existsSync(join(folder, name, "kubeconfig")));
  const paths = [...dataFolders, ...others].flatMap((path) => inside(folder, path)?.slice(2) || []);
  const patterns = paths.filter((path) => path !== ".stadion").map((path) => path.replace(/[\\*?[\]]|^[!#]/g, "\\$&"));
  // They come first, so that none of their exceptions lets a data folder in. Trimming also removes a byte order mark.
  const copied = existingIgnoreFiles(folder).map(
    (name) => `# From ${name}:\n${readFileSync(join(folder, name), "utf8").trim()}\n\n`,
  );
  return `${copied.join("")}# Everything else in this folder goes into the image. Stadion's data folder holds the cluster's keys.
**/.stadion
**/.git
**/.env
**/.env.*
**/.npmrc
node_modules/stadion
${[...new Set(patterns)].join("\n")}
`;
}
