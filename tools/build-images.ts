/** `npm run build:images`: writes all container images to one archive, and prints their names. */
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { Command } from "commander";
import { writeArchive } from "./images/archive.ts";
import { buildImages, DEFAULT_REGISTRY, DEFAULT_TAG } from "./images/images.ts";
import { matching, parseRegistry } from "./images/options.ts";
import { GO, goVersion } from "./images/runner.ts";

const command = new Command("npm run build:images --")
  .option("--registry <prefix>", "registry of the image names", parseRegistry, DEFAULT_REGISTRY)
  .option(
    "--tag <tag>",
    "tag of the images",
    matching(/^\w[\w.-]{0,127}$/, "up to 128 letters, digits, '_', '.' or '-'"),
    DEFAULT_TAG,
  )
  .option("--output <file>", "archive to write", "stadion-images.tar")
  .parse();
if (process.platform !== "linux") command.error("error: this command needs Linux. Use `npm run push` instead.");

const { registry, tag, output } = command.opts<{ registry: string; tag: string; output: string }>();
const images = await buildImages(registry, tag);
mkdirSync(dirname(output), { recursive: true });
await writeArchive(output, images);
for (const { name } of images) console.log(name);
console.error(`Wrote ${output}`);
if (goVersion() === undefined)
  console.error(
    `warning: the image stadion-runner is missing, because building it needs ${GO} on the PATH. Only fleets with spec.reuse need it.`,
  );
