/** Fleets of each kind whose game stops as its match's ID says, for the local cluster and for real Pods. */
import type { JsonObject } from "#api/meta/json.ts";

/** The start of a match ID, and the match's stop. A reused server survives the first two. */
export const STOPS = {
  saves: { stopResult: "Clean", stopFailure: "", stopExitCode: 0 },
  signal: { stopResult: "Unknown", stopFailure: "", stopExitCode: 143 },
  crashes: { stopResult: "Failed", stopFailure: "Crashed", stopExitCode: 3 },
  hangs: { stopResult: "Failed", stopFailure: "Killed", stopExitCode: 137 },
};

const REUSE = { reuse: { maxMatches: 9 } };
const SPECS = { plain: {}, wrapped: {}, reused: REUSE, launched: { ...REUSE, launch: { when: "Allocated" } } };
export type GameKind = keyof typeof SPECS;
export const GAME_KINDS = Object.keys(SPECS) as GameKind[];

const GAME = `
const sdk = (path, init) => fetch("http://localhost:" + process.env.AGONES_SDK_HTTP_PORT + path, init).then((reply) => reply.json());
process.on("SIGTERM", async () => {
  const [how] = (await sdk("/gameserver")).object_meta.labels.match?.split("-") ?? ["saves"];
  if (how !== "hangs") setTimeout(() => process.exit({ signal: 143, crashes: 3 }[how] ?? 0), 500);
});
setInterval(() => {}, 1000);
const ready = () => sdk("/ready", { method: "POST", body: "{}" }).catch(() => setTimeout(ready, 100));
if (process.env.WRAPPED) console.log("listening");
else ready();
`;

interface Programs {
  readonly image: string;
  readonly node: string;
  readonly wrapper: string;
}

export function stoppingFleet(kind: GameKind, { image, node, wrapper }: Programs): JsonObject {
  const game = [node, "--eval", GAME];
  const container =
    kind === "wrapped"
      ? { command: [node, wrapper, "--ready-on-log=listening", "--", ...game], env: [{ name: "WRAPPED", value: "1" }] }
      : { command: game };
  const pod = { terminationGracePeriodSeconds: 5, containers: [{ name: "game", image, ...container }] };
  const ports = [{ name: "default", containerPort: 7654 }];
  const spec = { ports, health: { disabled: true }, ...SPECS[kind], template: { spec: pod } };
  return {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name: kind },
    spec: { replicas: 1, template: { spec } },
  };
}
