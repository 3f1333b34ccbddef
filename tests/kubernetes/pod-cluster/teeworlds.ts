/** Debian's unmodified Teeworlds server under the wrapper, as an image and a fleet. */
import { readFileSync } from "node:fs";
import type { JsonObject } from "#api/meta/json.ts";
import { createLayer } from "../../../tools/images/archive.ts";
import { buildImages, executableFiles } from "../../../tools/images/images.ts";
import { type NativeFleetOptions, nativeFleet } from "./native-game.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

export const TEEWORLDS = "/usr/games/teeworlds-server";
const MAP = "/usr/share/games/teeworlds/data/maps/dm1.map";
const IMAGE = "localhost/teeworlds:1";

export async function loadTeeworlds(sandbox: Sandbox): Promise<void> {
  // Stadion's own layers have Node.js and the wrapper.
  const [base] = await buildImages();
  const game = createLayer(new Map([...executableFiles(TEEWORLDS, TEEWORLDS), [MAP, readFileSync(MAP)]]));
  await loadImages(sandbox, [{ name: IMAGE, layers: [...(base?.layers ?? []), game], entrypoint: [TEEWORLDS] }]);
}

export function teeworldsFleet(name: string, options: NativeFleetOptions): JsonObject {
  const wrapper = ["node", "/app/wrap.mjs", "--ready-on-port", "7654", "--"];
  const game = { image: IMAGE, command: [...wrapper, TEEWORLDS, "sv_register 0", "sv_port 7654"] };
  return nativeFleet(name, 1, { ...options, game: { ...game, env: [{ name: "HOME", value: "/" }] } });
}
