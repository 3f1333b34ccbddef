import { expect, test } from "vitest";
import { timeText } from "#api/meta/time.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { RestorePause } from "./restore-pause.ts";

test("a list that was read during a restore is not used after the pause, because it misses matches", async () => {
  const clock = new FakeClock();
  const marker = { metadata: { resourceVersion: "1" }, data: { renewed: timeText(clock.now()) } };
  let resourceVersion = "1";
  const list = async () => ({ metadata: { resourceVersion }, items: [marker] }) as never;
  const { acceptList } = new RestorePause({ client: { list }, namespace: "default", clock, log });
  const { signal } = new AbortController();
  expect(await acceptList(signal)).toBe(true);
  resourceVersion = "2000000000";
  const accepted = acceptList(signal);
  await clock.advance(1000);
  resourceVersion = marker.metadata.resourceVersion;
  await clock.advance(5000);
  expect([await accepted, await acceptList(signal)]).toEqual([false, true]);
});
