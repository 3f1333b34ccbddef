/** @module-tag extra */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, describe, expect, test } from "vitest";
import { openTrace } from "./trace.ts";

const folder = mkdtempSync(join(tmpdir(), "stadion-trace-test-"));
afterAll(() => rmSync(folder, { recursive: true }));

async function read(content: string | Buffer, options = {}) {
  const file = join(folder, "trace.csv");
  writeFileSync(file, content);
  using trace = await openTrace(file, options, new AbortController().signal);
  const points = [...trace.points()].map((point) =>
    point === "gap" ? point : [(point.time - START) / 3_600_000, point.value],
  );
  return { ...trace.summary, warnings: trace.warnings, volume: trace.volume, points };
}

const START = Date.UTC(2024, 2, 14);
const [A, B, C] = ["2024-03-14 00:00", "2024-03-14 01:00", "2024-03-14 02:00"];
const PLAIN = `Time,Players\n${A},1200\n${B},1350.5\n${C},900\n`;
const POINTS = [
  [0, 1200],
  [1, 1350.5],
  [2, 900],
];

/** A trace with a row at each of the hours after `START`. */
const atHours = (name: string, hours: number[], value = (_hour: number): number | string => 100) =>
  [`Time,${name}`, ...hours.map((hour) => `${START + Math.round(hour * 3_600_000)},${value(hour)}`)].join("\n");
const range = (length: number, first = 0, step = 1) => Array.from({ length }, (_, at) => first + at * step);

describe("exports", () => {
  const utf16 = Buffer.from(`\ufeff${PLAIN.replaceAll(",", "\t").replaceAll("\n", "\r\n")}`, "utf16le");
  test.each([
    ["a plain file", PLAIN],
    ["Grafana for Excel", `\ufeffsep=,\r\n"Time","Players"\r\n${A},1.20 K\r\n${B},1.3505 K\r\n${C},900`],
    ["Grafana without formatting", `"Time","sum(players)"\n${START},1200\n${START + 36e5},1350.5\n${START + 72e5},900`],
    ["Grafana with series as rows", `sep=;\nSeries;Time;Value\nccu;${A}Z;1200\nccu;${B}Z;1350.5\nccu;${C}Z;900\n`],
    [
      "SteamDB",
      `"DateTime","Players","Average Players","Twitch Viewers"\n"2024-03-13 00:00:00",,,7\n"${A}:00",1200,,5\n"${B}:00",1350.5,1000,\n"${C}:00",900,,\n`,
    ],
    ["older SteamDB", `DateTime;Users;Users Trend;Flags\n${A};1200;1;\n${B};1350.5;2;Free Weekend\n${C};900;3;\n`],
    ["UTF-16 with tabs", utf16],
    ["big-endian UTF-16", Buffer.from(utf16).swap16()],
    ["empty cells between tabs", `Time\tNote\tPlayers\n${A}\t\t1200\n${B}\tx\t1350.5\n${C}\t\t900\n`],
    ["Windows-1252", Buffer.from(`Heure;Joueurs\n${A};1\xa0200\n${B};1\xa0350,5\n${C};900\n`, "latin1")],
    [
      "a German spreadsheet",
      "Spielerzahlen;;\r;;\rDatum;Uhrzeit;Spieler\r14.03.2024;00:00;1.200\r14.03.2024;01:00;1.350,5\r14.03.2024;02:00;900\rSumme;;3.450,5\r",
    ],
    ["quoted thousands", `Time, Players\n${A}, "1,200"\n${B}, "1,350.5" \n${C}, 900\n`],
    [
      "titles, units and totals",
      `Exported,${C}\nRows,3\n\nTime,Players\nUTC,count\n${PLAIN.slice(13)},3450.5\n95th percentile,1350.5\n`,
    ],
    ["a title with a date and a number", `Exported,${C},3\nTime,Players,\n${PLAIN.slice(13)}`],
    ["a title with an open quote", `"Launch" week, 5" screens\n${PLAIN}`],
    ["an hour column", "Date,Hour,Players\n2024-03-14,0,1200\n2024-03-14,1,1350.5\n2024-03-14,2,900\n"],
    ["a numeric date and a time", "Date,Time,Players\n45365,0:00,1200\n45365,1:00,1350.5\n45365,2:00,900\n"],
    ["a date that is written once", "Date,Time,Players\n2024-03-14,0:00,1200\n,1:00,1350.5\n,2:00,900\n"],
    ["an unnamed index", `,time,players\n0,${A},1200\n1,${B},1350.5\n2,${C},900\n`],
    ["newest first", `Players,Time\n900,${C}\n1350.5,${B}\n1200,${A}\n`],
    ["two overlapping exports", `Time,Players\n${A},1200\n${B},1350.5\nTime,Players\n${B},1350.5\n${C},900\n`],
  ])("reads %s", { tags: "main" }, async (_, content) => {
    expect(await read(content)).toMatchObject({ unit: "players", points: POINTS });
  });

  test("summarizes the columns, date order, time range and skipped rows", { tags: "main" }, async () => {
    const content = "Date,Players,Viewers\n3/1/2024,5,1\n3/7/2024,,1\n3/13/2024,7,1\nTotal,12,3";
    expect(await read(content)).toMatchObject({
      ...{ column: "Players", timeColumn: "Date", ignoredColumns: ["Viewers"], dateOrder: "mdy", timeZone: "UTC" },
      ...{ start: "2024-03-01T00:00:00.000Z", end: "2024-03-13T00:00:00.000Z", samples: 2, min: 5, max: 7 },
      ...{ missingValues: 1, skippedRows: 1 },
    });
  });

  test("reads a newest-first file that is too long to keep in memory", async () => {
    const hours = range(35_000);
    const { points } = await read(atHours("Players", hours.toReversed(), (hour) => hour));
    expect(points.join()).toBe(hours.map((hour) => [hour, hour]).join());
  });
});

