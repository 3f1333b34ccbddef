/** The writes of `run`, and the checks before them. */
import { isDeepStrictEqual } from "node:util";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { stopCommandProblem } from "#api/core/stop-command.ts";
import { escapeDollars } from "#api/core/variables.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { type ImageCommand, type ImageMap, SNAPSHOT_CWD } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { type Applied, applyManifest } from "#operations/apply.ts";
import { DeletionWait } from "#operations/deletion-wait.ts";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { changeImages, imagesOf, loadImages } from "#operations/images.ts";
import {
  type FolderMapping,
  folderMapping,
  folderNotes,
  rebuildNotes,
  rebuiltFiles,
} from "#operations/local-folder.ts";
import { Outage } from "#operations/outage.ts";
import { Resources } from "#operations/resources.ts";
import { listRevisions } from "#operations/rollout.ts";
import { checkRelease } from "#operations/snapshots/check-release.ts";
import { scanBuild } from "#operations/snapshots/store.ts";
import { RESTARTED_AT_ANNOTATION } from "#rules/fleet/restarts.ts";
import { wrapperFlagValues } from "#rules/pod/wrapper.ts";
import { systemClock } from "#runtime/clock.ts";
import { wrapperFlags } from "#wrapper/options.ts";
import { requireCopyingAgent } from "../copied-build.ts";
import { oneLine } from "../output.ts";
import type { Session } from "../session.ts";
import { chooseRunImage, forgetRunImages, isRunImage, requireSameGame } from "./images.ts";
import {
  type FolderRelease,
  noFallbackWarnings,
  releaseFolder,
  replacedFilesAnnotation,
  requireChoice,
  runTimeAnnotation,
} from "./in-place.ts";
import { manifest, strategyFor } from "./manifest.ts";
import type { RunOptions, RunPlan } from "./options.ts";
import { decideRunSettings, RUN_SETTINGS_ANNOTATION } from "./settings.ts";

export interface Placed {
  readonly image: string;
  readonly restartedAt: string | undefined;
}

export const restartTime = ({ metadata }: Pick<Fleet["spec"]["template"], "metadata">): string | undefined =>
  metadata?.annotations?.[RESTARTED_AT_ANNOTATION];

type Connection = ReturnType<Session["connect"]>;

/** What stays the same when a release is tried again. */
interface Release extends RunPlan {
  readonly session: Session;
  readonly connection: Connection;
  /** Undefined for a build that runs in place. */
  readonly build: Awaited<ReturnType<typeof scanBuild>> | undefined;
  readonly mapping: FolderMapping;
  readonly deletions: DeletionWait;
}

/** A release that has passed its checks. Nothing has been written yet. */
interface Checked {
  readonly image: string;
  readonly mappings: ImageMap;
  /** The mapping that the fleet runs now. */
  readonly previous: ImageCommand | undefined;
  readonly wanted: KubeObject;
  readonly resources: Resources;
  readonly changeCause: string;
  readonly annotations: Readonly<Record<string, string>> | undefined;
  /** The fleet is new, or its template changes. */
  readonly isNewTemplate: boolean;
  readonly warnings: readonly string[];
}

interface Written extends FolderRelease {
  readonly applied: Applied;
}

/** Creates or updates the fleet, and waits out an outage of the cluster. Throws `StadionError`. */
export async function releaseGame(session: Session, connection: Connection, plan: RunPlan): Promise<Placed> {
  const { terminal, signal, dataDir } = session;
  if (plan.copied) await requireCopyingAgent(session);
  const build = plan.copied && (await scanBuild(plan.copied.folder, { dataDir, signal }));
  const escaped = plan.resolved.map(escapeDollars);
  const mapping = build
    ? { command: escaped, cwd: SNAPSHOT_CWD, build: {}, snapshot: build.snapshot }
    : await folderMapping(process.cwd(), plan.gameCommand, escaped);
  const deletions = new DeletionWait({ noted: terminal.err, signal });
  const release = {
    ...plan,
    session,
    connection,
    build,
    mapping,
    deletions,
  };
  const outage = new Outage({ terminal, clock: systemClock, signal });
  // Each step can be repeated, so an outage starts all of them again.
  for (;;) {
    try {
      const checked = await check(release);
      for (const warning of checked.warnings) terminal.err(warning);
      const written = await write(release, checked);
      await report(release, checked, written);
      const { template } = (written.restarted ?? (written.applied.object as unknown as Fleet)).spec;
      return { image: checked.image, restartedAt: restartTime(template) };
    } catch (error) {
      await outage.waitToRetry(error);
      signal.throwIfAborted();
    }
  }
}

