/** The image and the fleets of `native-game.c`. The image has no other file. It needs a C compiler. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { JsonObject } from "#api/meta/json.ts";
import { createLayer } from "../../../tools/images/archive.ts";
import { fleetWith, type SdkServerMode } from "./node-sdk.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

const IMAGE = "localhost/native-game:1";

export async function loadNativeGame(sandbox: Sandbox): Promise<void> {
  const file = sandbox.path("native-game");
  const source = join(import.meta.dirname, "native-game.c");
  // The linker warns of getaddrinfo in a static program, although DNS works there.
  execFileSync("cc", ["-O2", "-static", "-pthread", "-o", file, source], { stdio: "pipe" });
  const layers = [createLayer(new Map([["/game", readFileSync(file)]]))];
  await loadImages(sandbox, [{ name: IMAGE, layers, entrypoint: ["/game"] }]);
}

export interface NativeFleetOptions {
  readonly sdkServer?: SdkServerMode;
  /** Without it, the fleet does not reuse its servers. */
  readonly maxMatches?: number;
  /** Further fields of the GameServer's spec, of the Pod's, and of the game's container. */
  readonly spec?: JsonObject;
  readonly pod?: JsonObject;
  readonly game?: JsonObject;
}

/** What the restricted Pod Security level requires of a template. */
export const RESTRICTED: Required<Pick<NativeFleetOptions, "spec" | "pod" | "game">> = {
  spec: { ports: [{ name: "default", portPolicy: "None", containerPort: 7654 }] },
  pod: { securityContext: { runAsNonRoot: true, runAsUser: 54321, seccompProfile: { type: "RuntimeDefault" } } },
  game: {
    securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  },
};

export function nativeFleet(name: string, replicas: number, options: NativeFleetOptions = {}): JsonObject {
  const { sdkServer = "sidecar", maxMatches, spec, pod, game } = options;
  return fleetWith(sdkServer, name, replicas, {
    ports: [{ name: "default", containerPort: 7654 }],
    ...(maxMatches && { reuse: { maxMatches } }),
    template: { spec: { containers: [{ name: "game", image: IMAGE, command: ["/game"], ...game }], ...pod } },
    ...spec,
  });
}
