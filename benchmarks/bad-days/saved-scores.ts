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
  readonly time: string;
  readonly cores: number;
  readonly score: Score;
}

/** Covers what happens on a day, and leaves out what only concerns Stadion. */
const digestOf = ({ target: _, maxPods: __, withoutSafeguards: ___, ...day }: Day): string =>
  hash("sha256", JSON.stringify(day)).slice(0, 12);

export class SavedScores {
  readonly #file: string;
  readonly #days: Record<string, Entry>;

  /** The file need not exist. */
  constructor(file: string) {
    this.#file = file;
    this.#days = existsSync(file) ? JSON.parse(readFileSync(file, "utf8"))?.days : {};
    if (!this.#days) throw new Error(`${file} is not a saved result of this benchmark: it has no field "days"`);
  }

  /** Undefined if the day was not saved, or has changed since. */
  of(day: Day): Score | undefined {
    const entry = this.#days[day.name];
    return entry?.digest === digestOf(day) ? entry.score : undefined;
  }

  /** Writes the file. Invalid results are left out. */
  add(results: readonly Result[]): void {
    const run = { time: new Date().toISOString(), cores: availableParallelism() };
    for (const { day, score, isValid } of results)
      if (isValid) this.#days[day.name] = { digest: digestOf(day), ...run, score };
    writeFileSync(this.#file, `${JSON.stringify({ days: this.#days }, null, 2)}\n`);
  }
}
