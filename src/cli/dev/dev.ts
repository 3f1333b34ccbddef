import { joinHostPort } from "#api/agones/gameserver/address.ts";
import type { GameServer, GameServerPort, GameServerProtocol } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { escapeDollars, expandVariables } from "#api/core/variables.ts";
import type { Client } from "#kube/client.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { announceDev } from "#local/development/dev-presence.ts";
import { developmentServer, portVariables } from "#local/development/development-server.ts";
import { removeServer, ServerLifecycle } from "#local/development/server-lifecycle.ts";
import type { Installation } from "#local/installation.ts";
import { addressCheck, BIND_GRACE_MS } from "#local/manifest-support/listening-ports.ts";
import { resolveCommand } from "#local/resolve-command.ts";
import { ProgramEnded } from "#operations/errors.ts";
import { loadImages } from "#operations/images.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { listeningSockets } from "#runtime/listening-ports.ts";
import { aborted } from "#runtime/runnable.ts";
import type { StopRequest } from "#supervision/stop-request.ts";
import { type ParameterValues, programName } from "../game-options.ts";
import type { Session } from "../session.ts";
import { developmentLaunch, readyPorts, reportForGame, startingValues, stopRequest } from "./fleet-launch.ts";
import { runGame } from "./game-process.ts";
import { nodeAddress, numberedPorts } from "./placement.ts";
import { allFree, connectionLeft, portsLeft } from "./port-watch.ts";
import { connectionsTo } from "./sdk-connection.ts";
import { reservePorts, SdkProcess } from "./sdk-process.ts";

export interface DevOptions {
  readonly name?: string;
  readonly namespace: string;
  readonly fleet?: string;
  readonly parameter?: ParameterValues;
  readonly port?: number;
  readonly protocol: GameServerProtocol;
  readonly stopTarget?: StopRequest["target"];
  readonly address?: string;
  readonly sdkAllowedHosts?: string;
}

interface Setting {
  readonly session: Session;
  readonly client: Client;
  readonly sdk: SdkProcess;
  /** Absent if the user starts the game. */
  readonly command?: readonly string[];
  /** Added to the user's environment. */
  readonly variables: Readonly<Record<string, string>>;
  readonly parameters: ParameterValues;
  readonly manifest: GameServer;
  /** The ports that show a game without an SDK to be ready. */
  readonly readyOn: readonly GameServerPort[];
  readonly stop: StopRequest;
}

/** Runs the game as a GameServer until it exits. Without a command, creates one GameServer after another until Ctrl-C. */
export async function dev(
  session: Session,
  installation: Installation,
  command: readonly string[],
  options: DevOptions,
): Promise<void> {
  const resolved = command.length > 0 ? resolveCommand(command, session.path) : undefined;
  await using connection = session.connect();
  const { client, dataDir } = connection;
  const { items: servers } = await client.list(GAMESERVERS);
  const fleet = options.fleet === undefined ? undefined : await client.get(FLEETS, options.namespace, options.fleet);
  const launch = developmentLaunch(fleet, options.parameter);
  const ports = await numberedPorts({ ...options, fleet, servers, mustBeFree: resolved !== undefined });
  using sdkPorts = await reservePorts();
  // Pass only PATH: the SDK server would read variables such as TEST and FILE as settings.
  const env = { PATH: session.path };
  const featureGates = await featureGatesOf(session);
  const sdk = new SdkProcess(
    { program: installation.sdkServer, dataDir, featureGates, allowedHosts: options.sdkAllowedHosts, env },
    sdkPorts,
  );
  const images = await loadImages(client);
  const setting: Setting = {
    session,
    client,
    sdk,
    ...(resolved && { command: resolved }),
    readyOn: readyPorts(fleet, images, ports, command),
    stop: { ...stopRequest(fleet, images, command), ...(options.stopTarget && { target: options.stopTarget }) },
    parameters: startingValues(launch, options.parameter),
    variables: {
      ...options.parameter,
      ...portVariables(ports, fleet),
      AGONES_SDK_GRPC_PORT: String(sdkPorts.grpc),
      AGONES_SDK_HTTP_PORT: String(sdkPorts.http),
    },
    manifest: developmentServer({
      ...(options.name !== undefined && { name: options.name }),
      program: resolved ? programName(resolved[0] ?? "") : "game",
      namespace: options.namespace,
      address: options.address ?? (await nodeAddress(client)),
      ports,
      ...(fleet && { fleet }),
      launch,
      pid: process.pid,
    }),
  };
  if (!resolved) printVariables(setting);
  await using _present = await announceDev(dataDir, clock);
  const exitCode = await runServers(setting);
  if (exitCode !== 0) throw new ProgramEnded(exitCode);
}

