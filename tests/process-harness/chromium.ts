/** Drives the locally installed Chromium by visible text, names and roles. */
import type { Browser } from "playwright-core";
import { onPath } from "./on-path.ts";

const found = onPath("chromium");

/** Tests that need Chromium are skipped without it. */
export const hasChromium: boolean = found !== undefined;

/** Starts a headless browser without background network requests. Close it to end its process. */
export async function startChromium({ backForwardCache = false } = {}): Promise<Browser> {
  if (found === undefined) throw new Error("chromium is not installed");
  // Playwright is slow to load, and most files that import this one start no browser in `npm test`.
  const { chromium } = await import("playwright-core");
  const quiet = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  // Root may not use Chromium's sandbox.
  return chromium.launch({
    executablePath: found,
    args: ["--no-sandbox", "--no-first-run", "--disable-gpu", ...quiet],
    ignoreDefaultArgs: backForwardCache ? ["--disable-back-forward-cache"] : [],
  });
}
