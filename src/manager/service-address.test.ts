import { expect, test, vi } from "vitest";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serviceAddress } from "./service-address.ts";

test("returns the Service name until it resolves, then keeps the last address through DNS failures", async () => {
  const clock = new FakeClock();
  const resolve = vi.fn().mockRejectedValue(new Error("no DNS"));
  const { current, run } = serviceAddress("sdk.example", { clock, log }, resolve);
  void run(new AbortController().signal);
  await clock.advance(0);
  expect(current()).toBe("sdk.example");
  resolve.mockResolvedValueOnce("10.96.0.7");
  await clock.advance(30_000);
  expect(current()).toBe("10.96.0.7");
});
