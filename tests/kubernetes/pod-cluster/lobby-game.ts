/** The image of the lobby example's game, which uses Agones' Node.js SDK. */
import { join } from "node:path";
import { build } from "esbuild";
import { LOBBY_EXAMPLE } from "#tests/process-harness/lobby-example.ts";
import { createLayer } from "../../../tools/images/archive.ts";
import { runtimeFiles } from "../../../tools/images/images.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

export async function loadLobbyGame(sandbox: Sandbox): Promise<void> {
  const { outputFiles } = await build({
    ...{ entryPoints: [join(LOBBY_EXAMPLE, "game.ts")], bundle: true, write: false, platform: "node", format: "esm" },
    banner: { js: 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);' },
  });
  const game = createLayer(new Map([["/game.mjs", Buffer.from(outputFiles![0]!.contents)]]));
  const image = { name: "example.com/lobby-game:1", entrypoint: ["node", "/game.mjs"], user: "1000" };
  await loadImages(sandbox, [
    { ...image, env: ["LISTEN_ADDRESS=0.0.0.0"], layers: [createLayer(runtimeFiles()), game] },
  ]);
}
