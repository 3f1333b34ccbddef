/** The options that name a match. */
import { type Command, Option } from "commander";
import { type FoundMatch, findMatch, findWorld } from "#diagnosis/ends/find-match.ts";
import type { Source } from "#diagnosis/source.ts";
import { StadionError } from "#operations/errors.ts";
import { FLEET_KINDS, notEmpty, withoutKind } from "../arguments.ts";

export interface MatchOptions {
  readonly namespace: string;
  readonly matchId?: string;
  readonly world?: string;
  readonly fleet?: string;
}

export const namesMatch = ({ matchId, world }: MatchOptions): boolean => Boolean(matchId || world);

export const withMatchOptions = (command: Command, help = "only the match with this ID, running or ended"): Command =>
  command
    .option("--match-id <id>", help, notEmpty)
    .addOption(
      new Option("--world <name>", "the running match of this world")
        .argParser(notEmpty)
        .conflicts(["matchId", "fleet"]),
    )
    .option("--fleet <name>", "with --match-id, the match's fleet; needed if several use the ID", notEmpty)
    .hook("preAction", () => {
      const { fleet, matchId } = command.opts<MatchOptions>();
      if (fleet && !matchId)
        throw new StadionError("Usage", `--fleet needs --match-id. For the fleet itself, specify fleet/${fleet}`);
    });

export const findNamedMatch = (
  source: Source,
  { namespace, matchId = "", world, fleet }: MatchOptions,
): Promise<FoundMatch> =>
  world
    ? findWorld(source, namespace, world)
    : findMatch(source, { namespace, matchId, fleet: fleet && withoutKind(fleet, FLEET_KINDS) });
