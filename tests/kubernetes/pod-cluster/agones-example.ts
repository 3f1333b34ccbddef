/** Agones' Go example, `simple-game-server`. It exits when a ping fails. `AGONES_EXAMPLE_GAME` names a static build of it. */
import { readFileSync } from "node:fs";
import type { JsonObject } from "#api/meta/json.ts";
import { createLayer } from "../../../tools/images/archive.ts";
import { type NativeFleetOptions, nativeFleet } from "./native-game.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

export const AGONES_EXAMPLE: string | undefined = process.env.AGONES_EXAMPLE_GAME;
const IMAGE = "localhost/agones-example:1";

export async function loadAgonesExample(sandbox: Sandbox, file: string): Promise<void> {
  const layers = [createLayer(new Map([["/game", readFileSync(file)]]))];
  await loadImages(sandbox, [{ name: IMAGE, layers, entrypoint: ["/game"] }]);
}

/** With this flag, the game also watches its GameServer, and logs `Game Server Allocated`. */
export const agonesExampleFleet = (name: string, replicas: number, options: NativeFleetOptions): JsonObject =>
  nativeFleet(name, replicas, {
    ...options,
    game: { image: IMAGE, args: ["-automaticShutdownDelaySec=7200"], ...options.game },
  });
