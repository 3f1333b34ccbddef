/** Writes limits in the largest unit that states them exactly. */

/** The rows of each table, by the name of its block in limits.md. */
export type LimitTables = Readonly<Record<string, readonly (readonly [item: string, limit: string])[]>>;

export const count = (value: number): string => value.toLocaleString("en-US");

const SIZES = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 };
const TIMES = { day: 86_400_000, hour: 3_600_000, minute: 60_000 };

/** Allows quarters, as in 1.25 MiB. */
export function size(bytes: number): string {
  const [name, unit] = Object.entries(SIZES).find(([, each]) => bytes >= each && bytes % (each / 4) === 0) ?? [
    "bytes",
    1,
  ];
  return `${count(bytes / unit)} ${name}`;
}

export function time(ms: number): string {
  const [name, unit] = Object.entries(TIMES).find(([, each]) => ms % each === 0) ?? ["second", 1000];
  return `${count(ms / unit)} ${name}${ms === unit ? "" : "s"}`;
}

export const rate = ({ burst, refillMs }: { readonly burst: number; readonly refillMs: number }): string =>
  `${count(burst)} at once, then one every ${time(refillMs).replace(/^1 /, "")}`;
