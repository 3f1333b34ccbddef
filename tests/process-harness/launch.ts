/** Fleets whose game starts on allocation, on a local cluster. */
import { join } from "node:path";
import { expect } from "vitest";
import { LOADED_ANNOTATION } from "#rules/match/keys.ts";
import { askUdp } from "./ask.ts";
import { type Cluster, ROOT } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { IMAGE } from "./manifests.ts";

const GAME = join(ROOT, "tests", "system", "games", "launched-game.mjs");

export interface LaunchOptions {
  /** The game's BUILD variable. */
  readonly build?: string;
  readonly launch?: object;
  readonly container?: object;
  /** Further fields of the server's spec. */
  readonly spec?: object;
}

/** The fleet has one server. */
export function applyLaunchFleet(cluster: Cluster, name: string, options: LaunchOptions = {}): Promise<string> {
  const { build = "good", launch, container, spec } = options;
  const game = {
    name: "game",
    image: IMAGE,
    command: [process.execPath, GAME],
    args: ["--map=$(MAP)", "$(MOTD)", "$$(MAP)"],
    env: [{ name: "BUILD", value: build }],
    ...container,
  };
  const parameters = [
    { name: "MAP", default: "harbor" },
    { name: "MOTD", pattern: ".*" },
  ];
  const server = {
    ports: [{ name: "default", containerPort: 7654 }],
    health: { initialDelaySeconds: 2, periodSeconds: 1, failureThreshold: 2 },
    launch: { when: "Allocated", parameters, ...launch },
    template: { spec: { containers: [game] } },
    ...spec,
  };
  const fleet = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name } };
  const input = JSON.stringify({ ...fleet, spec: { replicas: 1, template: { spec: server } } });
  return cluster.stadion("apply -f -", { input });
}

/** Resolves once the match has a server, whose game may still be loading. */
export async function allocateWith(cluster: Cluster, fleet: string, parameters: Readonly<Record<string, string>>) {
  const input = JSON.stringify({
    apiVersion: "allocation.agones.dev/v1",
    kind: "GameServerAllocation",
    spec: { selectors: [{ matchLabels: { "agones.dev/fleet": fleet } }], parameters },
  });
  const { status } = JSON.parse(await cluster.stadion("allocate -f - --wait 30s -o json", { input }));
  return { name: status.gameServerName as string, address: { address: status.address, port: status.ports[0].port } };
}

/** Resolves once the game has loaded. */
export async function playWith(cluster: Cluster, fleet: string, parameters: Readonly<Record<string, string>> = {}) {
  const { name, address } = await allocateWith(cluster, fleet, parameters);
  await eventually(async () =>
    expect((await cluster.server(name, "Allocated")).metadata.annotations?.[LOADED_ANNOTATION]).toBe("true"),
  );
  return { name, address, ask: async (text: string) => JSON.parse(await askUdp(address, text)) };
}

/** Resolves with the name of the fleet's only server, once it is Ready without a process. */
export const idleServer = (cluster: Cluster, fleet: string): Promise<string> =>
  eventually(async () => {
    const name = (await cluster.servers(fleet, 1))[0]?.metadata.name ?? "";
    expect((await cluster.containers()).has(name)).toBe(false);
    return name;
  });
