/**
 * A stand-in for the Dockerfile's base image, which a test cluster cannot pull. It has the pinned Node.js and Debian's libraries for
 * both platforms. Only amd64 has a shell and npm, so a build fails if it runs anything on arm64.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { onPath } from "#tests/process-harness/on-path.ts";
import { executableFiles, imageNode } from "../../../tools/images/images.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { MIRROR_HOST } from "./servers.ts";
import { FOLDERS } from "./tools.ts";

export const baseImageName = (): string => `${MIRROR_HOST}/library/node:${imageNode().version}-slim`;

/** Writes a build context, and returns the command that builds it and pushes it to the mirror. */
export function baseImageCommand(context: string, npmRegistry: string): string {
  const amd64 = (path: string): string => join(context, "amd64", path);
  const node = imageNode();
  const programs = [
    executableFiles(node.file, "/usr/local/bin/node"),
    executableFiles(onPath("dash") ?? "", "/bin/sh"),
  ];
  const npm = '#!/bin/sh\nexec node /usr/local/lib/npm/bin/npm-cli.js "$@"\n';
  for (const [path, content] of [...programs.flatMap((files) => [...files]), ["/usr/local/bin/npm", npm] as const]) {
    mkdirSync(dirname(amd64(path)), { recursive: true });
    writeFileSync(amd64(path), content, { mode: 0o755 });
  }
  cpSync(join(FOLDERS.npm, "package"), amd64("usr/local/lib/npm"), { recursive: true });
  mkdirSync(amd64("tmp"));

  const libraries = join(FOLDERS.debian, "usr/aarch64-linux-gnu/lib");
  cpSync(libraries, join(context, "arm64/lib"), { recursive: true, verbatimSymlinks: true });
  cpSync(join(FOLDERS.nodeArm64, "node"), join(context, "arm64/usr/local/bin/node"));

  const dockerfile = [
    "FROM scratch",
    "ARG TARGETARCH",
    "COPY $TARGETARCH /",
    `ENV HOME=/root NPM_CONFIG_REGISTRY=${npmRegistry}`,
    // As in the real image. A program that inherited it would get an argument.
    'CMD ["node"]',
  ];
  writeFileSync(join(context, "Dockerfile"), dockerfile.join("\n"));
  return `docker buildx build --platform=linux/amd64,linux/arm64 --tag=${baseImageName()} --push ${context}`;
}

/** The same for the image that compiles the runner. It adds this machine's Go to the first stand-in, for amd64 only. */
export function goImageCommand(context: string): string {
  const name = /GO_IMAGE=docker\.io(\S+)/.exec(readFileSync(join(ROOT, "Dockerfile"), "utf8"))?.[1];
  const go = execFileSync("go", ["env", "GOROOT"], { encoding: "utf8" }).trim();
  const dockerfile = [`FROM ${baseImageName()}`, "COPY . /usr/local/go", "ENV PATH=/usr/local/go/bin:/bin"];
  mkdirSync(context);
  writeFileSync(join(context, "Dockerfile"), dockerfile.join("\n"));
  return `docker buildx build --platform=linux/amd64 --tag=${MIRROR_HOST}${name} --file=${context}/Dockerfile --push ${go}`;
}
