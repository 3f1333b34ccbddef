/** Debian's unmodified Teeworlds server under the wrapper, as an image and a fleet. */
import { readFileSync } from "node:fs";
import type { JsonObject } from "#api/meta/json.ts";
import { RUNNER_FOLDER } from "#rules/pod/runner.ts";
import { createLayer } from "../../../tools/images/archive.ts";
import { buildImages, executableFiles } from "../../../tools/images/images.ts";
import { type NativeFleetOptions, nativeFleet } from "./native-game.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

export const TEEWORLDS = "/usr/games/teeworlds-server";
/** The server recognizes its data folder by `mapres`. */
const DATA = ["maps/dm1.map", "mapres/bg_cloud1.png"].map((file) => `/usr/share/games/teeworlds/data/${file}`);
const IMAGE = "localhost/teeworlds:1";

export async function loadTeeworlds(sandbox: Sandbox): Promise<void> {
  // Stadion's own layers have Node.js and the wrapper.
  const [base] = await buildImages();
  const data = DATA.map((file) => [file, readFileSync(file)] as const);
  const game = createLayer(new Map([...executableFiles(TEEWORLDS, TEEWORLDS), ...data]));
  await loadImages(sandbox, [{ name: IMAGE, layers: [...(base?.layers ?? []), game], entrypoint: [TEEWORLDS] }]);
}

export function teeworldsFleet(name: string, options: NativeFleetOptions): JsonObject {
  const wrapper = ["node", "/app/wrap.mjs", "--ready-on-port", "7654", "--"];
  const game = { image: IMAGE, command: [...wrapper, TEEWORLDS, "sv_register 0", "sv_port 7654"] };
  // It needs a home folder that it can write to.
  const env = [{ name: "HOME", value: `${RUNNER_FOLDER}/tmp` }];
  return nativeFleet(name, 1, { ...options, game: { ...options.game, ...game, env } });
}
