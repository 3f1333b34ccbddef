/** Counts what each rule has really judged in a batch of runs. */
import { Facts } from "../judge/facts.ts";
import { type History, select } from "../judge/history.ts";
import { casesOf, type Rule } from "../judge/judge.ts";

const percent = (part: number, whole: number): string => (whole > 0 ? `${((100 * part) / whole).toFixed(1)}%` : "-");

export class Coverage {
  readonly #counts = new Map<Rule, { cases: number; judged: number; requests: number }>();
  #requests = 0;

  add(history: History): void {
    const facts = new Facts(history);
    this.#requests += select(history, "requested").length;
    for (const [rule, cases] of casesOf(history)) {
      const judged = cases.filter(({ isExcused }) => !isExcused);
      // A case about a server counts for the last request that the server was given to.
      const requests = judged.flatMap(
        ({ entry }) =>
          entry.match ?? facts.versions(entry.server, entry.at).findLast(({ request }) => request)?.request ?? [],
      );
      const counts = this.#counts.getOrInsert(rule, { cases: 0, judged: 0, requests: 0 });
      counts.cases += cases.length;
      counts.judged += judged.length;
      counts.requests += new Set(requests.filter(Boolean)).size;
    }
  }

  /** The rules that never applied, or were always excused. */
  get unusedRules(): Rule[] {
    return [...this.#counts].flatMap(([rule, { judged }]) => (judged === 0 ? rule : []));
  }

  describe(): string {
    const row = (rule: string, ...cells: string[]): string =>
      `${cells.map((cell) => cell.padStart(9)).join("")}  ${rule}`;
    const rows = [...this.#counts].map(([rule, { cases, judged, requests }]) =>
      row(rule, `${cases}`, percent(judged, cases), percent(requests, this.#requests)),
    );
    return [row("RULE", "CASES", "JUDGED", "REQUESTS"), ...rows].join("\n");
  }
}
