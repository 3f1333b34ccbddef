import { expect, test } from "vitest";
import { decode, type HostResponse, respond } from "./protocol.ts";

const tooLong = (): string => "x".repeat(2 ** 30);

test.for([
  ["to encode", { toJSON: tooLong }],
  ["to send", "result"],
])("a result that is too long %s fails only its own call", ([, result]) => {
  const sent: HostResponse[] = [];
  respond({ id: 7, result }, (text) => sent.push(decode(text.includes('"result"') ? tooLong() : text)));
  expect(sent).toEqual([{ id: 7, error: { code: "Refused", message: expect.stringContaining("500 MB") } }]);
});
