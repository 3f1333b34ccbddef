import { expect, test, vi } from "vitest";
import { notFound, statusError } from "#api/meta/status.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type LogPiece, readFrames, writeFrames } from "./log-frames.ts";
import type { PodLogQuery } from "./pod-log.ts";
import { openReconnectingLog } from "./reconnecting-log.ts";

const QUERY: PodLogQuery = { namespace: "ns", pod: "a", follow: true, limitBytes: 10 };
const UNAVAILABLE = statusError("ServiceUnavailable", "the node agent is not available yet");
const BROKEN = new Error("aborted");

const piece = (text: string, next: string): LogPiece => ({ bytes: Buffer.from(text), next });

async function* pieces(given: readonly LogPiece[], failure?: Error): AsyncGenerator<LogPiece> {
  yield* given;
  if (failure) throw failure;
}

/** A fake agent that gives these responses in order, then repeats the last one. */
function agentOf(...responses: (() => AsyncIterable<LogPiece>)[]) {
  const queries: PodLogQuery[] = [];
  const logs = async (query: PodLogQuery) => {
    queries.push(query);
    const respond = responses[Math.min(queries.length, responses.length) - 1];
    if (!respond) throw new Error("no response configured");
    return respond();
  };
  return { queries, logs };
}

const refuse = (error: Error) => () => {
  throw error;
};

/** Reads the log while advancing the clock. Returns the text and the error that ended it, if any. */
async function readAll(agent: ReturnType<typeof agentOf>, query = QUERY, signal?: AbortSignal) {
  const clock = new FakeClock();
  let text = "";
  let failure: unknown;
  let finished = false;
  void (async () => {
    for await (const bytes of await openReconnectingLog(agent, query, { clock, signal }))
      text += Buffer.from(bytes).toString();
  })()
    .catch((error: unknown) => {
      failure = error;
    })
    .finally(() => {
      finished = true;
    });
  await vi.waitFor(async () => {
    await clock.advance(1_000);
    expect(finished).toBe(true);
  });
  return { text, failure };
}

test("a followed log resumes at its last position when an agent is available again", async () => {
  const agent = agentOf(
    () => pieces([piece("", "0"), piece("one", "1"), piece("two", "2")], BROKEN),
    refuse(UNAVAILABLE),
    () => pieces([], BROKEN),
    () => pieces([piece("tri", "3")]),
  );
  expect(await readAll(agent)).toEqual({ text: "onetwotri", failure: undefined });
  expect(agent.queries.map(({ from, limitBytes }) => [from, limitBytes])).toEqual([
    [undefined, 10],
    ["2", 4],
    ["2", 4],
    ["2", 4],
  ]);
});

test.each([
  ["no agent becomes available", [refuse(UNAVAILABLE)], BROKEN],
  ["the next agent returns NotFound", [refuse(notFound("", "pods", "a"))], notFound("", "pods", "a")],
])("a followed log fails when %s", async (_name, later, failure) => {
  const ended = await readAll(agentOf(() => pieces([piece("one", "1")], BROKEN), ...later));
  expect(ended).toEqual({ text: "one", failure });
});

test("does not retry a log that is not followed or that failed to open", async () => {
  const { follow: _, ...query } = QUERY;
  const broken = agentOf(() => pieces([piece("one", "1")], BROKEN));
  expect(await readAll(broken, query)).toEqual({ text: "one", failure: BROKEN });
  const absent = agentOf(refuse(UNAVAILABLE));
  expect(await readAll(absent)).toEqual({ text: "", failure: UNAVAILABLE });
  expect([broken, absent].map(({ queries }) => queries.length)).toEqual([1, 1]);
});

test("does not reconnect after the reader aborts", async () => {
  const agent = agentOf(() => pieces([piece("one", "1")], BROKEN));
  expect(await readAll(agent, QUERY, AbortSignal.abort())).toEqual({ text: "one", failure: BROKEN });
  expect(agent.queries).toHaveLength(1);
});

test("decodes frames however they are chunked, and drops an incomplete last frame", async () => {
  const sent = [piece("one", "0.7.1.true"), piece("", ""), piece("zwölf", "12"), piece("lost", "13")];
  const bytes = Buffer.concat(await Array.fromAsync(writeFrames(pieces(sent))));
  for (const size of [1, 3, 8, 13, 1_000]) {
    const parts: Buffer[] = [];
    for (let at = 0; at < bytes.length - 1; at += size)
      parts.push(bytes.subarray(at, Math.min(at + size, bytes.length - 1)));
    const got = await Array.fromAsync(readFrames(ReadableStream.from(parts)));
    expect(got.map(({ bytes: given, next }) => [String(given), next])).toEqual(
      sent.slice(0, 3).map(({ bytes: given, next }) => [String(given), next]),
    );
  }
});
