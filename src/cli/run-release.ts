/** The writes of `run`, and the checks before them. */
import { isDeepStrictEqual } from "node:util";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { stopCommandProblem } from "#api/core/stop-command.ts";
import { escapeDollars } from "#api/core/variables.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { type ImageCommand, SNAPSHOT_CWD } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { type Applied, applyManifest } from "#operations/apply.ts";
import { DeletionWait } from "#operations/deletion-wait.ts";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { changeImages, imagesOf, loadImages } from "#operations/images.ts";
import { folderMapping, folderNotes, rebuildNotes, rebuiltFiles } from "#operations/local-folder.ts";
import { Outage } from "#operations/outage.ts";
import { Resources } from "#operations/resources.ts";
import { listRevisions } from "#operations/rollout.ts";
import { checkRelease } from "#operations/snapshots/check-release.ts";
import { scanBuild } from "#operations/snapshots/store.ts";
import { RESTARTED_AT_ANNOTATION } from "#rules/fleet/restarts.ts";
import { wrapperFlagValues } from "#rules/pod/wrapper.ts";
import { systemClock } from "#runtime/clock.ts";
import { wrapperFlags } from "#wrapper/options.ts";
import { requireCopyingAgent } from "./copied-build.ts";
import { oneLine } from "./output.ts";
import { chooseRunImage, forgetRunImages, isRunImage, requireSameGame } from "./run-images.ts";
import { releaseFolder, requireChoice, runTimeAnnotation } from "./run-in-place.ts";
import { manifest, strategyFor } from "./run-manifest.ts";
import type { RunOptions, RunPlan } from "./run-options.ts";
import { decideRunSettings, RUN_SETTINGS_ANNOTATION } from "./run-settings.ts";
import type { Session } from "./session.ts";

export interface Placed {
  readonly image: string;
  readonly restartedAt: string | undefined;
}

export const restartTime = ({ metadata }: Pick<Fleet["spec"]["template"], "metadata">): string | undefined =>
  metadata?.annotations?.[RESTARTED_AT_ANNOTATION];

/** Creates or updates the fleet, and waits out an outage of the cluster. Throws `StadionError`. */
export async function releaseGame(
  session: Session,
  { client, transport }: ReturnType<Session["connect"]>,
  plan: RunPlan,
): Promise<Placed> {
  const { options, fleet, command, gameCommand, resolved, copied, launch } = plan;
  const { terminal, signal } = session;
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
  const outage = new Outage({ terminal, clock: systemClock, signal });
  for (;;) {
    try {
      return await place();
    } catch (error) {
      await outage.waitToRetry(error);
      signal.throwIfAborted();
    }
  }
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