describe("ambiguous files", () => {
  test.each([
    [
      "Time,Players\n01/03/2024,1\n02/03/2024,2",
      'line 2: "01/03/2024" is ambiguous: add --date-order dmy for 1 March 2024, or --date-order mdy for 3 January 2024',
      [{ dateOrder: "mdy" }, { start: "2024-01-03T00:00:00.000Z" }],
    ],
    [
      `Time;Players\n${A};9\n${B};1,234`,
      'line 3: "1,234" is ambiguous: add --decimal point for 1234, or --decimal comma for 1.234',
      [{ decimal: "point" }, { max: 1234 }],
    ],
    [`Time;Players\n${A};9\n${B};1.234`, /line 3: .*--decimal/, [{ decimal: "comma" }, { max: 1234 }]],
    [
      `Time,EU players,US players\n${A},1,2\n${B},3,4`,
      /line 1: .*2 "EU players", 3 "US players".*--column/,
      [{ column: ["us PLAYERS"] }, { max: 4 }],
    ],
    [`Time,Players,Allocations\n${A},1,2\n${B},3,4`, /--column/, [{ unit: "allocations" }, { column: "Allocations" }]],
    [`Time,Value\n${A},1\n${B},2`, /line 1: .*"Value".*--unit players/, [{ unit: "players" }, { max: 2 }]],
    [`Time,allocations_total\n${A},1\n${B},2`, /--unit/, [{ unit: "allocations" }, { max: 2 }]],
    [`Time,Active allocations\n${A},1\n${B},2`, /--unit/, [{ unit: "players" }, { max: 2 }]],
    [
      `Time,Players\n${A} (PDT),1\n${B} (PDT),2`,
      /line 2: PDT .*--time-zone/,
      [{ timeZone: "America/Los_Angeles" }, { start: "2024-03-14T07:00:00.000Z" }],
    ],
    [`${A},1\n${B},2`, /line 1: .*"column 2".*--unit/, [{ unit: "players", column: ["2"] }, { samples: 2 }]],
    [
      `Start,End,Players\n${A},${B},1\n${B},${C},2`,
      /line 1: .*--time-column/,
      [{ timeColumn: "End" }, { start: "2024-03-14T01:00:00.000Z" }],
    ],
    [
      `Series;Time;Players\neu;${A};1\neu;${B};2\nus;${A};3\nus;${B};4`,
      /line 4: .*"eu", "us".*--series/,
      [{ series: "us" }, { min: 3, samples: 2 }],
    ],
    [
      `Time,Players\n${A} CST,1\n${B} CST,2`,
      /line 2: CST .*--time-zone/,
      [{ timeZone: "Asia/Shanghai" }, { start: "2024-03-13T16:00:00.000Z" }],
    ],
  ])("refuses %j unless an option resolves the ambiguity", async (content, message, [options, expected]) => {
    await expect(read(content)).rejects.toThrow(message);
    expect(await read(content, options)).toMatchObject(expected!);
  });

  test("warns about series that are sampled at different times", { tags: "main" }, async () => {
    const labelled = (label: (hour: number) => string) =>
      atHours("Region,Players", range(20), (hour) => `${label(hour)},5`);
    const content = labelled((hour) => (hour % 2 ? "us" : "eu"));
    expect((await read(content)).warnings).toEqual([expect.stringMatching(/"eu", "us".*--series/)]);
    expect(await read(content, { series: "us" })).toMatchObject({ samples: 10, warnings: [] });
    expect((await read(labelled((hour) => (hour % 2 ? `note ${hour}` : "")))).warnings).toEqual([]);
  });

  test.each(["Players (thousands)", "CCU [k]", "Players ('000)"])(
    "warns that %s is not scaled",
    { tags: "main" },
    async (name) => {
      expect((await read(atHours(name, [0, 1]))).warnings).toEqual([expect.stringContaining("read as written")]);
    },
  );

  test("takes the order of day and month from any row, however late", async () => {
    const rows = range(13, 1).flatMap((day) => range(24).map((hour) => `${day}/3/2024 ${hour}:00,5`));
    expect(await read(`Time,Players\n${rows.join("\n")}`)).toMatchObject({ dateOrder: "dmy", gaps: 0, samples: 312 });
  });

  test.each([false, true])(
    "requires --time-zone when daylight saving time ends within the trace (newest first: %s)",
    async (reversed) => {
      const rows = ["01:30", "02:00", "02:30", "02:00", "02:30", "03:00"].map((time, at) => `2024-10-27 ${time},${at}`);
      const content = `Time,Players\n${(reversed ? rows.toReversed() : rows).join("\n")}`;
      await expect(read(content)).rejects.toThrow(/daylight saving.*--time-zone/);
      const trace = await read(content, { timeZone: "Europe/Berlin" });
      expect(trace).toMatchObject({ start: "2024-10-26T23:30:00.000Z", minStepSeconds: 1800, maxStepSeconds: 1800 });
      expect(trace.points.map(([, value]) => value)).toEqual([0, 1, 2, 3, 4, 5]);
    },
  );
});

