import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Notice } from "#diagnosis/notices.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { mockWebhook, WEBHOOK_SECRET } from "#tests/process-harness/mock-webhook.ts";
import type { FormatName } from "./formats.ts";
import { MAX_QUEUED, Webhook } from "./webhook.ts";
import { readWebhookUrl } from "./webhook-url.ts";

const notice = (text: string): Notice => ({ kind: "MatchesFailed", state: "Happened", text });

async function open(format: FormatName, change = (url: string) => url) {
  const [clock, warnings] = [new FakeClock(), [] as string[]];
  const mock = await mockWebhook(format, () => clock.monotonic());
  const url = new URL(change(mock.url));
  const webhook = new Webhook({ url, format, cluster: "host", clock, warn: (text) => warnings.push(text) });
  const run = async (seconds: number): Promise<void> => {
    for (let at = 0; at < seconds; at++) {
      await webhook.flush(new AbortController().signal);
      await clock.advance(1000);
    }
  };
  return { mock, webhook, warnings, run };
}

test.each(["json", "slack", "discord"] as const)(
  "%s gets every notice as plain text, within its limits",
  async (format) => {
    const { mock, webhook, run } = await open(format);
    const odd = "@everyone <!channel> <@1> **a** _b_ `c` [d](https://e.test) &amp; ||f|| \\ :smile: ü😀";
    const texts = Array.from({ length: 60 }, (_, at) => `${at} ${odd}`);
    webhook.add([...texts, "<&_😀".repeat(5000)].map(notice));
    await run(30);
    expect(mock.faults).toEqual([]);
    const lines = mock.shown.flatMap((text) => text.split("\n").slice(1));
    expect(lines.slice(0, -1)).toEqual(texts);
    expect(lines.at(-1)).toMatch(/^<&_😀.*…$/);
  },
);

test("waits as long as the service asks, and then sends the message once", async () => {
  const { mock, webhook, run } = await open("discord");
  mock.replies.push(
    [429, { "retry-after": "20" }],
    [200, { "x-ratelimit-remaining": "0", "x-ratelimit-reset-after": "9.5" }],
  );
  webhook.add([notice("first")]);
  await run(20);
  expect(mock.bodies).toHaveLength(1);
  await run(1);
  webhook.add([notice("second")]);
  await run(9);
  expect(mock.shown).toHaveLength(1);
  await run(1);
  expect(mock.shown.map((text) => text.split("\n").slice(1))).toEqual([["first"], ["second"]]);
});

test("an outage keeps the newest notices, and the next message counts the others", async () => {
  const { mock, webhook, warnings, run } = await open("json");
  mock.replies.push([500], [503], [502]);
  webhook.add(Array.from({ length: MAX_QUEUED + 7 }, (_, at) => notice(`${at}`)));
  await run(20);
  expect(mock.bodies.at(-1)).toMatchObject({ dropped: 7, notices: { length: MAX_QUEUED, 0: { text: "7" } } });
  expect([mock.shown.length, warnings.length]).toEqual([1, 1]);
});

test("a refused message does not block the next, and a deleted webhook is an error", async () => {
  const { mock, webhook, warnings, run } = await open("slack");
  mock.replies.push([400], [200], [404]);
  for (const text of ["bad", "good"]) {
    webhook.add([notice(text)]);
    await run(2);
  }
  expect(mock.shown).toEqual([expect.stringMatching(/: 1\)\ngood$/)]);
  webhook.add([notice("gone")]);
  const error = await run(1).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: "Refused", message: expect.stringContaining("404") });
  expect(warnings).toEqual([expect.stringContaining("--format")]);
  expect(`${error.stack} ${warnings}`).not.toContain(WEBHOOK_SECRET);
});

test("credentials in the URL are sent as a header", async () => {
  const { mock, webhook, run } = await open("json", (url) => url.replace("//", "//me:p%40ss@"));
  webhook.add([notice("one")]);
  await run(1);
  expect(mock.headers[0]?.authorization).toBe(`Basic ${btoa("me:p@ss")}`);
});

test("the file is read as people save it, and no error quotes it", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "webhook-"));
  const [path, url] = [join(folder.path, "url"), `https://hooks.test/${WEBHOOK_SECRET}`];
  const read = (bytes: string | Buffer) => {
    writeFileSync(path, bytes);
    return readWebhookUrl(path);
  };
  for (const bytes of [url, `\ufeff ${url}\r\n\r\n`, Buffer.from(`\ufeff${url}\r\n`, "utf16le")])
    expect((await read(bytes)).href).toBe(url);
  const quiet = { code: "Usage", message: expect.not.stringContaining(WEBHOOK_SECRET) };
  for (const text of ["", `URL=${url}`, `${url}\n${url}`, `ftp://a/${WEBHOOK_SECRET}`, url.repeat(500)])
    await expect(read(text)).rejects.toMatchObject(quiet);
  await expect(readWebhookUrl(url)).rejects.toMatchObject(quiet);
  await expect(readWebhookUrl(folder.path)).rejects.toMatchObject(quiet);
});
