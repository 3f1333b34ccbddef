import { expect, test } from "vitest";
import { formatFor, pauseMsOf, saysDeleted } from "./services.ts";

test.each([
  ["https://hooks.slack.com/services/T/B/x", "slack"],
  ["https://discord.com/api/webhooks/1/x", "discord"],
  ["https://CANARY.discordapp.com/api/v10/webhooks/1/x?thread_id=2", "discord"],
  ["https://discord.com/api/webhooks/1/x/slack", "slack"],
  ["https://hooks.slack.com.example.com/services/T/B/x", "json"],
  ["https://example.com/api/webhooks/1/x/slack", "json"],
])("%s gets the format %s", (url, format) => {
  expect(formatFor(new URL(url))).toBe(format);
});

test.each([
  ["https://discord.com/api/webhooks/1/x", { "retry-after": "2000", via: "1.1 google" }, 2000],
  ["https://discord.com/api/webhooks/1/x/slack", { "retry-after": "2000", via: "1.1 google" }, 2000],
  ["https://discord.com/api/v10/webhooks/1/x", { "retry-after": "2", via: "1.1 google" }, 2000],
  ["https://discord.com/api/webhooks/1/x", { "retry-after": "600" }, 600_000],
  ["https://discord.com/api/webhooks/1/x", { "x-ratelimit-remaining": "0", "x-ratelimit-reset-after": "1.5" }, 1500],
  ["https://discord.com/api/webhooks/1/x", { "x-ratelimit-remaining": "3", "x-ratelimit-reset-after": "1.5" }, 0],
  ["https://hooks.slack.com/services/T/B/x", { "retry-after": "30", via: "1.1 edge" }, 30_000],
])("%s with %j pauses for %d ms", (text, headers, ms) => {
  const url = new URL(text);
  expect(pauseMsOf({ status: 429, headers, text: "" }, url, formatFor(url))).toBe(ms);
});

test.each([
  [404, "no_service", true],
  [404, '{"message": "Unknown Webhook", "code": 10015}', true],
  [404, '{"message": "404: Not Found", "code": 0}', false],
  [404, "<h1>Not Found</h1>", false],
  [403, "no_service", false],
])("%d %s says that the webhook is deleted: %s", (status, text, isDeleted) => {
  expect(saysDeleted({ status, headers: {}, text })).toBe(isDeleted);
});
