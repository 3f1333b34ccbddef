/** The figures of the `game-day` benchmark. */
import type { Figure } from "../figure.ts";
import type { Ending, Match, Search } from "./players.ts";

const LIMIT_MS = 5000;
const MAX_LATE_SHARE = 0.01;

export interface Day {
  readonly phases: readonly string[];
  readonly searches: readonly Search[];
  readonly matches: readonly Match[];
  /** The phase in which each server was last seen Allocated. */
  readonly allocated: ReadonlyMap<string, string>;
  readonly leaked: readonly string[];
}

const isLate = ({ ms }: Search): boolean => ms > LIMIT_MS;
const playersOf = (searches: readonly Search[]): number => searches.reduce((sum, { players }) => sum + players, 0);

export function summarize(day: Day, report: (line: string) => void): Figure[] {
  return [...day.phases, undefined].flatMap((only) => {
    const isIn = (phase: string | undefined): boolean => only === undefined || phase === only;
    const searches = day.searches.filter(({ phase }) => isIn(phase));
    const withRoom = searches.filter(({ hadRoom }) => hadRoom);
    const matches = day.matches.filter(({ phase }) => isIn(phase));
    const ended = (how: Ending): number => matches.filter(({ ending }) => ending === how).length;
    const finished = matches.filter(({ ending }) => ending === "over");
    const notFound = finished.filter(({ server, found }) => found !== server).length;
    const leaked = day.leaked.filter((name) => isIn(day.allocated.get(name))).length;
    const share = (among: readonly Search[], holds: (search: Search) => boolean): string =>
      `${((100 * playersOf(among.filter(holds))) / playersOf(among)).toFixed(1)}%`;
    const times = searches.flatMap(({ ms, players }) => Array<number>(players).fill(ms)).sort((a, b) => a - b);
    const seconds = (quantile: number): string =>
      ((times[Math.ceil(quantile * times.length) - 1] ?? 0) / 1000).toFixed(2);
    report(
      `${only ?? "overall"}: ${share(searches, (each) => !isLate(each))} of ${playersOf(searches)} players within 5 s, ` +
        `${share(withRoom, (each) => !isLate(each))} of the ${playersOf(withRoom)} with room; ` +
        `${share(searches, ({ ms }) => Number.isFinite(ms))} at all, ${share(searches, ({ isNearest }) => isNearest)} in the nearest region; ` +
        `p50 ${seconds(0.5)} s, p99 ${seconds(0.99)} s; of ${matches.length} matches, ${ended("cut")} cut, ` +
        `${ended("crash")} crashed, ${ended("dark")} dark, ${notFound} not found; ${leaked} servers leaked`,
    );
    if (only) for (const line of describeLate(searches)) report(`  ${line}`);

    const figure = (
      name: string,
      value: number,
      unit: Figure["unit"],
      against: number,
      target: number | null,
    ): Figure => ({
      name: ["game-day", only ?? [], name].flat().join("-"),
      ...{ value, unit, against, target },
    });
    const late = (name: string, among: readonly Search[], target: number | null): Figure =>
      figure(name, playersOf(among.filter(isLate)), "players", playersOf(among), target);
    const servers = [...day.allocated.values()].filter(isIn).length;
    const main = [
      late("late", searches, null),
      figure("cut", ended("cut"), "matches", matches.length, 0),
      figure("leaked", leaked, "servers", servers, 0),
    ];
    if (only) return main;
    return [
      late("late-with-room", withRoom, MAX_LATE_SHARE),
      ...main,
      figure("crashed", ended("crash"), "matches", matches.length, null),
      figure("dark", ended("dark"), "matches", matches.length, null),
      figure("not-found", notFound, "matches", finished.length, null),
    ];
  });
}

/** The late searches of one phase, grouped by what went wrong. */
function describeLate(searches: readonly Search[]): readonly string[] {
  const since = (search: Search | undefined) =>
    (((search?.startedAt ?? 0) - (searches[0]?.startedAt ?? 0)) / 1000).toFixed(1);
  return [
    ...Map.groupBy(searches.filter(isLate), ({ problems }) => problems.join("; ").replaceAll(/\d{2,}/g, "N") || "slow"),
  ].map(
    ([problem, all]) =>
      `${all.length} parties from ${since(all[0])} to ${since(all.at(-1))} s took up to ` +
      `${(Math.max(...all.map(({ ms }) => ms)) / 1000).toFixed(1)} s: ${problem}`,
  );
}
