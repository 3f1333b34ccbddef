/** Preloaded into a program. SIGUSR2 moves its monotonic clock past the 30 seconds for which a request retries. */
const SKIP_NS = 31_000_000_000n;

const now = process.hrtime.bigint;
let skips = 0n;
process.hrtime.bigint = () => now() + skips * SKIP_NS;
process.on("SIGUSR2", () => console.log(`time skip ${++skips}`));
