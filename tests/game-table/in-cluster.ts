/** Plays a game of the table on a reusing fleet, with the same manifest and commands on the local cluster and on Kubernetes. */
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import type { Game, Supervisor } from "./run-table.ts";
import type { End } from "./table.ts";

export interface ClusterOptions {
  /** The flags that make `stadion` use the cluster. */
  readonly flags: string;
  readonly imageOf: (game: Game) => string;
  readonly env: Readonly<Record<string, string>>;
}

const WAIT = { within: 110_000, every: 400 };
/** A fleet's limit for a restart follows its first start, so this keeps a busy machine from exceeding it. */
const SLOW_FIRST_START = ["/bin/sh", "-c", '[ -s events ] || sleep 15; exec "$@"', "sh"];

/** Runs `stadion` in the test's process, and returns its output. */
export async function stadionOn({ flags }: Pick<ClusterOptions, "flags">, command: string): Promise<string> {
  const { code, out, err } = await startCommand(`${flags} ${command}`).ended;
  expect(code, `${command}: ${err}`).toBe(0);
  return out;
}

/** Resolves with the name of the fleet, which has one server. */
export async function applyFleet(cluster: ClusterOptions, game: Game, cleanup: AsyncDisposableStack): Promise<string> {
  const name = basename(game.folder).toLowerCase();
  const spec = { replicas: 1, template: { spec: serverSpec(cluster, game) } };
  const file = join(game.folder, "fleet.json");
  writeFileSync(file, JSON.stringify({ apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name }, spec }));
  await stadionOn(cluster, `apply -f ${file}`);
  cleanup.defer(async () => {
    await stadionOn(cluster, `delete fleet ${name} --yes`);
    // The last process needs the folder while it stops.
    await eventually(
      async () => expect(await stadionOn(cluster, `get gs -l agones.dev/fleet=${name} -o name`)).toBe(""),
      WAIT,
    );
  });
  return name;
}

function serverSpec({ imageOf, env }: ClusterOptions, game: Game): JsonObject {
  const { folder, command, graceSeconds, launch, hasTerminal, changesUser } = game;
  const container = {
    name: "game",
    image: imageOf(game),
    command: game.restartsSlowly ? [...SLOW_FIRST_START, ...command] : command,
    workingDir: folder,
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    volumeMounts: [{ name: "files", mountPath: folder }],
    ...(hasTerminal && { tty: true, stdin: true }),
    ...(changesUser && { securityContext: { capabilities: { drop: ["ALL"], add: ["SETUID", "SETGID"] } } }),
    ...game.container,
  };
  const volumes = [{ name: "files", hostPath: { path: folder } }];
  return {
    reuse: { maxMatches: 100 },
    launch: { readyOnPort: "game", ...launch },
    ports: (game.hasSecondPort ? ["game", "caves"] : ["game"]).map((name) => ({ name, portPolicy: "Passthrough" })),
    template: { spec: { terminationGracePeriodSeconds: graceSeconds, containers: [container], volumes } },
    ...game.spec,
  };
}

export async function allocate(cluster: ClusterOptions, fleet: string, matchId: string) {
  const command = `allocate ${fleet} --match-id ${matchId} --wait 50s -o json`;
  const { gameServerName, address, ports } = JSON.parse(
    await eventually(() => stadionOn(cluster, command), WAIT),
  ).status;
  return { name: gameServerName as string, address: { address: address as string, port: ports[0].port as number } };
}

export const inCluster =
  (cluster: ClusterOptions): Supervisor =>
  async (game, cleanup) => {
    const stadion = (command: string): Promise<string> => stadionOn(cluster, command);
    const fleet = await applyFleet(cluster, game, cleanup);
    const { name, address } = await allocate(cluster, fleet, fleet);
    const end = async (): Promise<End> => {
      const { items } = JSON.parse(await stadion(`get gs -l agones.dev/fleet=${fleet} -o json`));
      const server = items.find((each: { metadata: { name: string } }) => each.metadata.name === name);
      if (server) {
        expect([server.status.state, runOf(server)]).toEqual(["Ready", 2]);
        return "Clean";
      }
      const why = await stadion(`why ${fleet}`);
      if (game.containerSignal && why.includes("No failures")) return "Clean";
      expect(why).toMatch(/SIGKILL|Crashed|crashed while stopping|before its crash recovery/);
      return why.includes("SIGKILL") ? "Killed" : "Crashed";
    };
    return {
      address,
      stop: () => stadion(game.containerSignal ? `delete gs ${name} --yes` : `match end ${fleet} --fleet ${fleet}`),
      end: () => eventually(end, WAIT),
    };
  };
