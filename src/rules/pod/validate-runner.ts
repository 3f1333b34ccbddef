/** What the runner, and so `spec.reuse` and `spec.launch`, need of a Pod template. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { gameContainer, podSpecOf, portContainers } from "#api/agones/gameserver/containers.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { requiresWindows } from "#api/core/node-affinity.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { child, type FieldError, forbidden, index, invalid, required } from "#api/meta/field.ts";
import { launchesOnAllocation, needsRunner } from "../gameserver/launch.ts";
import { RUNNER_FOLDER, RUNNER_NAME } from "./runner.ts";
import { type Located, launchErrors, launchWarnings } from "./validate-launch.ts";
import { wrapperWarnings } from "./wrapper.ts";

export interface RunnerContext {
  readonly gates: FeatureGates;
  /** False for a GameServer that no set would replace. */
  readonly isInSet: boolean;
  /** False on a local cluster, which finds a command from the image. */
  readonly needsCommand: boolean;
}

/** Validates the spec at `path`, with or without its defaults. */
export function runnerErrors(spec: GameServerSpec | undefined, path: string, context: RunnerContext): FieldError[] {
  if (!spec || !needsRunner(spec)) return [];
  const feature = featureOf(spec);
  const [field, podPath, pod] = [child(path, feature), child(path, "template.spec"), podSpecOf(spec)];
  const errors: FieldError[] = [];
  if (spec.reuse && !context.isInSet)
    errors.push(forbidden(field, "may be set only in the template of a Fleet or GameServerSet"));
  if (!context.gates.SidecarContainers)
    errors.push(forbidden(field, "Value cannot be set unless feature flag SidecarContainers is enabled"));
  if (requiresWindows(pod)) errors.push(forbidden(field, "may not be set for Pods that run on Windows"));
  const game = gameOf(spec, podPath);
  if (!game) return errors;
  if (context.needsCommand && !game.container.command?.length)
    errors.push(
      required(child(game.path, "command"), `${feature} needs the game's command: copy the image's ENTRYPOINT and CMD`),
    );
  return [
    ...errors,
    ...restartErrors(pod, podPath, game, feature),
    ...nameErrors(pod, podPath, game, feature),
    ...launchErrors(spec, path, game),
  ];
}

const featureOf = ({ reuse }: GameServerSpec): string => (reuse ? "reuse" : "launch");

/** A restarted runner would not know which run it has reached. */
function restartErrors(pod: PodSpec, podPath: string, game: Located, feature: string): FieldError[] {
  const own = game.container.restartPolicy;
  const policy = own ?? (pod.restartPolicy || "Never");
  const policyPath = child(own ? game.path : podPath, "restartPolicy");
  const restarting = containersOf(pod, podPath).filter(({ container }) =>
    container.restartPolicyRules?.some(
      ({ action }) => container === game.container || action === "RestartAllContainers",
    ),
  );
  return [
    ...(policy === "Never" ? [] : [invalid(policyPath, policy, `must be Never with ${feature}`)]),
    ...restarting.map(({ path }) =>
      forbidden(child(path, "restartPolicyRules"), `may not restart the game with ${feature}`),
    ),
  ];
}

function nameErrors(pod: PodSpec, podPath: string, game: Located, feature: string): FieldError[] {
  const names = [
    ...containersOf(pod, podPath).map(({ container: { name }, path }) => ({ name, path })),
    ...(pod.volumes ?? []).map(({ name }, at) => ({ name, path: index(child(podPath, "volumes"), at) })),
  ];
  return [
    ...names
      .filter(({ name }) => name === RUNNER_NAME)
      .map(({ name, path }) => invalid(child(path, "name"), name, `is reserved for the runner with ${feature}`)),
    ...(game.container.volumeMounts ?? []).flatMap(({ mountPath }, at) => {
      const field = child(index(child(game.path, "volumeMounts"), at), "mountPath");
      const top = mountPath.split("/").find((part) => part !== "" && part !== ".");
      return `/${top}` === RUNNER_FOLDER
        ? [
            invalid(
              field,
              mountPath,
              `must be outside ${RUNNER_FOLDER}, which is reserved for the runner with ${feature}`,
            ),
          ]
        : [];
    }),
  ];
}

