import { expect, test } from "vitest";
import { Board } from "./board.ts";

function play(columns: string): Board {
  const board = new Board();
  for (const column of columns) expect(board.drop(board.turn, Number(column)), columns).toBe(true);
  return board;
}

test.each([
  ["a column", "0101010", 0, 4],
  ["a row, completed in its middle", "001133442", 0, 5],
  ["a rising diagonal", "01122323353", 0, 4],
  ["a falling diagonal", "065544343313", 1, 4],
])("%s wins", (_, columns, winner, length) => {
  expect(play(columns.slice(0, -1)).result).toBeUndefined();
  expect(play(columns).result).toMatchObject({ winner, line: { length } });
});

test("a full board without a line is a draw", () => {
  expect(play("010101101010232323323232454545545454666666").result).toEqual({ line: [] });
});

test("a move out of turn, off the board, in a full column or after the end changes nothing", () => {
  const board = play("000000");
  expect(board.drop(1, 3)).toBe(false);
  for (const column of [0, -1, 7, 1.5, Number.NaN]) expect(board.drop(0, column)).toBe(false);
  expect(board).toEqual(play("000000"));
  expect(play("0101010").drop(1, 1)).toBe(false);
});
