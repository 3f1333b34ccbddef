/** Finds a trace's separator, header, columns and unit from the head of the file. */
import type { Options } from "csv-parse";
import { parse } from "csv-parse/sync";
import { mayBeCapacity, namesOtherQuantity, unitOfName } from "./column-names.ts";
import { isMissing, isNumber, splitRate } from "./numbers.ts";
import { excerpt, listed, MAX_LINE_LENGTH, TraceError, type TraceOptions, UNITS, type Unit } from "./options.ts";
import { isClock, parseTime } from "./times.ts";

export interface Row {
  readonly line: number;
  readonly cells: readonly string[];
}

/** Columns are counted from 0. */
export interface Layout {
  readonly delimiter: string;
  /** 0 if there is no header. */
  readonly headerLine: number;
  /** One for each column. A column without a name is called `column N`. */
  readonly names: readonly string[];
  readonly timeColumn: number;
  /** The time of day, if it is separate from the date. */
  readonly clockColumn: number | undefined;
  /** Whether the times have the form YYYYMMDDHH. */
  readonly hasHourStamps: boolean;
  /** Their sum is the demand. */
  readonly valueColumns: readonly number[];
  /** A text column that may tell several series apart. */
  readonly labelColumn: number | undefined;
  /** Other columns that hold numbers. */
  readonly otherColumns: readonly number[];
  readonly unit: Unit;
}

/** The comma is last, because it also occurs inside dates and numbers. */
const DELIMITERS = ["\t", ";", "|", ","];
export const MAX_HEAD_ROWS = 300;
const TIME_NAME = /time|date|datum|zeit|fecha|heure|^(day|ts|t|when|period|data|hora)$|日|時|时/i;

/** Parser options that yield each record as a `Row`. */
export const csvOptions = (delimiter: string): Options =>
  ({
    delimiter,
    record_delimiter: "\n",
    ltrim: true,
    relax_quotes: true,
    relax_column_count: true,
    skip_empty_lines: true,
    max_record_size: 4 * MAX_LINE_LENGTH,
    on_record: (cells: string[], { lines }: { lines: number }): Row => ({ line: lines, cells: cells.map(normalized) }),
  }) as unknown as Options;

/** NFKC turns no-break spaces and full-width digits into plain ones. The parser keeps quotes that a space follows. */
const normalized = (cell: string): string =>
  (/^[ -~]*$/.test(cell) ? cell : cell.normalize("NFKC")).trim().replace(/^"([^"]*)"$/, "$1");

/** Throws `TraceError` if the head has no table, or if a choice needs a flag. */
export function findLayout(head: string, options: TraceOptions): Layout {
  if (head.trim() === "") throw new TraceError("the file is empty");
  const declared = /^"?sep=(.)/i.exec(head)?.[1];
  const tables = (declared ? [declared] : DELIMITERS).map((delimiter) => tableOf(head, delimiter, options));
  const table = tables.reduce((best, each) => (each.score > best.score ? each : best));
  if (table.score === 0) throw noTable(head, tables);

  const { delimiter, header, data } = table;
  const names = (header ?? data[0]!).cells.map((_, at) => header?.cells[at] || `column ${at + 1}`);
  const columns = new Columns(names, data, header?.line);
  const timeColumn = columns.time(options.timeColumn, table.timeColumns);
  const hasClock = data.some(({ cells }) => /:/.test(cells[timeColumn] ?? ""));
  const clockColumn = hasClock ? undefined : columns.clock(timeColumn);
  const rest = [...names.keys()].filter((at) => ![timeColumn, clockColumn, ...table.timeColumns].includes(at));
  const numeric = rest.filter((at) => columns.cells(at).some(isNumber));
  // SteamDB leaves the players empty until a game's release.
  const empty = rest.filter((at) => columns.cells(at).length === 0 && unitOfName(names[at]!));
  const valueColumns = columns.values(
    options,
    [...numeric, ...empty].toSorted((a, b) => a - b),
    rest,
  );
  const clash = valueColumns.find((at) => at === timeColumn || at === clockColumn);
  if (clash !== undefined)
    throw new TraceError(`--column ${excerpt(names[clash]!)} is the time column: choose the column of counts`);
  const others = rest.filter((at) => !valueColumns.includes(at));
  const labelColumn = others.find((at) => !numeric.includes(at) && columns.cells(at).length > 0);
  const label = options.series ?? (labelColumn === undefined ? "" : columns.cells(labelColumn)[0]!);
  return {
    ...{ delimiter, headerLine: header?.line ?? 0, names, timeColumn, clockColumn, valueColumns, labelColumn },
    hasHourStamps: columns.hasHourStamps(timeColumn),
    otherColumns: others.filter((at) => numeric.includes(at)),
    unit: options.unit ?? columns.unit(valueColumns, label),
  };
}

