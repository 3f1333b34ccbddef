import { expect, test } from "vitest";
import { logUrlIn } from "#api/endings/log-link.ts";
import { HistoryRig } from "./testing/history-rig.ts";

async function rigWithEnds(): Promise<HistoryRig> {
  const rig = new HistoryRig();
  rig.elect();
  for (let at = 0; at < 10; at++) await rig.end(10);
  expect(rig.counts).toEqual({ ends: 100, gaps: 1 });
  return rig;
}

test("writes once a second, and not while idle", async () => {
  const rig = await rigWithEnds();
  await rig.end(0, 60);
  expect(rig.sent.writes).toBe(10);
});

test("a new leader shows a gap, even if no match ends after it", async () => {
  const rig = await rigWithEnds();
  await rig.end(5, 0);
  rig.elect();
  await rig.end(0, 2);
  expect(rig.counts).toEqual({ ends: 100, gaps: 2 });
});

test("a new leader publishes its template for log links, or that it has none", async () => {
  const rig = await rigWithEnds();
  for (const logUrl of ["https://logs.example/a", "https://logs.example/b", undefined]) {
    rig.elect(undefined, logUrl);
    await rig.end(0, 3);
    expect(logUrlIn([...rig.pages.values()])).toBe(logUrl);
  }
});

test("a relist and a deleted page each show a gap", async () => {
  const rig = await rigWithEnds();
  rig.relist();
  await rig.end(0, 2);
  expect(rig.counts).toEqual({ ends: 100, gaps: 2 });
  rig.pages.delete([...rig.pages.keys()][1] as string);
  expect(rig.counts).toEqual({ ends: 60, gaps: 3 });
});

test.each(["before", "after"] as const)("a write that fails %s it is stored changes no total", async (fails) => {
  const rig = await rigWithEnds();
  rig.fails = fails;
  await rig.end(5, 15);
  rig.fails = undefined;
  await rig.end(5, 15);
  expect(rig.counts).toEqual({ ends: 110, gaps: 1 });
});

test("ends that overflow in an outage leave a gap", async () => {
  const rig = await rigWithEnds();
  rig.fails = "before";
  await rig.end(10_006, 2);
  rig.fails = undefined;
  await rig.end(0, 15);
  expect(rig.counts).toEqual({ ends: 105, gaps: 2 });
});

test("stays near its limit under load, with one request a second, and keeps the newest ends", async () => {
  const rig = new HistoryRig();
  rig.elect(400);
  for (let at = 0; at < 300; at++) await rig.end(8);
  expect(rig.sent.writes + rig.sent.deletions).toBeLessThanOrEqual(300);
  await rig.end(0, 10);
  expect(rig.counts.ends).toBeLessThanOrEqual(400);
  expect(rig.counts.ends).toBeGreaterThan(300);
  expect(rig.counts.gaps).toBe(1);
});

test.each([0, 1])("restarts with %i ends between them push nothing out of a small history", async (between) => {
  const rig = new HistoryRig();
  rig.elect(100);
  await rig.end(5, 2);
  for (let restart = 0; restart < 90; restart++) {
    rig.elect(100);
    await rig.end(between, 3);
  }
  expect(rig.counts).toEqual({ ends: 5 + 90 * between, gaps: between ? 91 : 2 });
  expect(rig.pages.size).toBe(between ? 91 : 2);
});

test("a busy namespace does not push out the ends of a quiet one", async () => {
  const rig = new HistoryRig();
  rig.elect(400);
  await rig.end(3, 2, "quiet");
  for (let at = 0; at < 100; at++) await rig.end(20);
  const quiet = [...rig.pages.values()].filter(({ metadata }) => metadata.namespace === "quiet");
  expect(quiet.flatMap(({ spec }) => spec.ends)).toHaveLength(3);
});

test("a limit of 0 deletes the history", async () => {
  const rig = await rigWithEnds();
  rig.elect(0);
  await rig.end(0, 10);
  expect(rig.pages.size).toBe(0);
});

test("ends expire after 30 days, also while nothing ends", async () => {
  const rig = await rigWithEnds();
  await rig.end(0, 2);
  for (let hour = 0; hour < 29 * 24; hour++) await rig.clock.advance(3_600_000);
  expect(rig.counts.ends).toBe(100);
  for (let hour = 0; hour < 30; hour++) await rig.clock.advance(3_600_000);
  expect(rig.counts.ends).toBe(0);
});
