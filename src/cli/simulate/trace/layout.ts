/** Finds a trace's separator, header, columns and unit from the head of the file. */
import type { Options } from "csv-parse";
import { parse } from "csv-parse/sync";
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
  readonly valueColumn: number;
  /** A text column that may tell several series apart. */
  readonly labelColumn: number | undefined;
  /** Other columns that hold numbers. */
  readonly otherColumns: readonly number[];
  readonly unit: Unit;
}

/** The comma is last, because it also occurs inside dates and numbers. */
const DELIMITERS = ["\t", ";", "|", ","];
const MAX_HEAD_ROWS = 300;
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
  const valueColumn = columns.value(
    options,
    [...numeric, ...empty].toSorted((a, b) => a - b),
    rest,
  );
  if (valueColumn === timeColumn || valueColumn === clockColumn)
    throw new TraceError(`--column ${excerpt(names[valueColumn]!)} is the time column: choose the column of counts`);
  const labelColumn = rest.find((at) => at !== valueColumn && !numeric.includes(at) && columns.cells(at).length > 0);
  const label = options.series ?? (labelColumn === undefined ? "" : columns.cells(labelColumn)[0]!);
  return {
    ...{ delimiter, headerLine: header?.line ?? 0, names, timeColumn, clockColumn, valueColumn, labelColumn },
    otherColumns: numeric.filter((at) => at !== valueColumn),
    unit: options.unit ?? columns.unit(valueColumn, label),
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

/** The unit that a column's name states. Names such as "matches" or "new players" state none. */
function unitOfName(name: string): Unit | undefined {
  const words = name
    .replace(/(?<=[a-z])(?=[A-Z])|_/g, " ")
    .toLowerCase()
    .replace(/\b[rq]p([sm])\b/, "per $1")
    .replace(/\b(?:an?|each|every) (?=second|minute|hour)/, "per ");
  // The labels of this metric, such as a fleet's name, may mention players.
  if (words.includes("gameservers count")) return undefined;
  const isPlayers = /player|\busers?\b|\bccu\b|concurrent users|spieler|joueurs|jugadores/.test(words);
  const isAllocations = /allocations?\b|requests/.test(words);
  if (isPlayers === isAllocations || /\b(new|unique|daily active|monthly|increase|delta)\b/.test(words))
    return undefined;
  const per = /(?:\/ ?|\bper )(\w+)/.exec(words)?.[1] ?? (/\bi?rate\(/.test(words) ? "s" : undefined);
  if (isPlayers) return per === undefined ? "players" : undefined;
  // Allocations that exist at one time are servers in use, not requests.
  if (/\b(active|current|concurrent|running)\b/.test(words)) return undefined;
  // A query can scale a rate, and a Prometheus counter is a running total.
  if (/\*|\) ?\//.test(words)) return undefined;
  if (per === undefined) return /\brate\b/.test(words) || /_(total|count)\b/.test(name) ? undefined : "allocations";
  if (/^(s|sec|second)$/.test(per)) return "allocations-per-second";
  if (/^(m|min|minute)$/.test(per)) return "allocations-per-minute";
  return /^(h|hr|hour)$/.test(per) ? "allocations-per-hour" : undefined;
}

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

  value({ column, unit }: TraceOptions, candidates: readonly number[], rest: readonly number[]): number {
    if (column !== undefined) return this.#find("--column", column);
    const all = candidates.length > 0 ? candidates : rest;
    if (all.length === 0) throw this.#error("there is no column of counts beside the time");
    if (all.length === 1) return all[0]!;
    const named = all.filter((at) => {
      if (unit === "servers") return /servers|allocated/i.test(this.#names[at]!);
      const stated = unitOfName(this.#names[at]!);
      return stated !== undefined && (unit === undefined || (stated === "players") === (unit === "players"));
    });
    // SteamDB adds these to the column of players.
    const plain = named.filter((at) => !/^average |trend$/i.test(this.#names[at]!));
    const chosen = plain.length > 0 ? plain : named;
    if (chosen.length === 1) return chosen[0]!;
    throw this.#error(`several columns could be the demand (${this.#list(all)}): choose one with --column`);
  }

  unit(at: number, label: string): Unit {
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