interface Table {
  readonly delimiter: string;
  readonly rows: readonly Row[];
  readonly header?: Row;
  readonly data: readonly Row[];
  readonly timeColumns: readonly number[];
  /** How well the delimiter fits. 0 if it yields no row with a time and another cell. */
  readonly score: number;
}

function tableOf(head: string, delimiter: string, options: TraceOptions): Table {
  const settings = { ...csvOptions(delimiter), to: MAX_HEAD_ROWS, skip_records_with_error: true };
  const rows = (parse(head, settings) as unknown as Row[]).filter(({ cells }) => !/^sep=/i.test(cells[0] ?? ""));
  const isTimeName = (cell: string, at: number): boolean =>
    (TIME_NAME.test(cell) && !unitOfName(cell)) || matches(options.timeColumn, cell, at);
  const named = new Set(rows.flatMap(({ cells }) => [...cells.keys()].filter((at) => isTimeName(cells[at]!, at))));
  const syntax = (at: number) => ({ serials: named.has(at), anyOrder: true });
  const dated = rows
    .map((row) => ({ row, times: [...row.cells.keys()].filter((at) => parseTime(row.cells[at]!, syntax(at))) }))
    .filter(({ row, times }) => times.length > 0 && row.cells.length > 1);
  const counted = dated.filter(({ row, times }) => row.cells.some((cell, at) => at !== times[0] && isNumber(cell)));
  // A title may hold a date and a number too, but hardly in the same columns as the samples.
  const usual = counted[counted.length >> 1]?.times[0];
  const first = counted.find(({ times }) => times[0] === usual) ?? dated.at(-1);
  if (!first) return { delimiter, rows, data: [], timeColumns: [], score: 0 };

  // Title rows and a row of units may surround the header, so prefer the nearest row that names the time column.
  const above = rows.filter(
    ({ line, cells }) =>
      line < first.row.line &&
      cells.length > 1 &&
      cells.some((cell) => !isMissing(cell)) &&
      !first.times.some((at) => /^\d/.test(cells[at] ?? "") || parseTime(cells[at] ?? "")),
  );
  const header =
    above.findLast(
      ({ cells }) => cells.some(unitOfName) && first.times.some((at) => isTimeName(cells[at] ?? "", at)),
    ) ??
    above.findLast(({ cells }) => first.times.some((at) => isTimeName(cells[at] ?? "", at))) ??
    above.at(-1);
  const below = dated.filter(({ row }) => row.line > (header?.line ?? 0));
  const timeColumns = first.times.filter(
    (at) => below.filter(({ times }) => times.includes(at)).length * 2 > below.length,
  );
  return {
    ...{ delimiter, rows, header, data: below.map(({ row }) => row) },
    timeColumns: timeColumns.length > 0 ? timeColumns : first.times,
    score: counted.length + dated.length,
  };
}

