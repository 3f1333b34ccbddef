/**
 * Random schedules in processes with other time zones and languages, against a model that reads a wall clock.
 * `STADION_CASES=30 npm test -- schedule.prop` tries more cases.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { cases } from "#tests/random-cases.ts";
import type { Answers } from "./testing/schedule-child.ts";

const RUNS = cases(150);
const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const LEAD_MS = 90_000;
const WEEKDAYS = ["MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"];
const MONTHS = ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"];

const wallClock = (time: number, zone: string | undefined) =>
  Temporal.Instant.fromEpochMilliseconds(time).toZonedDateTimeISO(zone || "UTC");

/** Each is near the end of a month or year, or near a change of daylight saving time in one of the zones. */
const DAYS = ["2030-01-01", "2030-03-10", "2030-03-31", "2030-06-01", "2030-10-27", "2030-11-03", "2032-03-01"];

const question = fc
  .record({
    day: fc.constantFrom(...DAYS),
    quarter: fc.integer({ min: -200, max: 60 }),
    timezone: fc.constantFrom(undefined, "", "UTC", "Europe/Istanbul", "Europe/Oslo", "America/Los_Angeles"),
    fields: fc.subarray(["day", "month", "weekday"]),
    hours: fc.integer({ min: 1, max: 3 }),
    window: fc.option(fc.constantFrom("UTC", "+05:45", "-08:00"), { freq: 2 }),
  })
  .map(({ day, quarter, timezone, fields, hours, window }) => {
    const start = Date.parse(`${day}T00:00:00Z`) + quarter * 15 * MINUTE;
    const end = start + hours * HOUR;
    const wall = wallClock(start, timezone);
    const values = { day: wall.day, month: MONTHS[wall.month - 1], weekday: WEEKDAYS[wall.dayOfWeek - 1] };
    const date = Object.entries(values).map(([field, value]) => (fields.includes(field) ? value : "*"));
    const activePeriod = { timezone, startCron: [wall.minute, wall.hour, ...date].join(" "), duration: `${hours}h` };
    const [opens, closes] = window ? [start + MINUTE, end - MINUTE] : [0, Number.POSITIVE_INFINITY];
    const text = (time: number) => wallClock(time, window ?? "").toString({ timeZoneName: "never" });
    const between = window ? { start: text(opens), end: text(closes) } : undefined;
    // When the clocks go back, the same time of day comes twice.
    const starts = [start - HOUR, start, start + HOUR].filter((time) => wallClock(time, timezone).hour === wall.hour);
    const times = [start - LEAD_MS, start - LEAD_MS + 1, start + MINUTE, end - MINUTE, end - 1, end];
    const expected = times.map((now) => ({
      isActive: opens <= now && now <= closes && starts.some((at) => at - LEAD_MS < now && now < at + hours * HOUR),
      isValid: now <= closes,
    }));
    return { schedule: { between, activePeriod }, times, expected };
  });
const questions = await fc.sample(question, { numRuns: RUNS });

// One zone is behind UTC, and the other ahead. Persian also has other digits and another calendar.
test.each([
  { TZ: "America/Los_Angeles", locale: "tr-TR", offsetMinutes: -480 },
  { TZ: "Pacific/Chatham", locale: "fa-IR", offsetMinutes: 825 },
])("schedules do not depend on the machine's settings: $TZ, $locale", { tags: "linux" }, ({ TZ, ...settings }) => {
  const output = execFileSync(process.execPath, [join(import.meta.dirname, "testing/schedule-child.ts")], {
    env: { ...process.env, TZ, LC_ALL: `${settings.locale.replace("-", "_")}.UTF-8` },
    input: JSON.stringify(questions),
    // Vitest's own timeout cannot interrupt a search that never ends.
    timeout: 60_000,
    maxBuffer: Number.POSITIVE_INFINITY,
  });
  const { answers, ...inEffect } = JSON.parse(output.toString()) as { answers: Answers };
  expect(inEffect).toEqual(settings);
  for (const [at, { schedule, times, expected }] of questions.entries())
    expect(answers[at], JSON.stringify({ schedule, times })).toEqual(expected);
});