describe("what the other rows show", () => {
  const table = (header: string, rows: string[]) => [header, ...rows].join("\n");
  const twoDays = (stamp: (day: number, hour: number) => string) =>
    [14, 15].flatMap((day) => range(24).map((hour) => `${stamp(day, hour)},5`));
  const stamps = twoDays((day, hour) => `202403${day}${String(hour).padStart(2, "0")}`);

  test("ten digits are a date and an hour if the rows are, and otherwise Unix seconds", async () => {
    const { points } = await read(table("Date + hour,Active users", stamps));
    expect(points).toEqual(range(48).map((hour) => [hour, 5]));
    await expect(read(table("Time,Players", stamps.with(3, "2024031499,5")))).rejects.toThrow(
      'line 5: "2024031499" is not a valid time',
    );
    const seconds = range(400, 2024031400, 60).map((time) => `${time},5`);
    expect(await read(table("Time,Players", seconds))).toMatchObject({ minStepSeconds: 60, maxStepSeconds: 60 });
  });

  test("times that are years away get a warning", async () => {
    const { warnings } = await read("Time,Players\n3903140000,5\n3903140100,6");
    expect(warnings).toEqual([expect.stringContaining("begins on 2093-")]);
  });

  test.each([
    ["mdy", (day: number, hour: number) => `3/${day - 11}/2024 ${hour}:00`],
    ["dmy", (day: number, hour: number) => `${day - 11}/3/2024 ${hour}:00`],
    ["ymd", (day: number, hour: number) => `24-03-0${day - 11} ${hour}:00`],
  ])("hourly rows settle the order %s", async (dateOrder, stamp) => {
    for (const rows of [twoDays(stamp), twoDays(stamp).toReversed()])
      expect(await read(table("Time,Players", rows))).toMatchObject({ dateOrder, start: "2024-03-03T00:00:00.000Z" });
  });

  test.each([
    "Time,Players\n3/4/2024 1:00,5\n3/4/2024 2:00,5",
    "Time,Players\n3/4/2024,5\n3/4/2024,5\n3/5/2024,5",
    `Time;Players\n${A};1,500\n${B};1,722`,
    `Time;Players\n${A};0\n${B};1,722\n${C};2`,
  ])("nothing settles %j", async (content) => {
    await expect(read(content)).rejects.toThrow("is ambiguous");
  });

  test.each([",", "."])("counts below a thousand show that %j groups digits", async (mark) => {
    expect(await read(`Time;Players\n${A};1${mark}184\n${B};985\n${C};900`)).toMatchObject({ min: 900, max: 1184 });
  });

  test.each([
    ["2024-03-14 00:00 PDT", "America/Chicago", "America/Los_Angeles"],
    // Denver has PDT's offset only in winter.
    ["2024-03-14 00:00 PDT", "America/Denver", "America/Los_Angeles"],
    ["2024-07-01 00:00 CDT", "America/New_York", "America/Chicago"],
    ["2024-07-01 00:00 CEST", "UTC", "Europe/Berlin"],
    ["2024-07-01 00:00 JST", undefined, "Asia/Tokyo"],
  ])("%s contradicts --time-zone %s", async (time, timeZone, advice) => {
    const content = `Time,Players\n${time},1\n${time.replace("00:00", "01:00")},2`;
    await expect(read(content, { timeZone })).rejects.toThrow(new RegExp(`line 2: .* such as ${advice}$`));
    expect(await read(content, { timeZone: advice })).toMatchObject({ warnings: [] });
  });

  test.each([
    ["America/Vancouver", "2024-03-10 01:00 PST", "2024-03-10 03:00 PDT", []],
    ["America/Los_Angeles", "2024-07-01 01:00 PST", "2024-07-01 02:00 PST", []],
    ["America/Havana", "2024-07-01 01:00 CDT", "2024-07-01 02:00 CDT", []],
    ["America/Phoenix", "2024-07-01 01:00 MST", "2024-07-01 02:00 MST", []],
    ["Asia/Karachi", "2024-07-01 01:00 PKT", "2024-07-01 02:00 PKT", [expect.stringContaining("PKT")]],
  ])("%s fits %s", async (timeZone, first, second, warnings) => {
    expect(await read(`Time,Players\n${first},1\n${second},2`, { timeZone })).toMatchObject({ hours: 1, warnings });
  });

  test.each(["max_players", "maxPlayers", "player_limit", "players_in_queue", "avg_player_ping", "failed_allocations"])(
    "%s is read as the demand only on request",
    async (name) => {
      const beside = (other: string) => atHours(`${other},${name}`, range(3), (hour) => `${hour},${hour + 50}`);
      await expect(read(beside("online"))).rejects.toThrow(/may not be the demand.*--column/);
      expect(await read(beside("online"), { column: [name] })).toMatchObject({ max: 52 });
      expect(await read(beside("players"))).toMatchObject({ column: "players" });
    },
  );

  test("a guess that never changes is refused, and a peak or a query is not", async () => {
    await expect(read(atHours("max_players", range(3)))).rejects.toThrow("never changes");
    await expect(read(atHours("online,Players", range(3), (hour) => `${hour},9`))).rejects.toThrow("never changes");
    expect(await read(atHours("max_players", range(3), (hour) => hour))).toMatchObject({ max: 2 });
    const query = 'max(players{fleet="free-for-all"})';
    expect(await read(atHours(`Viewers,${query}`, range(3), (hour) => `1,${hour}`))).toMatchObject({ column: query });
  });

  test("a histogram's count is a number of requests, and its sum is not", async () => {
    const query = (part: string) =>
      atHours(`sum by (level) (rate(agones_gameserver_allocations_duration_seconds_${part}[5m]))`, range(3));
    expect(await read(query("count"))).toMatchObject({ unit: "allocations-per-second" });
    await expect(read(query("sum"))).rejects.toThrow("names another quantity");
  });

  test("a trace may begin with no players", async () => {
    const content = atHours("Row,Players", range(400), (hour) => `${hour},${Math.max(0, hour - 350)}`);
    expect(await read(content)).toMatchObject({ column: "Players", max: 49 });
  });

  test("several columns are added up, and a row that lacks one is missing", async () => {
    const content = `Time,EU players,US players,Requests\n${A},1,2,1\n${B},3,,1\n${C},5,6,1`;
    expect(await read(content, { column: ["2", "US players", "3"] })).toMatchObject({
      ...{ column: "EU players + US players", ignoredColumns: ["Requests"], missingValues: 1, min: 3, max: 11 },
    });
    await expect(read(content, { column: ["2", "4"] })).rejects.toThrow("they count players and allocations");
  });
});

