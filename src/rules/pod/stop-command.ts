/** Finds stop commands that stand for a signal, in `spec.launch` and among the wrapper's flags. */
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { notationProblem, signalNotationIn } from "#api/core/stop-command.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { child, type FieldError, invalid } from "#api/meta/field.ts";
import { wrapperFlagValues } from "./wrapper.ts";

/** The lines of each kind of stop command. `mapped` is the command of the image's mapping on a local cluster. */
export function stopCommandsOf(
  spec: GameServerSpec | undefined,
  mapped: readonly string[] = [],
): Readonly<Record<"launch" | "wrapper", readonly string[]>> {
  const { command, args } = (spec && gameContainer(spec)) ?? {};
  const words = [...(command?.length ? command : mapped), ...(args ?? [])];
  return { launch: spec?.launch?.stopCommand ?? [], wrapper: wrapperFlagValues(words, "--stop-command") };
}

/** For the spec at `path`. A stop command that `before` has too is left out. */
export function stopCommandErrors(
  spec: GameServerSpec | undefined,
  path: string,
  before?: GameServerSpec,
): FieldError[] {
  const known = Object.values(stopCommandsOf(before));
  const check = (lines: readonly string[], field: string, problem: string): FieldError[] => {
    const line = signalNotationIn(lines);
    return line && !known.some((each) => deepEqual(each, lines)) ? [invalid(child(path, field), line, problem)] : [];
  };
  const { launch, wrapper } = stopCommandsOf(spec);
  return [
    ...check(launch, "launch.stopCommand", `it ${notationProblem("launch.stopSignal: SIGINT")}`),
    ...check(wrapper, "template.spec.containers", `this --stop-command ${notationProblem()}`),
  ];
}

export const stopCommandWarnings = (spec: GameServerSpec | undefined, path: string): string[] =>
  stopCommandErrors(spec, path).map(({ field, body }) => `${field}: ${body}`);
