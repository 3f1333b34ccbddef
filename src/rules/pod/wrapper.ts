/** Recognizes a template whose game runs under Stadion's wrapper. */
import { podSpecOf } from "#api/agones/gameserver/containers.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { Container } from "#api/core/pod.ts";

/** The game's container, in a spec with or without its defaults. */
export function gameContainer(spec: GameServerSpec): Container | undefined {
  const { containers = [] } = podSpecOf(spec);
  return containers.find(({ name }) => name === spec.container) ?? containers[0];
}

/** The wrapper's ready flags in a command. It needs one, while its file can have any name. Empty without the wrapper. */
export const readyFlagsOf = ({ command, args }: Pick<Container, "command" | "args"> = {}): string[] =>
  [...(command ?? []), ...(args ?? [])].flatMap((word) => /^--ready-on-(?:log|port)(?==|$)/.exec(word) ?? []);

/** For a wrapped game with `stopTarget: Game`. It begins with the field's path in the spec. */
export const WRAPPED_STOP_TARGET =
  "launch.stopTarget: with Game, both this field and the wrapper stop the game, so a script below the wrapper may not finish its trap. Set the field to Command, and give --stop-target Game to the wrapper or to stadion run";
