import { expect, test } from "vitest";
import { END_REASON_ANNOTATION, SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { conflict } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { RUN_ANNOTATION } from "#rules/match/keys.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { stopForMemory } from "./memory-limits.ts";

type State = NonNullable<GameServer["status"]>["state"];

const owner = (kind: string, uid: string) => [{ apiVersion: "agones.dev/v1", kind, name: "a", uid, controller: true }];
const pod: Pod = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { namespace: "default", name: "a", ownerReferences: owner("GameServer", "server") },
  spec: { containers: [] },
};

interface Scenario {
  readonly state: State;
  readonly isAlone?: boolean;
  readonly run?: number;
  /** What the SDK server writes with its reply. `silent` if it never replies. */
  readonly pending?: State | "silent";
  readonly conflicts?: number;
  readonly lasts?: boolean;
}

async function outcome({ state, isAlone, run = 1, pending, conflicts = 0, lasts = true }: Scenario): Promise<string> {
  const clock = new FakeClock(0);
  const ownerReferences = isAlone ? [] : owner("GameServerSet", "set");
  let server: GameServer = {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: {
      namespace: "default",
      name: "a",
      uid: "server",
      resourceVersion: "1",
      ownerReferences,
      annotations: { [RUN_ANNOTATION]: `${run}` },
    },
    spec: { reuse: { maxMatches: 5 }, template: { spec: { containers: [] } } },
    status: { state },
  };
  let deleted = "";
  const update = async (_: unknown, next: GameServer) => {
    if (conflicts-- > 0) throw conflict("agones.dev", "gameservers", "a", "changed");
    const replies = next.metadata.annotations?.[SDK_CHECK_ANNOTATION] && pending !== "silent";
    const annotations = { ...next.metadata.annotations, ...(replies && { [SDK_REPLY_ANNOTATION]: "1" }) };
    const metadata = { ...next.metadata, annotations, resourceVersion: `${Number(next.metadata.resourceVersion) + 1}` };
    server = { ...next, metadata, ...(replies && pending && { status: { state: pending } }) };
  };
  const remove = async () => {
    deleted = ", Pod deleted";
  };
  const client = { get: async () => server, update, delete: remove } as unknown as Client;
  await Promise.all([
    stopForMemory({ pod, run: 1, memoryBytes: 2, limitBytes: 1, lasts: () => lasts }, client, clock),
    clock.advance(11_000),
  ]);
  return `${server.status?.state} ${server.metadata.annotations?.[END_REASON_ANNOTATION] ?? "without a reason"}${deleted}`;
}

test.for<[string, Scenario, string]>([
  ["a match", { state: "Allocated" }, "Shutdown OutOfMemory"],
  ["a match whose server keeps changing", { state: "Allocated", conflicts: 3 }, "Shutdown OutOfMemory"],
  ["a match with a silent SDK server", { state: "Allocated", pending: "silent" }, "Shutdown OutOfMemory"],
  ["an idle server", { state: "Ready" }, "Unhealthy OutOfMemory"],
  ["an idle server without a set", { state: "Ready", isAlone: true }, "Shutdown OutOfMemory"],
  ["an unwritten Shutdown()", { state: "Allocated", pending: "Shutdown" }, "Shutdown without a reason"],
  ["a server that was reset", { state: "Scheduled", run: 2 }, "Scheduled without a reason"],
  ["a game that has recovered", { state: "Allocated", lasts: false }, "Allocated without a reason"],
  ["a failed server", { state: "Unhealthy" }, "Unhealthy without a reason"],
  ["a failed server without a set", { state: "Unhealthy", isAlone: true }, "Unhealthy without a reason, Pod deleted"],
])("%s", async ([, scenario, expected]) => {
  expect(await outcome(scenario)).toBe(expected);
});
