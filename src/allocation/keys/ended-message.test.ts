import { expect, test } from "vitest";
import { endedMessage, endedServerIn } from "./confirm-claim.ts";

test("the message of an ended match keeps the text from which other clusters read the server's name", () => {
  const released = 'the match of the idempotency key "k" on game server arena-1 has ended, or its claim has timed out';
  expect(endedMessage('"k"', "arena-1")).toBe(released);
  expect(endedServerIn(released)).toBe("arena-1");
  expect(endedServerIn("the match was ended during this call")).toBeUndefined();
});
