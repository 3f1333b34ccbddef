/** Resumes a followed log where it left off after the node agent restarts. */
import { isUnavailable } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { AgentClient } from "../agent-client.ts";
import type { LogPiece } from "./log-frames.ts";
import type { PodLogQuery } from "./pod-log.ts";

/** An agent normally restarts within a second or two. */
const RECONNECT_TIMEOUT_MS = 10_000;
const PAUSE_MS = 100;

/**
 * Rejects with the agent's error if the log cannot be opened, or with ServiceUnavailable if no agent responds yet. Once
 * open, a followed log fails only if it cannot be resumed within 10 s or an agent rejects the request.
 */
export async function openReconnectingLog(
  agent: Pick<AgentClient, "logs">,
  query: PodLogQuery,
  { clock, signal = new AbortController().signal }: { readonly clock: Clock; readonly signal?: AbortSignal },
): Promise<AsyncIterable<Uint8Array>> {
  const first = await agent.logs(query, signal);
  return query.follow ? followed(first) : bytesOf(first);

  async function* followed(opened: AsyncIterable<LogPiece>): AsyncGenerator<Uint8Array> {
    let left = query.limitBytes;
    let from: string | undefined;
    let pieces = opened;
    for (;;) {
      try {
        for await (const { bytes, next } of pieces) {
          if (bytes.length > 0) yield bytes;
          from = next;
          if (left !== undefined) left -= bytes.length;
        }
        return;
      } catch (error) {
        if (signal.aborted || (left !== undefined && left <= 0)) throw error;
        pieces = await again({ ...query, from, limitBytes: left }, error);
      }
    }
  }

  async function again(rest: PodLogQuery, problem: unknown): Promise<AsyncIterable<LogPiece>> {
    const since = clock.monotonic();
    for (;;) {
      await clock.sleep(PAUSE_MS, signal);
      try {
        return await agent.logs(rest, signal);
      } catch (error) {
        if (!isUnavailable(error)) throw error;
        if (clock.monotonic() - since >= RECONNECT_TIMEOUT_MS) throw problem;
      }
    }
  }
}

async function* bytesOf(pieces: AsyncIterable<LogPiece>): AsyncGenerator<Uint8Array> {
  for await (const { bytes } of pieces) yield bytes;
}
