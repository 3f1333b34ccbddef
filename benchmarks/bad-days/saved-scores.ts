/** A JSON file with the latest valid score of each day. */
import { hash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import type { Day } from "./days.ts";
import type { Score } from "./play.ts";

export interface Result {
  readonly day: Day;
  readonly score: Score;
  /** False if the control of its batch lost too many matches. */
  readonly isValid: boolean;
}

interface Entry {
  /** From `digestOf`. */
  readonly digest: string;
  /** Left out in virtual time, where a score does not depend on the machine. */
  readonly time?: string;
  readonly cores?: number;
  readonly score: Score;
}

/** Covers what happens on a day, and leaves out what only concerns Stadion. */
const digestOf = ({ target: _, maxPods: __, withoutSafeguards: ___, ...day }: Day): string =>
  hash("sha256", JSON.stringify(day)).slice(0, 12);

export class SavedScores {
  readonly #file: string;
  readonly #isVirtual: boolean;
  readonly #days: Record<string, Entry>;

  /** The file need not exist. It holds scores from either real or virtual time. */
  constructor(file: string, { isVirtual = false } = {}) {
    const saved = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : { virtual: isVirtual, days: {} };
    this.#file = file;
    this.#isVirtual = isVirtual;
    this.#days = saved?.days;
    if (!this.#days) throw new Error(`${file} is not a saved result of this benchmark: it has no field "days"`);
    if (Boolean(saved.virtual) !== isVirtual)
      throw new Error(
        `${file} has days that were played ${isVirtual ? "without" : "with"} --virtual: use another file`,
      );
  }

  /** Undefined if the day was not saved, or has changed since. */
  of(day: Day): Score | undefined {
    const entry = this.#days[day.name];
    return entry?.digest === digestOf(day) ? entry.score : undefined;
  }

  /** Writes the file. Invalid results are left out. */
  add(results: readonly Result[]): void {
    const run = this.#isVirtual ? {} : { time: new Date().toISOString(), cores: availableParallelism() };
    for (const { day, score, isValid } of results)
      if (isValid) this.#days[day.name] = { digest: digestOf(day), ...run, score };
    writeFileSync(this.#file, `${this.#text()}\n`);
  }

  /** Virtual time allows hundreds of days, so each gets one line. */
  #text(): string {
    if (!this.#isVirtual) return JSON.stringify({ days: this.#days }, null, 2);
    const lines = Object.entries(this.#days).map(([name, entry]) => `${JSON.stringify(name)}:${JSON.stringify(entry)}`);
    return `{"virtual":true,"days":{\n${lines.join(",\n")}\n}}`;
  }
}
