import { expect, test } from "vitest";
import { stringifyAsGo } from "./go-json.ts";

test("sorts names as bytes, escapes as Go does, and keeps large integers", () => {
  const value = {
    b: ["x && <y>\u2028\n", 2n ** 62n, null],
    9: true,
    10: {},
    "😀": 1,
    "\uffff": 2,
    "a&": 3,
    gone: undefined,
  };
  expect(stringifyAsGo(value)).toBe(
    '{"10":{},"9":true,"a\\u0026":3,"b":["x \\u0026\\u0026 \\u003cy\\u003e\\u2028\\n",4611686018427387904,null],"\uffff":2,"😀":1}',
  );
});
