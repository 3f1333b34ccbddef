/** A test program that reads schedules and times as JSON, and prints what it makes of them under its own regional settings. */
import { readFileSync } from "node:fs";
import { featureGates } from "../../agones/feature-gates.ts";
import type { SchedulePolicy } from "../policy.ts";
import { isActive } from "../schedule.ts";
import { validateSchedule } from "../validate-schedule.ts";

/** For each schedule, and each of its times. */
export type Answers = { readonly isActive: boolean; readonly isValid: boolean }[][];

const questions = JSON.parse(readFileSync(0, "utf8")) as { schedule: SchedulePolicy; times: number[] }[];
const answers: Answers = questions.map(({ schedule, times }) =>
  times.map((now) => ({
    isActive: isActive(schedule, now),
    isValid: validateSchedule(schedule, featureGates(), { now, endsBefore: new Set() }, "schedule").length === 0,
  })),
);
const { locale } = new Intl.DateTimeFormat().resolvedOptions();
console.log(JSON.stringify({ locale, offsetMinutes: -new Date("2030-01-01T00:00:00Z").getTimezoneOffset(), answers }));
