/** The matchmaker's database. Each change is one statement, so replicas can share it. */
import { DatabaseSync } from "node:sqlite";
import type { Allocation, EndedMatch } from "../../clients/node/src/index.ts";

export type Stored = Omit<Allocation, "confirm">;

export class Store {
  readonly #db: DatabaseSync;

  constructor(file: string) {
    this.#db = new DatabaseSync(file, { timeout: 10_000 });
    // A match is open until it has an outcome. It does not get one before keepUntil, because its players may go on elsewhere.
    // Once it is over, they get no other server.
    this.#db.exec(`
      CREATE TABLE IF NOT EXISTS matches (
        id TEXT PRIMARY KEY, result TEXT NOT NULL, keepUntil INTEGER, isOver INTEGER NOT NULL DEFAULT 0, outcome TEXT);
      CREATE INDEX IF NOT EXISTS open ON matches (id) WHERE outcome IS NULL`);
  }

  add(result: Allocation): void {
    this.#change("INSERT INTO matches (id, result) VALUES (?, ?)", result.matchId ?? "", JSON.stringify(result));
  }

  get(id: string): { readonly result: Stored; readonly isOver: boolean } | undefined {
    const row = this.#db.prepare("SELECT result, isOver FROM matches WHERE id = ?").get(id);
    return row && { result: JSON.parse(String(row.result)), isOver: row.isOver === 1 };
  }

  openMatches(): Stored[] {
    const rows = this.#db.prepare("SELECT result FROM matches WHERE outcome IS NULL").all();
    return rows.map(({ result }) => JSON.parse(String(result)));
  }

  /** Keeps the match open while its server is being replaced. False if it is over, or already has another server. */
  keep(lost: Stored, ms: number): boolean {
    return this.#changeUnlessOver(lost, "keepUntil = ?", Date.now() + ms);
  }

  /** Does nothing if the match is over, or already has another server. */
  swap(lost: Stored, result: Allocation): void {
    this.#changeUnlessOver(lost, "result = ?, keepUntil = NULL", JSON.stringify(result));
  }

  /** Closes the match once `graceMs` have passed since its end was first reported. True for only one call. */
  close(end: EndedMatch, graceMs: number): boolean {
    const now = Date.now();
    this.#changeUnlessOver(end, "keepUntil = coalesce(keepUntil, ?)", now + graceMs);
    return this.#change(
      `UPDATE matches SET outcome = ?, isOver = 1
        WHERE id = ? AND result ->> 'matchUid' = ? AND outcome IS NULL AND (isOver OR keepUntil <= ?)`,
      ...[end.outcome, end.matchId, end.matchUid, now],
    );
  }

  /** The match gets no other server, and stays open until its end is reported. */
  stop(id: string): void {
    this.#change("UPDATE matches SET isOver = 1 WHERE id = ?", id);
  }

  /** The match UID keeps the end of a lost server from closing the match on its replacement. */
  #changeUnlessOver(result: Pick<Stored, "matchId" | "matchUid">, changes: string, value: string | number): boolean {
    const sql = `UPDATE matches SET ${changes} WHERE id = ? AND result ->> 'matchUid' = ? AND NOT isOver`;
    return this.#change(sql, value, result.matchId ?? "", result.matchUid ?? "");
  }

  #change(sql: string, ...values: (string | number)[]): boolean {
    return this.#db.prepare(sql).run(...values).changes > 0;
  }
}
