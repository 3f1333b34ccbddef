import { expect, it } from "vitest";
import { reservePorts } from "./sdk-process.ts";

it("the default ports go to at most one stadion dev, even while its SDK server is not listening", async () => {
  using first = await reservePorts();
  using second = await reservePorts();
  expect([first.grpc, first.http, second.grpc, second.http]).not.toEqual([9357, 9358, 9357, 9358]);
});
