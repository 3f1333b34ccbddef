/** Debian's games go through `run` and `init`, and then through the commands that `init` prints. Only the base image is edited. */
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Program } from "#tests/process-harness/program.ts";
import { echoedToken } from "#tests/process-harness/teeworlds.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { executableFiles, imageNode } from "../../../tools/images/images.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import type { Match } from "../pod-cluster/games.ts";
import { OPENTTD, startYear } from "../pod-cluster/openttd.ts";
import { TEEWORLDS } from "../pod-cluster/teeworlds.ts";
import { MIRROR_HOST, PRIVATE_HOST } from "../registry/servers.ts";
import { installRegistryTools } from "../registry/tools.ts";
import { REGISTRY, startWorkstation, type Workstation } from "../registry/workstation.ts";

const STADION = join(ROOT, "tools/stadion.mjs");
const INSTALL_GUIDE = blocksOf(readFileSync(join(ROOT, "docs/guides/kubernetes-install.md"), "utf8"), "sh");
const cluster = await PodCluster.connect();
const stack = new AsyncDisposableStack();
let user: Workstation;

interface Game {
  readonly name: string;
  readonly builder: "Podman" | "BuildKit";
  readonly files: Readonly<Record<string, string>>;
  /** For both `run` and `init`. */
  readonly arguments: string;
  readonly allocateFlags: string;
  readonly play: (match: Match) => Promise<void>;
}

const playTeeworlds: Game["play"] = async ({ address, ports }) =>
  expect(await echoedToken(ports[0]?.port, "0a0b0c0d", address)).toBe("0a0b0c0d");

const GAMES: readonly Game[] = [
  {
    name: "openttd",
    builder: "Podman",
    files: {},
    arguments: `--reuse --parameter YEAR=1950 --protocol TCP --ready-on-port -- ${OPENTTD} -x -D '0.0.0.0:$(PORT)' -t '$(YEAR)'`,
    allocateFlags: "--parameter YEAR=2000 --load 30s",
    play: async (match) => expect(await startYear(match)).toBe(2000),
  },
  {
    // A start script without `exec`, which writes beside itself.
    name: "script",
    builder: "BuildKit",
    files: {
      "start server.sh": `#!/bin/sh -e\n: >> old.log\n: > new-$$.log\n${TEEWORLDS} 'sv_register 0' "sv_port $PORT"\n`,
    },
    arguments: '--ready-on-port -- "$PWD/start server.sh"',
    allocateFlags: "",
    play: playTeeworlds,
  },
  {
    // The folder has another image's files.
    name: "wrapped",
    builder: "Podman",
    files: { Dockerfile: "FROM other", ".dockerignore": "other" },
    arguments: `--reuse --ready-on-log 'server name is' -- ${TEEWORLDS} 'sv_register 0' 'sv_port $(PORT)'`,
    allocateFlags: "",
    play: playTeeworlds,
  },
  ...(["Podman", "BuildKit"] as const).map((builder) => ({
    // Only the copied folder goes into the image.
    name: `copied-${builder.toLowerCase()}`,
    builder,
    files: {
      "my build/start.sh": `#!/bin/sh -e\n. ./asset\necho "sv_port $PORT" > match.cfg\nexec ${TEEWORLDS} 'sv_register 0' -f match.cfg\n`,
      "my build/asset": "",
    },
    arguments: `--copy 'my build' ${builder === "Podman" ? "--ready-on-log 'server name is'" : "--ready-on-port"} -- ./start.sh`,
    allocateFlags: "",
    play: playTeeworlds,
  })),
];

/** The cluster cannot reach Docker Hub, so the base image has this machine's games. */
async function pushBaseImage(): Promise<void> {
  const context = join(user.folder, "base");
  const programs = [OPENTTD, TEEWORLDS, "/bin/sh"].flatMap((file) => [...executableFiles(file, file)]);
  for (const [path, content] of [...programs, ...executableFiles(imageNode().file, "/usr/local/bin/node")]) {
    mkdirSync(dirname(join(context, path)), { recursive: true });
    writeFileSync(join(context, path), content, { mode: 0o755 });
  }
  for (const data of ["/usr/share/games/openttd", "/usr/share/games/teeworlds"])
    cpSync(data, join(context, data), { recursive: true });
  writeFileSync(join(context, "Dockerfile"), "FROM scratch\nCOPY . /");
  await user.sh(`docker buildx build --tag=${MIRROR_HOST}/library/games:1 --push ${context}`);
}