describe("invalid files", () => {
  test.each([
    ["", "the file is empty"],
    [gzipSync(PLAIN), "compressed"],
    ["PK\x03\x04\0\0", "save the sheet as CSV"],
    ['{"data":[1,2]}', "JSON"],
    ["seconds,players\n0,5\n60,7", 'line 2: no date in "0", "5"'],
    [`Time,Players\n${A},5`, 'at least 2 samples, but "Players" has 1'],
    [`Time,Players\n${A},5\n${A}:00.002,5`, "less than a second"],
    [`${PLAIN}2024-03-32 00:00,5`, 'line 5: "2024-03-32 00:00" is not a valid time'],
    [PLAIN.replace(A, "2024-02-30 00:00"), 'line 2: "2024-02-30 00:00" is not a valid time'],
    [PLAIN.replace(B, `${B}[Europe/Berlin]`), 'line 3: "2024-03-14 01:00[Europe/Berlin]" is not a valid time'],
    [PLAIN.replace(B, "noon"), 'line 3: "noon" is not a valid time'],
    [PLAIN.replace("900", "#DIV/0!"), 'line 4: "#DIV/0!" is not a number'],
    [PLAIN.replace("900", "\x1b[2J9"), 'line 4: "\\x1b[2J9" is not a number'],
    [PLAIN.replace("900", "-1"), "line 4: a count must be from 0 to 100000000, not -1"],
    [PLAIN.replace("900", "1e999"), "line 4: a count must be"],
    [PLAIN.replace("1200", "1,200"), "line 2: the row has 3 cells, but the table has 2 columns"],
    [PLAIN.replace("900", '"9,5"'), 'line 4: "9,5" does not fit the format of "1350.5" in line 3'],
    [PLAIN.replace("900", '"900'), "line 4: a quoted cell is not closed"],
    ["Time,Players\n13/3/2024,1\n3/14/2024,1", 'line 3: "3/14/2024" does not fit the format of "13/3/2024" in line 2'],
    [`${PLAIN}2024-03-13 12:00,5`, "line 5: 2024-03-13 12:00 is out of order with line 4: sort the rows by time"],
    [`${PLAIN}2045-01-01,5`, "line 5: 2045-01-01 00:00 is more than the limit of 20 years"],
  ])("refuses %j", async (content, message) => {
    await expect(read(content)).rejects.toMatchObject({ code: "Refused", message: expect.stringContaining(message) });
  });

  test("refuses a long line and too many lines", async () => {
    await expect(read(PLAIN + ",".repeat(200_000))).rejects.toThrow("line 5: the line is longer than the limit");
    await expect(read(PLAIN + "\n".repeat(5_000_000))).rejects.toThrow("more than the limit of 5000000 lines");
  });
});

