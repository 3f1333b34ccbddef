import type { Launch } from "#api/agones/gameserver/launch.ts";
import type { copiedCommand } from "../copied-build.ts";
import type { GameOptions } from "../game-options.ts";

export interface RunOptions extends GameOptions {
  readonly namespace: string;
  /** In milliseconds. */
  readonly timeout: number;
  readonly failFast: boolean;
  readonly statesProtocol: boolean;
}

/** What the arguments of `run` stand for. */
export interface RunPlan {
  readonly options: RunOptions;
  readonly fleet: string;
  /** As typed. */
  readonly command: readonly string[];
  /** With its program's path. */
  readonly gameCommand: readonly string[];
  /** With the wrapper, if the game needs it. */
  readonly resolved: readonly string[];
  readonly isWrapped: boolean;
  readonly copied: ReturnType<typeof copiedCommand> | undefined;
  readonly launch: Launch | undefined;
}