describe.runIf([OPENTTD, TEEWORLDS].every(existsSync))("a game's own image", () => {
  beforeAll(async () => {
    installRegistryTools();
    await cluster.reset();
    user = await startWorkstation(cluster.sandbox, stack);
    // `init` copies the bundled wrapper.
    await user.sh("npm run build");
    // `npm run push --pull-secret` sets this value.
    await Promise.all([cluster.install("agones.image.sdk.pullSecret=stadion-registry"), pushBaseImage()]);
    await user.sh(INSTALL_GUIDE.find((block) => block.includes("create secret"))?.replace(/.*\n/, "") ?? "false");
  });
  afterAll(async () => {
    await stack.disposeAsync();
    await cluster.reset();
    const images = cluster.sandbox.ctr("images", "list", "--quiet").split("\n");
    for (const name of images) if (name.startsWith(REGISTRY)) cluster.sandbox.ctr("images", "remove", name);
  });

  test.concurrent.for(GAMES)(
    "$name, built with $builder, hosts matches in both places",
    async (game, { onTestFinished }) => {
      const { name, builder } = game;
      const cwd = join(user.folder, `my ${name}`);
      mkdirSync(cwd);
      for (const [file, text] of Object.entries(game.files)) {
        mkdirSync(dirname(join(cwd, file)), { recursive: true });
        writeFileSync(join(cwd, file), text, { mode: 0o700 });
      }
      const sh = (script: string): Promise<string> =>
        user.sh(
          `npx() { shift; node ${STADION} "$@"; }; cd "${cwd}"\n${script}`,
          builder === "Podman" ? user.withPodman : {},
        );
      const play = async (stadion: string, id: string, inspect?: (match: Match) => Promise<void>): Promise<void> => {
        const { status } = JSON.parse(
          await sh(`${stadion} allocate ${name} --match-id ${name}-${id} --wait 20s ${game.allocateFlags} -o json`),
        );
        await game.play(status);
        await inspect?.(status);
        await sh(`${stadion} match end ${name}-${id}`);
      };

      const ports = (first: number): string => [0, 99].map((at) => first + 100 * GAMES.indexOf(game) + at).join("-");
      const start = [
        STADION,
        "start",
        "--no-quick-start",
        "--api-port=0",
        `--game-ports=${ports(11_000)}`,
        `--sdk-ports=${ports(12_000)}`,
      ];
      const local = new Program(process.execPath, start, { cwd, env: { HOME: user.folder } });
      const stop = async (): Promise<void> => {
        if (local.isRunning) local.ctrlC();
        await local.ended;
      };
      onTestFinished(stop);
      await local.prints(/Ctrl-C stops it/);
      await sh(`npx stadion run --name ${name} ${game.arguments}`);
      await play("npx stadion", "run");
      await sh(`npx stadion delete fleet ${name} --drain`);

      const printed = await sh(`npx stadion init ${name} --image ${REGISTRY}/${name}:1 ${game.arguments}`);
      const [locally = "", onKubernetes = ""] = printed.match(/(^ {2}.*\n)+/gm) ?? [];
      await sh(locally);
      await play("npx stadion", "local");
      await stop();

      await sh(`sed -i 's|^FROM .*|FROM docker.io/library/games:1|' *Dockerfile
printf %s "$REGISTRY_PASSWORD" | docker login ${PRIVATE_HOST} --username "$REGISTRY_USER" --password-stdin`);
      // Without a Docker Engine to keep the image, BuildKit has to push as it builds.
      const withBuildKit = onKubernetes
        .replace("docker build", "docker buildx build --push")
        .replace(/docker push.*/, "");
      await sh(builder === "Podman" ? onKubernetes : withBuildKit);
      for (const id of ["first", "second"])
        await play('npx stadion --context "$(kubectl config current-context)"', id, async ({ gameServerName }) => {
          const script = 'fs.writeFileSync("saved", ""); [process.getuid(), fs.existsSync(".stadion")].join()';
          expect(await cluster.kubectl("exec", gameServerName, "-c", "game", "--", "node", "-p", script)).toBe(
            "65534,false\n",
          );
        });
      await cluster.kubectl("delete", "--filename", join(cwd, "fleet.yaml"));
    },
  );
});
