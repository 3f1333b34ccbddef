/** A later run sees through the SDK what the first one saw. */
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { withReadyStamp } from "#rules/gameserver/lifetime.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { toSdkGameServer } from "./sdk-message.ts";
import { ReusingServer } from "./testing/runs-fixture.ts";

const MATCH: GameServerAllocationSpec = {
  idempotencyKey: "key",
  exclusiveKey: "castle",
  claimTimeoutSeconds: 60,
  loadSeconds: 30,
  metadata: matchMetadata({ map: "dunes" }, { password: "secret" }, "m-1"),
  counters: { score: { action: "Increment", amount: 3n, capacity: 7n } },
  lists: { players: { addValues: ["ana"], holdSeconds: 30 } },
};
const { signal } = new AbortController();

/** Plays a match, and returns the whole message after each step. Times become their distance from the allocation. */
async function play(server: ReusingServer, run: number): Promise<unknown[]> {
  const { session } = server.runs;
  let allocatedAt = 0;
  const steps = [
    () => {},
    () => server.ready().then(() => server.api.create(withReadyStamp(server.stored, server.clock.now()))),
    () => {
      allocatedAt = server.clock.now();
      server.allocate(MATCH);
    },
    () => server.until(session.setAnnotation("loaded", "true")),
    () => server.until(session.append(signal, "players", "ana")),
    () => server.allocate({ metadata: matchMetadata<string>({}, {}, "m-2") }),
    () => server.until(session.allocate()),
    () => server.until(session.setLabel("winner", "ana")),
    () => server.api.create(transition(server.stored, { type: "Fence" })),
  ];
  const messages: unknown[] = [];
  for (const step of steps) {
    await step();
    await server.pass();
    const { objectMeta, ...rest } = toSdkGameServer(await session.read(signal), featureGates());
    const { "stadion.dev/run": shownRun = "1", ...annotations } = objectMeta?.annotations ?? {};
    expect(shownRun).toBe(String(run));
    const text = stringifyJson({
      ...rest,
      objectMeta: { ...objectMeta, annotations, resourceVersion: "", generation: 0 },
    })
      .replaceAll(readMatch(server.stored).uid ?? "MATCH_UID", "MATCH_UID")
      .replaceAll(readMatch(server.stored).holds[0]?.id ?? "HOLD", (id, at, all) => (all[at - 1] === '"' ? "HOLD" : id))
      .replace(/\d{4}-[\d-]+T[\d:.]+Z/g, (time) => `+${Date.parse(time) - allocatedAt}ms`);
    messages.push(JSON.parse(text));
  }
  return messages;
}

test("every step of a later run looks like the first run's, whether the game or a backend ended the last", async () => {
  const server = new ReusingServer();
  const first = await play(server, 1);
  expect(first[2]).toHaveProperty(["objectMeta", "annotations", "agones.dev/last-allocated"], "+0ms");
  for (const run of [2, 3]) {
    if (run === 2) await server.until(server.runs.session.shutdown());
    else server.endMatch();
    expect(await server.report({ run: run - 1, exitCode: 0 })).toBe("start");
    expect(await play(server, run)).toEqual(first);
  }
});
