/** Recognizes a template whose game runs under Stadion's wrapper. */
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { Container } from "#api/core/pod.ts";
import { healthRulesOf } from "../gameserver/health-rules.ts";

/** The wrapper's ready flags in a command. It needs one, while its file can have any name. Empty without the wrapper. */
export const readyFlagsOf = ({ command, args }: Pick<Container, "command" | "args"> = {}): string[] =>
  [...(command ?? []), ...(args ?? [])].flatMap((word) => /^--ready-on-(?:log|port)(?==|$)/.exec(word) ?? []);

/** For a wrapped game with `stopTarget: Game`. It begins with the field's path in the spec. */
const WRAPPED_STOP_TARGET =
  "launch.stopTarget: with Game, both this field and the wrapper stop the game, so a script below the wrapper may not finish its trap. Set the field to Command, and give --stop-target Game to the wrapper or to stadion run";

/** For a wrapped game with `launch.readyOnPort`. It begins with the field's path in the spec. */
const WRAPPED_READY_ON_PORT =
  "launch.readyOnPort: both this field and the wrapper call Ready() and report health. The second Ready() can end a match, and a frozen game is not noticed. Remove the field";

/** The values of one of the wrapper's own flags in a command line. Empty without the wrapper, and for the game's flags. */
export function wrapperFlagValues(words: readonly string[], flag: string): string[] {
  const ready = words.findIndex((word) => readyFlagsOf({ command: [word] }).length > 0);
  if (ready < 0) return [];
  const end = words.indexOf("--", ready);
  const own = words.slice(words.lastIndexOf("--", ready) + 1, end < 0 ? undefined : end);
  return own.flatMap((word, at) =>
    word === flag ? (own[at + 1] ?? []) : word.startsWith(`${flag}=`) ? word.slice(flag.length + 1) : [],
  );
}

/** For a flag of which the last one counts. */
export const wrapperFlag = (words: readonly string[], flag: string): string | undefined =>
  wrapperFlagValues(words, flag).at(-1);

/** Warns about fields of the spec that do not suit a wrapper in this command. Each warning begins with its field's path. */
export function wrapperWarnings(spec: GameServerSpec, game: Pick<Container, "command" | "args"> = {}): string[] {
  if (readyFlagsOf(game).length === 0) return [];
  const { needsPings } = healthRulesOf({ ...spec, container: gameContainer(spec)?.name });
  const hasSilenceLimit = wrapperFlag([...(game.command ?? []), ...(game.args ?? [])], "--max-silent-seconds");
  return [
    spec.launch?.stopTarget === "Game" && WRAPPED_STOP_TARGET,
    spec.launch?.readyOnPort !== undefined && WRAPPED_READY_ON_PORT,
    hasSilenceLimit &&
      (spec.health?.disabled || !needsPings) &&
      "health: --max-silent-seconds has no effect, because health checking is disabled or the game has its own liveness probe",
  ].flatMap((warning) => warning || []);
}
