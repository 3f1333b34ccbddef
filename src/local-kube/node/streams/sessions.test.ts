import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import type { PodLogSources } from "../logs/pod-log.ts";
import { sessionFor } from "./sessions.ts";

test("a fast input lets the agent do other work between its lines", async () => {
  let written = 0;
  const worker = {
    pod: { spec: { containers: [{ name: "game", stdin: true }] } },
    isHandler: () => false,
    reach: () => ({ live: { write: async () => void written++ } }),
  };
  const sources = { recovered: () => true, workers: { find: () => worker } } as unknown as PodLogSources;
  const streams = { stdin: true, stdout: false, stderr: false, tty: false };
  const query = { kind: "attach", namespace: "default", pod: "a", container: "game", command: [], ...streams } as const;
  const input = Readable.from([Buffer.from("y\n".repeat(2000))]);
  const atNextTurn = new Promise((resolve) => setImmediate(() => resolve(written)));
  await sessionFor(query, sources, silentLogger)({ input, closed: new AbortController().signal, send: async () => {} });
  expect(await atNextTurn).toBeLessThan(200);
  expect(written).toBe(2000);
});
