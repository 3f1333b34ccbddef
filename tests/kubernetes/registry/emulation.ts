/** Runs an arm64 image on an amd64 node. QEMU is in the image, so nothing is registered with this machine's kernel. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FOLDERS } from "./tools.ts";
import { inspect, type Workstation } from "./workstation.ts";

/** Pushes an amd64 image with the files and settings of `source` for arm64. Its Node.js runs under QEMU. */
export async function pushEmulated(user: Workstation, source: string, target: string): Promise<void> {
  const { folder, sh } = user;
  const image = (await inspect(user, source))["linux/arm64"];
  assert(image, `${source} has no image for arm64`);
  const { User, Env, Entrypoint } = image.config;
  const context = join(folder, "emulated");
  mkdirSync(context);
  cpSync(join(FOLDERS.debian, "usr/bin/qemu-aarch64-static"), join(context, "qemu"));
  const dockerfile = [
    `FROM --platform=linux/arm64 ${source} AS source`,
    "FROM scratch",
    "COPY --from=source / /",
    "COPY qemu /",
    `USER ${User}`,
    `ENV ${Env.join(" ")}`,
    `ENTRYPOINT ${JSON.stringify(["/qemu", `/usr/local/bin/${Entrypoint[0]}`, ...Entrypoint.slice(1)])}`,
  ];
  writeFileSync(join(context, "Dockerfile"), dockerfile.join("\n"));
  await sh(`docker buildx build --platform=linux/amd64 --tag=${target} --push ${context}`);
}