/** Warns about settings of the game's container that assume one process, which runs all the time, and about those that do not suit the wrapper. */
export function runnerWarnings(spec: GameServerSpec | undefined, path: string): string[] {
  const wrapped = spec ? wrapperWarnings(spec, gameContainer(spec)).map((warning) => child(path, warning)) : [];
  const game = spec && needsRunner(spec) && gameOf(spec, child(path, "template.spec"));
  if (!game) return wrapped;
  const { livenessProbe, startupProbe, lifecycle, env = [] } = game.container;
  const temporary = env.findIndex(({ name }) => name === "TMPDIR");
  const hasGaps = spec.reuse || launchesOnAllocation(spec);
  const feature = featureOf(spec);
  const warnings = [
    hasGaps &&
      livenessProbe &&
      `livenessProbe: with ${feature}, it also runs while no game has loaded, and can end the Pod`,
    launchesOnAllocation(spec) &&
      startupProbe &&
      "startupProbe: with launch, it runs before any game does, and can end the Pod",
    hasGaps &&
      lifecycle?.postStart &&
      `lifecycle.postStart: with ${feature}, it runs when the Pod starts, and not before each match. Its background processes end with the first game`,
    spec.reuse &&
      lifecycle?.preStop &&
      "lifecycle.preStop: it turns reuse off, because it runs only when a Pod ends. To reuse Pods, do its work in a trap on TERM",
    spec.reuse &&
      temporary >= 0 &&
      `env[${temporary}]: with reuse, a TMPDIR of your own is not emptied after each match`,
  ];
  return [
    ...warnings.flatMap((warning) => (warning ? [child(game.path, warning)] : [])),
    ...launchWarnings(spec, game),
    ...podWarnings(spec, path, game),
    ...wrapped,
  ];
}

/** Warns about settings outside the game's container. */
function podWarnings(spec: GameServerSpec, path: string, game: Located): string[] {
  const pod = podSpecOf(spec);
  const others = portContainers(pod)
    .map(({ name }) => name)
    .filter((name) => name !== game.container.name);
  const warnings = [
    spec.reuse &&
      others.length > 0 &&
      `reuse: only the game restarts, so other containers (${others.join(", ")}) must not call Ready() or Shutdown(). A late call can end the next match`,
    spec.reuse &&
      pod.activeDeadlineSeconds &&
      "template.spec.activeDeadlineSeconds: with reuse, it covers all the Pod's matches, and cuts the last one. Use lifetime.maxAllocatedSeconds",
    spec.launch?.stopCommand?.some((line) => line.includes("$(")) &&
      "launch.stopCommand: $(NAME) is not replaced here, so every match gets the same text. Use the wrapper's --stop-command",
    spec.launch?.readyOnPort &&
      Object.keys(spec.lists ?? {}).length > 0 &&
      "lists: a game without an SDK cannot confirm held seats, so they expire. Add values without holdSeconds",
  ];
  return warnings.flatMap((warning) => (warning ? [child(path, warning)] : []));
}

const containersOf = (pod: PodSpec, podPath: string): Located[] =>
  (["containers", "initContainers"] as const).flatMap((member) =>
    (pod[member] ?? []).map((container, at) => ({ container, path: index(child(podPath, member), at) })),
  );

/** Undefined if `spec.container` is wrong, which has its own error. */
function gameOf(spec: GameServerSpec, podPath: string): Located | undefined {
  const containers = containersOf({ containers: podSpecOf(spec).containers }, podPath);
  if (containers.length === 1) return containers[0];
  return containers.find(({ container }) => container.name === spec.container);
}
