import { expect, test } from "vitest";
import { PluginError } from "./extism-host.ts";
import { limitMemory, unsigned } from "./limit-memory.ts";
import { plugin } from "./testing/plugin-fixture.ts";

const moduleWith = (id: number, ...content: readonly number[]): Uint8Array =>
  Uint8Array.of(...plugin.subarray(0, 8), id, content.length, ...content);
const memory = (...limits: readonly number[]) => moduleWith(5, 1, ...limits);
const table = (...limits: readonly number[]) => moduleWith(4, 1, 0x70, ...limits);
/** One function of 102 bytes, with two groups of locals. */
const withLocals = (each: number) => {
  const locals = [2, ...unsigned(each), 0x7f, ...unsigned(each), 0x7e];
  return moduleWith(10, 1, 102, ...locals, ...Array(101 - locals.length).fill(0x01), 0x0b);
};

test.for([
  ["no function that is cheap to compile", withLocals(490_000), withLocals(490_000)],
  ["a memory without a maximum", memory(0, 2), memory(1, 2, ...unsigned(2048))],
  ["a large maximum", memory(1, 2, ...unsigned(65_536)), memory(1, 2, ...unsigned(2048))],
  ["a small maximum", memory(1, 2, 3), memory(1, 2, 3)],
  ["a table", table(0, 5), table(1, 5, ...unsigned(250_000))],
] as const)("limits %s", ([, given, limited]) => expect(limitMemory(given)).toEqual(limited));

test.for([
  ["too much memory at the start", memory(0, ...unsigned(2049))],
  ["a function that is costly to compile", withLocals(491_000)],
  ["two memories", moduleWith(5, 2, 0, 1, 0, 1)],
  ["a shared memory", memory(3, 1, 1)],
  ["a 64-bit memory", memory(4, 1)],
  ["an array type", moduleWith(1, 1, 0x5e, 0x7f, 0)],
  ["an exception tag", moduleWith(13, 1, 0, 0)],
  ["a truncated section", plugin.subarray(0, -1)],
  ["no bytes", new Uint8Array()],
] as const)("refuses a module with %s", ([, module]) => expect(() => limitMemory(module)).toThrow(PluginError));
