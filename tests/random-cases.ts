/** `STADION_CASES` multiplies the number of random cases. A plain `npm test` sets it to a fraction. */
const FACTOR = Number(process.env.STADION_CASES || 1);
if (!(FACTOR > 0)) throw new RangeError(`STADION_CASES must be a number above 0: ${process.env.STADION_CASES}`);

/** How many random cases to try, given the number that CI tries. */
export const cases = (inCi: number): number => Math.max(1, Math.round(inCi * FACTOR));

/** True if the user has asked for more cases than CI tries. Such a run has the time to shrink a slow case that fails. */
export const IS_LONG_SEARCH: boolean = FACTOR > 1;
