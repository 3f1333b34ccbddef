/** The backup format: a gzipped tar of files from the data folder, and a manifest with the SHA-256 of each. */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdir, open, readFile, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join, sep } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { create, entries } from "tar";

const FORMAT = 1;
const MANIFEST = "stadion-backup.json";
export const MAX_BYTES = 8 * 2 ** 30;
export const MAX_FILES = 1_000;
const ALLOWED_PATH =
  /^(token|node\/name|tls\.(crt|key)|store\/(objects\.(db|marker)|served)|allocator\/(client-ca\/)?(?!\.\.?$)[^/]+)$/;

/** On Windows, a backslash could lead out of the folder. */
const isAllowed = (path: string): boolean => ALLOWED_PATH.test(path) && !(sep === "\\" && path.includes(sep));

interface Manifest {
  readonly format: number;
  readonly files: Readonly<Record<string, string>>;
}

async function checksum(file: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(file)) hash.update(chunk);
  return hash.digest("hex");
}

/** Archives `paths`, which are relative to `folder`. Rejects if they exceed the limits of `readArchive`. */
export async function writeArchive(folder: string, paths: readonly string[], archive: string): Promise<void> {
  const files: Record<string, string> = {};
  checkCount([MANIFEST, ...paths].length);
  let bytes = 0;
  for (const path of paths) {
    bytes = withinLimit(bytes + (await stat(join(folder, path))).size);
    files[path] = await checksum(join(folder, path));
  }
  await writeFile(join(folder, MANIFEST), JSON.stringify({ format: FORMAT, files } satisfies Manifest));
  await pipeline(
    create({ cwd: folder, gzip: true, portable: true, strict: true }, [MANIFEST, ...paths]),
    createWriteStream(archive, { mode: 0o600, flush: true }),
  );
}

/** Extracts into the empty `folder`. Rejects unless the archive holds exactly the files of its manifest, undamaged. */
export async function readArchive(archive: string, folder: string): Promise<void> {
  // The tar reader stops at the last entry, before gzip's own checksum.
  await pipeline(createReadStream(archive), createGunzip(), async (chunks: AsyncIterable<Buffer>) => {
    let bytes = 0;
    for await (const chunk of chunks) bytes = withinLimit(bytes + chunk.length);
  });
  const paths = await extract(archive, folder);
  if (!paths.delete(MANIFEST)) throw new Error(`it has no ${MANIFEST}`);
  const { format, files } = JSON.parse(await readFile(join(folder, MANIFEST), "utf8")) as Manifest;
  if (format !== FORMAT) throw new Error(`it has format ${format}, and this version of Stadion reads format ${FORMAT}`);
  for (const path of new Set([...paths, ...Object.keys(files), "store/objects.db"])) {
    if (!paths.has(path)) throw new Error(`${path} is missing`);
    if (files[path] !== (await checksum(join(folder, path)))) throw new Error(`${path} fails its checksum`);
  }
  await rm(join(folder, MANIFEST));
}

function withinLimit(bytes: number): number {
  if (bytes > MAX_BYTES) throw new Error(`it holds more than ${MAX_BYTES} bytes`);
  return bytes;
}

function checkCount(files: number): void {
  if (files > MAX_FILES) throw new Error(`it has more than ${MAX_FILES} files`);
}

async function extract(archive: string, folder: string): Promise<Set<string>> {
  const paths = new Set<string>();
  let bytes = 0;
  await using source = await open(archive);
  for await (const { path, type, size, body } of entries(source.createReadStream(), { strict: true })) {
    if (type !== "File" || paths.has(path) || !(path === MANIFEST || isAllowed(path)))
      throw new Error(`unexpected entry ${JSON.stringify(path)}`);
    checkCount(paths.add(path).size);
    bytes = withinLimit(bytes + size);
    const file = join(folder, path);
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await writeFile(file, body, { mode: 0o600, flush: true });
  }
  return paths;
}
