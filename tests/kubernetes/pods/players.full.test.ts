/** OpenArena with its real client, from the files that `init` writes. Only the base image is edited. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, test } from "vitest";
import { Program } from "#tests/process-harness/program.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { executableFiles, imageNode } from "../../../tools/images/images.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { run } from "../pod-cluster/commands.ts";
import { copyOpenarena, hasOpenarena, openarenaArguments, playOpenarena } from "../pod-cluster/openarena.ts";
import { MIRROR_HOST, PRIVATE_HOST } from "../registry/servers.ts";
import { installRegistryTools } from "../registry/tools.ts";
import { REGISTRY, startWorkstation, type Workstation } from "../registry/workstation.ts";

const STADION = [process.execPath, join(ROOT, "tools/stadion.mjs")] as const;
const INSTALL_GUIDE = blocksOf(readFileSync(join(ROOT, "docs/guides/kubernetes-install.md"), "utf8"), "sh");
const IMAGE = `${REGISTRY}/oa:1`;
const cluster = await PodCluster.connect();
const stack = new AsyncDisposableStack();
let user: Workstation;
let cwd: string;

const cli = (flags: readonly string[]) => (command: string) => run([...STADION, ...flags, ...command.split(" ")]);

describe.runIf(hasOpenarena).concurrent("a match survives a map change, ends when empty and fails when frozen", () => {
  beforeAll(async () => {
    installRegistryTools();
    await cluster.reset();
    user = await startWorkstation(cluster.sandbox, stack);
    // `init` copies the bundled wrapper.
    await user.sh("npm run build");
    cwd = join(user.folder, "game");
    mkdirSync(cwd);
    await run(["env", `--chdir=${cwd}`, ...STADION, "init", `--image=${IMAGE}`, ...openarenaArguments()]);
  });
  afterAll(async () => {
    await stack.disposeAsync();
    await cluster.reset();
    cluster.sandbox.ctr("images", "remove", IMAGE);
  });

  test("on the local cluster", async () => {
    const flags = ["--data-dir", join(user.folder, "data")];
    const start = ["start", "--no-quick-start", "--api-port=0", "--game-ports=11000-11099", "--sdk-ports=12000-12099"];
    const local = new Program(STADION[0], [STADION[1], ...flags, ...start], { env: { HOME: user.folder } });
    try {
      await local.prints(/Ctrl-C stops it/);
      await cli(flags)(`apply -f ${cwd}/fleet.yaml`);
      const node = (_: string, script: string) => run([process.execPath, "-e", script]);
      await playOpenarena({ home: user.folder, stadion: cli(flags), node });
    } finally {
      if (local.isRunning) local.ctrlC();
      await local.ended;
    }
  }, 900_000);

  test("on Pods", async () => {
    const base = join(user.folder, "base");
    copyOpenarena(base);
    for (const [path, content] of executableFiles(imageNode().file, "/usr/local/bin/node")) {
      mkdirSync(dirname(join(base, path)), { recursive: true });
      writeFileSync(join(base, path), content, { mode: 0o755 });
    }
    writeFileSync(join(base, "Dockerfile"), "FROM scratch\nCOPY . /");
    await Promise.all([
      cluster.install("agones.image.sdk.pullSecret=stadion-registry,agones.ping.install=false"),
      user.sh(`docker buildx build --tag=${MIRROR_HOST}/library/openarena:1 --push ${base}
sed -i 's|^FROM .*|FROM docker.io/library/openarena:1|' ${cwd}/Dockerfile
printf %s "$REGISTRY_PASSWORD" | docker login ${PRIVATE_HOST} --username "$REGISTRY_USER" --password-stdin
docker buildx build --push --tag=${IMAGE} ${cwd}`),
    ]);
    await user.sh(INSTALL_GUIDE.find((block) => block.includes("create secret"))?.replace(/.*\n/, "") ?? "false");
    const stadion = cli(["--kubeconfig", cluster.sandbox.path("kubeconfig")]);
    await stadion(`apply -f ${cwd}/fleet.yaml`);
    const node = (server: string, script: string) =>
      cluster.kubectl("exec", server, "-c", "game", "--", "node", "-e", script);
    await playOpenarena({ home: base, stadion, node });
  }, 900_000);
});