function noTable(head: string, tables: readonly Table[]): TraceError {
  if (/^\s*[[{<]/.test(head)) return new TraceError("the file is JSON, XML or HTML: export the trace as CSV");
  const rows = tables.flatMap((table) => table.rows);
  const row = rows.find(({ cells }) => cells.length > 1 && cells.some(isNumber));
  if (row)
    return new TraceError(
      `no date in ${listed(row.cells.map(excerpt))}: a trace needs times such as 2024-03-01 13:00, or Unix timestamps`,
      row.line,
    );
  return new TraceError(
    `no samples: the first ${MAX_HEAD_ROWS} rows need a time and a count, separated by a comma, semicolon or tab, as in 2024-03-01 13:00,1200`,
  );
}

const matches = (wanted: string | undefined, name: string, at: number): boolean =>
  wanted !== undefined && (normalized(wanted).toLowerCase() === name.toLowerCase() || wanted === String(at + 1));

/** Chooses among a table's columns, or explains which flag does. */
class Columns {
  readonly #names: readonly string[];
  readonly #data: readonly Row[];
  readonly #line: number;

  constructor(names: readonly string[], data: readonly Row[], headerLine: number | undefined) {
    this.#names = names;
    this.#data = data;
    this.#line = headerLine ?? data[0]!.line;
  }

  /** The cells of a column that are not missing. */
  cells(at: number): readonly string[] {
    return this.#data.map(({ cells }) => cells[at] ?? "").filter((cell) => !isMissing(cell));
  }

  time(wanted: string | undefined, found: readonly number[]): number {
    if (wanted !== undefined) return this.#find("--time-column", wanted);
    const named = found.filter((at) => TIME_NAME.test(this.#names[at] ?? ""));
    const candidates = named.length > 0 ? named : found;
    if (candidates.length === 1) return candidates[0]!;
    throw this.#error(`several columns hold times (${this.#list(candidates)}): choose one with --time-column`);
  }

  clock(timeColumn: number): number | undefined {
    const isHour = (cell: string, at: number): boolean => /^hours?\b/i.test(this.#names[at]!) && /^\d\d?$/.test(cell);
    return [...this.#names.keys()].find((at) => {
      const [first] = this.cells(at);
      return at !== timeColumn && first !== undefined && (isClock(first) || isHour(first, at));
    });
  }

  /** Few Unix times are also a valid date and hour. The majority decides, so that a mistyped row is reported. */
  hasHourStamps(at: number): boolean {
    const cells = this.cells(at);
    const stamps = cells.filter((cell) => /^\d{10}$/.test(cell) && parseTime(cell, { hourStamps: true }));
    return stamps.length * 2 > cells.length;
  }

  values({ column, unit }: TraceOptions, candidates: readonly number[], rest: readonly number[]): readonly number[] {
    if (column !== undefined) return [...new Set(column.map((each) => this.#find("--column", each)))];
    const all = candidates.length > 0 ? candidates : rest;
    const guess = this.#guessValue(all, unit);
    // With a unit and no other column, the user has said what it holds.
    const doubt = unit && all.length === 1 ? undefined : this.#doubt(guess, all);
    if (doubt)
      throw this.#error(
        `${excerpt(this.#names[guess]!)} ${doubt}, so it may not be the demand: choose a column (${this.#list(all)}) with --column`,
      );
    return [guess];
  }

  #doubt(at: number, all: readonly number[]): string | undefined {
    const name = this.#names[at]!;
    const varies = (each: number): boolean => new Set(this.cells(each)).size > 1;
    if (namesOtherQuantity(name)) return "names another quantity";
    if (mayBeCapacity(name) && all.length > 1) return "may be a capacity";
    // A trace may begin before the game's launch.
    const isConstant = !varies(at) && this.cells(at).length > 2 && Number(this.cells(at)[0]) !== 0;
    return isConstant && (mayBeCapacity(name) || all.some(varies)) ? "never changes" : undefined;
  }

  #guessValue(all: readonly number[], unit: Unit | undefined): number {
    if (all.length === 0) throw this.#error("there is no column of counts beside the time");
    if (all.length === 1) return all[0]!;
    const named = all.filter((at) => {
      if (unit === "servers") return /servers|allocated/i.test(this.#names[at]!);
      const stated = unitOfName(this.#names[at]!);
      return stated !== undefined && (unit === undefined || (stated === "players") === (unit === "players"));
    });
    // SteamDB adds an average and a trend to the column of players.
    const isPlain = (name: string): boolean =>
      !/^average |trend$/i.test(name) && !namesOtherQuantity(name) && !mayBeCapacity(name);
    const plain = named.filter((at) => isPlain(this.#names[at]!));
    const chosen = plain.length > 0 ? plain : named;
    if (chosen.length === 1) return chosen[0]!;
    throw this.#error(
      `several columns could be the demand (${this.#list(all)}): choose one with --column, or repeat it to add several up`,
    );
  }

  unit(columns: readonly number[], label: string): Unit {
    const units = [...new Set(columns.map((at) => this.#unitOf(at, label)))];
    if (units.length === 1) return units[0]!;
    throw this.#error(`${this.#list(columns)} cannot be added up, because they count ${units.join(" and ")}`);
  }

  #unitOf(at: number, label: string): Unit {
    const name = this.#names[at]!;
    const unit =
      splitRate(this.cells(at)[0] ?? "").unit ??
      unitOfName(name) ??
      (/^_?value$/i.test(name) ? unitOfName(label) : undefined);
    if (unit) return unit;
    throw this.#error(
      `cannot tell what ${excerpt(name)} counts: add --unit players for concurrent players, --unit servers for servers in use, --unit allocations for the requests in each interval, or a rate (${UNITS.slice(3).join(", ")})`,
    );
  }

  #find(flag: string, wanted: string): number {
    const all = [...this.#names.keys()];
    const named = all.filter((at) => matches(wanted, this.#names[at]!, -2));
    const found = named.length > 0 ? named : all.filter((at) => wanted === String(at + 1));
    if (found.length === 1) return found[0]!;
    throw this.#error(
      found.length === 0
        ? `${flag} ${excerpt(wanted)} matches no column: give a name or a number of ${this.#list(all)}`
        : `${flag} ${excerpt(wanted)} matches several columns: give a number of ${this.#list(found)}`,
    );
  }

  #list(columns: readonly number[]): string {
    return listed(columns.map((at) => `${at + 1} ${excerpt(this.#names[at] ?? "")}`));
  }

  #error(message: string): TraceError {
    return new TraceError(message, this.#line);
  }
}
