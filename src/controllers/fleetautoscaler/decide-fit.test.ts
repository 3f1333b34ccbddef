import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decideFit } from "./decide-fit.ts";

const fitting = (capacity: bigint, recent: readonly bigint[], room: bigint) =>
  decideFit({ count: 0n, capacity, recent }, room);

test.each([[[]], [[7n]], [Array(64).fill(7n)]])("servers of one capacity fill the room exactly: %#", (recent) => {
  expect([-1n, 6n, 7n, 69n, 70n].map((room) => fitting(7n, recent, room))).toEqual([0n, 0n, 1n, 9n, 10n]);
  expect(fitting(7n, recent, 2n ** 63n - 1n)).toBe((2n ** 63n - 1n) / 7n);
});

test("at least as many fit as if all were the largest, and no more than if all were typical", async () => {
  const capacities = fc.array(fc.bigInt({ min: 1n, max: 200n }), { minLength: 1, maxLength: 64, size: "max" });
  await fc.assert(
    fc.property(capacities, fc.bigInt({ min: 0n, max: 5000n }), (recent, room) => {
      const typical = recent[0] ?? 1n;
      const servers = fitting(typical, recent, room);
      expect(servers).toBeGreaterThanOrEqual(room / BigInt(Math.max(...recent.map(Number))));
      expect(servers).toBeLessThanOrEqual(room / typical);
      expect(servers > 0n).toBe(room >= typical);
    }),
  );
});

test("while few servers have started, the room also holds if all the next ones are large", () => {
  expect(fitting(10n, [10n, 100n, 10n], 1000n) * 100n).toBeLessThan(1000n + 100n);
});

test("a rare, large map leaves most of a large room to the small ones", () => {
  const recent = Array.from({ length: 60 }, (_, at) => (at % 10 === 0 ? 100n : 10n));
  const total = fitting(10n, recent, 19_000n) * 19n;
  expect(total).toBeGreaterThan(19_000n / 2n);
  expect(total).toBeLessThan(19_000n);
});
