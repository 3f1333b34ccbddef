import type { Launch } from "#api/agones/gameserver/launch.ts";
import type { copiedCommand } from "../copied-build.ts";
import type { GameOptions } from "../game-options.ts";

export interface RunOptions extends GameOptions {
  readonly namespace: string;
  /** How long to wait for the fleet, in milliseconds. */
  readonly timeout: number;
  readonly failFast: boolean;
  readonly statesProtocol: boolean;
}

/** What the arguments of `run` stand for. */
export interface RunPlan {
  readonly options: RunOptions;
  readonly fleet: string;
  /** The command as it was typed. */
  readonly command: readonly string[];
  /** The game's command, with its program's path. */
  readonly gameCommand: readonly string[];
  /** The whole command, with the wrapper, if the game needs it. */
  readonly resolved: readonly string[];
  readonly isWrapped: boolean;
  readonly copied: ReturnType<typeof copiedCommand> | undefined;
  readonly launch: Launch | undefined;
}
