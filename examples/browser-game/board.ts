/** The rules of Four in a Row. */

export type Side = 0 | 1;
export type Cell = readonly [column: number, row: number];

const COLUMNS = 7;
const ROWS = 6;
const DIRECTIONS: readonly Cell[] = [
  [1, 0],
  [0, 1],
  [1, 1],
  [1, -1],
];

export class Board {
  /** The discs of each column, from the bottom. */
  readonly columns: Side[][] = Array.from({ length: COLUMNS }, () => []);
  turn: Side = 0;
  /** Set when the game is over. A draw has no winner. */
  result?: { readonly winner?: Side; readonly line: readonly Cell[] };

  /** Returns false for a move that the rules do not allow. */
  drop(side: Side, column: number): boolean {
    const discs = this.columns[column];
    if (this.result || side !== this.turn || !discs || discs.length === ROWS) return false;
    const line = this.#linesThrough([column, discs.push(side) - 1], side).find(({ length }) => length >= 4);
    if (line) this.result = { winner: side, line };
    else if (this.columns.every(({ length }) => length === ROWS)) this.result = { line: [] };
    this.turn = side === 0 ? 1 : 0;
    return true;
  }

  #linesThrough([x, y]: Cell, side: Side): Cell[][] {
    const ray = (dx: number, dy: number, steps = 1): Cell[] => {
      const [column, row] = [x + dx * steps, y + dy * steps];
      return this.columns[column]?.[row] === side ? [[column, row], ...ray(dx, dy, steps + 1)] : [];
    };
    return DIRECTIONS.map(([dx, dy]) => [[x, y], ...ray(dx, dy), ...ray(-dx, -dy)]);
  }
}
