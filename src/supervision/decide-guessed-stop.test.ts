/** The plans for the snapshots in `runner/testdata/plans.json`. `runner/guess_plan_test.go` expects the same lines. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { decideDelivery, decideLateScripts, decideRound, describeGames, type Step } from "./decide-guessed-stop.ts";
import { isBelowScript, type Member } from "./decide-roles.ts";

/** Its ID is its position, from 1. The first is the command. */
interface RecordedProcess
  extends Partial<
    Pick<Member, "script" | "parent" | "group" | "terminalOwner" | "files" | "inputPipes" | "variables">
  > {
  readonly command: string;
  readonly catches?: readonly NodeJS.Signals[];
  readonly ignores?: readonly NodeJS.Signals[];
  /** It may be waiting in sigwait(3). */
  readonly awaits?: boolean;
  readonly listens?: boolean;
  /** A game that was seen on its port, and has exited before the stop. */
  readonly hasExited?: boolean;
  /** It has started since then. */
  readonly startsLate?: boolean;
}

interface Case {
  readonly name: string;
  readonly signal?: NodeJS.Signals;
  readonly processes: readonly RecordedProcess[];
  readonly plan: readonly string[];
}

const CASES: Case[] = JSON.parse(readFileSync(new URL("../../runner/testdata/plans.json", import.meta.url), "utf8"));

function restore({ command, catches, ignores, awaits, files = {}, ...rest }: RecordedProcess, at: number) {
  const [name = "", ...args] = command.split(" ");
  return {
    ...{ pid: at + 1, startTime: `${at + 1}`, parent: 0, group: 1, name, args, inputPipes: [], variables: [] },
    ...{ files, input: files[0], output: files[1], ...rest },
    catches: (signal: NodeJS.Signals) => catches?.includes(signal) === true,
    ignores: (signal: NodeJS.Signals) => ignores?.includes(signal) === true,
    mayAwait: () => awaits === true,
  };
}

const each = (label: string, members: readonly Member[]): string[] => members.map(({ pid }) => `${label} ${pid}`);
const namesOf = (flags: Record<string, boolean>): string[] => Object.keys(flags).filter((name) => flags[name]);

function describeStep(step: Step): string {
  const parts = each(step.action, [step.launcher]);
  if (step.action === "Entrust") {
    const { hasAsked, probed, loggers, waitsOnlyForGame, isHeldUp, isTrusted, endsInit } = step;
    parts.push(`hasAsked ${hasAsked}`, ...each("probes", probed), ...each("logger", loggers));
    parts.push(...namesOf({ waitsOnlyForGame, isHeldUp, isTrusted, endsInit }));
  }
  return parts.join(", ");
}

function describePlan({ processes, signal = "SIGTERM" }: Case): string[] {
  const members = processes.map(restore);
  const [all, exited] = [members.filter((one) => !one.hasExited), members.filter((one) => one.hasExited)];
  const earlier = members.filter((one) => !one.startsLate);
  const seen = exited.length > 0 ? describeGames(exited, { all: earlier, first: 1 }, 0) : undefined;
  const round = decideRound({ all, listeners: all.filter((one) => one.listens), first: 1 }, signal, true, seen);
  const late = seen ? decideLateScripts(round, seen) : [];
  if (late.length > 0) return each("leave", late);
  return round.games.flatMap((game) => {
    const { parent, sparesLaunchers, steps } = decideDelivery(game, round);
    const facts = [
      ...each("pauses", parent ? [parent] : []),
      ...namesOf({ sparesLaunchers, noScript: !isBelowScript([game], all, 1) }),
    ];
    return [[`game ${game.pid} by ${round.evidence}`, ...facts].join(", "), ...steps.map(describeStep)];
  });
}

test.for(CASES)("$name", (recorded) => {
  expect(describePlan(recorded)).toEqual(recorded.plan);
});
