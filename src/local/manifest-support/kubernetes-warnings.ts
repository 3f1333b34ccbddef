/** Warnings about a template that the local cluster accepts, but that would not work the same way on Kubernetes. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { FleetSpec } from "#api/agones/fleet/fleet.ts";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import { expandVariables } from "#api/core/variables.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { child, type FieldError } from "#api/meta/field.ts";
import { RUN_IMAGE_PREFIX } from "#api/stadion/image-map.ts";
import { needsRunner } from "#rules/gameserver/launch.ts";
import { nodeSdkErrors } from "#rules/pod/node-sdk.ts";
import { runnerErrors } from "#rules/pod/validate-runner.ts";

/** `path` is that of the template, and empty for a GameServer. */
export function kubernetesWarnings(template: FleetSpec["template"], path: string): string[] {
  const { spec } = template;
  const game = gameContainer(spec);
  // The fleets of `stadion run` exist only here.
  if (!game || game.image?.startsWith(RUN_IMAGE_PREFIX)) return [];
  const gates = featureGates();
  const errors = (isLocal: boolean): FieldError[] => [
    ...nodeSdkErrors(template, path, isLocal, gates),
    ...runnerErrors(spec, child(path, "spec"), { gates, isInSet: true, needsCommand: !isLocal }),
  ];
  const warnings = errors(false)
    .filter((error) => !errors(true).some((local) => deepEqual(local, error)))
    .map(({ field, body }) => `A default installation on Kubernetes would refuse this: ${field}: ${body}`);

  const { name, command = [], args = [], env = [], envFrom = [] } = game;
  const setsPort = env.some((variable) => variable.name === "PORT");
  const usesPort = [...command, ...args, ...env.map(({ value = "" }) => value)].some(
    (word) => expandVariables(word, { PORT: "" }) !== expandVariables(word, {}),
  );
  if (setsPort && spec.ports?.[0] && (spec.ports[0].portPolicy ?? "Dynamic") === "Dynamic")
    warnings.push(
      `env PORT of container "${name}" on the local cluster: It replaces the port that players are sent to. Remove it. On Kubernetes, launch or reuse sets PORT.`,
    );
  if (usesPort && !setsPort && envFrom.length === 0 && !needsRunner(spec))
    warnings.push(
      `$(PORT) of container "${name}" would not be replaced on Kubernetes. Add "launch: { when: Created }" to ${child(path, "spec")}.`,
    );
  return warnings;
}
