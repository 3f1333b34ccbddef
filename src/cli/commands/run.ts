import { isDeepStrictEqual } from "node:util";
import { type Command, Option } from "commander";
import { defaultStrategy } from "#api/agones/defaults.ts";
import type { Fleet, FleetStrategy } from "#api/agones/fleet/fleet.ts";
import { joinHostPort } from "#api/agones/gameserver/address.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Launch } from "#api/agones/gameserver/launch.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { stopCommandProblem } from "#api/core/stop-command.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import { memoryLimitOf, numberOf } from "#api/core/usage.ts";
import { escapeDollars } from "#api/core/variables.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { type ImageCommand, SNAPSHOT_CWD } from "#api/stadion/image-map.ts";
import { isGameWarning, printGameWarnings } from "#diagnosis/explain/warnings.ts";
import { checkAddresses, pidOf } from "#diagnosis/host/game-ports.ts";
import type { Client } from "#kube/client.ts";
import type { Installation } from "#local/installation.ts";
import { resolveCommand } from "#local/resolve-command.ts";
import { type Applied, applyManifest } from "#operations/apply.ts";
import { DeletionWait } from "#operations/deletion-wait.ts";
import { StadionError } from "#operations/errors.ts";
import { StartsFailError, waitForFleet } from "#operations/fleet-progress.ts";
import { shellWord } from "#operations/hints.ts";
import { changeImages, imagesOf, loadImages } from "#operations/images.ts";
import { folderMapping, folderNotes, rebuildNotes, rebuiltFiles } from "#operations/local-folder.ts";
import { Outage } from "#operations/outage.ts";
import { Resources } from "#operations/resources.ts";
import { listRevisions } from "#operations/rollout.ts";
import { checkRelease } from "#operations/snapshots/check-release.ts";
import { scanBuild } from "#operations/snapshots/store.ts";
import { RESTARTED_AT_ANNOTATION } from "#rules/fleet/restarts.ts";
import { hasGivenUp, rolloutState, SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import { wrapperFlagValues } from "#rules/pod/wrapper.ts";
import { systemClock } from "#runtime/clock.ts";
import { wrapperFlags } from "#wrapper/options.ts";
import { durationMs } from "../arguments.ts";
import { copiedCommand, requireCopyingAgent, resolveInCopy } from "../copied-build.ts";
import {
  addGameOptions,
  CONTAINER_PORT,
  countersFor,
  type GameOptions,
  launchFor,
  MAX_MATCHES,
  memorySettings,
  memoryWarnings,
  parameterWarnings,
  programName,
} from "../game-options.ts";
import { retryAdvice } from "../one-world.ts";
import { oneLine, textTable } from "../output.ts";
import { failedReleaseAdvice, unmetCondition } from "../run-advice.ts";
import { chooseRunImage, forgetRunImages, isRunImage, requireSameGame } from "../run-images.ts";
import { releaseFolder, requireChoice, runTimeAnnotation } from "../run-in-place.ts";
import { decideRunSettings, RUN_SETTINGS_ANNOTATION } from "../run-settings.ts";
import type { Session } from "../session.ts";

interface RunOptions extends GameOptions {
  readonly namespace: string;
  /** In milliseconds. */
  readonly timeout: number;
  readonly failFast: boolean;
  readonly statesProtocol: boolean;
}

interface Placed {
  readonly image: string;
  readonly restartedAt: string | undefined;
}

const restartTime = ({ metadata }: Pick<Fleet["spec"]["template"], "metadata">): string | undefined =>
  metadata?.annotations?.[RESTARTED_AT_ANNOTATION];

/** How long `run` watches a rollout that only has to be verified. The whole probation would slow down every rebuild. */
const VERIFY_MS = 5000;

/** `run`: creates or updates a fleet that runs a local program. */
export function addRun(program: Command, session: Session, installation: Installation): void {
  const definition = program
    .command("run")
    .description("run your own game server as a fleet")
    .argument("<command...>", "program and arguments; $(PORT) is replaced with the server's port");
  addGameOptions(definition, {
    replicas: "1, or the existing fleet's size",
    minReadySeconds: "0, or the existing fleet's",
    strategy: "RollingUpdate, or the existing fleet's",
  })
    .addOption(session.namespaceOption())
    .addOption(
      new Option("--timeout <duration>", "how long to wait for all servers to be Ready, such as 90 or 5m")
        .argParser(durationMs)
        .default(120_000, "2m"),
    )
    .option("--no-fail-fast", "keep waiting after the game has failed four starts in a row")
    .addHelpText(
      "after",
      `
Put -- before the command, and quote $(PORT) so that the shell does not expand it:
  npx stadion run -- ./MyServer --port '$(PORT)'
  npx stadion run --replicas 3 --name arena -- node server.js
  npx stadion run --reuse --parameter MAP=harbor -- ./MyServer --port '$(PORT)' --map '$(MAP)'
  npx stadion run --copy build -- ./MyServer --port '$(PORT)' --saves /srv/saves
  npx stadion run --env REGION=eu --env API_TOKEN -- ./MyServer
  npx stadion run --ready-on-log 'Server started' -- ./MyServer --port '$(PORT)'

The game must call the SDK's Ready when it accepts players, and Health every few seconds.
For a game without an SDK, give --ready-on-log or --ready-on-port. Apart from --stop-target, the --stop, --drain, --normal, --players and --max flags need one of them.

Running it again with another command, --env or --parameter, or after any file in this folder or the --copy folder has changed,
starts a rolling update. Allocated servers finish their matches. For a game that saves or locks one world, add --replicas 1 --strategy Recreate.
A program without a path is looked up in your current PATH. The game starts in this folder, or in its copy of the --copy folder, with:
  PORT, STADION_PORT_DEFAULT                  its port (TCPUDP: STADION_PORT_DEFAULT_TCP and STADION_PORT_DEFAULT_UDP)
  AGONES_SDK_GRPC_PORT, AGONES_SDK_HTTP_PORT  the ports of its SDK server
  PATH, HOME, USER, LANG, TZ, TMPDIR          from the shell that started the cluster`,
    )
    .action((command: string[], options: RunOptions) => {
      const statesProtocol = definition.getOptionValueSource("protocol") !== "default";
      return run(session, command, { ...options, statesProtocol }, installation);
    });
}

async function run(
  session: Session,
  command: readonly string[],
  options: RunOptions,
  installation: Installation,
): Promise<void> {
  const copied = options.copy === undefined ? undefined : copiedCommand(options.copy, command, options);
  const gameCommand = copied ? resolveInCopy(copied, session.path) : resolveCommand(command, session.path);
  const fleet = options.name ?? programName(gameCommand[0] ?? "");
  const flags = wrapperFlags(options);
  const launch = launchFor(options, flags.length > 0);
  const resolved =
    flags.length > 0 ? [process.execPath, installation.wrapper, ...flags, "--", ...gameCommand] : gameCommand;
  for (const warning of [
    ...parameterWarnings(command, options),
    ...memoryWarnings(options),
    ...(copied?.warnings ?? []),
  ])
    session.terminal.err(`Warning: ${warning}`);
  await using connection = session.connect();
  const { client, transport } = connection;

  if (copied) await requireCopyingAgent(session);
  const build = copied && (await scanBuild(copied.folder, { dataDir: session.dataDir, signal: session.signal }));
  const escaped = resolved.map(escapeDollars);
  const mapping = build
    ? { command: escaped, cwd: SNAPSHOT_CWD, build: {}, snapshot: build.snapshot }
    : await folderMapping(process.cwd(), gameCommand, escaped);
  const deletions = new DeletionWait({ noted: session.terminal.err, signal: session.signal });
  /** Returns the fleet's image, and the time of its last restart. Idempotent, so it can be retried after an outage. */
  const place = async (): Promise<Placed> => {
    const before = await existingFleet(client, options.namespace, fleet, deletions);
    if (!before) await requireChoice(client, options);
    const { image, mappings, previous } = await chooseRunImage(client, fleet, mapping, before);
    if (previous && !options.name) requireSameGame(fleet, previous, mapping, gameCommand[0] ?? "");
    checkStopCommand(session, options, previous);
    const wanted = manifest(fleet, image, {
      protocol: options.protocol,
      env: options.env,
      reuse: options.reuse,
      console: options.console,
      memory: options.memory,
      playersCommand: options.playersCommand,
      launch,
      replicas: options.replicas ?? before?.spec.replicas ?? 1,
      minReadySeconds: options.minReadySeconds ?? before?.spec.minReadySeconds,
      strategy: strategyFor(options, before?.spec.strategy),
    });
    const resources = new Resources(transport);
    const changed = rebuiltFiles(previous, mapping);
    const typed = typedCommand(command, options);
    const changeCause = changed ? `${typed} (new build of ${changed})` : typed;
    // Validate first, so that a rejected fleet leaves no image mapping. Map the image before any server needs it.
    const preview = await applyManifest(transport, wanted, options.namespace, resources, { dryRun: true, deletions });
    const settings = await checkSettings(client, wanted, preview, options);
    const isRelease = !before || preview.replacesServers;
    const { template } = (preview.object as unknown as Fleet).spec;
    const annotations =
      isRelease && !build ? { ...settings, ...(await runTimeAnnotation(session, template)) } : settings;
    const release = {
      dataDir: session.dataDir,
      command: gameCommand,
      fleet: before,
      running: previous,
      withoutCopy: `release once without --copy, from the folder ${copied?.folder}`,
      keepsServers: !preview.replacesServers,
    };
    for (const warning of build ? await checkRelease(build, release) : []) terminal.err(`Warning: ${warning}`);
    await build?.keep();
    await changeImages(client, (map) => ({ ...map, ...mappings }));
    const applied = await applyManifest(transport, wanted, options.namespace, resources, {
      changeCause,
      annotations,
      deletions,
    });
    const stored = applied.object as unknown as Fleet;
    const compared = Object.keys(mapping.build);
    const folder =
      isRelease || build ? undefined : await releaseFolder(session, client, stored, { command: typed, compared });
    const notes = [
      ...rebuildNotes(previous, mapping),
      ...folderNotes(await loadImages(client), applied),
      ...(folder?.notes ?? []),
    ];
    await forgetRunImages(client, fleet);
    terminal.err(
      `Fleet ${fleet} ${describeChange(applied, folder?.restarted !== undefined)}; image ${image} runs ${gameCommand.join(" ")}`,
    );
    for (const note of notes) terminal.err(`  ${note}`);
    return { image, restartedAt: restartTime((folder?.restarted ?? stored).spec.template) };
  };
  const { terminal, signal } = session;
  const outage = new Outage({ terminal, clock: systemClock, signal });
  let placed: Placed | undefined;
  while (placed === undefined) {
    try {
      placed = await place();
    } catch (error) {
      await outage.waitToRetry(error);
      signal.throwIfAborted();
    }
  }
  const { image, restartedAt } = placed;
  let verifyingSince: number | undefined;
  let latest: Fleet | undefined;
  const pendingOf = (current: Fleet): string | undefined => {
    latest = current;
    const now = systemClock.monotonic();
    verifyingSince = rolloutState(current).reason === "Verifying" ? (verifyingSince ?? now) : undefined;
    return now - (verifyingSince ?? now) >= VERIFY_MS ? undefined : pendingRollout(session, current);
  };
  const isCurrent = ({ metadata, spec }: GameServer): boolean =>
    restartTime({ metadata }) === restartedAt &&
    (!options.parameter || isDeepStrictEqual(spec.launch?.parameters, launch?.parameters)) &&
    (!options.stopTarget || spec.launch?.stopTarget === launch?.stopTarget) &&
    isDeepStrictEqual(
      protocolsOf(spec.ports?.map(({ protocol }) => protocol).join() ?? ""),
      protocolsOf(options.protocol),
    ) &&
    spec.template.spec?.containers?.some(
      (container) =>
        container.image === image &&
        (!options.console || container.stdin) &&
        (!options.memory || memoryLimitOf(container) === numberOf(options.memory)) &&
        isDeepStrictEqual(container.env, options.env),
    ) === true;
  const servers = await waitForFleet({
    client,
    dataDir: session.dataDir,
    namespace: options.namespace,
    fleet,
    isCurrent,
    pendingOf,
    terminal,
    clock: systemClock,
    signal,
    timeoutMs: options.timeout,
    failFast: options.failFast,
    skipsEvent: isGameWarning,
    explainSilence:
      flags.length > 0 ? (server) => unmetCondition(transport, session.agent, server, options) : undefined,
  }).catch(async (error: unknown) => {
    if (latest && !signal.aborted) await printGameWarnings(terminal, client, latest);
    if (!(error instanceof StadionError) || error.code !== "TimedOut") throw error;
    const logs = `${session.commandPrefix} logs fleet/${fleet}${namespaceFlag(options.namespace)}`;
    const undo = `${session.commandPrefix} rollout undo ${fleet}${namespaceFlag(options.namespace)}`;
    const advice = [
      error.message,
      error instanceof StartsFailError && `  The fleet keeps retrying. For the whole log, run: ${logs}`,
      latest && hasGivenUp(latest) && `  Warning: ${retryAdvice(latest, session.commandPrefix)}`,
      await failedReleaseAdvice(client, session.dataDir, options.namespace, fleet, isCurrent, undo).catch(
        () => undefined,
      ),
    ];
    throw new StadionError("TimedOut", advice.filter(Boolean).join("\n"), { cause: error });
  });
  if (verifyingSince !== undefined)
    terminal.err(
      `  To wait until the build has passed its health check, run: ${session.commandPrefix} rollout status ${fleet}${namespaceFlag(options.namespace)}`,
    );
  const { reason, message } = latest?.status?.rollout ?? {};
  if (reason === SERVER_IN_USE) terminal.err(`  The release is not finished: ${message}.`);
  if (servers[0] && !servers.some(isCurrent))
    terminal.err(
      `  No server runs the new build yet, because all are in use. To end a match or world now, which lets its game save, run: ${session.commandPrefix} delete gameserver ${servers[0].metadata.name}${namespaceFlag(options.namespace)}`,
    );

  const containers = await session.agent.containers();
  const rows = servers.map((server) => {
    const { metadata, status } = server;
    const addresses = (status?.ports ?? []).map(({ port }) => joinHostPort(status?.address, port));
    return [metadata.name ?? "", addresses.join(","), String(pidOf(server, containers) ?? "")];
  });
  session.terminal.out(textTable(["NAME", "ADDRESS", "PROCESS"], rows));
  for (const problem of await checkAddresses({ servers, containers, isCurrent, signal }, options))
    terminal.err(problem);
  if (latest) await printGameWarnings(terminal, client, latest);
  if (options.parameter)
    terminal.err(
      `Each game starts with its match, so nothing listens until then. To start one, run: ${session.commandPrefix} allocate ${fleet}${namespaceFlag(options.namespace)} --load 30s`,
    );
  terminal.err(
    `For the game's output, run: ${session.commandPrefix} logs -f fleet/${fleet}${namespaceFlag(options.namespace)}`,
  );
}

function describeChange({ outcome, replacesServers, object }: Applied, isRestarted: boolean): string {
  const replaces = isRestarted || (replacesServers && !(object as unknown as Fleet).spec.paused);
  return replaces ? "configured, its servers are replaced" : outcome;
}

/** Throws `StadionError` for a stop command that stands for a signal, unless the fleet has that command already. */
function checkStopCommand({ warn }: Session, { stopCommand }: RunOptions, previous: ImageCommand | undefined): void {
  const problem = stopCommandProblem(stopCommand);
  if (!problem) return;
  const stored = wrapperFlagValues(previous?.command ?? [], "--stop-command");
  if (!isDeepStrictEqual(stored, stopCommand?.map(escapeDollars))) throw new StadionError("Usage", problem);
  warn(problem);
}

/** Returns the annotations to store. Throws `StadionError` if the fleet would lose a setting that `run` did not write. */
async function checkSettings(
  client: Client,
  manifest: KubeObject,
  { before, object: after, outcome }: Applied,
  { statesProtocol }: RunOptions,
): Promise<Record<string, string> | undefined> {
  if (outcome === "unchanged") return undefined;
  const revisions = before ? await listRevisions(client, before as unknown as Fleet) : [];
  const { dropped, record } = decideRunSettings({ before, revisions, manifest, after, statesProtocol });
  if (dropped.length === 0) return { [RUN_SETTINGS_ANNOTATION]: record };
  const lines = [
    `fleet ${manifest.metadata.name} has settings that run did not write, and would remove or reset:`,
    ...dropped.map((path) => `  ${oneLine(path)}`),
    `To keep them, release with a manifest: give init ${keptFlags(after as unknown as Fleet)} and run's other arguments, add the settings to its file, and apply that. Otherwise remove them from the fleet first`,
  ];
  throw new StadionError("Refused", lines.join("\n"));
}

/** The flags for the values that `run` takes from an existing fleet, which `init` does not read. */
const keptFlags = ({ spec: { replicas = 0, strategy, minReadySeconds = 0 } }: Fleet): string =>
  `--replicas ${replicas} --strategy ${strategy?.type ?? "RollingUpdate"}${minReadySeconds > 0 ? ` --min-ready-seconds ${minReadySeconds}` : ""}`;

/** The command line for the fleet's history, without the values of variables, which may be secrets. */
function typedCommand(command: readonly string[], options: RunOptions): string {
  const { env = [], parameter = {}, copy, reuse, stopTarget } = options;
  const flags = wrapperFlags(options);
  const words = [
    ...env.map(({ name }) => `--env=${name}`),
    ...Object.keys(parameter).map((name) => `--parameter=${name}`),
    ...(options.public ?? []).map((name) => `--public=${name}`),
    ...(copy ? [`--copy=${copy}`] : []),
    ...(reuse ? ["--reuse"] : []),
    ...(options.console ? ["--console"] : []),
    ...(options.memory ? [`--memory=${options.memory}`] : []),
    ...(stopTarget && flags.length === 0 ? [`--stop-target=${stopTarget}`] : []),
  ];
  return `stadion run ${[...words, ...flags, "--", ...command].map(shellWord).join(" ")}`;
}

/** Why the rollout is unfinished, whatever the servers' states. Throws `StadionError` if it needs a decision. */
function pendingRollout({ commandPrefix }: Session, fleet: Fleet): string | undefined {
  const { name, namespace = "" } = fleet.metadata;
  const { phase, reason, message } = rolloutState(fleet);
  if (phase === "Complete" || !fleet.status?.rollout) return undefined;
  const text = `its rollout is ${phase.toLowerCase()}: ${oneLine(message)}`;
  if (phase !== "Aborted" && phase !== "Paused") return text;
  const next = phase === "Aborted" ? "undo" : reason === "Paused" ? "resume" : "promote";
  const command = `${commandPrefix} rollout ${next} ${name}${namespaceFlag(namespace)}`;
  throw new StadionError("RolloutStopped", `fleet ${name}: ${text}\n  To ${next} it, run: ${command}`);
}

/** Throws `StadionError` if the fleet exists but was not created by `run`. */
async function existingFleet(
  client: Client,
  namespace: string,
  name: string,
  deletions: DeletionWait,
): Promise<Fleet | undefined> {
  const fleet = await deletions.read(() => unlessNotFound(client.get(FLEETS, namespace, name)));
  const images = fleet ? imagesOf(fleet) : [];
  if (!images.every((image) => isRunImage(image, name)))
    throw new StadionError(
      "Refused",
      `fleet ${name} already exists and runs ${images.join(", ")}: to release a build, change its manifest and apply it. For another game, choose another --name`,
    );
  return fleet;
}

/** An update gets no defaults for part of a strategy, so this states all of it. */
function strategyFor({ strategy }: RunOptions, stored: FleetStrategy | undefined): FleetStrategy | undefined {
  const type = strategy ?? (stored?.type === "Recreate" ? "Recreate" : undefined);
  return type && defaultStrategy({ type, ...(stored?.rollingUpdate && { rollingUpdate: stored.rollingUpdate }) });
}

function manifest(
  fleet: string,
  image: string,
  {
    replicas,
    protocol,
    minReadySeconds,
    strategy,
    env,
    reuse,
    launch,
    ...options
  }: Partial<Omit<RunOptions, "strategy">> & { strategy?: FleetStrategy; launch?: Launch },
) {
  const counters = countersFor(options);
  const memory = memorySettings(options);
  const container = {
    name: "game-server",
    image,
    ...(env && { env }),
    ...(options.console && { stdin: true }),
    ...(memory && { resources: memory.resources }),
  };
  return {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name: fleet },
    spec: {
      replicas,
      minReadySeconds,
      ...(strategy && { strategy }),
      template: {
        spec: {
          ports: [{ name: "default", portPolicy: "Dynamic", containerPort: CONTAINER_PORT, protocol }],
          ...(counters && { counters }),
          ...(reuse && { reuse: { maxMatches: MAX_MATCHES } }),
          ...(launch && { launch }),
          template: { ...(memory && { metadata: memory.metadata }), spec: { containers: [container] } },
        },
      },
    },
  };
}
