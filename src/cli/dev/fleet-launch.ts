/** Does for a development server what the runner or the wrapper does for its fleet's servers. */
import { constants } from "node:os";
import { parseArgs } from "node:util";
import { RE2JS } from "re2js";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { podSpecOf } from "#api/agones/gameserver/containers.ts";
import type { GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import type { Launch } from "#api/agones/gameserver/launch.ts";
import { STOP_TARGETS } from "#api/core/supervision.ts";
import { type ImageMap, mappedCommand } from "#api/stadion/image-map.ts";
import { isOfGame } from "#local/development/development-server.ts";
import type { ServerLifecycle } from "#local/development/server-lifecycle.ts";
import { StadionError } from "#operations/errors.ts";
import { parameterErrors } from "#rules/allocation/parameters.ts";
import { launchesOnAllocation, parametersOf } from "#rules/gameserver/launch.ts";
import { waitForPort } from "#runtime/wait-for-port.ts";
import type { StopRequest } from "#supervision/stop-request.ts";
import { signalName } from "#wrapper/options.ts";
import { launchWith, type ParameterValues } from "../game-options.ts";

/**
 * The server takes the fleet's requests, except those that contradict a non-empty value in `given`.
 * Throws `StadionError` if the fleet would refuse `given`.
 */
export function developmentLaunch(fleet: Fleet | undefined, given: ParameterValues | undefined): Launch | undefined {
  const launch = fleet ? fleet.spec.template.spec.launch : launchWith(given);
  const values = new Map(Object.entries(given ?? {}));
  for (const [name, value] of values) {
    const [error] = parameterErrors(launch, { [name]: value });
    if (error) throw new StadionError("Usage", `--parameter ${name}: ${error.body}`);
  }
  if (!launch?.parameters) return launch;
  const parameters = launch.parameters.map((parameter) => {
    const value = values.get(parameter.name);
    return value ? { ...parameter, default: value, pattern: RE2JS.quote(value) } : parameter;
  });
  return { ...launch, parameters };
}

/** The game starts before its match. Each parameter comes from `given`, else from the user's environment, else from its default. */
export function startingValues(launch: Launch | undefined, given: ParameterValues | undefined): ParameterValues {
  const inherited = (launch?.parameters ?? []).map((each) => [each.name, process.env[each.name] ?? each.default ?? ""]);
  return { ...Object.fromEntries(inherited), ...given };
}

const isWrapped = (command: readonly string[]): boolean =>
  command.some((word) => /^--ready-on-(log|port)(=|$)/.test(word));

const wrapperCommand = (fleet: Fleet, images: ImageMap): string[] | undefined =>
  podSpecOf(fleet.spec.template.spec)
    .containers.map(({ image = "", command = [], args = [] }) => [
      ...(isWrapped(command) ? [] : (mappedCommand(images, image)?.command ?? [])),
      ...command,
      ...args,
    ])
    .find(isWrapped);

/** How the fleet stops its games, with the lines still to be expanded. Empty if `command` has a wrapper of its own. */
export function stopRequest(fleet: Fleet | undefined, images: ImageMap, command: readonly string[]): StopRequest {
  if (!fleet || isWrapped(command)) return {};
  const words = wrapperCommand(fleet, images) ?? [];
  // An init before the wrapper has a `--` of its own.
  const args = words.slice(words.findIndex((word) => /^--(ready-on|stop)-/.test(word)));
  const options = {
    "stop-target": { type: "string" },
    "stop-signal": { type: "string" },
    "stop-command": { type: "string", multiple: true },
  } as const;
  const { values } = parseArgs({ args, options, strict: false });
  const { launch } = fleet.spec.template.spec;
  const signal = signalName(String(values["stop-signal"] ?? launch?.stopSignal ?? "SIGTERM")) as NodeJS.Signals;
  const target = words.length > 0 ? values["stop-target"] : launch?.stopTarget;
  return {
    target: STOP_TARGETS.find((each) => each === target),
    ...(process.platform !== "win32" && signal in constants.signals && { signal }),
    command: values["stop-command"]?.map(String) ?? launch?.stopCommand?.map((line) => line.replaceAll("$", "$$$$")),
  };
}

/** The ports that show that a game without an SDK is ready. Empty if `command` calls Ready itself. */
export function readyPorts(
  fleet: Fleet | undefined,
  images: ImageMap,
  ports: readonly GameServerPort[],
  command: readonly string[],
): readonly GameServerPort[] {
  if (!fleet || isWrapped(command)) return [];
  const { spec } = fleet.spec.template;
  const name = spec.launch?.readyOnPort;
  if (name) return ports.filter((port) => [name, `${name}-tcp`, `${name}-udp`].includes(port.name ?? ""));
  // The game writes to the terminal, so its port also stands in for a line of its log.
  return wrapperCommand(fleet, images) ? ports.filter((port) => isOfGame(fleet, port)).slice(0, 1) : [];
}

/** Reports that the game is ready once it listens on `ports`, and that its match has loaded. */
export async function reportForGame(
  lifecycle: ServerLifecycle,
  ports: readonly GameServerPort[],
  values: ParameterValues,
  sdkPort: number,
  log: (text: string) => void,
): Promise<void> {
  const signal = lifecycle.closed;
  if (ports.length > 0) {
    const listening = Promise.all(
      ports.map(({ hostPort = 0, protocol = "UDP" }) => waitForPort({ port: hostPort, protocol, log, signal })),
    );
    // The game may still call Ready. That must be the SDK server's first such call, because a second one ends the match.
    if (await Promise.race([lifecycle.up, listening])) await lifecycle.requestReady();
  }
  if (!launchesOnAllocation(lifecycle.server.spec)) return;
  const server = await lifecycle.allocated;
  for (const [name, value] of Object.entries(parametersOf(server)))
    if (value !== values[name])
      log(`this match wants another ${name}, but your game has already started. To choose the value, use --parameter`);
  const body = JSON.stringify({ key: "loaded", value: "true" });
  const response = await fetch(`http://127.0.0.1:${sdkPort}/metadata/annotation`, { method: "PUT", body, signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`cannot report that the match has loaded: ${text}`);
}