/** Validates the release with a dry run, so that a rejected fleet leaves no image mapping. */
async function check(release: Release): Promise<Checked> {
  const { session, connection, options, fleet, command, gameCommand, copied, build, mapping, deletions } = release;
  const { client, transport } = connection;
  const before = await existingFleet(client, options.namespace, fleet, deletions);
  if (!before) await requireChoice(client, options);
  const { image, mappings, previous } = await chooseRunImage(client, fleet, mapping, before);
  if (previous && !options.name) requireSameGame(fleet, previous, mapping, gameCommand[0] ?? "");
  checkStopCommand(session, options, previous);
  const wanted = manifestOf(release, image, before);
  const resources = new Resources(transport);
  const preview = await applyManifest(transport, wanted, options.namespace, resources, {
    dryRun: true,
    deletions,
  });
  const settings = await checkSettings(client, wanted, preview, options);

  const next = preview.object as unknown as Fleet;
  const isNewTemplate = !before || !!preview.replacesServers;
  const changed = rebuiltFiles(previous, mapping);
  const typed = typedCommand(command, options);
  const changeCause = changed ? `${typed} (new build of ${changed})` : typed;
  const checked = {
    image,
    mappings,
    previous,
    wanted,
    resources,
    changeCause,
    annotations: settings,
    isNewTemplate,
    warnings: [],
  };
  if (build) {
    const warnings = await checkRelease(build, {
      dataDir: session.dataDir,
      command: gameCommand,
      fleet: before,
      running: previous,
      withoutCopy: `release once without --copy, from the folder ${copied?.folder}`,
      keepsServers: !preview.replacesServers,
    });
    return { ...checked, warnings: warnings.map((warning) => `Warning: ${warning}`) };
  }
  if (!isNewTemplate) return checked;
  const annotations = { ...settings, ...(await runTimeAnnotation(session, next.spec.template)) };
  if (!changed) return { ...checked, annotations };
  return {
    ...checked,
    annotations: { ...annotations, ...replacedFilesAnnotation(next.spec.template) },
    warnings: noFallbackWarnings(next),
  };
}

const manifestOf = ({ fleet, options, launch }: RunPlan, image: string, before: Fleet | undefined): KubeObject =>
  manifest(fleet, image, {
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

/** Maps the image before any server needs it, and then writes the fleet. */
async function write(release: Release, checked: Checked): Promise<Written> {
  const { session, connection, options, fleet, command, build, mapping, deletions } = release;
  const { client, transport } = connection;
  const { mappings, wanted, resources, changeCause, annotations, isNewTemplate } = checked;
  await build?.keep();
  await changeImages(client, (map) => ({ ...map, ...mappings }));
  const applied = await applyManifest(transport, wanted, options.namespace, resources, {
    changeCause,
    annotations,
    deletions,
  });
  const restart = { command: typedCommand(command, options), compared: Object.keys(mapping.build) };
  const folder =
    isNewTemplate || build
      ? { notes: [] }
      : await releaseFolder(session, client, applied.object as unknown as Fleet, restart);
  await forgetRunImages(client, fleet);
  return { applied, ...folder };
}

async function report(release: Release, { image, previous }: Checked, written: Written): Promise<void> {
  const { session, connection, fleet, gameCommand, mapping } = release;
  const { applied, restarted } = written;
  const images = await loadImages(connection.client);
  const notes = [...rebuildNotes(previous, mapping), ...folderNotes(images, applied), ...written.notes];
  const change = describeChange(applied, restarted !== undefined);
  session.terminal.err(`Fleet ${fleet} ${change}; image ${image} runs ${gameCommand.join(" ")}`);
  for (const note of notes) session.terminal.err(`  ${note}`);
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