describe("gaps", () => {
  test("interpolates over two missing player samples, and treats a longer hole as a gap unless --max-gap covers it", async () => {
    const hours = [...range(6), ...range(6, 8), ...range(6, 20)];
    const trace = await read(atHours("Players", hours));
    expect(trace).toMatchObject({
      gaps: 1,
      gapHours: 7,
      hours: 18,
      warnings: [expect.stringContaining("--max-gap 7h")],
    });
    expect(trace.points.slice(11, 14)).toEqual([[13, 100], "gap", [20, 100]]);
    expect(await read(atHours("Players", hours), { maxGap: 7 * 3_600_000 })).toMatchObject({ gaps: 0, hours: 25 });
  });

  test("a short trace with irregular intervals has no gaps", async () => {
    expect(await read(atHours("Players", [0, 12, 12.1, 24]))).toMatchObject({ gaps: 0, hours: 24 });
    expect(await read(atHours("Players", [0, 6, 6.1, 6.2, 7, 12, 24]))).toMatchObject({ gaps: 0, hours: 24 });
  });

  test("volume is the player-seconds of the trace, including a rise from zero and excluding gaps", async () => {
    expect((await read(atHours("Players", [0, 2], (hour) => hour * 50))).volume).toBe(100 * 3600);
    expect((await read(atHours("Players", [...range(6), ...range(6, 20)]))).volume).toBe(100 * 10 * 3600);
  });

  test("a change from days to minutes is no gap, and the warning names where the finer part starts", async () => {
    const content = atHours("Players", [...range(8, 0, 24), ...range(8, 192), ...range(8, 200, 1 / 6)]);
    const trace = await read(content);
    expect(trace).toMatchObject({ gaps: 0, warnings: [expect.stringContaining("--from 2024-03-22T00:00:00Z")] });
    expect(await read(content, { from: "2024-03-22T00:00:00Z" })).toMatchObject({ samples: 16, warnings: [] });
    expect(await read(content, { from: "2024-03-22", to: "2024-03-22 02:00" })).toMatchObject({ samples: 3 });
  });

  test("a count of allocations covers only its own interval, also before a gap and at the end", async () => {
    const { points, hours } = await read(atHours("Allocations", [0, 1, 2, 4, 5, 6]));
    expect(points.join(" ")).toBe("0,100 1,100 2,100 3,0 gap 4,100 5,100 6,100 7,0");
    expect(hours).toBe(6);
  });

  test.each([
    ["sum(rate(allocations_total[5m]))", "2", 7200],
    ["Allocations per minute", "2", 120],
    ["RequestsPerSecond", "2", 7200],
    ["Allocations (QPS)", "2", 7200],
    ["requests_rpm", "2", 120],
    ["Requests a minute", "2", 120],
    ["Value", "2 req/s", 7200],
  ])("converts the rate in %s to counts", async (name, cell, count) => {
    expect((await read(atHours(name, [0, 1], () => cell))).points.join(" ")).toBe(`0,${count} 1,${count} 2,0`);
  });

  test("warns about zeros that look like failed measurements, and about a running total", async () => {
    const content = atHours("Players", range(5), (hour) => (hour === 2 ? 0 : 100));
    expect(await read(content)).toMatchObject({ min: 0, warnings: [expect.stringMatching(/line 4.*--ignore-zeros/)] });
    expect(await read(content, { ignoreZeros: true })).toMatchObject({ min: 100, missingValues: 1, warnings: [] });
    const total = await read(atHours("Allocations", range(20), (hour) => hour * 100));
    expect(total.warnings).toEqual([expect.stringContaining("running total")]);
  });
});
