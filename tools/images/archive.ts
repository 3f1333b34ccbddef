/** Writes container images in the format of `docker save`, without a container engine. Equal input gives equal bytes. */
import { hash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { dirname } from "node:path/posix";
import { Header } from "tar";

/** File contents by path. */
export type Files = ReadonlyMap<string, Buffer>;

export interface Layer {
  readonly digest: string;
  readonly tar: Buffer;
}

export interface Image {
  /** With registry and tag. */
  readonly name: string;
  readonly layers: readonly Layer[];
  readonly entrypoint: readonly string[];
  readonly env?: readonly string[];
  readonly user?: string;
  readonly stopSignal?: string;
}

const BLOCK_BYTES = 512;
const ELF_MAGIC = "\x7fELF";

/** Takes absolute paths. Files belong to root, and only ELF files are executable. */
export function createLayer(files: Files): Layer {
  const tar = Buffer.concat([...tarChunks(files)]);
  return { digest: hash("sha256", tar), tar };
}

/** The image's configuration, as JSON. */
export function imageConfig({ layers, entrypoint, env = [], user, stopSignal }: Image): string {
  return JSON.stringify({
    architecture: process.arch === "x64" ? "amd64" : process.arch,
    os: "linux",
    config: { Entrypoint: entrypoint, Env: ["PATH=/usr/local/bin", ...env], User: user, StopSignal: stopSignal },
    rootfs: { type: "layers", diff_ids: layers.map(({ digest }) => `sha256:${digest}`) },
  });
}

/** Layers that several images share are stored once. */
export async function writeArchive(file: string, images: readonly Image[]): Promise<void> {
  const files = new Map<string, Buffer>();
  const manifest = images.map((image) => {
    const { name, layers } = image;
    const config = imageConfig(image);
    const configFile = `${hash("sha256", config)}.json`;
    files.set(configFile, Buffer.from(config));
    for (const { digest, tar } of layers) files.set(`${digest}.tar`, tar);
    return { Config: configFile, RepoTags: [name], Layers: layers.map(({ digest }) => `${digest}.tar`) };
  });
  files.set("manifest.json", Buffer.from(JSON.stringify(manifest)));
  await writeFile(file, tarChunks(files));
}

function* tarChunks(files: Files): Generator<Buffer> {
  const entries = new Map<string, Buffer | undefined>();
  for (const [absolute, content] of files) {
    const path = absolute.replace(/^\//, "");
    entries.set(path, content);
    for (let parent = dirname(path); parent !== "."; parent = dirname(parent)) entries.set(`${parent}/`, undefined);
  }
  for (const path of [...entries.keys()].sort()) {
    const content = entries.get(path);
    const size = content?.length ?? 0;
    const mode = !content || content.toString("latin1", 0, ELF_MAGIC.length) === ELF_MAGIC ? 0o755 : 0o644;
    const block = Buffer.alloc(BLOCK_BYTES);
    const header = new Header({
      path,
      size,
      mode,
      type: content ? "File" : "Directory",
      uid: 0,
      gid: 0,
      mtime: new Date(0),
    });
    header.encode(block);
    if (header.needPax) throw new Error(`The path ${path} does not fit in a tar header`);
    yield block;
    if (content) yield* [content, Buffer.alloc((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES)];
  }
  yield Buffer.alloc(2 * BLOCK_BYTES);
}
