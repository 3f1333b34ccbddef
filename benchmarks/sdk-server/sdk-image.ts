/** The SDK image of a checkout, built by that checkout with its own Node.js. */
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { extract } from "tar";

/** How to start a process. */
export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** Writes all images of `checkout` to `archive`, and returns the name of the SDK image. */
export async function buildArchive(checkout: string, archive: string): Promise<string> {
  const args = ["tools/build-images.ts", "--registry=localhost", "--tag=measured", `--output=${archive}`];
  await promisify(execFile)(join(checkout, "node_modules/.bin/node"), args, { cwd: checkout });
  return "localhost/stadion-sdk:measured";
}

/** Unpacks the image into a new `folder`, and returns its entry point as a command for this machine. */
export async function unpackSdkImage(checkout: string, folder: string): Promise<Command> {
  mkdirSync(folder);
  const read = (file: string) => JSON.parse(readFileSync(join(folder, file), "utf8"));
  const unpack = (file: string): Promise<void> => extract({ file: join(folder, file), cwd: folder });
  const name = await buildArchive(checkout, join(folder, "images.tar"));
  await unpack("images.tar");
  const { Config, Layers } = read("manifest.json").find(({ RepoTags }: { RepoTags: string[] }) => RepoTags[0] === name);
  for (const layer of Layers) await unpack(layer);
  const { Entrypoint, Env }: Record<"Entrypoint" | "Env", string[]> = read(Config).config;
  return {
    file: join(folder, "usr/local/bin/node"),
    args: Entrypoint.slice(1).map((word) => (word.startsWith("/") ? join(folder, word) : word)),
    env: Object.fromEntries(Env.map((entry) => entry.split(/=(.*)/, 2))),
  };
}
