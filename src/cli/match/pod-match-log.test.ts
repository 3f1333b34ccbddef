import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { FoundMatch } from "#diagnosis/ends/find-match.ts";
import type { TransportRequest } from "#kube/transport/transport.ts";
import { BOUNDARY_MESSAGE } from "#rules/match/log-boundary.ts";
import { readMatch } from "#rules/match/read.ts";
import type { PodSource } from "./pod-lines.ts";
import { podMatchLog } from "./pod-match-log.ts";

const uid = "11111111-1111-4111-8111-111111111111";
const time = "2026-01-01T10:00:00Z";
const annotations = { "agones.dev/last-allocated": time, "stadion.dev/match-id": `${uid}/1` };
const server = {
  metadata: { uid, annotations },
  spec: { container: "game", reuse: {} },
  status: { state: "Allocated" },
};
const pod = {
  metadata: { ownerReferences: [{ uid, controller: true }] },
  status: { containerStatuses: [{ name: "game" }, { name: "agones-gameserver-sidecar" }] },
};
const matchUid = readMatch(server as unknown as GameServer).uid;
const boundary = {
  message: BOUNDARY_MESSAGE,
  gameServerUID: uid,
  time,
  boundary: "MatchSeen",
  run: 1,
  matchUid,
  isFirstOfRun: true,
};

const START = "2026-01-01T10:00:01.000000000Z start\n";
const GOAL = "2026-01-01T10:00:02.000000000Z goal\n";

/** Reads a running match's log from a kubelet that responds with these bodies. */
async function read(first: string, followed?: string): Promise<{ lines: string[]; error?: string }> {
  const text = async ({ query }: TransportRequest) => [
    Buffer.from(query?.container === "game" ? (query.follow && followed) || first : JSON.stringify(boundary)),
  ];
  const source = {
    client: { get: async ({ kind }: { kind: string }) => (kind === "Pod" ? pod : server) },
    transport: { text },
    signal: new AbortController().signal,
    warn: () => {},
  } as unknown as PodSource;
  const match = { namespace: "default", gameServerName: "arena", matchUid, state: "Running" } as FoundMatch;
  const lines: string[] = [];
  try {
    for await (const line of podMatchLog(source, match, { follow: followed !== undefined })) lines.push(`${line}`);
    return { lines };
  } catch (error) {
    return { lines, error: (error as Error).message };
  }
}

test("a kubelet's error in place of the log is reported", async () => {
  const error = "unable to retrieve container logs for containerd://1";
  expect(await read(error)).toEqual({ lines: [], error: expect.stringContaining(error) });
});

test("a kubelet's error that ends a followed log is reported after the lines", { tags: "extra" }, async () => {
  const error = "failed to create fsnotify watcher: too many open files";
  expect(await read(START, GOAL + error)).toEqual({ lines: ["start", "goal"], error: expect.stringContaining(error) });
});

test("a kubelet's error in the first read is reported after the lines", async () => {
  const error = "failed to read log file";
  for (const followed of [undefined, GOAL])
    expect(await read(START + error, followed)).toEqual({ lines: ["start"], error: expect.stringContaining(error) });
});

test("neither the rest of a long line nor an unfinished last line is an error", async () => {
  expect(await read(`the rest\n${START}${GOAL.trimEnd()}`)).toEqual({ lines: ["start", "goal"] });
});

test("the line breaks that ended the last run are left out, even if they were stamped late", async () => {
  const log = (...lines: string[]) => lines.map((line) => `2026-01-01T10:00:01Z ${line}\n`).join("");
  const run = ["stadion-runner: run 1", "", "start"];
  expect(await read(log("", "", ...run, "", ""))).toEqual({ lines: run });
  expect(await read(log("", "banner", "", ...run))).toEqual({ lines: ["", "banner", "", ...run] });
});
