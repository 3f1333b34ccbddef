import { expect, test } from "vitest";
import { EVENTS } from "#api/core/resources.ts";
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { LOG_URL_ANNOTATION } from "#api/endings/log-link.ts";
import { notFound } from "#api/meta/status.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";

const time = (minute: number): string => `2030-01-01T00:${minute}:00Z`;

test("why and logs link to the log store with the newest template, unless the ID could break out of a query", async () => {
  const { client, start } = await openCommandLine({
    podLogs: { open: ({ pod }) => Promise.reject(notFound("", "pods", pod)) },
  });
  const run = (...words: string[]) => start(words).ended;
  const end = (server: string, match: string) => ({
    ...{ matchUid: `uid-${server}/1`, server, match, cause: "Completed", stop: "Clean" },
    ...{ startedAt: time(10), endedAt: time(20), stoppedAt: time(21) },
  });
  for (const [name, host, ends] of [
    ["1", "old.example", [end("a", "a b"), end("b", 'a"b')]],
    ["2", "logs.example", []],
  ] as const) {
    const annotations = { [LOG_URL_ANNOTATION]: `https://${host}/{namespace}/{server}?id={matchId}&{from}&{to}` };
    await client.create(MATCHHISTORIES, {
      apiVersion: "stadion.dev/v1",
      kind: MATCHHISTORIES.kind,
      metadata: { namespace: "default", name, annotations },
      spec: { since: time(10), until: time(30), ends: [...ends] },
    });
  }
  await client.create(EVENTS, {
    apiVersion: "v1",
    kind: "Event",
    metadata: { namespace: "default", name: "allocated" },
    involvedObject: { kind: "GameServer", namespace: "default", name: "a", uid: "uid-a" },
    reason: "Allocated",
    lastTimestamp: time(10),
  });
  const link = "https://logs.example/default/a?id=a%20b&2030-01-01T00%3A09%3A00Z&2030-01-01T00%3A22%3A00Z";
  for (const subject of [["--match-id", "a b"], ["a"]]) {
    expect((await run("why", ...subject)).out).toContain(link);
    expect(await run("logs", ...subject)).toMatchObject({ code: 1, err: expect.stringContaining(link) });
  }
  expect(await run("why", "--match-id", 'a"b')).toMatchObject({ code: 0, out: expect.not.stringContaining("https:") });
});
