/** An image with this machine's shells and tools, for the table of games. */
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import type { ClusterOptions } from "#tests/game-table/in-cluster.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { createLayer } from "../../../tools/images/archive.ts";
import { buildImages, executableFiles } from "../../../tools/images/images.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

const TOOLS =
  "sh bash cat tee tail sleep nice timeout date touch rm mkdir mkfifo setsid setpriv su script tini dumb-init".split(
    " ",
  );
/** The system's own, because the first on PATH can be a version manager's script. */
const PYTHON = "/usr/bin/python3";
const PYTHON_LIBRARY = "/usr/lib/python3.*/{,collections/,encodings/,re/}*.py";
const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP"];
/** What `su` needs. */
const USERS = {
  "/etc/passwd": "root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n",
  "/etc/pam.d/su": ["auth", "account", "session"].map((kind) => `${kind} required pam_permit.so\n`).join(""),
};

const imageWith = (stopSignal = "SIGTERM"): string => `localhost/script-games:${stopSignal}`;

export const scriptGames = (sandbox: Sandbox): ClusterOptions => ({
  flags: `--kubeconfig ${sandbox.path("kubeconfig")}`,
  imageOf: ({ containerSignal }) => imageWith(containerSignal),
  env: { NODE: "/usr/local/bin/node", GAME_HOST: "0.0.0.0", PATH: "/bin" },
});

/** `data` has patterns of further files. Whatever this machine lacks is left out. */
export async function loadScriptGames(sandbox: Sandbox, programs: string[], data: string[]): Promise<void> {
  // Stadion's own layers have Node.js.
  const [base] = await buildImages();
  const files = new Map([
    ...TOOLS.filter(onPath).flatMap((tool) => [...executableFiles(onPath(tool) as string, `/bin/${tool}`)]),
    ...programs.filter(existsSync).flatMap((file) => [...executableFiles(file, file)]),
    ...(existsSync(PYTHON) ? executableFiles(PYTHON, "/bin/python3") : []),
    ...globSync([...data, PYTHON_LIBRARY, "/lib/*/security/pam_permit.so"])
      .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile())
      .map((file) => [file, readFileSync(file)] as const),
    ...Object.entries(USERS).map(([file, text]) => [file, Buffer.from(text)] as const),
  ]);
  const layers = [...(base?.layers ?? []), createLayer(files)];
  await loadImages(
    sandbox,
    STOP_SIGNALS.map((stopSignal) => ({ name: imageWith(stopSignal), layers, entrypoint: [], user: "0", stopSignal })),
  );
}
