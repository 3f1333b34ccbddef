/** What `notify` does on every kind of cluster, with `talking-game.mjs`. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import type { Running } from "#tests/cli-harness/command-line.ts";
import { MatchTools } from "./match-logs.ts";
import { mockWebhook, WEBHOOK_SECRET } from "./mock-webhook.ts";

type Start = (words: string[]) => Running;

export const GAME_SECRET = "Error: rcon password hunter2";

/** Runs `notify` until the test ends. It must never print or send a secret. */
export async function startNotify(start: Start) {
  const mock = await mockWebhook("discord");
  const folder = mkdtempSync(join(tmpdir(), "notify-"));
  const words = ["notify", "--url-file", join(folder, "url"), "--format", "discord"];
  writeFileSync(join(folder, "url"), `${mock.url}\n`);
  const running = start(words);
  onTestFinished(async () => {
    running.ctrlC();
    const { code, out, err } = await running.ended;
    rmSync(folder, { recursive: true });
    expect([code, mock.faults]).toEqual([0, []]);
    for (const secret of [WEBHOOK_SECRET, "hunter2"]) expect(`${out} ${err} ${mock.shown}`).not.toContain(secret);
  });
  const lines = (): string[] => mock.shown.flatMap((text) => text.split("\n").slice(1));
  const told = (pattern: RegExp): Promise<unknown> =>
    vi.waitFor(() => expect(lines()).toContainEqual(expect.stringMatching(pattern)), {
      timeout: 120_000,
      interval: 200,
    });
  return { lines, told, words };
}

/** For a fleet with one server. */
export async function tellsOfFailedMatch(start: Start, fleet: string): Promise<void> {
  const { told } = await startNotify(start);
  const tools = new MatchTools(start, fleet);
  await (await tools.play("good"))("shutdown");
  await (await tools.play("@everyone"))(GAME_SECRET, "crash");
  await told(new RegExp(`^A match of fleet ${fleet}.* failed: @everyone\\. .*exit code 3.*why ${tools.server}`));
  expect((await tools.start("why", "@everyone").ended).out).toContain(GAME_SECRET);
}
