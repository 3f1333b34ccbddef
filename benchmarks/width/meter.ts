/** Measures one row. */
import type { Row } from "./row.ts";
import type { Stage } from "./stage.ts";
import { settle, totalUsage, watchUsage } from "./usage.ts";

export const TIMES = ["elapsed", "caller CPU", "control plane CPU", "node agent CPU"] as const;
export const MEMORIES = ["caller memory", "control plane memory", "node agent memory"] as const;
export type Measure = (typeof TIMES | typeof MEMORIES)[number];

/** In ms and MB. It is 0 for a process that has ended. */
export type Cost = Readonly<Record<Measure, number>>;

export const least = (a: Cost, b: Cost): Cost =>
  Object.fromEntries([...TIMES, ...MEMORIES].map((name) => [name, Math.min(a[name], b[name])])) as Cost;

/** The cluster's processes count until they are idle again, so the work that a row causes is not left to the next. */
export async function measure(stage: Stage, row: Row): Promise<Cost> {
  // Its watches would add to the control plane's time.
  if (!/^(page|chromium) /.test(row.name)) await stage.dashboard.stop();
  if (row.before) {
    await row.before(stage);
    await settle(stage.pids);
  }
  const watches = new Map(stage.pids.map((pid) => [pid, watchUsage(pid)]));
  const started = performance.now();
  const caller = await row.run(stage);
  await row.effect?.(stage);
  const elapsed = performance.now() - started;
  await settle(stage.pids);
  const [controlPlane, agent] = stage.pids.map((pid) => watches.get(pid)?.() ?? totalUsage(pid));
  return {
    elapsed,
    "caller CPU": caller.cpuMs,
    "control plane CPU": controlPlane?.cpuMs ?? 0,
    "node agent CPU": agent?.cpuMs ?? 0,
    "caller memory": caller.peakMb,
    "control plane memory": controlPlane?.peakMb ?? 0,
    "node agent memory": agent?.peakMb ?? 0,
  };
}
