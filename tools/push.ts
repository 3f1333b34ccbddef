/** `npm run push`: builds the images, pushes them and the chart to a registry, and prints the command that installs them. */
import { cpSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { type Destination, findBuilder } from "./images/builders.ts";
import { setDefaultRegistry } from "./images/chart.ts";
import { DEFAULT_TAG } from "./images/images.ts";
import { matching, parseRegistry } from "./images/options.ts";
import { ROOT, run, succeeds } from "./images/programs.ts";

interface Options extends Destination {
  readonly pullSecret?: string;
}

const NUMBER = "(0|[1-9]\\d*)";
/** A semantic version, as Helm requires. It must also fit a label, after `stadion-`. */
const TAG_PATTERN = new RegExp(`^(?=.{1,55}$)(${NUMBER}\\.){2}${NUMBER}(-(?!0\\d+$)[a-z\\d]+(-[a-z\\d]+)*)?$`);

/** Docker takes any other first part for an account on Docker Hub, but Helm takes it for a host. */
const withHost = matching(/^(localhost(\/|$)|[^/]*[.:])/, "a host before the path, such as registry.example.com/games");

const options = new Command("npm run push --")
  .requiredOption("--registry <prefix>", "registry that receives the images and the chart", (value) =>
    withHost(parseRegistry(value)),
  )
  .option(
    "--tag <version>",
    "tag of the images, and version of the chart",
    matching(
      TAG_PATTERN,
      `a version such as ${DEFAULT_TAG} or ${DEFAULT_TAG}-fix-2, of up to 55 characters. A suffix can have lowercase letters, digits and hyphens`,
    ),
    DEFAULT_TAG,
  )
  .option(
    "--platform <list>",
    "platforms of the cluster's nodes",
    matching(/^linux\/(amd|arm)64(,linux\/(amd|arm)64)?$/, "linux/amd64, linux/arm64, or both with a comma"),
    "linux/amd64,linux/arm64",
  )
  .option(
    "--pull-secret <name>",
    "Secret with the registry's password, for the printed command",
    matching(/^[a-z\d]([a-z\d.-]{0,251}[a-z\d])?$/, "the name of a Secret, such as stadion-registry"),
  )
  .parse()
  .opts<Options>();

try {
  push(options);
  console.error("\nPushed the images and the chart. To install or upgrade Stadion, run:\n");
  console.log(installCommand(options));
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exitCode = 1;
}

function push(options: Options): void {
  const { registry, tag } = options;
  const builder = findBuilder();
  if (builder === undefined) throw new Error("building the images needs Docker with Buildx, or Podman, on the PATH");
  if (!succeeds(["helm", "version"])) throw new Error("pushing the chart needs Helm on the PATH");
  // Registries report a missing chart in many ways, including as a lack of access. So only success means something here.
  if (succeeds(["helm", "show", "chart", `oci://${registry}/stadion`, `--version=${tag}`]))
    throw new Error(
      `--tag must be new, because nodes keep the images that they have pulled, but ${registry} already has ${tag}.\n` +
        `To push this checkout, choose another tag. To install what was pushed before, run:\n\n${installCommand(options)}`,
    );
  const [host] = registry.split("/");
  step("the images", `${builder.program} login ${host}`, () => builder.buildAndPush(options));
  // The chart goes last, so that it marks a complete push.
  step("the chart", `helm registry login ${host}`, () => pushChart(options));
}

function step(subject: string, login: string, action: () => void): void {
  try {
    action();
  } catch (cause) {
    throw new Error(
      `cannot push ${subject}: ${(cause as Error).message}.\n` +
        `Fix the error above, and run this command again. If the registry denied access, run: ${login}\n` +
        "For other errors, see docs/reference/installation.md#if-a-push-fails.",
      { cause },
    );
  }
}

function pushChart({ registry, tag }: Options): void {
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-chart-"));
  const chart = join(folder.path, "stadion");
  cpSync(join(ROOT, "deploy", "helm", "stadion"), chart, { recursive: true });
  setDefaultRegistry(chart, registry);
  run(["helm", "package", chart, `--version=${tag}`, `--app-version=${tag}`, `--destination=${folder.path}`]);
  run(["helm", "push", join(folder.path, `stadion-${tag}.tgz`), `oci://${registry}`]);
}

/** It sets the registry and the tag although they are the chart's defaults, because an upgrade would reuse earlier values. */
function installCommand({ registry, tag, pullSecret }: Options): string {
  const values = [`registry=${registry}`, `tag=${tag}`];
  if (pullSecret) values.push(`controller.pullSecret=${pullSecret}`, `sdk.pullSecret=${pullSecret}`);
  return [
    `helm upgrade --install stadion oci://${registry}/stadion --version ${tag}`,
    "--namespace agones-system --create-namespace --reset-then-reuse-values",
    ...values.map((value) => `--set-string agones.image.${value}`),
  ].join(" \\\n  ");
}
