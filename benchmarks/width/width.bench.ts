/**
 * The cost of each `stadion` command, allocator call, client call and dashboard page, at ten times a usual size. Linux only.
 * `--phases` selects groups of rows, `--runs` keeps the least of several runs, and `BENCH_SCALE` scales the sizes.
 * `--profile` saves a CPU profile of each command.
 *
 * - `width-GROUP: ROW: time`: of the elapsed time and each process's CPU time, the one that grew most.
 * - `width-GROUP: ROW: memory`: of the processes' peak memory, the one that grew most.
 *
 * Baseline: the usual size. Target: 12 times that. Standard error gets the whole table, what is not timed, and the rows over the target.
 */
import { join } from "node:path";
import { messageOf } from "#runtime/describe-error.ts";
import { scaled } from "../allocation/allocator-load.ts";
import { inFolder } from "../cluster.ts";
import { type Benchmark, BenchmarkSkipped, selectPhases } from "../figure.ts";
import { untimed } from "./coverage.ts";
import { GROUPS } from "./groups.ts";
import { type Cost, least, measure } from "./meter.ts";
import { figuresOf, overTarget, type Result, tableOf } from "./results.ts";
import type { Group, Row } from "./row.ts";
import { Stage } from "./stage.ts";
import { settle } from "./usage.ts";

export const benchmark: Benchmark = async (report, options) => {
  if (process.platform !== "linux") throw new BenchmarkSkipped("needs Linux");
  const results: Result[] = [];
  const failures: string[] = [];
  const phases = selectPhases(
    GROUPS.map(({ name }) => name),
    options,
  );
  for (const group of GROUPS.filter(({ name }) => phases.includes(name))) {
    const usual = scaled(group.size);
    const costsAt = async (size: number): Promise<ReadonlyMap<Row, Cost>> => {
      const costs = new Map<Row, Cost>();
      const profiles = options.profile && join(options.profile, `${group.name}-${size}`);
      for (let run = 0; run < (options.runs ?? 1); run++) {
        report(`${group.name}: ${size} ${group.counts}`);
        for (const [row, cost] of await play(group, size, profiles)) {
          if (typeof cost !== "string") costs.set(row, least(cost, costs.get(row) ?? cost));
          else {
            failures.push(`${group.name}: ${row.name}`);
            report(`${row.name} failed: ${cost}`);
          }
        }
      }
      return costs;
    };
    const [small, large] = [await costsAt(usual), await costsAt(10 * usual)];
    const own = group.rows.flatMap((row) => {
      const [before, after] = [small.get(row), large.get(row)];
      return before && after ? { group: group.name, row: row.name, small: before, large: after } : [];
    });
    report(`${group.name}: ${usual} → ${10 * usual} ${group.counts}\n${tableOf(own)}`);
    results.push(...own);
  }
  const reasons = (await untimed()).map(({ name, reason = "NO REASON IS GIVEN" }) => `${name}: ${reason}`);
  report(["not timed:", ...reasons].join("\n  "));
  report(overTarget(results));
  if (failures.length > 0) throw new Error(["some rows failed:", ...failures].join("\n  "));
  return results.flatMap(figuresOf);
};

/** Runs a group's rows in order on a new cluster. A row that fails gets its error's message. */
const play = (group: Group, size: number, profiles?: string): Promise<ReadonlyMap<Row, Cost | string>> =>
  inFolder(async (folder) => {
    await using stage = await Stage.open(folder, size, profiles);
    await group.setUp(stage);
    await settle(stage.pids);
    const costs = new Map<Row, Cost | string>();
    for (const row of group.rows) costs.set(row, await measure(stage, row).catch(messageOf));
    return costs;
  });
