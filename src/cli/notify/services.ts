/** What Slack's and Discord's webhooks have that others lack: their hosts, their rate limits and their word for a deleted one. */
import { attempt } from "#api/meta/attempt.ts";
import { parseJson, valueAt } from "#api/meta/json.ts";
import type { FormatName } from "./formats.ts";
import type { Reply } from "./post.ts";

const SLACK_HOST = /^hooks\.slack(-gov)?\.com$/;
const DISCORD_HOST = /^((ptb|canary)\.)?discord(app)?\.com$/;

/** A URL without a version reaches Discord's version 6. */
const DISCORD_DEFAULT_VERSION = 6;
const DISCORD_SECONDS_SINCE_VERSION = 8;
const DISCORD_UNKNOWN_WEBHOOK = 10_015;

/** The format for a URL without `--format`. */
export function formatFor({ hostname, pathname }: URL): FormatName {
  if (DISCORD_HOST.test(hostname)) return /\/slack\/?$/.test(pathname) ? "slack" : "discord";
  return SLACK_HOST.test(hostname) ? "slack" : "json";
}

/** True only for the service's own answer, and not for a 404 from a proxy or a gateway. */
export const saysDeleted = ({ status, text }: Reply): boolean =>
  status === 404 &&
  (text.trim() === "no_service" ||
    Number(
      valueAt(
        attempt(() => parseJson(text)),
        "code",
      ),
    ) === DISCORD_UNKNOWN_WEBHOOK);

/** How long the service asks to be left alone. */
export function pauseMsOf({ headers }: Reply, url: URL, format: FormatName): number {
  const version = Number(/^\/api\/v(\d+)\//.exec(url.pathname)?.[1] ?? DISCORD_DEFAULT_VERSION);
  const isDiscord = format === "discord" || DISCORD_HOST.test(url.hostname);
  // Discord's older versions count milliseconds. A ban comes from its CDN, which sends no `Via` and counts seconds.
  const unitMs = isDiscord && version < DISCORD_SECONDS_SINCE_VERSION && headers.via ? 1 : 1000;
  const retryMs = Number(headers["retry-after"]) * unitMs || 0;
  const resetMs = headers["x-ratelimit-remaining"] === "0" ? Number(headers["x-ratelimit-reset-after"]) * 1000 : 0;
  return Math.max(retryMs, resetMs || 0);
}
