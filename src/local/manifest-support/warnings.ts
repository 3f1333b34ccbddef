/** Warnings about the parts of a manifest that behave differently on the local cluster. */

import { gameContainer, podSpecOf } from "#api/agones/gameserver/containers.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { InertKind } from "#api/core/inert-kinds.ts";
import type { Node } from "#api/core/node.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { ENFORCE_MEMORY_ANNOTATION, memoryLimitOf } from "#api/core/usage.ts";
import { quoted } from "#api/meta/quote.ts";
import { canSwitchUsers } from "#local-kube/node/process/switch-user.ts";
import {
  CONTAINER_FIELDS,
  type FieldContext,
  type FieldRule,
  LAUNCH_FIELDS,
  type Machine,
  POD_FIELDS,
} from "./field-table.ts";

/** The control plane and the node agent run as the same user. */
export const thisMachine = (nodes: readonly Node[]): Machine => ({
  nodes,
  uid: process.getuid?.(),
  gid: process.getgid?.(),
  platform: process.platform,
  canSwitchUsers,
});

export const inertKindWarning = ({ kind, advice }: InertKind): string =>
  `${kind} objects are stored but have no effect on the local cluster. ${advice}`;

export function podWarnings(pod: PodSpec, machine: Machine): readonly string[] {
  return [
    ...ruleWarnings(POD_FIELDS, { pod, machine }),
    ...[...(pod.initContainers ?? []), ...pod.containers].flatMap((container) =>
      ruleWarnings(CONTAINER_FIELDS, { pod, container, machine }),
    ),
  ];
}

/** `isReplicated`: the spec belongs to a Fleet or a GameServerSet. */
export function serverWarnings(spec: GameServerSpec, isReplicated: boolean, machine: Machine): readonly string[] {
  const pod = podSpecOf(spec);
  const warnings = [...podWarnings(pod, machine), ...ruleWarnings(LAUNCH_FIELDS, { pod, server: spec, machine })];
  const game = gameContainer(spec);
  if (game?.livenessProbe && !spec.health?.disabled && game.livenessProbe.httpGet?.path !== "/gshealthz")
    warnings.push(
      `livenessProbe of container "${game.name}": It replaces the SDK health check, so spec.health has no effect. Remove the probe, or set health.disabled.`,
    );
  for (const { portPolicy, containerPort } of isReplicated ? (spec.ports ?? []) : []) {
    if (portPolicy === "None")
      warnings.push(
        `portPolicy None on the local cluster: All servers share one address, so only one can listen on port ${containerPort}. Use Dynamic to run more.`,
      );
  }
  const idle = whyNotEnforced(spec, machine);
  return idle ? [...warnings, `annotation ${ENFORCE_MEMORY_ANNOTATION} has no effect: ${idle}`] : warnings;
}

function whyNotEnforced(spec: GameServerSpec, { platform }: Machine): string | undefined {
  const value = spec.template.metadata?.annotations?.[ENFORCE_MEMORY_ANNOTATION] ?? "false";
  if (value === "false") return undefined;
  if (value !== "true") return `Its value must be "true" or "false", but is ${quoted(value)}.`;
  if (!memoryLimitOf(gameContainer(spec))) return "The game's container has no resources.limits.memory.";
  return platform === "linux" ? undefined : "The local cluster limits memory only on Linux.";
}

function ruleWarnings(rules: readonly FieldRule[], context: Omit<FieldContext, "name">): readonly string[] {
  const { pod, container, server } = context;
  const where = container ? `container "${container.name}"` : server ? "the GameServer" : "the Pod";
  return rules.flatMap(({ support, fields, note, when = (value) => value !== false }) => {
    if (support !== "warning") return [];
    const found = fields
      .flatMap((field) => valuesAt({ value: container ?? server ?? pod, path: "", name: "" }, field.split(".")))
      .map(({ value, path, name }) => ({ path, result: when(value, { ...context, name }) }))
      .filter(({ result }) => result);
    const byText = Map.groupBy(found, ({ result }) => (result === true ? note.replaceAll("`", "") : result));
    return [...byText].map(
      ([text, all]) => `${all.map(({ path }) => path.slice(1)).join(", ")} of ${where} on the local cluster: ${text}`,
    );
  });
}

interface Found {
  readonly value: unknown;
  readonly path: string;
  readonly name: string;
}

/** Empty values, which chart templates often leave behind, count as absent. */
function valuesAt(found: Found, [step, ...rest]: readonly string[]): readonly Found[] {
  const { value, path } = found;
  if (value === undefined || value === null || value === "") return [];
  if (typeof value !== "object") return step === undefined ? [found] : [];
  if (step === undefined) return Object.keys(value).length > 0 ? [found] : [];
  return (step === "*" ? Object.keys(value) : [step]).flatMap((name) =>
    valuesAt(
      { value: Reflect.get(value, name), name, path: Array.isArray(value) ? `${path}[${name}]` : `${path}.${name}` },
      rest,
    ),
  );
}