/** Scripts load the standard output into their environment, where a default would replace their own value. */
function printVariables({ session: { terminal }, variables, parameters }: Setting): void {
  for (const [name, value] of Object.entries(variables)) terminal.out(`${name}=${value}`);
  for (const [name, value] of Object.entries(parameters))
    if (!Object.hasOwn(variables, name)) terminal.err(`Also set the launch parameter ${name}=${value}`);
}

/** Resolves with the game's exit code; 0 without a command, once Ctrl-C was pressed. */
async function runServers(setting: Setting): Promise<number> {
  if (setting.command) return runServer(setting);
  const { interrupted } = setting.session;
  try {
    while (!interrupted.aborted) await runServer(setting);
  } catch (error) {
    if (!interrupted.aborted) throw error;
  }
  return 0;
}

/** Runs one GameServer from creation to deletion. */
async function runServer(setting: Setting): Promise<number> {
  const { session, client, sdk, command, variables, parameters, manifest, readyOn } = setting;
  const { interrupted, terminal, divertSignals } = session;
  interrupted.throwIfAborted();
  const server = await client.create(GAMESERVERS, manifest);
  const { namespace = "", name = "" } = server.metadata;
  const report = (text: string): void => terminal.err(`${name}: ${text}`);
  const lifecycle = new ServerLifecycle(client, server, report);
  try {
    await sdk.serve(namespace, name, interrupted);
    const { address, ports } = server.status ?? {};
    const places = (ports ?? []).map(({ name, port }) => `${name} ${joinHostPort(address, port)}`).join(", ");
    const awaited = readyOn.length > 0 ? "listen" : "call Ready";
    report(`at ${places}; waiting for your game to ${awaited}${command ? "" : ". Ctrl-C removes it"}`);
    reportForGame(lifecycle, readyOn, parameters, sdk.ports.http, report).catch(
      (error: unknown) => lifecycle.closed.aborted || report(messageOf(error)),
    );
    warnOfAddresses(lifecycle, report).catch(() => {});
    if (!command) {
      await Promise.race([lifecycle.gone, aborted(interrupted), gameEnd(manifest, lifecycle, sdk, report)]);
      return 0;
    }
    const env = { ...process.env, PATH: session.path, ...parameters, ...variables };
    const [file = "", ...args] = command;
    const expand = (text: string): string => expandVariables(text, env as Readonly<Record<string, string>>);
    return await runGame({
      command: [file, ...args.map((arg) => expand(escapeDollars(arg)))],
      env,
      stop: { ...setting.stop, command: setting.stop.command?.map(expand) },
      isTerminal: process.stdin.isTTY === true,
      divertSignals,
      over: lifecycle.going,
      report,
      clock,
    });
  } finally {
    lifecycle.close();
    await Promise.all([remove(client, server, report), sdk.stop()]);
  }
}

/** Rejects if the server ends first. */
async function warnOfAddresses(lifecycle: ServerLifecycle, report: (text: string) => void): Promise<void> {
  await lifecycle.up;
  await clock.sleep(BIND_GRACE_MS, lifecycle.closed);
  for (const warning of addressCheck(await listeningSockets())(lifecycle.server)) report(warning);
}

/** Resolves when a game that the user started has exited without calling Shutdown. */
async function gameEnd(
  { spec }: GameServer,
  lifecycle: ServerLifecycle,
  sdk: SdkProcess,
  report: (text: string) => void,
): Promise<void> {
  const ports = spec.ports ?? [];
  const numbers = ports.map(({ protocol, hostPort }) => `${protocol ?? "UDP"} ${hostPort}`).join(", ");
  const first = (free: boolean): void =>
    report(
      free
        ? `nothing is listening on ${numbers}, so players cannot connect. The game's exit is detected only when it calls Shutdown or closes its gRPC connection`
        : `your game listens on ${numbers}`,
    );
  const watch = { areFree: () => allFree(ports), up: lifecycle.up, clock };
  const connections = () => connectionsTo(sdk.ports.grpc);
  report(
    await Promise.race([
      portsLeft({ ...watch, report: first }, lifecycle.closed).then(() => "its ports are closed"),
      connectionLeft({ ...watch, connections }, lifecycle.closed).then(
        () => "it disconnected from the SDK server and has no open port",
      ),
    ]).then((why) => `your game has exited: ${why}`),
  );
}

async function remove(client: Client, server: GameServer, report: (text: string) => void): Promise<void> {
  try {
    await removeServer(client, server);
  } catch (error) {
    if (!(error instanceof TransportError)) throw error;
    report("the cluster is unreachable; the node agent will delete this GameServer when it is back");
  }
}

/** The feature gates that the cluster was started with. */
async function featureGatesOf({ agent }: Session): Promise<string> {
  const flag = "--feature-gates=";
  const settings = (await agent.identity())?.settings ?? [];
  return settings.find((setting) => setting.startsWith(flag))?.slice(flag.length) ?? "";
}
