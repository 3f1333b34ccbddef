/**
 * What each release has stored. `make-sample.sh` has run that release, and killed it during its matches. Never regenerate a sample.
 *
 *     data/         the data folder, with the image map and build snapshots, and without keys
 *     backup.tar    its backup, uncompressed, with placeholders for the keys
 *     objects.json  its objects as the release served or stored them, by API path
 *     values.yaml   the chart's values, as `helm upgrade --reuse-values` passes them on
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { brotliDecompressSync } from "node:zlib";

const FOLDER = join(import.meta.dirname, "samples");

export const SAMPLED_RELEASES: readonly string[] = readdirSync(FOLDER).map((file) => basename(file, ".tar.br"));

export function unpackSample(version: string, folder: string, ...entries: readonly string[]): void {
  const input = brotliDecompressSync(readFileSync(join(FOLDER, `${version}.tar.br`)));
  execFileSync("tar", ["--extract", "--no-same-owner", "--file=-", ...entries], { cwd: folder, input });
}
